// SPDX-License-Identifier: Apache-2.0
/* test_jobs.c - every job finds a worker, and its client gets exactly one result */
#include "addons/jobs/scheduler/jobs.h"

#include "addons/jobs/scheduler/limits.h"
#include "base/prng.h"
#include "market.h"

#include <criterion/criterion.h>

#define PATIENCE_MS 30000
#define DAY_WORKERS 16 /* number of workers in the random tests */
#define NEVER       UINT64_MAX

static void begin(void)
{
    market_open(3);
}

TestSuite(jobs, .init = begin, .fini = market_close);

Test(jobs, a_free_worker_begins_after_one_way)
{
    market_hire(0, 1, "resize", 1, 10);
    struct market_job *job = market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(100);
    cr_assert_eq(job->begun_ms - job->asked_ms, (uint64_t)MARKET_WAY_MS);
    cr_assert_eq(job->end, JOB_ANSWERED);
    cr_assert_eq(job->ended_ms - job->asked_ms, 10 + 2U * MARKET_WAY_MS);
    cr_assert_eq(job->parts, 1U);
}

Test(jobs, without_a_worker_it_fails_at_once)
{
    market_hire(0, 1, "resize", 1, 10);
    struct market_job *job = market_ask(0, "translate", PATIENCE_MS, false, false);
    cr_assert_eq(job->end, JOB_NOBODY);
}

Test(jobs, one_that_waits_gets_the_first_worker_that_comes)
{
    struct market_job *job = market_ask(0, "resize", PATIENCE_MS, true, false);
    market_run(5000);
    cr_assert_eq(job->ends, 0U);
    market_hire(0, 2, "resize", 1, 10);
    market_run(2 * JOB_LOOK_MAX_MS);
    cr_assert_eq(job->end, JOB_ANSWERED);
}

Test(jobs, the_first_worker_that_becomes_free_takes_it)
{
    market_hire(0, 1, "resize", 1, 500);
    market_hire(1, 2, "resize", 1, 100);
    market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(10);
    market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(10);
    struct market_job *job = market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(10);
    cr_assert(market_is_busy(0) && market_is_busy(1) && job->starts == 0);
    market_run(1000);
    cr_assert_lt(job->begun_ms - job->asked_ms, 120U);
    cr_assert_eq(job->starts, 1U);
}

Test(jobs, a_worker_has_as_many_as_it_takes)
{
    market_hire(0, 1, "resize", 2, 100);
    for (int i = 0; i < 4; i++)
        market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(50);
    cr_assert_eq(jobs_count_now(market_node(1)).running, 2U);
    cr_assert_eq(jobs_count_now(market_node(1)).waiting, 2U);
    market_run(200);
    cr_assert_eq(jobs_count_now(market_node(0)).ended[JOB_ANSWERED], 4U);
}

Test(jobs, those_that_wait_are_listed_from_the_oldest_on)
{
    struct job_waiting page[2];

    market_hire(0, 1, "resize", 1, 100);
    market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(10);
    uint64_t since_ms = market_now_ms;
    market_ask(0, "resize", PATIENCE_MS, false, false);
    market_ask(0, "translate", PATIENCE_MS, true, false);
    market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(10);
    cr_assert_eq(jobs_waiting(market_node(0), 0, page, 2), 3U, "the first one runs");
    cr_assert_eq(page[0].since_ms, since_ms);
    cr_assert(span_equal(page[1].query, span_of_text("translate")));
    cr_assert_eq(jobs_waiting(market_node(0), page[1].job, page, 2), 1U);
    cr_assert(span_equal(page[0].query, span_of_text("resize")));
    market_run(200);
    cr_assert_eq(jobs_waiting(market_node(0), 0, page, 2), 1U);
}

static void show_that_it_is_quick(void)
{
    for (int i = 0; i < 100; i++) {
        market_ask(0, "resize", PATIENCE_MS, false, false);
        market_run(5);
    }
}

Test(jobs, what_waits_for_a_quick_worker_is_there_when_it_becomes_free)
{
    struct market_job *job = NULL;

    market_hire(0, 1, "resize", 1, 1);
    show_that_it_is_quick();
    for (int i = 0; i < 10; i++)
        job = market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(50);
    cr_assert_eq(job->begun_ms - job->asked_ms, 9 + (uint64_t)MARKET_WAY_MS);
}

Test(jobs, and_goes_to_another_if_that_one_takes_longer_than_ever)
{
    market_hire(0, 1, "resize", 1, 1);
    show_that_it_is_quick();
    market_hire(0, 1, "resize", 1, NEVER);
    market_ask(0, "resize", PATIENCE_MS, false, false);
    struct market_job *job = market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(5);
    market_hire(1, 2, "resize", 1, 10);
    market_run(JOB_KEPT_MS + 2 * JOB_LOOK_MS);
    cr_assert_eq(job->end, JOB_ANSWERED);
    cr_assert_eq(job->starts, 1U);
}

Test(jobs, a_quick_worker_gets_some_ahead_and_gives_them_back)
{
    struct market_job *last[10];

    market_hire(0, 1, "resize", 1, 1);
    show_that_it_is_quick();
    market_hire(0, 1, "resize", 1, 500);
    jobs_worker_ahead(market_node(1), 0, 4);
    for (int i = 0; i < 10; i++)
        last[i] = market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(5);
    cr_assert_eq(jobs_count_now(market_node(1)).running, 5U);
    market_hire(1, 2, "resize", 1, 1);
    market_run(JOB_KEPT_MS + 2 * JOB_LOOK_MS);
    cr_assert_eq(last[0]->ends, 0U);
    for (int i = 1; i < 10; i++) {
        cr_assert_eq(last[i]->end, JOB_ANSWERED);
        cr_assert_eq(last[i]->starts, 1U);
    }
}

/* A worker that is busy computing cannot give jobs back, so it must not get any in advance. */
static void expect_nothing_is_sent_ahead(size_t second_node)
{
    market_hire(0, 1, "resize", 1, 0);
    market_hire(1, second_node, "resize", 1, 0);
    for (int i = 0; i < 4; i++)
        show_that_it_is_quick();
    market_hire(0, 1, "resize", 1, 500);
    market_hire(1, second_node, "resize", 1, 500);
    jobs_worker_ahead(market_node(1), 0, 4);
    jobs_worker_ahead(market_node(second_node), 1, 4);
    for (int i = 0; i < 10; i++)
        market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(20);
    size_t running = jobs_count_now(market_node(1)).running;
    running += jobs_count_now(market_node(2)).running;
    cr_assert(running == 1 || running == 2, "%zu jobs are at the two workers", running);
}

Test(jobs, nothing_is_sent_ahead_if_the_node_has_another_worker)
{
    expect_nothing_is_sent_ahead(1);
}

Test(jobs, nothing_is_sent_ahead_if_another_node_has_a_worker)
{
    expect_nothing_is_sent_ahead(2);
}

Test(jobs, a_worker_that_takes_no_more_ends_what_it_has)
{
    market_hire(0, 1, "resize", 1, 100);
    struct market_job *job = market_ask(0, "resize", PATIENCE_MS, false, false);
    struct market_job *waiting = market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(50);
    jobs_worker(market_node(1), market_now_ms, 0, 0);
    market_run(100);
    cr_assert_eq(job->end, JOB_ANSWERED);
    cr_assert_eq(waiting->end, JOB_NOBODY);
    cr_assert_eq(waiting->starts, 0U);
}

Test(jobs, what_comes_for_the_workers_of_a_node_that_ends_follows_them_to_another)
{
    market_hire(0, 1, "resize", 1, 10);
    jobs_leave(market_node(1));
    jobs_worker(market_node(1), market_now_ms, 0, 0);
    struct market_job *job = market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(JOB_MOVING_MS / 2);
    market_hire(1, 2, "resize", 1, 10);
    market_run(JOB_LOOK_MAX_MS);
    cr_assert_eq(job->end, JOB_ANSWERED);
}

Test(jobs, what_a_lost_worker_did_is_lost)
{
    market_hire(0, 1, "resize", 1, NEVER);
    market_hire(1, 2, "resize", 1, 10);
    struct market_job *job = market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(50);
    market_fire(0);
    market_run(50);
    cr_assert_eq(job->end, JOB_LOST);
    cr_assert_eq(job->starts, 1U);
}

Test(jobs, or_done_again_if_the_requester_wants_it)
{
    market_hire(0, 1, "resize", 1, NEVER);
    struct market_job *job = market_ask(0, "resize", PATIENCE_MS, false, true);
    market_run(50);
    market_hire(1, 2, "resize", 1, 10);
    market_fire(0);
    market_run(50);
    cr_assert_eq(job->end, JOB_ANSWERED);
    cr_assert_eq(job->starts, 2U);
}

Test(jobs, what_a_lost_worker_began_is_lost_even_if_no_other_is_there_or_free)
{
    market_hire(0, 1, "resize", 1, NEVER);
    market_hire(1, 2, "translate", 1, NEVER);
    struct market_job *alone = market_ask(0, "resize", 500, false, true);
    struct market_job *behind = market_ask(0, "translate", 500, false, true);
    market_run(10);
    market_hire(2, 0, "translate", 1, NEVER);
    market_ask(0, "translate", PATIENCE_MS, false, false);
    market_run(10);
    market_fire(0);
    market_fire(1);
    market_run(500);
    cr_assert_eq(alone->starts, 1U);
    cr_assert_eq(alone->end, JOB_LOST);
    cr_assert_eq(behind->starts, 1U);
    cr_assert_eq(behind->end, JOB_LOST);
}

Test(jobs, a_loyal_job_waits_for_its_own_worker_though_others_are_free)
{
    market_hire(0, 0, "resize", 1, 10);
    market_hire(1, 1, "resize", 1, 10);
    market_hire(2, 1, "resize", 1, 200);
    struct market_job *first = market_ask_highest(0, "resize", PATIENCE_MS);
    market_run(10);
    struct market_job *second = market_ask_highest(0, "resize", PATIENCE_MS);
    market_run(300);
    cr_assert(market_is_busy(2) && !market_is_busy(0) && !market_is_busy(1));
    cr_assert_geq(second->begun_ms, first->ended_ms);
    market_run(200);
    cr_assert_eq(second->end, JOB_ANSWERED);
}

Test(jobs, a_loyal_job_goes_to_the_next_worker_when_its_own_has_gone)
{
    market_hire(0, 0, "resize", 1, 10);
    market_hire(1, 1, "resize", 1, 50);
    market_hire(2, 1, "resize", 1, NEVER);
    market_ask_highest(0, "resize", PATIENCE_MS);
    market_run(10);
    struct market_job *waiting = market_ask_highest(0, "resize", PATIENCE_MS);
    market_run(10);
    market_fire(2);
    market_run(10);
    cr_assert(market_is_busy(1) && !market_is_busy(0));
    market_run(100);
    cr_assert_eq(waiting->end, JOB_ANSWERED);
    cr_assert_eq(waiting->starts, 1U);
}

Test(jobs, what_waits_for_a_lost_worker_goes_to_another_unnoticed)
{
    market_hire(0, 1, "resize", 1, NEVER);
    market_hire(1, 2, "resize", 1, 200);
    market_ask(0, "resize", PATIENCE_MS, false, false);
    market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(50);
    struct market_job *job = market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(10);
    market_fire(0);
    market_run(500);
    cr_assert_eq(job->end, JOB_ANSWERED);
}

Test(jobs, a_dead_node_loses_what_it_might_have_begun)
{
    market_hire(0, 1, "resize", 1, 100);
    struct market_job *begun = market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(10);
    struct market_job *waiting = market_ask(0, "resize", PATIENCE_MS, true, false);
    market_run(10);
    market_kill_node(1);
    cr_assert_eq(begun->end, JOB_LOST);
    cr_assert_eq(waiting->ends, 0U);
    market_hire(1, 2, "resize", 1, 10);
    market_run(2 * JOB_LOOK_MAX_MS);
    cr_assert_eq(waiting->end, JOB_ANSWERED);
}

Test(jobs, at_the_deadline_the_requester_hears_whether_it_was_begun)
{
    market_hire(0, 1, "resize", 1, NEVER);
    struct market_job *begun = market_ask(0, "resize", 500, false, false);
    market_run(10);
    struct market_job *waiting = market_ask(0, "resize", 500, false, false);
    struct market_job *nobody = market_ask(0, "translate", 500, true, false);
    market_run(600);
    cr_assert_eq(begun->end, JOB_LOST);
    cr_assert_eq(waiting->end, JOB_BUSY);
    cr_assert_eq(nobody->end, JOB_NOBODY);
}

Test(jobs, nobody_waits_for_an_answer_that_was_forgotten)
{
    market_hire(0, 1, "resize", 1, 100);
    struct market_job *job = market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(10);
    struct market_job *next = market_ask(0, "resize", PATIENCE_MS, false, false);
    market_run(10);
    market_forget(next);
    market_forget(job);
    market_run(200);
    cr_assert_eq(job->ends + next->ends, 0U);
    cr_assert_eq(next->starts, 0U);
    cr_assert_eq(jobs_count_now(market_node(1)).waiting + jobs_count_now(market_node(1)).running,
                 0U);
}

Test(jobs, a_worker_that_fails_again_and_again_gets_few)
{
    market_hire(0, 1, "resize", 1, 1);
    market_hire(1, 1, "resize", 1, 1);
    market_let_fail(0, PART_FAILED);
    for (int i = 0; i < 100; i++) {
        market_ask(1, "resize", PATIENCE_MS, false, false);
        market_run(10);
    }
    struct jobs_count count = jobs_count_now(market_node(1));
    cr_assert_eq(count.ended[JOB_FAILED] + count.ended[JOB_ANSWERED], 100U);
    cr_assert_leq(count.ended[JOB_FAILED], (uint64_t)WORKER_FAILURES_MAX + 1);
    cr_assert(jobs_worker_paused(market_node(1), 0));
    market_let_fail(0, PART_LAST);
    for (int i = 0; i < 400; i++) {
        market_ask(1, "resize", PATIENCE_MS, false, false);
        market_run(10);
    }
    cr_assert_not(jobs_worker_paused(market_node(1), 0), "it has shown that it works");
}

Test(jobs, a_slow_worker_gets_few_jobs_while_most_others_are_busy)
{
    struct market_job *asked[2000];
    size_t slow = 0;

    for (size_t i = 0; i < MARKET_WORKERS; i++)
        market_hire(i, 1, "resize", 1, i == 0 ? 150 : 50);
    for (size_t i = 0; i < sizeof asked / sizeof asked[0]; i++) {
        asked[i] = market_ask(1, "resize", PATIENCE_MS, false, false);
        market_run(1); /* this rate keeps 50 of the 64 workers busy */
    }
    market_run(1000);
    for (size_t i = 0; i < sizeof asked / sizeof asked[0]; i++)
        slow += asked[i]->ended_ms - asked[i]->asked_ms >= 150;
    cr_assert_geq(slow, (size_t)HISTORY_PATTERN);
    cr_assert_leq(slow, (size_t)HISTORY_PATTERN + 2, "%zu jobs went to the slow worker", slow);
}

/* Submits 200 jobs at this interval. Returns how many of them were refused. */
static uint64_t refused_of_200(uint64_t every_ms)
{
    uint64_t before = jobs_count_now(market_node(1)).ended[JOB_REFUSED];

    for (int i = 0; i < 200; i++) {
        market_ask(1, "resize", PATIENCE_MS, false, false);
        market_run(every_ms);
    }
    market_run(5000);
    cr_assert_eq(jobs_count_now(market_node(1)).open, 0U);
    return jobs_count_now(market_node(1)).ended[JOB_REFUSED] - before;
}

Test(jobs, a_worker_that_refuses_everything_gets_few_and_keeps_its_reputation)
{
    uint64_t traffic_bytes;

    market_hire(0, 1, "resize", 1, 1);
    market_hire(1, 1, "resize", 1, 10);
    market_let_fail(0, PART_REFUSED);
    cr_assert_leq(refused_of_200(20), 12U);
    cr_assert_leq(refused_of_200(5), 12U, "also while the other one is busy");
    cr_assert_eq(jobs_worker_reputation(market_node(1), 0, &traffic_bytes).jobs, 0);
    cr_assert_not(jobs_worker_paused(market_node(1), 0));
    market_let_fail(0, PART_LAST);
    cr_assert_eq(refused_of_200(5), 0U);
    cr_assert_geq(jobs_worker_reputation(market_node(1), 0, &traffic_bytes).jobs, 50);
}

Test(jobs, workers_that_all_refuse_still_get_jobs)
{
    for (size_t worker = 0; worker < 2; worker++) {
        market_hire(worker, 1, "resize", 1, 1);
        market_let_fail(worker, PART_REFUSED);
    }
    cr_assert_eq(refused_of_200(5), 200U);
}

Test(jobs, nonsense_that_is_aimed_at_one_worker_does_not_cost_it_other_jobs)
{
    market_hire(0, 1, "resize", 1, 1);
    market_hire(1, 1, "resize", 1, 1);
    market_let_fail(1, PART_REFUSED);
    for (int i = 0; i < 50; i++) {
        struct market_job *job = market_ask_highest(0, "resize", PATIENCE_MS);
        market_run(10);
        cr_assert_eq(job->end, JOB_REFUSED);
    }
    market_let_fail(1, PART_LAST);
    (void)refused_of_200(5);
    uint64_t traffic_bytes;
    cr_assert_geq(jobs_worker_reputation(market_node(1), 1, &traffic_bytes).jobs, 90);
}

Test(jobs, a_worker_that_fails_and_is_the_only_one_still_gets_jobs)
{
    market_hire(0, 1, "resize", 1, 1);
    market_let_fail(0, PART_FAILED);
    for (int i = 0; i < 10; i++) {
        struct market_job *job = market_ask(1, "resize", PATIENCE_MS, false, false);
        market_run(10);
        cr_assert_eq(job->end, JOB_FAILED);
    }
}

static unsigned ask_each_second(unsigned count, uint64_t patience_ms)
{
    unsigned lost = 0;

    for (unsigned i = 0; i < count; i++) {
        struct market_job *job = market_ask(0, "resize", patience_ms, false, false);
        market_run(1000);
        lost += job->end == JOB_LOST;
    }
    return lost;
}

Test(jobs, a_worker_that_lets_their_time_run_out_gets_few_but_never_none_for_good)
{
    market_hire(0, 1, "resize", 100, NEVER);
    market_hire(1, 1, "resize", 1, 1);
    (void)ask_each_second(10, 990);
    cr_assert(jobs_worker_paused(market_node(1), 0));
    cr_assert_not(jobs_worker_paused(market_node(1), 1));
    unsigned lost = ask_each_second(900, 990);
    cr_assert(lost >= 3 && lost <= 12, "%u", lost);
}

Test(jobs, a_worker_that_never_ends_its_only_job_is_known_to_fail)
{
    market_hire(0, 1, "resize", 1, NEVER);
    market_ask(0, "resize", 2000, false, false);
    market_run(2000);
    cr_assert_not(jobs_worker_paused(market_node(1), 0));
    market_run(WORKER_FAILURES_MAX * WORKER_REST_MS);
    cr_assert(jobs_worker_paused(market_node(1), 0));
}

/* If a worker has several requesters, repeated failures of one requester's jobs count only once,
 * because those jobs may be at fault. But if timed-out jobs take all its slots, the worker must be
 * recognised as hung, and paused. */
Test(jobs, a_worker_with_several_requesters_is_known_to_hang_too)
{
    const struct reputation known = {.jobs = 10, .answered = 10, .share = 100, .askers = 0x3};

    market_hire(0, 1, "resize", 2, NEVER);
    jobs_worker_restore(market_node(1), 0, &known);
    (void)ask_each_second(1, 990);
    market_run(5 * WORKER_REST_MS);
    (void)ask_each_second(1, 990);
    market_run(WORKER_FAILURES_MAX * WORKER_REST_MAX_MS);
    cr_assert(jobs_worker_paused(market_node(1), 0));
}

Test(jobs, a_worker_is_not_to_blame_for_requesters_without_patience)
{
    market_hire(0, 1, "resize", 8, 5000);
    for (int i = 0; i < 30; i++) {
        market_ask(0, "resize", PATIENCE_MS, false, false);
        market_run(6000);
    }
    for (int i = 0; i < 8; i++)
        market_ask(0, "resize", 1000, false, false);
    market_run(6000);
    cr_assert_not(jobs_worker_paused(market_node(1), 0), "they needed more time");
    for (int i = 0; i < 30; i++) {
        struct market_job *job = market_ask(0, "resize", PATIENCE_MS, false, false);
        market_run(4900);
        market_forget(job);
        market_run(200);
    }
    cr_assert_not(jobs_worker_paused(market_node(1), 0), "they have gone");
}

/* --- Jobs without a time limit --- */

Test(jobs, without_a_timeout_the_work_takes_as_long_as_it_takes)
{
    market_hire(0, 1, "review", 1, 10 * PATIENCE_MS);
    struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
    market_run(11 * PATIENCE_MS);
    cr_assert_eq(job->end, JOB_ANSWERED);
    cr_assert_not(jobs_worker_paused(market_node(1), 0));
}

Test(jobs, without_a_timeout_the_wait_for_a_free_worker_ends)
{
    market_hire(0, 1, "review", 1, 10 * PATIENCE_MS);
    market_ask_open(0, "review", PATIENCE_MS, false);
    market_run(10);
    struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
    market_run(PATIENCE_MS - 10);
    cr_assert_eq(job->ends, 0U);
    market_run(20);
    cr_assert_eq(job->end, JOB_BUSY);
    cr_assert_eq(job->starts, 0U);
}

Test(jobs, without_a_timeout_a_repeated_job_waits_as_long_again)
{
    market_hire(0, 1, "review", 1, NEVER);
    struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, true);
    market_run(2 * PATIENCE_MS);
    market_hire(1, 2, "review", 1, 10);
    market_ask(0, "review", PATIENCE_MS, false, false);
    market_fire(0);
    market_run(1000);
    cr_assert_eq(job->end, JOB_ANSWERED);
    cr_assert_eq(job->starts, 2U);
}

Test(jobs, without_a_timeout_a_lost_worker_ends_the_job)
{
    market_hire(0, 1, "review", 1, NEVER);
    struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
    market_run(2 * PATIENCE_MS);
    cr_assert_eq(job->ends, 0U);
    market_fire(0);
    market_run(10);
    cr_assert_eq(job->end, JOB_LOST);
}

Test(jobs, when_the_node_stops_they_end_all_the_same)
{
    market_hire(0, 1, "review", 1, NEVER);
    struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
    market_run(10);
    market_expire_all(0);
    cr_assert_eq(job->end, JOB_LOST);
}

Test(jobs, one_client_has_its_share)
{
    market_hire(0, 1, "resize", 1, NEVER);
    for (int i = 0; i < JOBS_PER_CLIENT_MAX; i++)
        cr_assert_neq(market_ask(0, "resize", PATIENCE_MS, false, false)->number, 0U);
    cr_assert_eq(market_ask(0, "resize", PATIENCE_MS, false, false)->number, 0U);
}

/* --- Random sequences --- */

static struct prng prng;

static void hire_one(size_t worker, size_t nodes)
{
    size_t node = prng_below(&prng, (uint32_t)nodes);

    market_hire(worker, node, prng_below(&prng, 2) ? "a" : "b", 1 + prng_below(&prng, 3),
                1 + prng_below(&prng, prng_below(&prng, 2) ? 60 : 3));
    jobs_worker_ahead(market_node(node), worker, prng_below(&prng, 8));
}

static void day_step(size_t nodes, bool is_hired[DAY_WORKERS], struct market_job *asked[],
                     size_t *count)
{
    size_t worker = prng_below(&prng, DAY_WORKERS);
    uint32_t what = prng_below(&prng, 100);

    if (what < 3 && is_hired[worker]) {
        market_fire(worker);
        is_hired[worker] = false;
    } else if (what < 6 && !is_hired[worker]) {
        hire_one(worker, nodes);
        is_hired[worker] = true;
    } else if (what < 10 && *count > 0) {
        struct market_job *job = asked[prng_below(&prng, (uint32_t)*count)];
        if (job->ends == 0 && !job->was_forgotten)
            market_forget(job);
    } else if (what < 60 && *count < MARKET_JOBS) {
        size_t node = prng_below(&prng, (uint32_t)nodes);
        const char *kind = prng_below(&prng, 2) ? "a" : "b";
        uint64_t patience_ms = 500 + prng_below(&prng, 2000);
        bool repeats = prng_below(&prng, 4) == 0;
        asked[(*count)++] =
            prng_below(&prng, 3) == 0
                ? market_ask_open(node, kind, patience_ms, repeats)
                : market_ask(node, kind, patience_ms, prng_below(&prng, 2), repeats);
    }
    market_run(prng_below(&prng, 8));
}

static void expect_one_end_each(struct market_job *const asked[], size_t count, uint8_t seed)
{
    for (size_t i = 0; i < count; i++) {
        const struct market_job *job = asked[i];
        if (job->number == 0)
            continue;
        cr_assert_eq(job->ends + job->was_forgotten, 1U, "seed %u, job %zu: %u ends", seed, i,
                     job->ends);
        cr_assert(job->repeats || job->starts <= 1, "seed %u, job %zu: begun %u times", seed, i,
                  job->starts);
        cr_assert(job->end != JOB_ANSWERED || job->starts > 0);
    }
    for (size_t i = 0; i < 3; i++) {
        struct jobs_count left = jobs_count_now(market_node(i));
        cr_assert_eq(left.open + left.waiting + left.running, 0U,
                     "seed %u: node %zu has %zu+%zu+%zu", seed, i, left.open, left.waiting,
                     left.running);
    }
}

Test(jobs, on_any_day_each_job_has_one_end_and_is_begun_once)
{
    for (uint8_t seed = 1; seed <= 20; seed++) {
        bool is_hired[DAY_WORKERS] = {false};
        static struct market_job *asked[MARKET_JOBS];
        size_t count = 0;

        market_close();
        market_open(3);
        prng_seed(&prng, (const uint8_t[32]){seed});
        for (int i = 0; i < 1500; i++)
            day_step(3, is_hired, asked, &count);
        market_run(4000);
        expect_one_end_each(asked, count, seed);
    }
}

static void hire_ahead(size_t worker)
{
    size_t node = worker == 0 ? 0 : 1 + prng_below(&prng, 2);

    market_hire(worker, node, "a", 1 + prng_below(&prng, 2), 1);
    jobs_worker_ahead(market_node(node), worker, 8);
}

/* Workers come and go, but one stays throughout. Every job must get exactly one result. */
Test(jobs, and_so_it_is_with_quick_workers_that_get_some_ahead)
{
    for (uint8_t seed = 1; seed <= 20; seed++) {
        static struct market_job *asked[MARKET_JOBS];
        bool is_hired[4] = {true};
        size_t count = 0;

        market_close();
        market_open(3);
        market_some_take_ms = 3 * JOB_KEPT_MS;
        prng_seed(&prng, (const uint8_t[32]){seed});
        hire_ahead(0);
        while (count + 30 < MARKET_JOBS) {
            for (uint32_t i = prng_below(&prng, 30); i > 0; i--)
                asked[count++] =
                    market_ask(prng_below(&prng, 3), "a", 100 + prng_below(&prng, 2000),
                               prng_below(&prng, 2), prng_below(&prng, 4) == 0);
            size_t other = 1 + prng_below(&prng, 3);
            if (prng_below(&prng, 20) == 0) {
                if (is_hired[other])
                    market_fire(other);
                else
                    hire_ahead(other);
                is_hired[other] = !is_hired[other];
            }
            market_run(prng_below(&prng, 30));
        }
        market_run(4000);
        expect_one_end_each(asked, count, seed);
    }
}
