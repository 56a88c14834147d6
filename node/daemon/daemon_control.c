// SPDX-License-Identifier: Apache-2.0
/* daemon_control.c - executes the commands that arrive on the control socket */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/json_writer.h"
#include "base/service_names.h"
#include "node/daemon/config/limits.h"
#include "node/daemon/daemon_parts.h"
#include "node/http/tls.h"
#include "node/registry/access/grant.h"
#include "node/registry/access/token_clock.h"
#include "node/registry/api/completeness.h"
#include "node/storage/ports.h"
#include "node/system/log.h"
#include "node/system/net.h"

#define TEST_RUN_LOOK_MS 50

void daemon_leave(struct daemon *daemon, const char *why, uint64_t notice_ms, uint64_t jobs_ms)
{
    daemon->restarts = false;
    if (daemon->driver == NULL || daemon->drain.phase > DRAIN_NOTICE) {
        log_say(LOG_LEVEL_INFO, "stopping", "stopping immediately", log_text("why", why));
        daemon->is_leaving = true;
        loop_stop(daemon->loop);
        return;
    }
    daemon->is_leaving = true;
    log_say(LOG_LEVEL_INFO, "leaving",
            "redirecting clients and notifying the other nodes, then stopping",
            log_text("why", why));
    drain_begin(&daemon->drain, notice_ms, jobs_ms);
}

/* With --stop-notice, the first SIGTERM acts like `aurora drain`. That command is no use in a
 * container's stop hook, because the exit of the container's first process kills it. */
void daemon_leave_on_signal(struct daemon *daemon, int number)
{
    uint64_t notice_s = daemon->config->stop_notice_s;

    if (number == SIGTERM && notice_s > 0 && daemon->drain.phase == DRAIN_NONE)
        daemon_leave(daemon, "SIGTERM", 1000 * notice_s, UINT64_C(1000) * DRAIN_JOBS_S);
    else
        daemon_leave(daemon, number == SIGTERM ? "SIGTERM" : "SIGINT", 0, HAND_OVER_MS);
}

/* Returns how long load balancers have to notice the shutdown before clients are sent away. This is
 * 0 if the request specifies no time and no load balancer has requested GET /ready recently. */
static uint64_t notice_ms(const struct daemon *daemon, const struct control_request *request)
{
    uint64_t usual_s = readiness_is_asked(&daemon->readiness) ? NOTICE_S : 0;

    return 1000 * (request->has_notice ? request->notice_s : usual_s);
}

static void control_status(struct daemon *daemon, struct buffer *answer)
{
    struct gossip_status status;
    struct json_writer json;

    driver_status(daemon->driver, &status);
    writer_begin(&json, answer);
    writer_object_open(&json);
    writer_put_bool(&json, "ok", true);
    writer_put_bool(&json, "converged",
                    completeness_of(&status, atomic_load(&daemon->ready_sign.why), false) ==
                        COMPLETE);
    writer_put_bool(&json, "leaving", status.leaving);
    writer_put_number(&json, "pid", (uint64_t)getpid());
    writer_put_number(&json, "members", status.members_alive);
    writer_put_number(&json, "peers", status.peers_visible);
    writer_put_number(&json, "epoch", status.epoch);
    writer_put_string(&json, "http_url", daemon->http_options.http_url);
    writer_put_number(&json, "orphan_grace_s", daemon->config->orphan_grace_ms / 1000);
    writer_put_number(&json, "stranded_messages", drain_stranded(&daemon->drain));
    drain_put(&daemon->drain, &json);
    writer_object_close(&json);
    writer_end(&json);
}

static void control_leave(struct daemon *daemon, struct buffer *answer)
{
    struct json_writer json;

    writer_begin(&json, answer);
    writer_object_open(&json);
    writer_put_bool(&json, "ok", true);
    writer_put_number(&json, "stranded_messages", drain_stranded(&daemon->drain));
    writer_object_close(&json);
    writer_end(&json);
    daemon_leave(daemon, "aurora leave", 0, HAND_OVER_MS);
}

/* Reports the shortest TTL of this node's peers, if that ends before the grace period. */
static void control_drain(struct daemon *daemon, const struct control_request *request,
                          struct buffer *answer)
{
    uint32_t grace_s = daemon->config->orphan_grace_ms / 1000, least_s = grace_s;
    const struct blob *record;
    struct json_writer json;

    for (size_t i = 0; (record = gossip_lease_at(daemon->gossip, i)) != NULL; i++)
        if (statement_order_of(blob_span(record)).ttl_s < least_s)
            least_s = statement_order_of(blob_span(record)).ttl_s;
    writer_begin(&json, answer);
    writer_object_open(&json);
    writer_put_bool(&json, "ok", true);
    if (least_s < grace_s)
        writer_put_number(&json, "shortest_ttl_s", least_s);
    writer_object_close(&json);
    writer_end(&json);
    daemon->restarts = false;
    if (daemon->drain.phase == DRAIN_NONE)
        daemon_leave(daemon, "aurora drain", notice_ms(daemon, request), request->jobs_s * 1000);
}

/* Makes only this node forget the member. With a key file, an administrator can sign an order that
 * reaches all nodes (node/daemon/orders.h). In an open cluster anybody could sign one, so each node
 * has to be told through its own socket. */
static void control_forget(struct daemon *daemon, const struct control_request *request,
                           struct buffer *answer)
{
    const struct order order = order_to_forget(request->tag, request->epoch, 0);
    char by[CLAIMS_WHO_SIZE];

    if (!gossip_may_forget(daemon->gossip, request->tag, request->epoch)) {
        control_refuse(answer, "that node is still running; stop it first");
        return;
    }
    /* Saving comes first, because the command cannot name a member that is no longer listed. */
    store_change(daemon->store,
                 &(struct save_change){.kind = SAVE_MEMBER_END, .number = request->tag});
    if (!store_sync(daemon->store)) {
        control_refuse(answer, "cannot save the change; check whether the disk of the data "
                               "directory is full or slow, and then try again");
        return;
    }
    (void)driver_forget(daemon->driver, request->tag, request->epoch);
    log_say(LOG_LEVEL_INFO, "member.dismissed", "an administrator has removed this member",
            log_text("id", order.what), log_text("by", grant_user(&request->claims, by)));
}

static void control_token(struct daemon *daemon, const struct control_request *request,
                          struct buffer *answer)
{
    struct access *access = daemon->secrets.access;
    const char *token =
        !request->may_reuse
            ? NULL
            : command_tokens_get(&daemon->command_tokens, store_directory(daemon->store), access,
                                 &request->claims, token_clock_now_s());
    struct json_writer json;

    if (token == NULL) {
        control_grant(access, &request->claims, answer);
        return;
    }
    writer_begin(&json, answer);
    writer_object_open(&json);
    writer_put_bool(&json, "ok", true);
    writer_put_string(&json, "token", token);
    writer_object_close(&json);
    writer_end(&json);
}

/* Returns what clients need of ports.json, for users who cannot read that file. */
static void control_ports(const struct daemon *daemon, struct buffer *answer)
{
    const char *certificate = daemon->config->tls_cert;
    char text[NET_TEXT_BYTES], pin[TLS_PIN_SIZE];
    struct json_writer json;

    writer_begin(&json, answer);
    writer_object_open(&json);
    writer_put_bool(&json, "ok", true);
    writer_put_string(&json, "http", net_text(&daemon->http_options.http[0], text));
    writer_put_string(&json, "http_url", daemon->http_options.http_url);
    writer_put_string(&json, "certificate", certificate[0] != '\0' ? certificate : NULL);
    /* These users usually cannot read the certificate's file either. */
    writer_put_string(&json, "pin", tls_certificate_pin(daemon->secrets.certificate.tls, pin));
    writer_object_close(&json);
    writer_end(&json);
}

static void on_control(void *context, const struct control_request *request, struct buffer *answer)
{
    struct daemon *daemon = context;
    char error[ERROR_MAX_BYTES];

    switch (request->command) {
    case CONTROL_JOIN:
        if (!joining_ask(&daemon->joining, request->endpoints, request->endpoint_count))
            control_refuse(answer, "too many host names are being resolved; try again");
        break;
    case CONTROL_LEAVE: control_leave(daemon, answer); break;
    case CONTROL_DRAIN: control_drain(daemon, request, answer); break;
    case CONTROL_MAINTENANCE: daemon_maintenance_set(daemon, request, answer); break;
    case CONTROL_STATUS: control_status(daemon, answer); break;
    case CONTROL_TOKEN: control_token(daemon, request, answer); break;
    case CONTROL_PORTS: control_ports(daemon, answer); break;
    case CONTROL_FORGET: control_forget(daemon, request, answer); break;
    case CONTROL_INVITE: daemon_invite(daemon, request, answer); break;
    case CONTROL_RELOAD:
        if (!daemon_reload(daemon, error))
            control_refuse(answer, error);
        break;
    case CONTROL_WRONG: break;
    }
}

static bool write_ports(const struct daemon *daemon)
{
    const struct http_options *http = &daemon->http_options;
    const struct ports ports = {
        .name = daemon->config->name,
        .id = http->api.id,
        .gossip = http->api.gossip[0],
        .http = http->http[0],
        .http_url = http->http_url,
        .certificate = daemon->config->tls_cert,
    };

    return ports_write(store_directory(daemon->store), &ports);
}

/* Creates the control sockets, unless they exist. Returns false if that failed, and logs this if
 * `must_say`. */
static bool open_control_sockets(struct daemon *daemon, bool must_say)
{
    if (daemon->control == NULL)
        daemon->control =
            control_new(daemon->loop, store_directory(daemon->store), on_control, daemon);
    if (daemon->control == NULL && must_say)
        log_say(LOG_LEVEL_WARNING, "control.failed",
                "cannot open the control socket, which `aurora join` and `aurora leave` need; "
                "trying again",
                log_text("error", strerror(errno)));
    bool has_group = daemon->control == NULL || strcmp(daemon->config->data, SERVICE_DATA) != 0 ||
                     control_admit_group(daemon->control);
    if (!has_group && must_say)
        log_say(LOG_LEVEL_WARNING, "control.failed",
                "cannot open the socket for the group " SERVICE_GROUP "; trying again",
                log_text("error", strerror(errno)));
    return daemon->control != NULL && has_group;
}

void daemon_listen_for_control(struct daemon *daemon)
{
    if (daemon->store != NULL && !daemon->config->is_test_run)
        (void)open_control_sockets(daemon, false); /* daemon_open_control reports a failure */
}

/* Like open_control_sockets, but also writes ports.json. */
static bool open_control(struct daemon *daemon, bool must_say)
{
    bool has_sockets = open_control_sockets(daemon, must_say);

    daemon->has_ports = daemon->has_ports || write_ports(daemon);
    if (!daemon->has_ports && must_say)
        log_say(LOG_LEVEL_WARNING, "ports.failed", "cannot write ports.json; trying again",
                log_text("error", strerror(errno)));
    return has_sockets && daemon->has_ports;
}

static void on_control_timer(void *context)
{
    struct daemon *daemon = context;

    if (!open_control(daemon, false))
        loop_timer_start(&daemon->control_timer, STORE_RETRY_MS);
}

void daemon_open_control(struct daemon *daemon)
{
    if (daemon->store == NULL)
        return;
    loop_timer_init(&daemon->control_timer, daemon->loop, on_control_timer, daemon);
    if (!open_control(daemon, true))
        loop_timer_start(&daemon->control_timer, STORE_RETRY_MS);
}

static void on_test_run_timer(void *context)
{
    struct daemon *daemon = context;
    struct gossip_status status;

    driver_status(daemon->driver, &status);
    daemon->has_passed_test = status.members_alive > 1;
    if (!daemon->has_passed_test)
        loop_timer_start(&daemon->control_timer, TEST_RUN_LOOK_MS);
    else if (!daemon->is_leaving)
        daemon_leave(daemon, "the test run has joined", 0, HAND_OVER_MS);
}

void daemon_test_run(struct daemon *daemon)
{
    /* `aurora leave` cannot reach this node, so it must not outlive the command that started it. */
    (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
    loop_timer_init(&daemon->control_timer, daemon->loop, on_test_run_timer, daemon);
    loop_timer_start(&daemon->control_timer, TEST_RUN_LOOK_MS);
}
