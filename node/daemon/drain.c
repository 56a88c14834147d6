// SPDX-License-Identifier: Apache-2.0
/* drain.c - shuts a node down in phases, so that clients can move to other nodes without errors */
#include "node/daemon/drain.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "node/daemon/app/app.h"
#include "node/daemon/config/limits.h"
#include "node/daemon/notify.h"
#include "node/system/clock.h"
#include "node/system/log.h"

/* --- Unfinished work --- */

struct unfinished {
    uint64_t clients; /* clients that are connected or waiting for an answer from the gossip core */
    uint64_t jobs;    /* jobs that connected clients have requested or are working on */
    uint64_t stay_until_ms;
};

/* Counts the unfinished clients and jobs. A job whose requester and worker are both connected here
 * is counted for each of them, so `jobs` is the larger of these two counts, not their sum. */
static struct unfinished unfinished_now(const struct drain *drain)
{
    struct http_stats stats;

    http_team_sum(drain->team, &stats);
    uint64_t given = addon_metric_read(addon_table, &stats, "jobs_open");
    uint64_t taken = addon_metric_read(addon_table, &stats, "jobs_running");
    return (struct unfinished){
        .clients = stat_read(api_stat(&stats, connects)) + stat_read(api_stat(&stats, watchers)) +
                   stat_read(api_stat(&stats, waiting)),
        .jobs = given > taken ? given : taken,
        .stay_until_ms = stat_read(api_stat(&stats, stay_until_ms)),
    };
}

static uint64_t letters_left(const struct drain *drain)
{
    struct gossip_status status;

    driver_status(drain->driver, &status);
    return status.letters;
}

/* --- Phases --- */

static void drain_enter(struct drain *drain, enum drain_phase phase, uint64_t for_ms)
{
    drain->phase = phase;
    drain->until_ms = clock_mono_ms() + for_ms;
    loop_timer_start(&drain->timer, DRAIN_LOOK_MS);
}

static void send_clients_away(struct drain *drain)
{
    char text[80];

    drain->clients = unfinished_now(drain).clients;
    drain->jobs_until_ms = clock_mono_ms() + drain->jobs_ms;
    snprintf(text, sizeof text, "Leaving: redirecting %" PRIu64 " clients to other nodes",
             drain->clients);
    notify_stopping(text);
    http_threads_hand_over(drain->threads, drain->thread_count);
    drain_enter(drain, DRAIN_CLIENTS, HAND_OVER_MS);
}

static void cut_off(struct drain *drain, const struct unfinished *left)
{
    log_say(LOG_LEVEL_WARNING, "drain.cut_off",
            "some clients did not finish in time; jobs that are still pending fail with an error",
            log_number("clients", left->clients), log_number("jobs", left->jobs));
    http_threads_end_jobs(drain->threads, drain->thread_count);
}

/* Goes on to the next phase once all clients have left or the time is up. Extends the time while
 * their number keeps falling, because thousands of distant clients need more time than a single
 * stuck one. */
static void look_at_clients(struct drain *drain, bool is_over)
{
    struct unfinished left = unfinished_now(drain);
    bool has_time = left.jobs > 0 && clock_mono_ms() < drain->jobs_until_ms;

    if (left.clients == 0 && left.jobs == 0) {
        drain_enter(drain, DRAIN_LETTERS, LETTERS_MS);
    } else if (is_over && (has_time || left.clients < drain->clients)) {
        drain->clients = left.clients;
        drain_enter(drain, DRAIN_CLIENTS, HAND_OVER_MS);
    } else if (is_over) {
        cut_off(drain, &left);
        drain_enter(drain, DRAIN_LETTERS, LETTERS_MS);
    }
}

/* Asks the service manager for more time, since a drain may take longer than TimeoutStopSec. */
static void ask_for_time(struct drain *drain)
{
    uint64_t now_ms = clock_mono_ms();

    if (drain->extended_ms != 0 && now_ms < drain->extended_ms + STOP_EXTEND_MS / 3)
        return;
    drain->extended_ms = now_ms;
    notify_extend(STOP_EXTEND_MS);
}

static void drain_on_time(void *context)
{
    struct drain *drain = context;
    bool is_over = clock_mono_ms() >= drain->until_ms;

    loop_timer_start(&drain->timer, DRAIN_LOOK_MS);
    ask_for_time(drain);
    switch (drain->phase) {
    case DRAIN_NOTICE:
        if (is_over)
            send_clients_away(drain);
        break;
    case DRAIN_CLIENTS: look_at_clients(drain, is_over); break;
    case DRAIN_LETTERS:
        if (is_over ||
            (letters_left(drain) == 0 && clock_mono_ms() >= unfinished_now(drain).stay_until_ms)) {
            notify_status("Leaving: notifying the other nodes");
            drain->phase = DRAIN_LEAVING;
            driver_leave(drain->driver);
        }
        break;
    default: loop_timer_stop(&drain->timer); break;
    }
}

/* --- Interface --- */

void drain_start(struct drain *drain, struct loop *loop, struct driver *driver,
                 struct readiness *readiness, struct http_team *team,
                 struct http_thread *const *threads, size_t thread_count)
{
    drain->driver = driver;
    drain->readiness = readiness;
    drain->team = team;
    drain->threads = threads;
    drain->thread_count = thread_count;
    loop_timer_init(&drain->timer, loop, drain_on_time, drain);
}

/* Starts the drain. The node stays in service until load balancers have had time to notice, so
 * don't tell the service manager yet that it is stopping. */
void drain_begin(struct drain *drain, uint64_t notice_ms, uint64_t jobs_ms)
{
    assert(drain->phase <= DRAIN_NOTICE);
    drain->jobs_ms = jobs_ms;
    readiness_leave(drain->readiness);
    if (notice_ms == 0) {
        send_clients_away(drain);
        return;
    }
    notify_status("Leaving: waiting for load balancers to notice");
    drain_enter(drain, DRAIN_NOTICE, notice_ms);
}

void drain_put(const struct drain *drain, struct json_writer *json)
{
    static const char *const names[] = {"none", "notice", "clients", "letters", "leaving"};
    uint64_t now_ms = clock_mono_ms();
    struct unfinished left = unfinished_now(drain);

    writer_put_string(json, "phase", names[drain->phase]);
    writer_put_number(
        json, "left_ms",
        drain->phase != DRAIN_NONE && drain->until_ms > now_ms ? drain->until_ms - now_ms : 0);
    writer_put_number(json, "clients", left.clients);
    writer_put_number(json, "jobs", left.jobs);
    writer_put_number(json, "letters", letters_left(drain));
}

uint64_t drain_stranded(const struct drain *drain)
{
    struct http_stats stats;

    if (drain->team == NULL)
        return 0;
    http_team_sum(drain->team, &stats);
    return addon_metric_read(addon_table, &stats, "messages_only_here");
}

void drain_stop(struct drain *drain)
{
    if (drain->driver != NULL)
        loop_timer_stop(&drain->timer);
}
