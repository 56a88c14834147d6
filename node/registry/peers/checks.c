// SPDX-License-Identifier: Apache-2.0
/* checks.c - health checks of the peers registered on this node */
#include "node/registry/peers/checks.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/mem.h"
#include "crypto/hash.h"
#include "node/http/http_capacity.h"
#include "node/http/http_team.h"
#include "node/registry/api/api_command.h"
#include "node/registry/peers/check.h"
#include "node/registry/peers/check_answer.h"
#include "node/registry/peers/check_tls.h"
#include "node/registry/peers/peer_record.h"
#include "node/registry/peers/takeover.h"
#include "node/system/clock.h"
#include "node/system/counters.h"
#include "node/system/log.h"
#include "node/system/net.h"

struct visit {
    TAILQ_ENTRY(visit) next; /* link in checks.under_way, which is sorted by until_ms */
    struct api *api;
    struct check *check;
    struct addr at;
    struct loop_fd socket;
    int fd;
    struct ssl_st *tls; /* NULL unless the check uses HTTPS */
    bool is_connected, has_asked;
    bool may_keep; /* keep the connection open if the check passes */
    uint64_t until_ms;
    unsigned sight; /* result so far (enum health_result) */
    struct check_answer answer;
    size_t read_bytes;
};

/* Returns the check interval, which is at most a third of the TTL. So if one check fails, there is
 * time for two more to renew the lease. */
static uint64_t check_every_ms(const struct check *check)
{
    struct health health;
    uint64_t third_ms = check_record(check, &health).peer.ttl_s * 1000ull / 3;
    uint64_t wanted_ms = health.interval_s > 0 ? health.interval_s * 1000ull : CHECK_EVERY_MS;

    return third_ms < wanted_ms ? third_ms : wanted_ms;
}

/* --- Running a check --- */

static void check_wait(struct api *api, struct check *check, uint64_t ms)
{
    timer_set(&api->checks->timers, &check->due, (enum timer_kind)1, clock_mono_ms() + ms);
}

/* Schedules checks_go_on, which starts the next checks, for the next iteration of the event loop.
 * It then runs only once, even if many checks start or end in this iteration. */
static void checks_go_on_soon(struct api *api)
{
    loop_timer_start(&api->checks->timer, 0);
}

static void visit_close(struct visit *visit)
{
    loop_fd_stop(&visit->socket);
    check_tls_free(visit->tls);
    close(visit->fd);
    mem_free(visit);
}

static void visit_unlist(struct visit *visit)
{
    struct checks *checks = visit->api->checks;

    TAILQ_REMOVE(&checks->under_way, visit, next);
    check_schedule_done(&checks->turns, &visit->check->turn);
    visit->check->visit = NULL;
}

/* Closes the check's connections, without reporting a result. */
static void check_close(struct api *api, struct check *check)
{
    struct visit *visit = check->visit;

    if (visit != NULL) {
        visit_unlist(visit);
        visit_close(visit);
    }
    if (check->kept != NULL) {
        visit_close(check->kept);
        check->kept = NULL;
        api->checks->kept_count--;
    }
}

static void visit_end(struct visit *visit)
{
    struct check *check = visit->check;
    struct api *api = visit->api;
    unsigned sight = visit->sight;
    bool has_connected = visit->is_connected;

    visit_unlist(visit);
    check_schedule_set_lane(&api->checks->turns, &check->turn,
                            clock_mono_ms() >= visit->until_ms ? LANE_HUNG : LANE_RESPONSIVE);
    if (visit->may_keep && health_state_of(sight) == HEALTH_HEALTHY &&
        api->checks->kept_count < api->checks->turns.places / 2) {
        check->kept = visit;
        api->checks->kept_count++;
        loop_fd_watch(&visit->socket, LOOP_READ);
    } else {
        visit_close(visit);
    }
    check->is_early = false;
    check_on_result(api, check, sight, has_connected);
    check_wait(api, check, check_every_ms(check));
    checks_go_on_soon(api);
}

static void visit_ask(struct visit *visit)
{
    char text[640], host[PEER_ADDRESS_MAX_BYTES + sizeof ":65535"];
    struct health health;
    struct span name = check_record(visit->check, &health).peer.address;

    net_text(&visit->at, host);
    if (health.host.len > 0)
        snprintf(host, sizeof host, "%.*s", (int)health.host.len, (const char *)health.host.data);
    else if (health.is_static && memchr(name.data, ':', name.len) == NULL)
        snprintf(host, sizeof host, "%.*s:%u", (int)name.len, (const char *)name.data,
                 visit->at.port);
    int len = snprintf(text, sizeof text,
                       "GET %.*s HTTP/1.1\r\nHost: %s\r\nUser-Agent: aurora-node\r\n"
                       "Accept: */*\r\n%s\r\n",
                       (int)health.path.len, (const char *)health.path.data, host,
                       visit->may_keep ? "" : "Connection: close\r\n");

    visit->has_asked = true;
    /* Ignore errors: this fails if the server has already responded and closed the connection, but
     * its response can still be read. */
    if (visit->tls != NULL)
        check_tls_send(visit->tls, text, (size_t)len);
    else
        (void)send(visit->fd, text, (size_t)len, MSG_NOSIGNAL);
}

/* Sends the request, once the TLS handshake, if any, is complete. Returns true if that failed. */
static bool visit_greet(struct visit *visit)
{
    unsigned result = visit->tls != NULL ? check_tls_handshake(visit->tls) : SEEN_OPEN;

    visit->sight = result == SEEN_OPEN ? SEEN_SILENT : result;
    if (result == SEEN_OPEN)
        visit_ask(visit);
    return visit->sight != SEEN_SILENT;
}

/* A missing route counts as no response, because it says nothing about the service. */
static unsigned result_of_connect_error(int error)
{
    return error == ENETUNREACH || error == EHOSTUNREACH ? SEEN_SILENT : SEEN_CLOSED;
}

/* Handles a new connection. Returns true if the check is complete, or false if it still needs an
 * HTTP response. */
static bool visit_connected(struct visit *visit)
{
    struct health health;
    int error = 0;
    socklen_t len = sizeof error;

    (void)check_record(visit->check, &health);
    if (getsockopt(visit->fd, SOL_SOCKET, SO_ERROR, &error, &len) != 0 || error != 0) {
        visit->sight = result_of_connect_error(error);
        return true;
    }
    visit->is_connected = true;
    if (health.path.len == 0) {
        visit->sight = SEEN_OPEN;
        return true;
    }
    if (health.uses_tls) {
        visit->sight = SEEN_NO_TLS;
        visit->tls = check_begin_tls(visit->api, visit->check, visit->fd);
        if (visit->tls == NULL)
            return true;
    }
    loop_fd_watch(&visit->socket, LOOP_READ);
    return visit_greet(visit);
}

/* Returns true if the check is complete. Reads the whole response, even though only the status
 * matters, so that the server can finish sending. */
static bool visit_read(struct visit *visit)
{
    char bytes[CHECK_ANSWER_MAX_BYTES]; /* holds a whole TLS record, so none stays in OpenSSL */
    ssize_t len = visit->tls != NULL ? check_tls_receive(visit->tls, bytes, sizeof bytes)
                                     : recv(visit->fd, bytes, sizeof bytes, 0);

    if (len < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    if (len > 0) {
        visit->sight = check_answer_read(&visit->answer, bytes, (size_t)len);
        visit->read_bytes += (size_t)len;
    }
    /* A server that keeps the connection open does not mark the end of its response by closing it,
     * and a failure should be reported without waiting for the rest. */
    if (len > 0 && visit->read_bytes < CHECK_ANSWER_MAX_BYTES)
        return visit->may_keep && visit->sight != SEEN_SILENT;
    if (visit->sight == SEEN_SILENT)
        visit->sight = SEEN_STRANGE;
    return true;
}

/* Discards input on a connection that is kept open. When it closes, the peer may have exited, so
 * runs the next check at once. */
static void kept_read(struct visit *visit)
{
    char bytes[4096];
    struct check *check = visit->check;
    struct api *api = visit->api;
    ssize_t len = recv(visit->fd, bytes, sizeof bytes, 0);

    if (len < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (len > 0 && (visit->read_bytes += (size_t)len) < CHECK_ANSWER_MAX_BYTES)
        return;
    check_close(api, check);
    if (len > 0 || check->turn.is_waiting)
        return;
    check->is_early = true;
    check_wait(api, check, CHECK_EARLY_MS);
    checks_go_on_soon(api);
}

static void on_visit_ready(void *context, unsigned ready)
{
    struct visit *visit = context;

    (void)ready;
    if (visit == visit->check->kept)
        kept_read(visit);
    else if (!visit->is_connected ? visit_connected(visit)
             : !visit->has_asked  ? visit_greet(visit)
                                  : visit_read(visit))
        visit_end(visit);
}

/* Adds a running check to the list, which is sorted by timeout. */
static void visit_enlist(struct checks *checks, struct visit *visit)
{
    struct visit *before = TAILQ_LAST(&checks->under_way, visits);

    while (before != NULL && before->until_ms > visit->until_ms)
        before = TAILQ_PREV(before, visits, next);
    if (before != NULL)
        TAILQ_INSERT_AFTER(&checks->under_way, before, visit, next);
    else
        TAILQ_INSERT_HEAD(&checks->under_way, visit, next);
    visit->check->visit = visit;
}

/* Starts connecting to the peer. Returns false if no file descriptor is free. */
static bool visit_begin(struct api *api, struct check *check)
{
    struct checks *checks = api->checks;
    struct sockaddr_storage system;
    struct health health;

    (void)check_record(check, &health);
    check_close(api, check);
    socklen_t len = net_to_system(&health.at, &system);
    int fd = socket(system.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    timer_cancel(&checks->timers, &check->due);
    check->started_ms = clock_wall_ms();
    struct visit *visit = mem_alloc(sizeof *visit);
    *visit = (struct visit){
        .api = api,
        .check = check,
        .at = health.at,
        .fd = fd,
        .may_keep = health.keeps_open && !check->is_early,
        .until_ms = clock_mono_ms() + (health.timeout_s > 0 ? health.timeout_s * 1000u : CHECK_MS),
        .sight = SEEN_SILENT};
    visit_enlist(checks, visit);
    loop_fd_init(&visit->socket, checks->loop, fd, on_visit_ready, visit);
    if (connect(fd, (struct sockaddr *)&system, len) == 0 || errno == EINPROGRESS) {
        loop_fd_watch(&visit->socket, LOOP_WRITE);
        return true;
    }
    visit->sight = result_of_connect_error(errno);
    visit_end(visit);
    return true;
}

/* --- Scheduling --- */

static void check_set_overdue(struct api *api, struct check *check, bool is_overdue)
{
    api->checks->overdue_count += (size_t)is_overdue - (size_t)check->is_overdue;
    check->is_overdue = is_overdue;
    api_stat_now(api, checks_overdue, api->checks->overdue_count);
}

/* Queues a check that is due. If it is still queued when its timer fires again, it is overdue. */
static void check_on_due(struct api *api, struct check *check)
{
    static struct log_limit limit;
    uint64_t repeated;

    if (!check->turn.is_waiting) {
        check_schedule_wait(&api->checks->turns, &check->turn);
        check_wait(api, check, CHECK_OVERDUE_MS);
        return;
    }
    if (!check->is_overdue)
        counter_add(checks_delayed, 1);
    check_set_overdue(api, check, true);
    check_excuse(api, check);
    check_wait(api, check, check_every_ms(check));
    if (log_limit_pass(&limit, clock_mono_ms(), &repeated))
        log_say(LOG_LEVEL_WARNING, "check.backlog",
                "health checks are delayed, because too many are due or waiting for a timeout",
                log_number("running", api->checks->turns.taken), log_number("repeated", repeated));
}

/* Starts as many waiting checks as the limits allow. Returns when to call this again. */
static uint64_t checks_begin_next(struct api *api, uint64_t now_ms)
{
    struct check_schedule *turns = &api->checks->turns;
    struct check_entry *turn;
    uint64_t again_ms;

    for (int i = 0; i < CHECKS_IN_A_TURN; i++) {
        if ((turn = check_schedule_next(turns, now_ms, &again_ms)) == NULL)
            return again_ms;
        struct check *check = (struct check *)(void *)((char *)turn - offsetof(struct check, turn));
        if (!visit_begin(api, check)) { /* no file descriptor is free, so put the check back */
            check_schedule_done(turns, turn);
            check_schedule_wait(turns, turn);
            return now_ms + CHECK_AGAIN_MS;
        }
        if (check->is_overdue)
            check_excuse(api, check);
        check_set_overdue(api, check, false);
    }
    return now_ms;
}

static uint64_t sooner(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static void check_free(struct api *, struct check *);

/* Queues a check that is due. A trial ends here if the peer's home node has returned. */
static void check_queue(struct api *api, struct check *check)
{
    struct health health;
    struct record record = check_record(check, &health);
    uint64_t delay_ms;

    if (check->is_trial && !takeover_turn(api, check, &record, &health, &delay_ms))
        check_free(api, check);
    else
        check_on_due(api, check);
}

static void checks_go_on(struct api *api)
{
    struct checks *checks = api->checks;
    uint64_t now_ms = clock_mono_ms();
    struct visit *visit;
    struct timer *timer;

    while ((visit = TAILQ_FIRST(&checks->under_way)) != NULL && visit->until_ms <= now_ms)
        visit_end(visit);
    for (int i = 0;
         i < CHECKS_DUE_IN_A_TURN && (timer = timers_pop(&checks->timers, now_ms)) != NULL; i++)
        check_queue(api, TIMER_OWNER(timer, struct check, due));
    uint64_t next_ms = checks_begin_next(api, now_ms);
    next_ms = sooner(next_ms, timers_next_ms(&checks->timers));
    if ((visit = TAILQ_FIRST(&checks->under_way)) != NULL)
        next_ms = sooner(next_ms, visit->until_ms);
    if (next_ms != UINT64_MAX)
        loop_timer_start(&checks->timer, next_ms > now_ms ? next_ms - now_ms : 0);
}

static void on_checks_time(void *context)
{
    checks_go_on(context);
}

static struct check *check_find(const struct api *api, struct span peer_id)
{
    struct check *check;

    TABLE_FOREACH(check, &api->checks->by_id, view_hash(&api->view, peer_id))
        if (span_equal(statement_peer_id_of(blob_span(check->record)), peer_id))
            break;
    return check;
}

static void check_stop(struct api *api, struct check *check)
{
    check_close(api, check);
    timer_cancel(&api->checks->timers, &check->due);
    check_set_overdue(api, check, false);
    check_schedule_remove(&api->checks->turns, &check->turn);
    address_reuse_remove(&api->checks->reuse, &check->user);
}

static void check_free(struct api *api, struct check *check)
{
    struct span peer_id = statement_peer_id_of(blob_span(check->record));

    check_stop(api, check);
    table_remove(&api->checks->by_id, view_hash(&api->view, peer_id), check);
    blob_release(check->record);
    mem_free(check);
}

/* Starts a check from the result in its record, which may be from before a restart. */
static void check_start(struct api *api, struct check *check, const struct health *health,
                        uint64_t delay_ms)
{
    check->failures = check->successes = 0;
    check->replaced_ms = health->sight == SEEN_REPLACED ? clock_mono_ms() : 0;
    address_reuse_add(&api->checks->reuse, &check->user, &health->at);
    if (check_resume(api, check, check_every_ms(check)))
        delay_ms += 2 * (uint64_t)TAKEOVER_GATHER_MS;
    check->turn.lane =
        health_state_of(health->sight) == HEALTH_HEALTHY ? LANE_RESPONSIVE : LANE_NEW;
    check_schedule_add(&api->checks->turns, &check->turn, &health->at);
    check_wait(api, check, delay_ms);
    checks_go_on_soon(api);
}

/* Adds or updates the peer's health check. A new or changed check runs after `delay_ms`. */
static struct check *check_take(struct api *api, struct check *check, struct blob *record,
                                uint64_t registered_ms, const struct health *wanted,
                                uint64_t delay_ms)
{
    struct health known = {0};

    if (check == NULL) {
        check = mem_alloc(sizeof *check);
        table_add(&api->checks->by_id,
                  view_hash(&api->view, statement_peer_id_of(blob_span(record))), check);
    } else if (check_record(check, &known).registered_at_ms != registered_ms) {
        check_trust(check);
        check->is_reclaim = false;
    }
    bool is_same = health_is_same_check(&known, wanted) && known.interval_s == wanted->interval_s;
    check->is_reclaim &= is_same && wanted->check != CHECK_OWN;
    blob_retain(record);
    blob_release(check->record);
    check->record = record;
    if (is_same)
        return check;
    if (check->turn.client != NULL)
        check_stop(api, check);
    check_start(api, check, wanted, delay_ms);
    return check;
}

void checks_update(struct api *api, struct blob *blob, const struct record *record)
{
    struct check *check =
        api->checks->by_id.count == 0 ? NULL : check_find(api, record->peer.peer_id);
    struct health health;
    uint64_t delay_ms = 0;
    bool has_check = blob != NULL && health_read(record, &health) && health.at.family != ADDR_NONE;
    const struct view_peer *peer =
        has_check ? view_peer_find(&api->view, record->peer.peer_id) : NULL;
    bool is_own =
        peer != NULL && view_lease_of(&api->view, peer) != NULL && !health_is_paused(&health);

    if (has_check && api->checks->by_id.count > 0)
        check_claim_address(api, check, record);
    if (is_own && health.check == CHECK_TAKEN_OVER && !takeover_is_allowed(api, record, &health)) {
        health.check = CHECK_PAUSED; /* the node has restarted with other settings */
        is_own = false;
        (void)peer_record_observe(api, record, &health, NULL);
    }
    if (is_own || (has_check && takeover_turn(api, check, record, &health, &delay_ms)))
        check_take(api, check, blob, record->registered_at_ms, &health, delay_ms)->is_trial =
            !is_own;
    else if (check != NULL)
        check_free(api, check);
}

bool checks_reclaim(struct api *api, struct span peer_id, const struct health *accepted)
{
    const struct view_peer *peer = view_peer_find(&api->view, peer_id);
    struct record record;
    struct health health;

    if (peer == NULL)
        return false;
    statement_record_of(peer->record, &record);
    if (!health_read(&record, &health) || health.check != CHECK_TAKEN_OVER ||
        record.home == api->view.own_tag || !health_is_same_check(&health, accepted))
        return false;
    struct check *check = check_take(api, check_find(api, peer_id), peer->record,
                                     record.registered_at_ms, &health, 0);
    check->is_trial = check->is_reclaim = true;
    return true;
}

void checks_on_update(struct api *api, const struct gossip_event *event,
                      const struct record *record)
{
    if (event->kind == GOSSIP_EVENT_PEER_DOWN)
        ended_peers_add(&api->checks->ended, event->peer.record);
    if (api->checks->loop == NULL)
        return;
    health_reports_on_update(&api->checks->reports, record);
    static_services_on_update(&api->checks->services, record);
    checks_update(api, event->kind == GOSSIP_EVENT_PEER_DOWN ? NULL : event->peer.record, record);
}

void checks_on_note(struct api *api, struct span note)
{
    if (checks_run_here(api))
        health_reports_on_note(&api->checks->reports, note);
}

void checks_set_services(struct api *api, const struct service_list *list)
{
    check_tls_settings_free(api->checks->tls[false]); /* a reload reads the system's CAs again */
    api->checks->tls[false] = NULL;
    static_services_set(&api->checks->services, api, api->checks->loop, list);
}

/* --- Start, end and registrations --- */

void checks_init(struct api *api)
{
    api->checks = mem_alloc(sizeof *api->checks);
    ended_peers_load(&api->checks->ended, api->options.store);
}

void checks_begin(struct api *api, struct loop *loop)
{
    api->checks->loop = loop;
    check_schedule_init(&api->checks->turns, http_team_capacity(api->http.team)->checks);
    address_reuse_init(&api->checks->reuse);
    TAILQ_INIT(&api->checks->under_way);
    loop_timer_init(&api->checks->timer, loop, on_checks_time, api);
    loop_timer_init(&api->checks->orphans_timer, loop, takeover_search, api);
    health_reports_begin(&api->checks->reports, api, loop);
    ended_peers_save(&api->checks->ended, api->options.store, loop);
}

bool checks_run_here(const struct api *api)
{
    return api->checks->loop != NULL;
}

void checks_free(struct api *api)
{
    struct checks *checks = api->checks;

    for (size_t i = 0; i < checks->by_id.capacity; i++)
        while (checks->by_id.slots[i].item != NULL)
            check_free(api, checks->by_id.slots[i].item);
    if (checks->loop != NULL) {
        loop_timer_stop(&checks->timer);
        loop_timer_stop(&checks->orphans_timer);
    }
    health_reports_free(&checks->reports);
    static_services_free(&checks->services);
    ended_peers_free(&checks->ended);
    timers_free(&checks->timers);
    check_schedule_free(&checks->turns);
    address_reuse_free(&checks->reuse);
    check_tls_settings_free(checks->tls[false]);
    check_tls_settings_free(checks->tls[true]);
    table_free(&checks->by_id);
    mem_free(checks);
}
