// SPDX-License-Identifier: Apache-2.0
/* failure_series.c - recognizes a service's failures, and joins those that keep returning */
#include "node/observability/failure_series.h"

enum instance_change failure_change_of(const struct view *view, const struct gossip_event *event,
                                       const struct record *record)
{
    enum instance_change change = INSTANCE_UNAFFECTED;
    struct health health;

    if (event->kind != GOSSIP_EVENT_PEER_DOWN) {
        if (health_read(record, &health) && !health.report.is_in_maintenance &&
            health_overall(&health) == HEALTH_UNHEALTHY)
            change = INSTANCE_FAILED;
    } else if (loss_is_unplanned(record, event->peer.reason, event->peer.failure)) {
        change = INSTANCE_LOST;
    } else if (event->peer.reason == PEER_DOWN_EXPIRED ||
               event->peer.reason == PEER_DOWN_ORPHAN_GRACE) {
        change = INSTANCE_EXPIRED;
    }
    if (change == INSTANCE_UNAFFECTED)
        return change;
    const struct view_peer *peer = view_peer_find_operators(view, record->peer.peer_id);
    if (peer == NULL)
        return change == INSTANCE_FAILED ? INSTANCE_STARTING : INSTANCE_UNAFFECTED;
    struct record before;
    statement_record_of(peer->record, &before);
    enum peer_class class =
        service_health_classes_of(&before).of[view_home_of(view, peer)->orphan_class];
    if (change == INSTANCE_FAILED && (peer->is_pending || class == PEERS_MAINTENANCE))
        return INSTANCE_STARTING;
    return class == PEERS_HEALTHY || class == PEERS_UNKNOWN ? change : INSTANCE_UNAFFECTED;
}

/* As in a service's status, a tag loses only its last peer, and an expired lease matters only if
 * that leaves fewer instances than expected. */
enum severity failure_severity_of(enum instance_change change, const struct service_row *before,
                                  uint32_t expected, bool is_first_archetype)
{
    uint32_t working = before->counts[PEERS_HEALTHY] + before->counts[PEERS_UNKNOWN];

    if (change < INSTANCE_FAILED || (change == INSTANCE_EXPIRED && working > expected))
        return SEVERITY_NONE;
    if (working <= 1)
        return SEVERITY_CRITICAL;
    return change == INSTANCE_LOST && !is_first_archetype ? SEVERITY_NONE : SEVERITY_WARNING;
}

static bool status_is_failing(enum service_status status, enum severity severity)
{
    return status == SERVICE_DOWN || (status == SERVICE_DEGRADED && severity == SEVERITY_WARNING);
}

static void series_extend(struct failure_series *series, bool is_new_failure, int64_t now_ms)
{
    if (series->count == 0)
        series->first_ms = now_ms;
    series->count += is_new_failure;
    series->last_ms = now_ms;
    series->is_ongoing = true;
}

/* Instances that fail together are one failure of their service. */
void failure_series_add(struct service_failures *failures, enum severity severity,
                        enum service_status before, int64_t now_ms)
{
    for (enum severity each = SEVERITY_WARNING; each <= severity; each++) {
        struct failure_series *series = &failures->series[each];

        series_extend(series, !series->is_ongoing || !status_is_failing(before, each), now_ms);
    }
}

/* A failure lasts until the service works again, even if its broken instance is stopped or
 * restarted meanwhile. Some begin without a peer's event: a dead node, or a failed start. */
void failure_series_update(struct service_failures *failures, const struct problem *problem,
                           int64_t now_ms)
{
    failures->is_starting &= problem->row.counts[PEERS_FAILING] > 0 && problem->row.losses == NULL;
    for (enum severity each = SEVERITY_WARNING; each < SEVERITIES; each++) {
        struct failure_series *series = &failures->series[each];
        bool is_failing = status_is_failing(problem->row.status, each);
        bool is_recent = series->count > 0 && now_ms - series->last_ms < PROBLEM_END_AFTER_MS;
        bool continues = series->is_ongoing ? is_failing || problem->severity == SEVERITY_CRITICAL
                                            : is_failing && is_recent;

        series->is_ongoing = false;
        if (continues || (is_failing && !failures->is_starting))
            series_extend(series, !continues, now_ms);
        else if (now_ms - series->last_ms >= FAILURE_QUIET_MS)
            series->count = 0;
    }
}

/* From its second failure on, a series is a problem even while the service works. It has lasted
 * from its first to its latest failing moment, so neither waiting nor a planned stop adds to it. */
void failure_series_apply(const struct service_failures *failures, struct problem *problem,
                          int64_t now_ms)
{
    enum severity present = problem->severity;
    bool has_returned = false;

    for (enum severity each = SEVERITY_CRITICAL; each > SEVERITY_NONE; each--) {
        const struct failure_series *series = &failures->series[each];

        has_returned |= series->count > 1;
        if (!has_returned)
            continue;
        int64_t lasted_ms = series->last_ms - series->first_ms;
        if (each <= present && now_ms - problem->since_ms[each] > lasted_ms)
            lasted_ms = now_ms - problem->since_ms[each];
        if (each > present || series->first_ms < problem->since_ms[each])
            problem->since_ms[each] = series->first_ms;
        problem->uncounted_ms[each] = now_ms - problem->since_ms[each] - lasted_ms;
        if (each > problem->severity)
            problem->severity = each;
    }
    problem->failures = failures->series[problem->severity].count;
}
