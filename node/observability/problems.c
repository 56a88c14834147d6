// SPDX-License-Identifier: Apache-2.0
/* problems.c - the list of the cluster's problems, for GET /v1/problems and the log */
#include "node/observability/problems.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/shell.h"
#include "node/cluster/known_services.h"
#include "node/cluster/view/service_loopback.h"
#include "node/observability/container_problems.h"
#include "node/observability/crashes.h"
#include "node/observability/failure_series.h"
#include "node/observability/member_problems.h"
#include "node/observability/node_problems.h"
#include "node/observability/own_problems.h"
#include "node/observability/ready.h"
#include "node/registry/api/addon.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/lists/service_rows.h"
#include "node/system/log.h"
#include "node/system/unlisted.h"

/* Restarts and deployments are over by then. */
#define PROBLEM_LOG_AFTER_MS 30000
/* Further warnings wait for the next minute, so that a large outage cannot flood the log. */
#define PROBLEM_LOGS_PER_MINUTE 30
#define MINUTE_MS               60000
/* An update starts no further search for a cause after this cost. The services take turns. */
#define CAUSE_COST_MAX 20000
/* A large service changes all the time, so its cause is reused unless the problem has changed. */
#define CAUSE_KEEP_MS 10000

/* The cause is searched again as soon as one of these changes. */
struct cause_inputs {
    uint64_t status, failing, maintenance, lost, missing, loopback, declared_wall_ms;
};

struct tracked_problem {
    TAILQ_ENTRY(tracked_problem) in_queue;
    struct problem problem; /* the present state; tracked_report adds the past failures */
    struct service_failures failures;
    struct problem_cause failure_cause; /* of the latest failure */
    bool is_known;
    uint64_t lasted_ms; /* when it was last listed */
    char name[PEER_ARCHETYPE_MAX_BYTES + 1];
    enum severity logged;
    /* For each severity, the earliest time at which it can have begun. */
    int64_t earliest_ms[SEVERITIES];
    uint64_t ends_ms[SEVERITIES]; /* unless the service has that severity again by then */
    struct problem_cause cause;
    bool has_cause; /* false if `cause` is outdated */
    struct cause_inputs inputs;
    struct view_stamp cause_stamp;
    uint64_t cause_ms;
};

struct problem_tracker {
    TAILQ_HEAD(, tracked_problem) queue; /* the oldest cause first */
    struct table by_name;
    size_t counts[SEVERITIES];
    bool is_truncated;
    uint64_t truncated_until_ms; /* a failure found no room, so a series may be missing */
    int64_t complete_ms;         /* when an update last saw all problems */
    uint64_t log_minute_end_ms;
    unsigned log_count;
    struct node_problems nodes;
    struct crashes crashes;
};

/* A new service is not expected to have an instance yet. But while it runs, this machine should be
 * able to use it, unless an administrator has set the number. `known` may be NULL. */
static uint32_t service_expected(const struct view *view, const struct known_entry *known)
{
    if (known == NULL)
        return 0;
    if (known->expected > 0 || known->stamp_ms != 0)
        return known->expected;
    return service_loopback_uncounted(view, span_of_text(known->name)) > 0 ? 1 : 0;
}

/* The rule for a service. One whose peers are all in maintenance is neither down nor absent,
 * so it can only be short of instances. The same holds if it works on other machines' loopback. */
static enum severity service_severity(const struct view *view, const struct service_row *row,
                                      uint32_t expected)
{
    if (row->status == SERVICE_DOWN || (service_health_is_empty(row) && expected > 0))
        return SEVERITY_CRITICAL;
    if (row->status == SERVICE_DEGRADED || service_rows_missing(view, row->name, expected) > 0)
        return SEVERITY_WARNING;
    return SEVERITY_NONE;
}

/* Maintenance often includes stopping the service, which is then only short of instances too. */
static void tracked_allow_for_maintenance(const struct view *view, struct tracked_problem *tracked)
{
    const struct problem_cause *cause = &tracked->cause;

    if (!tracked->has_cause || !cause->is_stopped_in_maintenance ||
        tracked->problem.severity != SEVERITY_CRITICAL)
        return;
    const struct view_member *node = view_member_find(view, cause->maintenance_node);
    if (cause->maintenance_node == 0 || (node != NULL && node->alive.is_in_maintenance))
        tracked->problem.severity = SEVERITY_WARNING;
}

/* --- Descriptions --- */

const char *problem_severity_name(const struct problem *problem)
{
    return problem->severity == SEVERITY_CRITICAL ? "critical" : "warning";
}

const char *problem_status_name(const struct problem *problem)
{
    return problem->node != NULL ? problem->node->status
                                 : service_health_status_name(problem->row.status);
}

static size_t problem_lost_count(const struct problem *problem)
{
    return problem->row.losses != NULL ? problem->row.losses->count : 0;
}

char *problem_summary(const struct view *view, const struct problem *problem,
                      char out[PROBLEM_TEXT_BYTES])
{
    static const char *const words[] = {"failing", "lost", "missing"};
    size_t len = (size_t)snprintf(out, PROBLEM_TEXT_BYTES, "%s", problem_status_name(problem));
    char separator = ':';

    size_t counts[] = {problem->row.counts[PEERS_FAILING], problem_lost_count(problem),
                       service_rows_missing(view, problem->name, problem->expected)};
    /* Count each instance once: one that is failing or lost is also missing. */
    counts[2] = counts[2] > counts[0] + counts[1] ? counts[2] - counts[0] - counts[1] : 0;
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++)
        if (counts[i] > 0) {
            len += (size_t)snprintf(out + len, PROBLEM_TEXT_BYTES - len, "%c %zu %s", separator,
                                    counts[i], words[i]);
            separator = ',';
        }
    if (problem->failures > 1)
        snprintf(out + len, PROBLEM_TEXT_BYTES - len, "; %s %llu times",
                 problem->severity == SEVERITY_CRITICAL ? "went down" : "was degraded",
                 (unsigned long long)problem->failures);
    return out;
}

char *problem_next_step(const struct problem *problem, char out[PROBLEM_TEXT_BYTES])
{
    char word[SHELL_QUOTED_SIZE(PEER_ARCHETYPE_MAX_BYTES)];
    struct span name = problem->name;
    const char *step = "aurora why --service ", *prefix = shell_operand_prefix(name), *end = "";

    if (service_health_is_empty(&problem->row)) {
        step = "start it, or run: sudo aurora services --retire ";
        prefix = "";
    } else if (problem->cause->is_loopback) {
        step = "make the server listen on 0.0.0.0, or run: sudo aurora services --expect ";
        prefix = "";
        end = "=COUNT";
    } else if ((problem->row.status == SERVICE_UP || problem->row.status == SERVICE_ABSENT) &&
               problem->row.counts[PEERS_MAINTENANCE] == 0 && problem->failures <= 1) {
        step = "start an instance, or run: sudo aurora services --expect ";
        prefix = "";
        end = "=COUNT";
    }
    snprintf(out, PROBLEM_TEXT_BYTES, "%s%s%s%s", step, prefix, shell_quote(name, word), end);
    return out;
}

const char *problems_why_incomplete(const struct api *api)
{
    enum unready why = ready_why_not(api);

    if (why == READY && api->view.status.cut_off)
        why = UNREADY_CUT_OFF;
    if ((why == READY || why == UNREADY_BEHIND) && view_outdated_member(&api->view) != NULL)
        return "this node lacks the peers of a node whose release is too old";
    if (why != READY)
        return unready_text(why);
    if (api->view.status.awaits_members)
        return "this node has not reached the other nodes yet";
    return api_has_all_peers(api) ? NULL : "this node has not caught up with the other nodes";
}

/* --- Tracking the services --- */

void problems_init(struct api *api)
{
    api->problem_tracker = mem_alloc(sizeof *api->problem_tracker);
    api->problem_tracker->complete_ms = INT64_MIN;
    TAILQ_INIT(&api->problem_tracker->queue);
}

void problems_free(struct api *api)
{
    struct table *all = &api->problem_tracker->by_name;

    for (size_t i = 0; i < all->capacity; i++)
        mem_free(all->slots[i].item);
    table_free(all);
    node_problems_free(&api->problem_tracker->nodes);
    crashes_free(&api->problem_tracker->crashes);
    mem_free(api->problem_tracker);
}

uint64_t problem_lasted_ms(const struct api *api, const struct problem *problem,
                           enum severity severity)
{
    int64_t lasted_ms =
        (int64_t)api->http.now_ms - problem->since_ms[severity] - problem->uncounted_ms[severity];

    return lasted_ms > 0 ? (uint64_t)lasted_ms : 0;
}

/* Returns the problem as it is listed. A service that is gone and retired has none. */
static struct problem tracked_report(const struct api *api, const struct tracked_problem *tracked)
{
    struct problem problem = tracked->problem;

    if (tracked->is_known || !service_health_is_empty(&problem.row))
        failure_series_apply(&tracked->failures, &problem, (int64_t)api->http.now_ms);
    if (problem.severity > tracked->problem.severity)
        problem.cause = &tracked->failure_cause;
    return problem;
}

/* Logs the end of a problem, and forgets the service once a failure would start a new series. */
static void tracked_end_if_over(struct api *api, struct tracked_problem *tracked)
{
    struct problem_tracker *tracker = api->problem_tracker;
    struct problem report = tracked_report(api, tracked);

    if (report.severity != SEVERITY_NONE)
        tracked->lasted_ms = problem_lasted_ms(api, &report, SEVERITY_WARNING);
    if (tracked->problem.severity != SEVERITY_NONE ||
        api->http.now_ms < tracked->ends_ms[SEVERITY_WARNING])
        return;
    bool has_room = tracked->is_known || tracker->counts[SEVERITY_NONE] <= SERVICE_ROWS_MAX;
    bool has_series = tracked->failures.series[SEVERITY_WARNING].count > 0;
    if (tracked->logged != SEVERITY_NONE && (report.severity == SEVERITY_NONE || !has_room)) {
        log_say(LOG_LEVEL_INFO, "service.recovered", "a service's problem has ended",
                log_text("service", tracked->name),
                log_text("status", problem_status_name(&report)),
                log_number("duration_s", tracked->lasted_ms / 1000));
        tracked->logged = SEVERITY_NONE;
    }
    if (has_series && has_room)
        return;
    if (has_series)
        tracker->truncated_until_ms = api->http.now_ms + FAILURE_QUIET_MS;
    tracker->counts[SEVERITY_NONE]--;
    TAILQ_REMOVE(&tracker->queue, tracked, in_queue);
    table_remove(&tracker->by_name, view_hash(&api->view, tracked->problem.name), tracked);
    mem_free(tracked);
}

/* `known` may be NULL. */
static void tracked_update(struct api *api, struct tracked_problem *tracked,
                           const struct known_entry *known)
{
    struct problem *problem = &tracked->problem;
    enum severity before = problem->severity;

    problem->row =
        service_loopback_adjust(&api->view, service_health_row(&api->view, problem->name));
    problem->expected = service_expected(&api->view, known);
    problem->severity = service_severity(&api->view, &problem->row, problem->expected);
    for (enum severity each = SEVERITY_WARNING; each < SEVERITIES; each++) {
        if (each <= before)
            tracked->ends_ms[each] = api->http.now_ms + PROBLEM_END_AFTER_MS;
        if (each > problem->severity || api->http.now_ms < tracked->ends_ms[each])
            continue;
        problem->since_ms[each] = (int64_t)api->http.now_ms;
        tracked->earliest_ms[each] = api->problem_tracker->complete_ms;
    }
    struct cause_inputs inputs = {
        .status = problem->row.status,
        .failing = problem->row.counts[PEERS_FAILING],
        .maintenance = problem->row.counts[PEERS_MAINTENANCE],
        .lost = problem_lost_count(problem),
        .missing = service_rows_missing(&api->view, problem->name, problem->expected),
        .loopback = service_loopback_uncounted(&api->view, problem->name),
        .declared_wall_ms = known != NULL ? known->stamp_ms : 0,
    };
    if (memcmp(&inputs, &tracked->inputs, sizeof inputs) != 0 ||
        (api->http.now_ms >= tracked->cause_ms + CAUSE_KEEP_MS &&
         !view_is_unchanged(&api->view, tracked->cause_stamp)))
        tracked->has_cause = false;
    tracked->inputs = inputs;
    tracked_allow_for_maintenance(&api->view, tracked);
    tracked->is_known = known != NULL;
    failure_series_update(&tracked->failures, problem, (int64_t)api->http.now_ms);
    api->problem_tracker->counts[problem->severity]++;
}

static struct tracked_problem *tracked_find(const struct api *api, struct span name)
{
    uint64_t hash = view_hash(&api->view, name);
    struct tracked_problem *tracked;

    TABLE_FOREACH(tracked, &api->problem_tracker->by_name, hash)
        if (span_equal(tracked->problem.name, name))
            break;
    return tracked;
}

static struct tracked_problem *tracked_new(struct api *api, struct span name)
{
    struct tracked_problem *tracked = mem_alloc(sizeof *tracked);

    memcpy(tracked->name, name.data, name.len);
    tracked->problem.name = span_of(tracked->name, name.len);
    tracked->problem.cause = &tracked->cause;
    TAILQ_INSERT_HEAD(&api->problem_tracker->queue, tracked, in_queue);
    table_add(&api->problem_tracker->by_name, view_hash(&api->view, name), tracked);
    return tracked;
}

/* Starts to track a service if it has a new problem. Every peer can have archetypes of its own, so
 * those that are not known services are limited. Warnings never take the room of critical ones. */
static void tracked_begin(struct api *api, struct service_row row, const struct known_entry *known)
{
    struct problem_tracker *tracker = api->problem_tracker;
    enum severity severity =
        service_severity(&api->view, &row, service_expected(&api->view, known));

    if (severity == SEVERITY_NONE || is_unlisted(&row.name, 1) ||
        tracked_find(api, row.name) != NULL)
        return;
    if (known == NULL && tracker->counts[severity] >= SERVICE_ROWS_MAX)
        tracker->is_truncated = true;
    else
        tracked_update(api, tracked_new(api, row.name), known);
}

void problems_on_event(struct api *api, const struct gossip_event *event)
{
    if (api->http.thread == HTTP_FIRST_THREAD)
        crashes_on_event(api, &api->problem_tracker->crashes, event);
}

void problems_on_peer(struct api *api, const struct gossip_event *event,
                      const struct record *record)
{
    struct problem_tracker *tracker = api->problem_tracker;
    const struct peer_description *peer = &record->peer;

    if (api->http.thread != HTTP_FIRST_THREAD || !view_is_complete(&api->view))
        return;
    enum instance_change change = failure_change_of(&api->view, event, record);
    if (change == INSTANCE_UNAFFECTED || is_unlisted(peer->archetypes, peer->archetype_count))
        return;
    for (size_t i = 0; i < peer->archetype_count; i++) {
        struct service_row row = service_health_row(&api->view, peer->archetypes[i]);
        uint32_t expected = 0;
        bool is_known = known_services_find(api->options.services, row.name, &expected);
        enum severity severity = failure_severity_of(change, &row, expected, i == 0);

        if (severity == SEVERITY_NONE && change != INSTANCE_STARTING)
            continue;
        struct tracked_problem *tracked = tracked_find(api, row.name);
        if (tracked == NULL && !is_known && tracker->by_name.count >= SERVICE_ROWS_MAX) {
            if (severity != SEVERITY_NONE)
                tracker->truncated_until_ms = api->http.now_ms + FAILURE_QUIET_MS;
            continue;
        }
        if (tracked == NULL)
            tracked = tracked_new(api, row.name);
        tracked->failures.is_starting = change == INSTANCE_STARTING;
        failure_series_add(&tracked->failures, severity, row.status, (int64_t)api->http.now_ms);
        if (severity != SEVERITY_NONE)
            problem_cause_of_event(&api->view, event, record, &tracked->failure_cause);
    }
}

/* Finds the cause, and moves the start back to it. The start never precedes a time at which this
 * node saw no problem, whatever another machine's clock says. Returns the cost. */
static size_t tracked_explain(struct api *api, struct tracked_problem *tracked)
{
    struct problem *problem = &tracked->problem;
    struct problem_cause *cause = &tracked->cause;

    if (tracked->has_cause || problem->severity == SEVERITY_NONE)
        return 0;
    size_t cost = problem_cause_find(api, &problem->row, tracked->inputs.declared_wall_ms, cause);
    tracked->has_cause = true;
    if (tracked->failures.series[problem->severity].is_ongoing && !tracked->failures.is_starting &&
        problem->row.status <= SERVICE_DEGRADED)
        tracked->failure_cause = *cause;
    tracked_allow_for_maintenance(&api->view, tracked);
    tracked->cause_ms = api->http.now_ms;
    tracked->cause_stamp = view_stamp_of(&api->view, problem->name);
    for (enum severity each = SEVERITY_WARNING; each <= problem->severity; each++) {
        uint64_t wall_ms = each == SEVERITY_WARNING && cause->first_failure_wall_ms != 0
                               ? cause->first_failure_wall_ms
                               : cause->last_change_wall_ms;
        int64_t start_ms = (int64_t)(wall_ms - (uint64_t)api->view.wall_ahead_ms);

        if (wall_ms != 0 && wall_ms < view_wall_ms(&api->view, problem->since_ms[each]) &&
            start_ms >= tracked->earliest_ms[each])
            problem->since_ms[each] = start_ms;
        tracked->earliest_ms[each] = problem->since_ms[each];
    }
    return cost;
}

static void tracker_add_failures(struct api *api)
{
    struct service_row rows[SERVICE_ROWS_MAX];
    size_t count = service_health_list(&api->view, rows, SERVICE_ROWS_MAX);

    for (size_t i = 0; i < count && rows[i].status <= SERVICE_DEGRADED; i++) {
        tracked_begin(api, rows[i], NULL);
        api->problem_tracker->is_truncated |= i + 1 == SERVICE_ROWS_MAX;
    }
}

/* Returns false while the node is starting, when every service would seem to be absent. */
static bool tracker_update(struct api *api)
{
    struct problem_tracker *tracker = api->problem_tracker;
    struct tracked_problem *tracked, *next;

    if (!view_is_complete(&api->view))
        return false;
    struct known_table known = known_services_copy(api->options.services, false);
    memset(tracker->counts, 0, sizeof tracker->counts);
    tracker->is_truncated = false;
    for (tracked = TAILQ_FIRST(&tracker->queue); tracked != NULL; tracked = next) {
        next = TAILQ_NEXT(tracked, in_queue);
        tracked_update(api, tracked, known_table_find(&known, tracked->problem.name));
        tracked_end_if_over(api, tracked);
    }
    for (size_t i = 0; i < known.count; i++)
        tracked_begin(api, service_health_row(&api->view, span_of_text(known.entries[i].name)),
                      &known.entries[i]);
    known_table_free(&known);
    if (service_health_has_failures(&api->view))
        tracker_add_failures(api);
    if (!tracker->is_truncated && problems_why_incomplete(api) == NULL)
        tracker->complete_ms = (int64_t)api->http.now_ms;
    return true;
}

static void tracker_explain(struct api *api)
{
    struct problem_tracker *tracker = api->problem_tracker;

    for (size_t i = 0, cost = 0; i < tracker->by_name.count && cost < CAUSE_COST_MAX; i++) {
        struct tracked_problem *tracked = TAILQ_FIRST(&tracker->queue);

        cost += tracked_explain(api, tracked);
        TAILQ_REMOVE(&tracker->queue, tracked, in_queue);
        TAILQ_INSERT_TAIL(&tracker->queue, tracked, in_queue);
    }
}

static void tracker_update_nodes(struct api *api)
{
    struct node_problems *list = &api->problem_tracker->nodes;

    node_problems_begin(api, list);
    member_problems_find(api, list);
    own_problems_find(api, list);
    crashes_find_problems(api, &api->problem_tracker->crashes, list);
    container_problems_find_restarts(api, list);
    ADDONS_CALL(api, find_problems, api, list);
    node_problems_end(list);
}

/* --- The log --- */

static void tracked_log_if_due(struct api *api, struct tracked_problem *tracked,
                               enum severity severity)
{
    const struct problem report = tracked_report(api, tracked), *problem = &report;
    char summary[PROBLEM_TEXT_BYTES], step[PROBLEM_TEXT_BYTES];

    if (problem->severity != severity || tracked->logged >= severity ||
        (problem->cause == &tracked->cause && !tracked->has_cause) ||
        problem_lasted_ms(api, problem, tracked->logged + 1) < PROBLEM_LOG_AFTER_MS)
        return;
    tracked->logged = problem->severity;
    api->problem_tracker->log_count++;
    log_say(LOG_LEVEL_WARNING, "service.problem",
            "a service is down, degraded or short of instances; see `aurora problems`",
            log_text("service", tracked->name),
            log_text("severity", problem_severity_name(problem)),
            log_text("summary", problem_summary(&api->view, problem, summary)),
            log_text("machine", problem->cause->machine), log_text("cause", problem->cause->text),
            log_text("next_step", problem_next_step(problem, step)));
}

/* A problem is logged once, and once more if a logged warning becomes critical. */
void problems_on_status(struct api *api)
{
    struct problem_tracker *tracker = api->problem_tracker;
    struct tracked_problem *tracked;

    if (api->http.thread != HTTP_FIRST_THREAD)
        return;
    tracker_update_nodes(api);
    if (!tracker_update(api))
        return;
    tracker_explain(api);
    if (api->http.now_ms >= tracker->log_minute_end_ms || tracker->log_count == 0) {
        tracker->log_minute_end_ms = api->http.now_ms + MINUTE_MS;
        tracker->log_count = 0;
    }
    for (enum severity each = SEVERITY_CRITICAL; each > SEVERITY_NONE; each--)
        TAILQ_FOREACH(tracked, &tracker->queue, in_queue)
            if (tracker->log_count < PROBLEM_LOGS_PER_MINUTE)
                tracked_log_if_due(api, tracked, each);
}

/* --- The list --- */

static int problem_compare(const void *one, const void *other)
{
    const struct problem *a = one, *b = other;

    if (a->severity != b->severity)
        return (int)b->severity - (int)a->severity;
    if (a->since_ms[a->severity] != b->since_ms[b->severity])
        return a->since_ms[a->severity] < b->since_ms[b->severity] ? -1 : 1;
    return span_compare(a->name, b->name);
}

struct problem_list problems_list(struct api *api)
{
    struct problem_tracker *tracker = api->problem_tracker;
    struct node_problems *nodes = &tracker->nodes;
    const struct tracked_problem *tracked;
    bool has_services = tracker_update(api);

    tracker_update_nodes(api);
    struct problem_list list = {
        .items = mem_alloc((tracker->by_name.count + nodes->count + 1) * sizeof *list.items),
        .is_truncated = tracker->is_truncated || api->http.now_ms < tracker->truncated_until_ms};

    if (has_services) {
        tracker_explain(api);
        TAILQ_FOREACH(tracked, &tracker->queue, in_queue) {
            struct problem report = tracked_report(api, tracked);

            if (report.severity != SEVERITY_NONE)
                list.items[list.count++] = report;
        }
    }
    for (size_t i = 0; i < nodes->count; i++)
        list.items[list.count++] =
            (struct problem){.severity = SEVERITY_WARNING,
                             .name = nodes->items[i].member->alive.name,
                             .since_ms[SEVERITY_WARNING] = nodes->items[i].since_ms,
                             .uncounted_ms[SEVERITY_WARNING] = nodes->items[i].uncounted_ms,
                             .node = &nodes->items[i]};
    qsort(list.items, list.count, sizeof *list.items, problem_compare);
    return list;
}
