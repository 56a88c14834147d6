// SPDX-License-Identifier: Apache-2.0
/* grade.c - the one rule that decides which peers get traffic */
#include "gossip/health/grade.h"

/* Returns true if an orphan's last check still counts, because another node is about to take it
 * over, or its home node may just be restarting. A restart gets one interval and timeout, which is
 * how long a failure can go unnoticed anyway. */
static bool is_check_recent(const struct record *record, const struct health *health,
                            const struct absence *absence)
{
    if (health->at.family == ADDR_NONE || health_is_paused(health))
        return false;
    return (absence->expects_takeover && absence->noticed_ms < TAKEOVER_WAIT_MS &&
            health_check_can_move(record, health)) ||
           (absence->is_restarting && absence->gone_ms < RESTART_MAX_MS &&
            absence->gone_ms < health_check_interval_ms(health) + health_check_timeout_ms(health));
}

enum choice_grade grade_of(const struct record *record, const struct absence *absence)
{
    struct health health;
    (void)health_read(record, &health);
    if (health.report.is_in_maintenance || health.sight == SEEN_REPLACED)
        return CHOICE_NEVER;
    if (health_overall(&health) == HEALTH_UNHEALTHY)
        return CHOICE_FAILING;
    if (health_is_pending(&health))
        return CHOICE_PENDING;
    if (health.check == CHECK_PAUSED ||
        (absence != NULL && !is_check_recent(record, &health, absence)))
        return CHOICE_ORPHANED;
    return CHOICE_GOOD;
}
