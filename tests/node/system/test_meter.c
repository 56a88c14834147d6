// SPDX-License-Identifier: Apache-2.0
/* test_meter.c - UDP replies are counted for each address, and from zero in every second */
#include "node/system/meter.h"

#include <criterion/criterion.h>

Test(meter, a_second_begins_with_nothing)
{
    static struct meter meter; /* the hash key is zero, so each run gives the same result */

    *meter_of(&meter, "a", 1, 5000) += 7;
    cr_assert_eq(*meter_of(&meter, "a", 1, 5999), 7);
    cr_assert_eq(*meter_of(&meter, "b", 1, 5999), 0);
    cr_assert_eq(*meter_of(&meter, "a", 1, 6000), 0);
}
