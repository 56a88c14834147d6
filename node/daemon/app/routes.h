// SPDX-License-Identifier: Apache-2.0
/* routes.h - the routes of the node itself; each add-on lists its own
 *
 * To add a route, add a line here, write its function, and declare the function in its module's
 * routes.h. tests/integration/docs/test_routes.py reports what is missing from docs/openapi.yaml
 * and docs/reference/routes.md. */
#pragma once

#include "node/connect/routes.h"
#include "node/daemon/app/installer.h"
#include "node/daemon/app/node_report.h"
#include "node/observability/routes.h"
#include "node/registry/api/route.h"
#include "node/registry/lists/routes.h"
#include "node/registry/peers/routes.h"

struct gossip_event;

/* X(flags, path, function): the routes, in the order GET /v1 lists them. See struct route. */
#define API_ROUTES(X)                                                                             \
    X(CAN_POST | NEEDS_REGISTER | TOKEN_IN_PATH | FOR_VISITORS, "/register", api_legacy_register) \
    X(CAN_POST | NEEDS_REGISTER | TOKEN_IN_PATH | FOR_VISITORS, "/heartbeat",                     \
      api_legacy_heartbeat)                                                                       \
    X(CAN_GET | READS_QUERY | NEEDS_READ | TOKEN_IN_PATH | FOR_VISITORS, "/discover",             \
      api_legacy_discover)                                                                        \
    X(CAN_GET | TOKEN_IN_PATH | FOR_VISITORS, "/health", api_legacy_health)                       \
    X(CAN_GET | FOR_VISITORS, "/ready", api_ready)                                                \
    X(CAN_GET | READS_QUERY | NEEDS_READ, "/metrics", api_metrics)                                \
    X(CAN_GET | READS_QUERY | NEEDS_READ | FOR_VISITORS, "/v1/peers", api_v1_peers)               \
    X(CAN_POST | READS_WAIT | NEEDS_REGISTER | FOR_VISITORS, "/v1/peers", api_v1_register)        \
    X(CAN_GET | NEEDS_READ | FOR_VISITORS, "/v1/peers/{id}", api_v1_peer)                         \
    X(CAN_DELETE | READS_WAIT | NEEDS_REGISTER | FOR_VISITORS, "/v1/peers/{id}", api_v1_delete)   \
    X(CAN_POST | NEEDS_REGISTER | FOR_VISITORS, "/v1/peers/{id}/heartbeat", api_v1_heartbeat)     \
    X(CAN_POST | ON_FIRST | READS_WAIT | NEEDS_REGISTER, "/v1/peers/{id}/health",                 \
      api_v1_report_health)                                                                       \
    X(CAN_GET | NEEDS_READ, "/v1/archetypes", api_v1_archetypes)                                  \
    X(CAN_GET | READS_QUERY | NEEDS_READ, "/v1/services", api_v1_services)                        \
    X(CAN_GET | READS_QUERY | NEEDS_READ, "/v1/services/{name}", api_v1_service)                  \
    X(CAN_PUT | OPEN_ON_HOST | NEEDS_ADMIN, "/v1/services/{name}", api_v1_expect)                 \
    X(CAN_DELETE | OPEN_ON_HOST | NEEDS_ADMIN, "/v1/services/{name}", api_v1_retire)              \
    X(CAN_POST | ON_FIRST | NEEDS_REGISTER, "/v1/losses", api_v1_report_loss)                     \
    X(CAN_DELETE | ON_FIRST | NEEDS_REGISTER, "/v1/losses/{archetype}", api_v1_clear_losses)      \
    X(CAN_GET | ON_FIRST | READS_QUERY | NEEDS_READ | FOR_VISITORS, "/v1/watch", api_v1_watch)    \
    X(CAN_GET | NEEDS_READ_ICE | FOR_VISITORS, "/v1/ice", api_v1_ice)                             \
    X(CAN_GET | READS_QUERY | NEEDS_READ, "/v1/prometheus", api_targets)                          \
    X(CAN_GET | READS_QUERY | NEEDS_READ, "/v1/traefik", api_traefik)                             \
    X(CAN_GET | READS_QUERY | NEEDS_READ, "/v1/traefik/{archetypes}", api_traefik)                \
    X(CAN_GET | ON_FIRST | READS_QUERY | FOR_VISITORS, "/v1/connect", api_v1_connect)             \
    X(CAN_GET | NEEDS_READ, "/v1/members", api_v1_members)                                        \
    X(CAN_GET | ON_FIRST | NEEDS_READ, "/v1/members/{name}/report", api_v1_node_report)           \
    X(CAN_DELETE | NEEDS_ADMIN, "/v1/members/{name}", api_v1_forget)                              \
    X(CAN_GET | NEEDS_ADMIN, "/v1/tokens", api_v1_tokens)                                         \
    X(CAN_POST | NEEDS_ADMIN, "/v1/tokens", api_v1_grant)                                         \
    X(CAN_DELETE | NEEDS_ADMIN, "/v1/tokens/{id}", api_v1_revoke)                                 \
    X(CAN_GET | NEEDS_READ, "/v1/keys", api_v1_keys)                                              \
    X(CAN_POST, "/v1/accept", api_v1_accept)                                                      \
    X(CAN_GET, "/install", api_install)                                                           \
    X(CAN_GET, "/install/programs", api_install_programs)                                         \
    X(CAN_GET | NEEDS_READ, "/v1/status", api_v1_status)                                          \
    X(CAN_GET | ON_FIRST | READS_QUERY | NEEDS_READ, "/v1/problems", api_v1_problems)             \
    X(CAN_GET | ON_FIRST | READS_QUERY | NEEDS_READ, "/v1/history", api_v1_history)               \
    X(CAN_GET | ON_FIRST | NEEDS_READ, "/v1/events", api_v1_events)                               \
    X(CAN_GET | ON_FIRST | OPEN_ON_HOST | NEEDS_ADMIN, "/v1/usage", api_v1_usage)                 \
    X(CAN_GET | NEEDS_READ, "/v1/why/{peer or node}", api_v1_why)                                 \
    X(CAN_GET | IS_UNLISTED | FOR_VISITORS, "/v1", api_routes)                                    \
    X(CAN_GET | IS_UNLISTED | FOR_VISITORS, "/", api_routes)

static inline unsigned route_method(const struct route *route)
{
    return route->is & (CAN_GET | CAN_POST | CAN_PUT | CAN_DELETE);
}

/* Merges the routes of the add-ons with these. Call this before the first request. */
void router_init(void);
const struct route *router_routes(size_t *count);
/* Returns true if the path, without any --http-prefix, begins like a route with PASSES_ON or
 * `foreign_token`. */
bool router_forwards(struct span path);
/* Returns the route whose `any_prefix` matches, or NULL. */
const struct route *router_find_by_suffix(struct span path, struct span query);
/* Returns true if the request may have a body of up to HTTP_MESSAGE_MAX_BYTES (TAKES_MESSAGES). */
bool api_takes_messages(const struct api *, const struct http_request *);
/* Returns the functions that parse a large body for this route on another thread, or NULL. */
const struct http_body_reader *api_body_reader(const struct api *, const struct http_request *);
/* Returns true if requests for this target are forwarded to a worker (PASSES_ON). */
bool api_passes_on(const struct api *, struct span target);
/* In api_v1_access.c and api_v1_accept.c. */
void api_v1_forget(struct api *, const struct api_call *);
void api_v1_tokens(struct api *, const struct api_call *);
void api_v1_grant(struct api *, const struct api_call *);
/* Follows whether this node may have missed a revocation, in which case it issues no tokens. */
void api_v1_grant_on_event(struct api *, const struct gossip_event *);
/* Returns true if this node has stalled, and has not caught up with the others since. */
bool api_v1_may_lack_revocations(struct api *, const struct api_call *);
/* Returns true if another member must respond before this caller may issue or revoke a token. */
bool api_v1_needs_witness(const struct api *, const struct api_call *);
void api_v1_revoke(struct api *, const struct api_call *);
void api_v1_keys(struct api *, const struct api_call *);
/* Writes the response of GET /v1/keys to the scratch buffer. */
void api_v1_keys_write(struct api *);
void api_v1_accept(struct api *, const struct api_call *);
/* In api_v1_services.c. */
void api_v1_expect(struct api *, const struct api_call *);
void api_v1_retire(struct api *, const struct api_call *);
/* Answers GET /v1 with the list of routes. */
void api_routes(struct api *, const struct api_call *);
