// SPDX-License-Identifier: Apache-2.0
/* test_workers.c - a node with thousands of workers must search them in small steps, to stay
 * responsive */
#include <criterion/criterion.h>
#include <string.h>

#include "addons/jobs/scheduler/jobs.h"
#include "addons/jobs/scheduler/limits.h"

#define WORKERS 1000
#define NODE    7

static struct jobs *jobs;
static uint64_t now_ms, looked_at;
/* Makes has_time() return true only once per iteration of the event loop, so that a search for a
 * worker takes several steps. */
static bool had_time;

/* Each query names the only suitable worker by its number. */
static bool suits(void *host, uint64_t worker, struct span query)
{
    uint64_t wanted;

    (void)host;
    looked_at++;
    memcpy(&wanted, query.data, sizeof wanted);
    return worker == wanted;
}

static bool has_time(void *host)
{
    bool has_some = !had_time;

    (void)host;
    had_time = true;
    return has_some;
}

static void begin(void)
{
    now_ms = 1000;
    jobs =
        jobs_new(&(struct jobs_config){.tag = NODE, .suits = suits, .has_time = has_time}, now_ms);
    for (uint64_t worker = 1; worker <= WORKERS; worker++)
        jobs_worker(jobs, now_ms, worker, 1);
}

static void end(void)
{
    jobs_free(jobs);
}

TestSuite(workers, .init = begin, .fini = end);

/* Runs everything that is due. Returns the number of the worker that has started a job, or 0. */
static uint64_t turn(enum job_end *job_end)
{
    struct job_action act;
    uint64_t begun = 0;

    looked_at = 0;
    had_time = false;
    jobs_tick(jobs, now_ms);
    while (jobs_next(jobs, now_ms, &act)) {
        if (act.kind == JOB_LOOK)
            jobs_found(jobs, now_ms, act.job, &(struct job_place){.tag = NODE}, 1, false);
        if (act.kind == JOB_START)
            begun = act.worker;
        if (act.kind == JOB_END)
            *job_end = act.end;
        letter_release(act.text);
    }
    cr_assert(looked_at <= 2 * JOB_WORKERS_PER_LOOK, "%zu at once", (size_t)looked_at);
    return begun;
}

/* Requests a job and runs the event loop until a worker has it. Returns the worker's number, or 0
 * if none is suitable. */
static uint64_t ask(uint64_t wanted, enum job_end *job_end)
{
    struct letter *text = letter_of_text(span_of_text("x"));
    uint64_t worker = 0;

    jobs_ask(jobs, now_ms,
             &(struct job_ask){.client = 1,
                               .query = span_of(&wanted, sizeof wanted),
                               .text = text,
                               .expires_ms = now_ms + 1000});
    letter_release(text);
    *job_end = 0;
    for (int i = 0; i < 200 && worker == 0 && *job_end == 0; i++, now_ms++)
        worker = turn(job_end);
    return worker;
}

Test(workers, the_one_that_suits_is_found_wherever_it_stands)
{
    enum job_end job_end;

    cr_assert_eq(ask(1, &job_end), 1);
    cr_assert_eq(ask(WORKERS, &job_end), WORKERS);
    cr_assert_eq(ask(WORKERS / 2, &job_end), WORKERS / 2);
}

Test(workers, nobody_is_said_when_all_were_looked_at)
{
    enum job_end job_end;

    cr_assert_eq(ask(WORKERS + 1, &job_end), 0);
    cr_assert_eq(job_end, JOB_NOBODY);
}

/* A search for a worker takes several steps. It must neither miss a worker nor count one twice when
 * workers leave or change their slots in the meantime. */
Test(workers, they_may_change_meanwhile)
{
    uint64_t wanted = 1;
    enum job_end job_end = 0;
    struct letter *text = letter_of_text(span_of_text("x"));

    jobs_ask(jobs, now_ms,
             &(struct job_ask){.client = 1,
                               .query = span_of(&wanted, sizeof wanted),
                               .text = text,
                               .expires_ms = now_ms + 1000});
    letter_release(text);
    cr_assert_eq(turn(&job_end), 0);
    for (uint64_t worker = WORKERS; worker > 1; worker--)
        if (worker % 3 == 0)
            jobs_worker_gone(jobs, now_ms, worker);
        else
            jobs_worker(jobs, now_ms, worker, 2);
    now_ms++;
    cr_assert_eq(turn(&job_end), 1);
    cr_assert_eq(job_end, 0);
}

/* An answer counts as memory in use until jobs_next() has returned it. */
Test(workers, what_they_say_counts_until_it_is_passed_on)
{
    enum job_end job_end;
    char text[5000] = "";
    struct job_action act;

    cr_assert_eq(ask(1, &job_end), 1);
    cr_assert_eq(jobs_held_bytes(jobs), 0);
    jobs_answer(jobs, now_ms, 1, 1, PART_LAST, span_of(text, sizeof text), 0);
    cr_assert_geq(jobs_held_bytes(jobs), sizeof text);
    while (jobs_next(jobs, now_ms, &act))
        letter_release(act.text);
    cr_assert_eq(jobs_held_bytes(jobs), 0);
}
