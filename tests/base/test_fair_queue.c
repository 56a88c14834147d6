// SPDX-License-Identifier: Apache-2.0
/* test_fair_queue.c - an owner with a lot of queued work does not delay others */
#include "base/fair_queue.h"

#include <criterion/criterion.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define EACH 8

static struct fair_queue queue;
static struct fair_owner owners[3]; /* called "a" to "c" in the expected results */
static struct fair_work works[3][EACH];

static void begin(void)
{
    fair_queue_init(&queue);
    memset(works, 0, sizeof works);
    for (size_t i = 0; i < 3; i++)
        fair_owner_init(&owners[i]);
}

TestSuite(fair_queue, .init = begin);

static void add(char owner, size_t number)
{
    fair_queue_add(&queue, &owners[owner - 'a'], &works[owner - 'a'][number]);
}

/* Takes up to `count` items from the queue. Returns their names, such as "a0 b0 ". */
static const char *order(size_t count)
{
    static char text[128];
    struct fair_work *work;
    size_t len = 0;

    text[0] = '\0';
    while (count-- > 0 && (work = fair_queue_next(&queue)) != NULL) {
        size_t at = (size_t)(work - works[0]);

        len += (size_t)snprintf(text + len, sizeof text - len, "%c%zu ", (char)('a' + at / EACH),
                                at % EACH);
    }
    return text;
}

Test(fair_queue, owners_take_turns_and_the_work_of_each_keeps_its_order)
{
    for (size_t i = 0; i < 4; i++)
        add('a', i);
    add('b', 0);
    add('c', 0);
    add('c', 1);
    cr_assert_str_eq(order(SIZE_MAX), "a0 b0 c0 a1 c1 a2 a3 ");
    cr_assert(fair_queue_is_empty(&queue));
}

Test(fair_queue, who_comes_waits_for_one_turn_of_each_other)
{
    for (size_t i = 0; i < EACH; i++)
        add('a', i);
    cr_assert_str_eq(order(3), "a0 a1 a2 ");
    add('b', 0);
    cr_assert_str_eq(order(3), "a3 b0 a4 ");
}

Test(fair_queue, what_waits_keeps_its_place)
{
    add('a', 0);
    add('a', 1);
    add('a', 0);
    cr_assert_str_eq(order(SIZE_MAX), "a0 a1 ");
}

Test(fair_queue, what_goes_leaves_no_trace)
{
    add('a', 0);
    add('b', 0);
    add('b', 1);
    fair_queue_remove(&queue, &works[0][0]);
    fair_queue_remove(&queue, &works[0][0]);
    fair_queue_remove(&queue, &works[1][0]);
    cr_assert_not(fair_owner_has_work(&owners[0]));
    cr_assert_str_eq(order(SIZE_MAX), "b1 ");
}

/* Up to three items from the same owner take turns. The rest wait until one of these is
 * finished. */
Test(fair_queue, some_go_on_in_turn_and_the_rest_waits)
{
    for (size_t i = 0; i < 5; i++)
        add('a', i);
    for (size_t i = 0; i < 6; i++) {
        struct fair_work *work = fair_queue_next(&queue);

        cr_assert_eq(work, &works[0][i % 3]);
        fair_queue_add_behind(&queue, &owners[0], work, 2);
    }
    cr_assert_str_eq(order(SIZE_MAX), "a0 a1 a2 a3 a4 ");
}
