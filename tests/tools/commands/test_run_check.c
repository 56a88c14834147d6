// SPDX-License-Identifier: Apache-2.0
/* test_run_check.c - how many results of a --check-command it takes to change a peer's health */
#include "tools/commands/run_check.h"

#include <criterion/criterion.h>

enum { RESULTS = 8, THRESHOLD_MAX = 3 };

/* Bit n of `passes` is result n. Returns true if the last `count` results up to `last` all exist
 * and are `has_passed`. */
static bool ends_with(unsigned passes, long last, long count, bool has_passed)
{
    for (long n = last; n > last - count; n--)
        if (n < 0 || (passes >> n & 1) != has_passed)
            return false;
    return true;
}

static void expect_model(unsigned passes, long failures, long successes)
{
    struct run_check check = {.failure_threshold = failures, .success_threshold = successes};
    bool is_healthy = false;

    for (long n = 0; n < RESULTS; n++) {
        bool changes = ends_with(passes, n, is_healthy ? failures : successes, !is_healthy);

        is_healthy ^= changes;
        cr_assert(run_check_count(&check, passes >> n & 1) == changes &&
                      check.is_healthy == is_healthy,
                  "result %ld of 0x%02x, --check-failures %ld, --check-successes %ld", n, passes,
                  failures, successes);
    }
}

Test(run_check, only_consecutive_results_change_the_health)
{
    for (long failures = 1; failures <= THRESHOLD_MAX; failures++)
        for (long successes = 1; successes <= THRESHOLD_MAX; successes++)
            for (unsigned passes = 0; passes < 1u << RESULTS; passes++)
                expect_model(passes, failures, successes);
}
