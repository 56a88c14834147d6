// SPDX-License-Identifier: Apache-2.0
/* test_moves.c - workers move to another node with their jobs, and each job still ends exactly
 * once */
#include <criterion/criterion.h>

#include "addons/jobs/scheduler/limits.h"
#include "base/prng.h"
#include "market.h"

#define PATIENCE_MS 30000
#define WORK_MS     5000

static void begin(void)
{
    market_open(4);
}

TestSuite(moves, .init = begin, .fini = market_close);

Test(moves, a_job_goes_on_at_the_next_node)
{
    /* The worker moves to the client's node the first time, and to a third node the second time. */
    for (size_t next = 0; next < 3; next += 2) {
        market_hire(next, 1, "review", 1, WORK_MS);
        struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
        market_run(100);
        market_move(next, next, 50);
        market_run(WORK_MS);
        cr_assert_eq(job->end, JOB_ANSWERED);
        cr_assert_eq(job->starts, 1U);
        cr_assert_eq(jobs_count_now(market_node(next)).running, 0U);
        market_fire(next);
    }
}

Test(moves, also_if_its_requester_is_at_the_node_that_the_worker_leaves)
{
    market_hire(0, 1, "review", 1, WORK_MS);
    struct market_job *job = market_ask_open(1, "review", PATIENCE_MS, false);
    market_run(100);
    market_move(0, 2, 50);
    market_run(WORK_MS);
    cr_assert_eq(job->end, JOB_ANSWERED);
}

Test(moves, the_old_node_may_die_when_the_worker_has_left)
{
    market_hire(0, 1, "review", 1, WORK_MS);
    struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
    market_run(100);
    market_move(0, 2, 50);
    market_run(60);
    market_kill_node(1);
    market_run(WORK_MS);
    cr_assert_eq(job->end, JOB_ANSWERED);
}

Test(moves, a_worker_that_does_not_arrive_is_lost)
{
    market_hire(0, 1, "review", 1, WORK_MS);
    struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
    market_run(100);
    market_move(0, 2, 50);
    market_run(10);
    market_fire(0);
    market_run(JOB_MOVE_MS - 100);
    cr_assert_eq(job->ends, 0U);
    market_run(200);
    cr_assert_eq(job->end, JOB_LOST);
}

Test(moves, a_worker_whose_requester_has_gone_meanwhile_is_free_soon)
{
    market_hire(0, 1, "review", 1, 100);
    struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
    market_run(10);
    market_move(0, 2, 50);
    market_run(10);
    market_forget(job);
    market_run(200);
    cr_assert_eq(jobs_count_now(market_node(2)).running, 0U);
    struct market_job *next = market_ask_open(0, "review", PATIENCE_MS, false);
    market_run(200);
    cr_assert_eq(next->end, JOB_ANSWERED);
}

/* A worker stops sending when too much of its answer is unread. So even after it has moved, it must
 * be told what the client has read. */
Test(moves, a_worker_can_go_on_sending_parts)
{
    market_speak = true;
    market_hire(0, 1, "review", 1, WORK_MS);
    struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
    market_run(WORK_MS / 2);
    market_move(0, 2, 50);
    market_run(WORK_MS);
    cr_assert_eq(job->end, JOB_ANSWERED);
    cr_assert_gt(job->heard, (size_t)WORK_MS / 4);
}

/* --- Clients --- */

Test(moves, a_client_gets_its_answer_at_the_next_node)
{
    for (int when = 0; when < 3; when++) { /* answer before, during and after the move */
        market_speak = true;
        market_hire(0, 1, "review", 1, WORK_MS);
        struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
        market_run((uint64_t)(WORK_MS - 2000 * when - 100));
        market_move_client(job, 2, 1000);
        market_run(WORK_MS);
        cr_assert_eq(job->end, JOB_ANSWERED, "%d: %d", when, job->end);
        cr_assert_eq(job->starts, 1U);
        cr_assert_eq(job->parts, 1U);
        cr_assert_gt(job->heard, (size_t)WORK_MS / 4);
        cr_assert_eq(jobs_count_now(market_node(1)).running, 0U);
        market_fire(0);
    }
}

Test(moves, a_worker_whose_client_does_not_arrive_is_stopped)
{
    market_hire(0, 1, "review", 1, 2 * WORK_MS);
    struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
    market_run(100);
    market_move_client(job, 2, 1000);
    market_run(100);
    job->was_forgotten = true;
    market_run(2 * WORK_MS + JOB_MOVE_MS);
    cr_assert_eq(jobs_count_now(market_node(1)).running, 0U);
    cr_assert_eq(jobs_held_bytes(market_node(1)), 0U);
}

Test(moves, a_client_and_its_worker_may_move_at_the_same_time)
{
    for (uint64_t later = 0; later < 3; later++) { /* before, during and after the client's move */
        market_hire(0, 1, "review", 1, WORK_MS);
        struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
        market_run(100);
        market_move_client(job, 3, 200);
        market_run(later * 150);
        market_move(0, 2, 50);
        market_run(2 * WORK_MS);
        cr_assert_eq(job->end, JOB_ANSWERED, "%d ms later: %d", (int)later * 150, job->end);
        cr_assert_eq(job->starts, 1U);
        market_fire(0);
    }
}

Test(moves, a_worker_can_go_on_sending_parts_however_often_its_client_moves)
{
    market_speak = true;
    market_hire(0, 1, "review", 1, WORK_MS);
    struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
    for (size_t i = 0; i < 20; i++) {
        market_run(100);
        market_move_client(job, 2 * (i % 2), 10);
    }
    market_run(WORK_MS);
    cr_assert_eq(job->end, JOB_ANSWERED);
    cr_assert_gt(job->heard, (size_t)WORK_MS / 4);
}

/* --- Trust --- */

/* A worker needs a job's ticket to continue the job. The job's number can be guessed, but the
 * ticket also contains a secret. */
Test(moves, nobody_continues_a_job_with_a_guessed_ticket)
{
    market_hire(0, 1, "review", 1, WORK_MS);
    struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
    market_run(100);
    market_move(0, 2, 1000);
    market_run(10);
    market_hire(1, 0, "other", 1, WORK_MS);
    const struct job_ticket guessed = {.owner = 1, .job = job->number, .secret = 1};
    uint64_t run =
        jobs_worker_brings(market_node(0), market_now_ms, 1, &guessed, span_of_text("=\x01"));
    cr_assert(jobs_answer(market_node(0), market_now_ms, 1, run, PART_LAST, span_of_text("no"), 2));
    market_run(WORK_MS + 1000);
    cr_assert_eq(job->end, JOB_ANSWERED);
    cr_assert_eq(job->parts, 1U);
}

Test(moves, nobody_gets_an_answer_with_a_guessed_ticket)
{
    market_hire(0, 1, "review", 1, 500);
    struct market_job *job = market_ask_open(0, "review", PATIENCE_MS, false);
    uint64_t number = job->number;
    market_run(100);
    market_move_client(job, 2, 1000);
    market_run(100);
    struct market_job *eves = market_continue(3, (struct job_ticket){1, number, 1, 2});
    market_run(100);
    cr_assert_eq(eves->end, JOB_LOST);
    market_run(2000);
    cr_assert_eq(job->end, JOB_ANSWERED);
}

/* --- Random sequences --- */

/* During rolling upgrades, workers and clients move from node to node. Some jobs have a timeout.
 * Every job must be answered exactly once, unless its client leaves. */
Test(moves, on_any_day_of_upgrades_no_job_is_lost)
{
    static struct market_job *asked[MARKET_JOBS];
    struct prng prng;

    for (uint8_t seed = 1; seed <= 20; seed++) {
        size_t count = 0;

        market_close();
        market_open(4);
        market_speak = true;
        market_late_ms = seed; /* delays node 1's messages, so that others may overtake them */
        prng_seed(&prng, (const uint8_t[32]){seed});
        for (size_t worker = 0; worker < 6; worker++)
            market_hire(worker, prng_below(&prng, 4), "a", 1 + prng_below(&prng, 3),
                        1 + prng_below(&prng, 300));
        for (int i = 0; i < 1000; i++) {
            uint32_t what = prng_below(&prng, 10);
            size_t node = prng_below(&prng, 4);
            if (what == 0 && prng_below(&prng, 2) == 0 && count > 0)
                market_move_client(asked[prng_below(&prng, (uint32_t)count)], node,
                                   prng_below(&prng, 500));
            else if (what == 0)
                market_move(prng_below(&prng, 6), node, prng_below(&prng, 500));
            else if (what == 1 && count > 0 && asked[count - 1]->ends == 0 &&
                     !asked[count - 1]->was_forgotten)
                market_forget(asked[count - 1]);
            else if (what < 5)
                asked[count++] = what == 2 ? market_ask(node, "a", PATIENCE_MS, true, false)
                                           : market_ask_open(node, "a", PATIENCE_MS, false);
            market_run(prng_below(&prng, 100));
        }
        market_run(2 * PATIENCE_MS);
        for (size_t i = 0; i < count; i++) {
            const struct market_job *job = asked[i];
            cr_assert_eq(job->ends + job->was_forgotten, 1U, "seed %u, job %zu", seed, i);
            cr_assert_leq(job->starts, 1U, "seed %u, job %zu", seed, i);
            cr_assert(job->was_forgotten || job->end == JOB_ANSWERED, "seed %u, job %zu: end %d",
                      seed, i, job->end);
        }
        for (size_t i = 0; i < 4; i++)
            cr_assert_eq(jobs_count_now(market_node(i)).running, 0U, "seed %u, node %zu", seed, i);
    }
}

/* Quick workers get their next jobs while they are still busy. If such a worker moves, it gives
 * back the jobs that it has not begun. Each must still be answered exactly once, even if its client
 * moves, too. */
Test(moves, jobs_that_nobody_has_begun_hold_up_no_client)
{
    static struct market_job *asked[MARKET_JOBS];
    struct prng prng;

    for (uint8_t seed = 1; seed <= 3; seed++) {
        size_t count = 0;

        market_close();
        market_open(3);
        market_some_take_ms = 3 * JOB_KEPT_MS;
        prng_seed(&prng, (const uint8_t[32]){seed});
        market_hire(0, 0, "a", 1, 1);
        while (count + 30 < MARKET_JOBS) {
            for (size_t node = 0; node < 3; node++)
                jobs_worker_ahead(market_node(node), 0, 8);
            for (uint32_t i = prng_below(&prng, 30); i > 0; i--)
                asked[count++] = market_ask(prng_below(&prng, 3), "a", PATIENCE_MS, true, false);
            market_run(prng_below(&prng, 10));
            for (size_t i = count < 30 ? 0 : count - 30; i < count; i++)
                if (asked[i]->ends == 0 && !asked[i]->is_moving && prng_below(&prng, 2) == 0)
                    market_move_client(asked[i], prng_below(&prng, 3), prng_below(&prng, 100));
            market_run(prng_below(&prng, 10));
            market_move(0, prng_below(&prng, 3), prng_below(&prng, 100));
            market_run(prng_below(&prng, 500));
        }
        market_run(2 * PATIENCE_MS);
        for (size_t i = 0; i < count; i++)
            cr_assert(asked[i]->ends == 1 && asked[i]->starts == 1 && asked[i]->end == JOB_ANSWERED,
                      "seed %u, job %zu: end %d, %u starts", seed, i, asked[i]->end,
                      asked[i]->starts);
    }
}
