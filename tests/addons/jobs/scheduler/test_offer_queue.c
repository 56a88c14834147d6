// SPDX-License-Identifier: Apache-2.0
/* test_offer_queue.c - requesters take turns at busy workers */
#include <criterion/criterion.h>

#include "market.h"

#define PATIENCE_MS 30000
#define JOB_MS      100
#define BACKLOG     100

static struct market_job *backlog[BACKLOG];

static struct market_job *ask_as(uint64_t client, const char *kind)
{
    market_client = client;
    return market_ask(0, kind, PATIENCE_MS, false, false);
}

/* Client 1 gives the only worker ten seconds of work. */
static void begin(void)
{
    market_open(2);
    market_hire(0, 1, "resize", 1, JOB_MS);
    for (size_t i = 0; i < BACKLOG; i++)
        backlog[i] = ask_as(1, "resize");
    market_run(5 * JOB_MS / 2);
}

TestSuite(offer_queue, .init = begin, .fini = market_close);

Test(offer_queue, job_does_not_wait_for_the_backlog_of_another_client)
{
    const struct market_job *job = ask_as(2, "resize");

    market_run(3 * JOB_MS);
    cr_assert_eq(job->end, JOB_ANSWERED);
}

Test(offer_queue, job_with_another_query_for_the_same_worker_does_not_wait_either)
{
    market_client = 2;
    const struct market_job *job = market_ask_highest(0, "resize", PATIENCE_MS);

    market_run(3 * JOB_MS);
    cr_assert_eq(job->end, JOB_ANSWERED);
}

Test(offer_queue, jobs_of_one_client_start_in_order)
{
    for (size_t i = 0; i < 10; i++)
        ask_as(2 + i % 3, "resize");
    market_run(2 * BACKLOG * JOB_MS);
    for (size_t i = 1; i < BACKLOG; i++)
        cr_assert_gt(backlog[i]->begun_ms, backlog[i - 1]->begun_ms);
}

Test(offer_queue, clients_that_send_one_job_after_another_do_not_starve_a_backlog)
{
    const struct market_job *jobs[3] = {0};

    for (size_t ms = 0; ms < 42 * JOB_MS; ms++) {
        for (size_t i = 0; i < 3; i++)
            if (jobs[i] == NULL || jobs[i]->ends > 0)
                jobs[i] = ask_as(2 + i, "resize");
        market_run(1);
    }
    cr_assert_eq(backlog[12]->starts, 1U, "it gets at least every fourth turn");
    cr_assert_eq(backlog[24]->starts, 0U, "but not every second");
}
