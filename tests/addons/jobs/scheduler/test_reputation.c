// SPDX-License-Identifier: Apache-2.0
/* test_reputation.c - a worker's reputation depends on its last jobs, but each requester's
 * influence is limited */
#include "addons/jobs/scheduler/reputation.h"

#include <criterion/criterion.h>

#include "addons/jobs/scheduler/limits.h"

#define HOUR_MS (3600 * 1000ll)

static struct job_history history;
static int64_t now_ms;

static void begin(void)
{
    history = (struct job_history){0};
    now_ms = 1000 * HOUR_MS;
}

TestSuite(reputation, .init = begin);

static void add(unsigned count, uint32_t asker, enum job_outcome outcome)
{
    while (count-- > 0)
        history_add(&history, now_ms += 1000, asker, outcome, 1200);
}

static unsigned score(void)
{
    return reputation_score(&history.sum);
}

Test(reputation, who_is_new_is_not_bad)
{
    cr_assert_eq(score(), 70U);
    cr_assert_eq(reputation_confidence(&history.sum, now_ms), 10U);
}

Test(reputation, the_last_hundred_jobs_count)
{
    add(50, 1, OUTCOME_FAILED);
    add(98, 1, OUTCOME_ANSWERED);
    add(2, 1, OUTCOME_LATE);
    add(9, 1, OUTCOME_NONE);
    cr_assert(history.sum.jobs == 100 && history.sum.answered == 98);
    cr_assert(history.sum.last == OUTCOME_LATE && score() == 96);
    uint64_t usual_ms = reputation_usual_ms(&history.sum);
    cr_assert(usual_ms > 1100 && usual_ms < 1300, "%zu", (size_t)usual_ms);
}

Test(reputation, jobs_are_forgotten_over_a_week)
{
    add(90, 1, OUTCOME_FAILED);
    add(10, 1, OUTCOME_ANSWERED);
    unsigned before = reputation_confidence(&history.sum, now_ms);
    now_ms += 84 * HOUR_MS;
    add(1, 1, OUTCOME_ANSWERED);
    cr_assert_eq(history.sum.jobs, 51);
    now_ms += 1000 * HOUR_MS;
    cr_assert_lt(reputation_confidence(&history.sum, now_ms), before);
    add(1, 1, OUTCOME_ANSWERED);
    cr_assert(history.sum.jobs == 1 && history.sum.answered == 1);
}

static unsigned score_after_days(int64_t days)
{
    struct reputation later = history.sum;

    reputation_fade(&later, now_ms + days * 24 * HOUR_MS);
    return reputation_score(&later);
}

Test(reputation, the_score_returns_to_that_of_a_newcomer_in_an_idle_week)
{
    add(3, 1, OUTCOME_FAILED);
    cr_assert(score_after_days(-1) == 43 && score_after_days(0) == 43);
    for (int day = 1; day <= 7; day++)
        cr_assert_gt(score_after_days(day), score_after_days(day - 1));
    cr_assert(score_after_days(7) == 70 && score_after_days(1000) == 70);
    now_ms += 7 * 24 * HOUR_MS;
    add(1, 1, OUTCOME_ANSWERED);
    cr_assert_gt(score(), 70U, "the next job does not bring the failures back");
    add(100, 1, OUTCOME_ANSWERED);
    cr_assert(score_after_days(6) < score() && score_after_days(7) == 70);
}

Test(reputation, who_asks_no_more_is_forgotten_as_others_ask)
{
    for (uint32_t asker = 1; asker <= 4; asker++)
        add(10, asker, OUTCOME_ANSWERED);
    now_ms += 2 * HOUR_MS;
    add(5, 5, OUTCOME_FAILED);
    add(5, 6, OUTCOME_FAILED);
    cr_assert_eq(history.sum.jobs, 50, "a few jobs replace none");
    for (int i = 0; i < 50; i++) {
        add(1, 5, OUTCOME_FAILED);
        add(1, 6, OUTCOME_FAILED);
    }
    cr_assert(history.sum.jobs == 20 && history.sum.answered == 0 && history.sum.share == 0,
              "%u of %u, %u %%", history.sum.answered, history.sum.jobs, history.sum.share);
}

Test(reputation, one_requester_neither_praises_nor_slanders)
{
    add(3, 1, OUTCOME_FAILED);
    add(3, 2, OUTCOME_FAILED);
    unsigned alone = score();
    add(1000, 3, OUTCOME_ANSWERED);
    cr_assert_leq(score(), alone);
    begin();
    add(3, 1, OUTCOME_ANSWERED);
    add(3, 2, OUTCOME_ANSWERED);
    alone = score();
    add(1000, 3, OUTCOME_FAILED);
    cr_assert_geq(score(), alone);
}

/* THREAT-MODEL.md quotes the scores in this test, so update it if they change. */
Test(reputation, a_cheat_weighs_as_much_as_three_honest_jobs)
{
    static const struct {
        unsigned first, second; /* answered jobs of two honest requesters */
        unsigned before, after; /* score before and after the cheat's failed jobs */
    } cases[] = {{1, 1, 78, 20}, {1, 2, 81, 55}, {2, 2, 83, 92}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin();
        add(cases[i].first, 1, OUTCOME_ANSWERED);
        add(cases[i].second, 2, OUTCOME_ANSWERED);
        cr_assert_eq(score(), cases[i].before, "%zu: %u", i, score());
        add(1000, 3, OUTCOME_FAILED);
        cr_assert_eq(score(), cases[i].after, "%zu: %u", i, score());
    }
    begin();
    add(100, 1, OUTCOME_ANSWERED);
    add(3, 2, OUTCOME_FAILED);
    cr_assert_eq(score(), 55U, "one requester's hundred jobs weigh three, too");
}

Test(reputation, one_against_one_moves_it_halfway)
{
    add(10, 1, OUTCOME_FAILED);
    add(1000, 2, OUTCOME_ANSWERED);
    cr_assert_eq(history.sum.share, 50);
}

Test(reputation, after_a_move_the_past_counts_as_much_as_before)
{
    add(10, 1, OUTCOME_FAILED);
    add(10, 2, OUTCOME_FAILED);
    struct reputation told = history.sum;
    for (int moves = 0; moves < 5; moves++) {
        history_restore(&history, &told);
        add(1000, 3, OUTCOME_ANSWERED);
        told = history.sum;
        cr_assert_eq(told.share, 0, "%u after %d moves", told.share, moves + 1);
    }
}

static void restart(void)
{
    struct reputation told = history.sum;

    history_restore(&history, &told);
}

Test(reputation, after_a_restart_a_requester_continues_its_own_jobs)
{
    for (uint32_t asker = 1; asker <= 40; asker++) {
        begin();
        add(100, asker, OUTCOME_ANSWERED);
        restart();
        add(3, asker, OUTCOME_FAILED);
        cr_assert(history.sum.answered == 97 && score() == 95, "%u: %u", asker, score());
        add(100, asker, OUTCOME_FAILED);
        restart();
        add(3, asker, OUTCOME_ANSWERED);
        cr_assert(history.sum.answered == 3 && score() == 6, "%u: %u", asker, score());
    }
}

Test(reputation, after_a_restart_a_silent_requester_does_not_shorten_the_history)
{
    add(10, 1, OUTCOME_ANSWERED);
    now_ms += HOUR_MS;
    add(80, 2, OUTCOME_ANSWERED);
    restart();
    add(3, 2, OUTCOME_FAILED);
    cr_assert_geq(history.sum.jobs, 90);
}

Test(reputation, a_restart_spreads_the_failures_over_all_requesters)
{
    for (uint32_t asker = 1; asker <= 4; asker++) {
        add(6, asker, OUTCOME_ANSWERED);
        add(2, asker, OUTCOME_FAILED);
    }
    restart();
    add(1, 1, OUTCOME_FAILED);
    cr_assert_eq(history.sum.share, 75);
}

Test(reputation, after_a_move_the_jobs_of_many_requesters_still_count)
{
    for (uint32_t asker = 0; history.sum.askers != UINT16_MAX; asker++)
        add(1, asker, OUTCOME_ANSWERED);
    struct reputation told = history.sum;
    history_restore(&history, &told);
    add(1, 1, OUTCOME_ANSWERED);
    cr_assert_eq(history.sum.jobs, told.jobs + 1);
}

Test(reputation, a_worker_that_fails_or_is_slow_costs_more)
{
    add(10, 1, OUTCOME_ANSWERED);
    uint64_t good = reputation_cost(&history.sum);
    add(2, 1, OUTCOME_FAILED);
    cr_assert_eq(reputation_cost(&history.sum), good, "two may be accidents");
    add(8, 1, OUTCOME_FAILED);
    cr_assert_gt(reputation_cost(&history.sum), 2 * good);
}

Test(reputation, a_lucky_job_does_not_undo_three_failures)
{
    add(4, 1, OUTCOME_ANSWERED);
    uint64_t good = reputation_cost(&history.sum);
    add(3, 1, OUTCOME_FAILED);
    for (int i = 0; i < 8; i++) {
        cr_assert_gt(reputation_cost(&history.sum) * 100, good * WORKER_BETTER_PCT, "%d", i);
        add(1, 1, OUTCOME_ANSWERED);
    }
}

Test(reputation, durations_are_kept_to_a_sixteenth)
{
    for (uint64_t ms = 0; ms < UINT64_C(1) << 32; ms += 1 + ms / 7) {
        uint64_t kept = duration_of_level(duration_level(ms));
        cr_assert(kept <= ms + ms / 16 && ms <= kept + ms / 16, "%zu: %zu", (size_t)ms,
                  (size_t)kept);
    }
}
