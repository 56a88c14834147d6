// SPDX-License-Identifier: Apache-2.0
/* test_forgotten.c - remembering the last epoch and incarnation of members that were removed from
 * the table */
#include <criterion/criterion.h>

#include "gossip/membership/forgotten.h"

Test(forgotten, the_last_life_counts_however_they_were_forgotten)
{
    struct forgotten forgotten = {0};
    cr_assert_null(forgotten_last(&forgotten, 1));
    forgotten_add(&forgotten, (struct forgotten_life){1, 5, 2});
    forgotten_add(&forgotten, (struct forgotten_life){1, 5, 1});
    forgotten_add(&forgotten, (struct forgotten_life){1, 4, 9});
    forgotten_add(&forgotten, (struct forgotten_life){2, 9, 9});
    cr_assert_eq(forgotten_last(&forgotten, 1)->epoch, 5);
    cr_assert_eq(forgotten_last(&forgotten, 1)->incarnation, 2);
    forgotten_recall(&forgotten, 1);
    cr_assert_null(forgotten_last(&forgotten, 1));
    cr_assert_not_null(forgotten_last(&forgotten, 2));
    forgotten_free(&forgotten);
}

Test(forgotten, the_oldest_makes_room)
{
    struct forgotten forgotten = {0};
    for (uint64_t i = 0; i <= FORGOTTEN_MAX; i++)
        forgotten_add(&forgotten, (struct forgotten_life){i + 1, 1, 1});
    cr_assert_null(forgotten_last(&forgotten, 1));
    cr_assert_not_null(forgotten_last(&forgotten, 2));
    cr_assert_not_null(forgotten_last(&forgotten, FORGOTTEN_MAX + 1));
    forgotten_free(&forgotten);
}
