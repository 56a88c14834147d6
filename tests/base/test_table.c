// SPDX-License-Identifier: Apache-2.0
/* test_table.c - items are found by their hash until they are removed, even if hashes collide */
#include "base/table.h"

#include "base/prng.h"

#include <criterion/criterion.h>

#define MANY 2000

static struct table table;
static int items[MANY];

static void stop(void)
{
    table_free(&table);
}

TestSuite(table, .fini = stop);

static size_t occurrences(uint64_t hash, const void *item)
{
    size_t cursor = 0, count = 0;

    for (void *found; (found = table_next(&table, hash, &cursor)) != NULL;)
        count += found == item;
    cr_assert_null(table_next(&table, hash, &cursor), "the end stays the end");
    return count;
}

Test(table, empty_table_finds_nothing)
{
    size_t cursor = 0;

    cr_assert_null(table_next(&table, 1, &cursor));
}

/* Many items share a few hashes. This makes long probe sequences that wrap around the end of the
 * table. */
Test(table, any_mixture_agrees_with_a_naive_set)
{
    static const uint8_t seed[32] = {7};
    static uint64_t held[MANY]; /* hash + 1, or 0 if not in the table */
    struct prng prng;
    size_t count = 0;

    prng_seed(&prng, seed);
    for (int step = 0; step < 40000; step++) {
        size_t i = prng_below(&prng, step < 20000 ? MANY : 12);
        if (held[i] == 0) {
            uint64_t hash = prng_below(&prng, 2) ? prng_next(&prng) : prng_below(&prng, 4);
            table_add(&table, hash, &items[i]);
            held[i] = hash + 1;
            count++;
        } else {
            cr_assert_eq(occurrences(held[i] - 1, &items[i]), 1U, "step %d", step);
            table_remove(&table, held[i] - 1, &items[i]);
            cr_assert_eq(occurrences(held[i] - 1, &items[i]), 0U, "step %d", step);
            held[i] = 0;
            count--;
        }
        cr_assert_eq(table.count, count);
    }
    for (size_t i = 0; i < MANY; i++) {
        if (held[i] != 0)
            cr_assert_eq(occurrences(held[i] - 1, &items[i]), 1U);
    }
}
