// SPDX-License-Identifier: Apache-2.0
/* test_cells.c - a pool of fixed-size items, which are zeroed when handed out, do not overlap, and
 * are reused */
#include "base/cells.h"

#include <criterion/criterion.h>
#include <stdint.h>
#include <string.h>

enum { ITEM_WORDS = 5, MANY = 3000 };

static struct cells cells;

static void start(void)
{
    cells = (struct cells){.item_bytes = ITEM_WORDS * sizeof(uint64_t)};
}

static void stop(void)
{
    cells_free(&cells);
}

TestSuite(cells, .init = start, .fini = stop);

static uint64_t *take(uint64_t mark)
{
    uint64_t *item = cells_new(&cells);

    for (size_t i = 0; i < ITEM_WORDS; i++) {
        cr_assert_eq(item[i], 0U, "word %zu", i);
        item[i] = mark;
    }
    return item;
}

Test(cells, items_do_not_overlap)
{
    static uint64_t *items[MANY];

    for (uint64_t i = 0; i < MANY; i++)
        items[i] = take(i);
    for (uint64_t i = 0; i < MANY; i++)
        for (size_t word = 0; word < ITEM_WORDS; word++)
            cr_assert_eq(items[i][word], i);
}

Test(cells, what_was_given_back_is_taken_first_and_zeroed)
{
    uint64_t *first = take(1), *second = take(2);

    cells_drop(&cells, first);
    cells_drop(&cells, second);
    cr_assert_eq(take(3), second);
    cr_assert_eq(take(4), first);
}

Test(cells, names_and_addresses_do_not_meet)
{
    uint32_t names[MANY];

    for (uint64_t i = 0; i < MANY; i++) {
        uint64_t *named = cells_take(&cells, &names[i]);
        cr_assert_eq(named, cells_at(&cells, names[i]));
        named[0] = i;
        cells_drop(&cells, take(MANY));
    }
    for (uint64_t i = 0; i < MANY; i++)
        cr_assert_eq(*(uint64_t *)cells_at(&cells, names[i]), i);
    cells_give(&cells, names[7]);
    cr_assert_eq(*(uint64_t *)cells_take(&cells, &names[0]), 0U);
    cr_assert_eq(names[0], names[7], "its name is used again");
}
