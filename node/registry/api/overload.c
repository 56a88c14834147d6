// SPDX-License-Identifier: Apache-2.0
/* overload.c - decides which requests an overloaded node still serves */
#include "node/registry/api/overload.h"

#include "node/http/http_conn.h"
#include "node/registry/api/api_answer.h"

/* An overload must not sustain itself. If waiting requests kept out /ready, the load balancer would
 * send this node's clients to the other nodes. If they kept out heartbeats, live peers would expire
 * and register again. Both would add work to a cluster that already has too much.
 *
 * So other work may only use the regular connections, whether it waits, streams or has lost its
 * client. When those are used up and none is idle, a new connection is a spare one (HTTP_SPARE),
 * which serves a single request:
 *
 *   - /ready and /health never wait, so they are always answered, and do not get here.
 *   - A renewal waits for the gossip thread, which may be stalled. So it must leave a quarter of
 *     the spare connections free for /ready and /health.
 *   - Any other request gets 503 with Retry-After, before it has had any effect.
 *
 * On any connection, renewals also have their own places and their own queue in waiting.c. */
bool overload_admit(struct api *api, struct http_exchange *exchange, enum overload_work work)
{
    const struct http_conn *conn = exchange->conn;

    if (conn->exceeded == OVER_NONE ||
        (work == WORK_RENEWAL && !http_team_is_low_on_spares(api->http.team, conn->address)))
        return true;
    stat_add(&api->http.stats->connections_refused, 1);
    http_team_log_refusal(conn->exceeded, &conn->from, api->http.now_ms);
    api_error(api, exchange, 503, HTTP_TOO_MANY);
    return false;
}
