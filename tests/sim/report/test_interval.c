// SPDX-License-Identifier: Apache-2.0
/* test_interval.c - confidence intervals of a mean, which must be wide for small samples */
#include "sim/report/interval.h"

#include "sim/base/random.h"

#include <criterion/criterion.h>
#include <math.h>

Test(interval, is_that_of_student)
{
    struct interval it = interval_of((const double[]){1, 2, 3, NAN, 4, 5}, 6);

    cr_assert_eq(it.count, 5);
    cr_assert_float_eq(it.mean, 3, 1e-9);
    cr_assert_float_eq(it.half, 2.776 * sqrt(2.5 / 5), 1e-3);
}

Test(interval, of_equal_values_is_not_known)
{
    cr_assert(isnan(interval_of((const double[]){7, 7, 7}, 3).half));
    cr_assert(isnan(interval_of((const double[]){7}, 1).half));
    cr_assert(isnan(interval_of(NULL, 0).mean));
}

Test(interval, has_the_true_mean_95_times_in_a_hundred)
{
    struct random random = random_stream(7, 't');
    enum { TURNS = 20000 };
    int hits = 0;

    for (int turn = 0; turn < TURNS; turn++) {
        double values[4];

        for (size_t i = 0; i < 4; i++)
            values[i] = 10 + random_normal(&random);
        struct interval it = interval_of(values, 4);
        hits += fabs(it.mean - 10) <= it.half;
    }
    cr_assert(hits > 0.94 * (double)TURNS && hits < 0.96 * (double)TURNS, "%d of %d", hits, TURNS);
}
