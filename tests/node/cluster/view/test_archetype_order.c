// SPDX-License-Identifier: Apache-2.0
/* test_archetype_order.c - the largest archetypes are found while archetypes come, change and go */
#include "node/cluster/view/archetype_order.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/prng.h"
#include "node/cluster/view/view.h"

enum { MANY = 100000, SHOWN = 1000 };

static struct archetype_order order;
/* As a static array, LeakSanitizer would scan these 15 MB after every test of the program. */
static struct view_archetype *all;
static char names[MANY][8];

/* Gives each archetype a name. The names are in alphabetical order. */
static void begin(void)
{
    all = calloc(MANY, sizeof *all);
    cr_assert_not_null(all);
    for (size_t i = 0; i < MANY; i++) {
        snprintf(names[i], sizeof names[i], "a%05zu", i);
        all[i].name = span_of_text(names[i]);
    }
}

static void end(void)
{
    archetype_order_free(&order);
    free(all);
}

TestSuite(archetype_order, .init = begin, .fini = end);

static void resize(struct view_archetype *archetype, size_t peers)
{
    if (archetype->peers.count == peers)
        return;
    archetype->peers.count = peers;
    archetype_order_update(&order, archetype);
}

static int by_size(const void *a, const void *b)
{
    const struct view_archetype *one = *(const struct view_archetype *const *)a;
    const struct view_archetype *other = *(const struct view_archetype *const *)b;

    if (one->peers.count != other->peers.count)
        return one->peers.count < other->peers.count ? 1 : -1;
    return span_compare(one->name, other->name);
}

/* Compares the largest archetypes with the beginning of a sorted list of all. */
static void check(void)
{
    static const struct view_archetype *sorted[MANY], *largest[SHOWN];
    size_t count = 0;

    for (size_t i = 0; i < MANY; i++)
        if (all[i].peers.count > 0)
            sorted[count++] = &all[i];
    qsort(sorted, count, sizeof sorted[0], by_size);
    cr_assert_eq(order.count, count);
    size_t shown = archetype_order_largest(&order, largest, SHOWN);
    cr_assert_eq(shown, count < SHOWN ? count : SHOWN);
    for (size_t i = 0; i < shown; i++)
        cr_assert_eq(largest[i], sorted[i], "%zu: %s", i, (const char *)largest[i]->name.data);
}

Test(archetype_order, the_largest_are_found_after_any_changes)
{
    struct prng prng;

    prng_seed(&prng, (uint8_t[32]){7});
    check();
    /* With few sizes, most archetypes are sorted by name. With many, most are sorted by size. */
    for (unsigned sizes = 2; sizes <= 20000; sizes *= 10) {
        for (size_t i = 0; i < MANY; i++)
            resize(&all[prng_below(&prng, MANY)], prng_below(&prng, sizes));
        check();
    }
    for (size_t i = 0; i < MANY; i++)
        if (i % 200 != 0)
            resize(&all[i], 0);
    check();
    for (size_t i = 0; i < MANY; i++)
        resize(&all[i], 0);
    check();
}

/* Archetypes of the same size that were added in alphabetical order are in this order in the heap,
 * too. So the largest are at its beginning, and their children right behind them. The rest is
 * replaced by NULL: the test crashes if the search visits it. */
Test(archetype_order, the_search_visits_only_the_largest_and_their_children)
{
    const struct view_archetype *largest[SHOWN];

    for (size_t i = 0; i < MANY; i++)
        resize(&all[i], 1);
    for (size_t at = 2 * SHOWN + 2; at <= MANY; at++)
        order.heap[at] = NULL;
    cr_assert_eq(archetype_order_largest(&order, largest, SHOWN), SHOWN);
    for (size_t i = 0; i < SHOWN; i++)
        cr_assert_eq(largest[i], &all[i]);
}
