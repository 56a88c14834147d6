// SPDX-License-Identifier: Apache-2.0
/* test_grade.c - the groups of "How peers are chosen" in docs/reference/health.md, as tables */
#include "gossip/health/grade.h"

#include <criterion/criterion.h>

#define HOME    1
#define CHECKED .at = {ADDR_IPV4, {192, 0, 2, 7}, 80}
#define LOCAL   .at = {ADDR_IPV4, {127, 0, 0, 1}, 80}
#define PASSING CHECKED, .sight = 200

static enum choice_grade grade_with(struct health health, bool is_pinned,
                                    const struct absence *absence)
{
    uint8_t data[OBSERVED_MAX_BYTES], room[STATEMENT_MAX_BYTES];
    struct record record = {.home = HOME, .peer.placement.is_pinned = is_pinned};

    health.by = HOME;
    statement_observe(&record, health_write(&health, data), room, sizeof room);
    return grade_of(&record, absence);
}

Test(grade, follows_the_health_and_the_home_node)
{
    static const struct absence gone = {.gone_ms = 60000, .noticed_ms = 60000};
    static const struct {
        const char *name;
        struct health health;
        enum choice_grade live, orphaned;
    } rows[] = {
        {"no check", {0}, CHOICE_GOOD, CHOICE_ORPHANED},
        {"reported healthy", {.report.state = HEALTH_HEALTHY}, CHOICE_GOOD, CHOICE_ORPHANED},
        {"status 200", {PASSING}, CHOICE_GOOD, CHOICE_ORPHANED},
        {"open port", {CHECKED, .sight = SEEN_OPEN}, CHOICE_GOOD, CHOICE_ORPHANED},
        {"taken over", {PASSING, .check = CHECK_TAKEN_OVER}, CHOICE_GOOD, CHOICE_ORPHANED},
        {"paused, heartbeat", {PASSING, .check = CHECK_PAUSED_ALIVE}, CHOICE_GOOD, CHOICE_ORPHANED},
        {"paused", {PASSING, .check = CHECK_PAUSED}, CHOICE_ORPHANED, CHOICE_ORPHANED},
        {"no result", {CHECKED}, CHOICE_PENDING, CHOICE_PENDING},
        {"no result, paused", {CHECKED, .check = CHECK_PAUSED}, CHOICE_PENDING, CHOICE_PENDING},
        {"no result, reported healthy",
         {CHECKED, .report.state = HEALTH_HEALTHY},
         CHOICE_PENDING,
         CHOICE_PENDING},
        {"no result, reported unhealthy",
         {CHECKED, .report.state = HEALTH_UNHEALTHY},
         CHOICE_FAILING,
         CHOICE_FAILING},
        {"status 503", {CHECKED, .sight = 503}, CHOICE_FAILING, CHOICE_FAILING},
        {"closed port", {CHECKED, .sight = SEEN_CLOSED}, CHOICE_FAILING, CHOICE_FAILING},
        {"failing, paused",
         {CHECKED, .sight = 503, .check = CHECK_PAUSED},
         CHOICE_FAILING,
         CHOICE_FAILING},
        {"passing, reported unhealthy",
         {PASSING, .report.state = HEALTH_UNHEALTHY},
         CHOICE_FAILING,
         CHOICE_FAILING},
        {"maintenance", {PASSING, .report.is_in_maintenance = true}, CHOICE_NEVER, CHOICE_NEVER},
        {"maintenance, no check", {.report.is_in_maintenance = true}, CHOICE_NEVER, CHOICE_NEVER},
        {"replaced", {CHECKED, .sight = SEEN_REPLACED}, CHOICE_NEVER, CHOICE_NEVER},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        cr_expect_eq(grade_with(rows[i].health, false, NULL), rows[i].live, "%s", rows[i].name);
        cr_expect_eq(grade_with(rows[i].health, false, &gone), rows[i].orphaned, "%s, orphaned",
                     rows[i].name);
    }
}

/* A limit of 0 means that the orphan is never good. The other time is long past, to show that each
 * limit depends on only one. */
Test(grade, orphan_stays_good_while_its_check_may_resume)
{
    static const struct {
        const char *name;
        struct health health;
        bool is_pinned;
        int64_t takeover_ms, restart_ms;
    } rows[] = {
        {"default times", {PASSING}, false, 500, 5000 + 2000},
        {"short interval", {PASSING, .interval_s = 1, .timeout_s = 1}, false, 500, 1000 + 1000},
        {"long interval", {PASSING, .interval_s = 60}, false, 500, 10000},
        {"loopback", {LOCAL, .sight = 200}, false, 0, 5000 + 2000},
        {"pinned", {PASSING}, true, 0, 5000 + 2000},
        {"paused", {PASSING, .check = CHECK_PAUSED}, false, 0, 0},
        {"paused, heartbeat", {PASSING, .check = CHECK_PAUSED_ALIVE}, false, 0, 0},
        {"no check", {.report.state = HEALTH_HEALTHY}, false, 0, 0},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        for (int64_t ms = 0; ms <= 11000; ms++) {
            const struct absence dead = {.gone_ms = ms, .noticed_ms = ms},
                                 taken = {60000, ms, .expects_takeover = true},
                                 restarting = {ms, 60000, .is_restarting = true};
            const struct absence *absences[] = {&dead, &taken, &restarting};
            const int64_t limits_ms[] = {0, rows[i].takeover_ms, rows[i].restart_ms};

            for (size_t kind = 0; kind < 3; kind++)
                if (grade_with(rows[i].health, rows[i].is_pinned, absences[kind]) !=
                    (ms < limits_ms[kind] ? CHOICE_GOOD : CHOICE_ORPHANED))
                    cr_assert_fail("%s, absence %zu, %d ms", rows[i].name, kind, (int)ms);
        }
}
