// SPDX-License-Identifier: Apache-2.0
/* test_trial.c - choosing the faster of two implementations by timing both from time to time */
#include "sim/base/trial.h"

#include <criterion/criterion.h>

enum { STEPS = 3 * 1000 * 1000 };

static double clock_s;

static double now_s(void)
{
    return clock_s;
}

/* Compares two methods, whose steps take `first_s` and `second_s`. Returns the share of steps that
 * used the second method. */
static double second_share(struct trial *trial, uint64_t *done, double first_s, double second_s)
{
    size_t second = 0;

    for (size_t i = 0; i < STEPS; i++, ++*done) {
        bool is_second = trial_is_second(trial, *done, now_s);

        second += is_second;
        clock_s += is_second ? second_s : first_s;
    }
    return (double)second / (double)STEPS;
}

Test(trial, the_quicker_way_is_used)
{
    struct trial trial = {0};
    uint64_t done = 0;

    cr_assert_gt(second_share(&trial, &done, 2e-6, 1e-6), 0.95);
    cr_assert_lt(second_share(&trial, &done, 1e-6, 2e-6), 0.25, "it notices after a while");
    cr_assert_gt(second_share(&trial, &done, 1e-6, 2e-6), 0, "it tries again");
}
