// SPDX-License-Identifier: Apache-2.0
/* test_spares.c - memory that one thread allocates is reused after other threads release it */
#include "node/cluster/bridge/spares.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <sched.h>
#include <stdint.h>
#include <string.h>

#include "node/system/queue.h"

#define ITEM_BYTES 64
#define GIVERS     3
#define PASSED     20000

Test(spares, what_came_back_is_used_again)
{
    struct spares spares;

    spares_init(&spares, ITEM_BYTES);
    void *first = spares_take(&spares, ITEM_BYTES), *second = spares_take(&spares, 1);
    cr_assert_neq(first, second);
    spares_give(second);
    spares_give(first);
    spares_give(NULL);
    cr_assert_eq(spares_take(&spares, ITEM_BYTES), first);
    cr_assert_eq(spares_take(&spares, ITEM_BYTES), second);
    spares_give(first);
    spares_give(second);
    spares_free(&spares);
}

Test(spares, a_larger_one_has_all_its_bytes_and_is_not_kept)
{
    struct spares spares;

    spares_init(&spares, ITEM_BYTES);
    uint8_t *large = spares_take(&spares, 100 * ITEM_BYTES);
    /* Write to the whole block: AddressSanitizer reports an error if it is too small. */
    memset(large, 1, 100 * ITEM_BYTES);
    spares_give(large);
    cr_assert_null(spares.returned);
    spares_free(&spares);
}

Test(spares, a_burst_gives_its_memory_back)
{
    struct spares spares;
    void *items[4 * SPARES_KEPT_MAX];
    size_t kept = 0;

    spares_init(&spares, ITEM_BYTES);
    for (size_t i = 0; i < 4 * SPARES_KEPT_MAX; i++)
        items[i] = spares_take(&spares, ITEM_BYTES);
    for (size_t i = 0; i < 4 * SPARES_KEPT_MAX; i++)
        spares_give(items[i]);
    do {
        items[kept++] = spares_take(&spares, ITEM_BYTES);
    } while (spares.own != NULL);
    cr_assert_eq(kept, SPARES_KEPT_MAX);
    while (kept > 0)
        spares_give(items[--kept]);
    spares_free(&spares);
}

static void *give_back(void *context)
{
    struct queue *queue = context;

    for (int count = 0; count < PASSED;) {
        uint64_t *item = queue_pop(queue);

        if (item == NULL) {
            sched_yield();
            continue;
        }
        cr_assert_eq(item[0], item[1], "nobody else has it");
        spares_give(item);
        count++;
    }
    return NULL;
}

Test(spares, threads_give_back_what_one_takes, .timeout = 60)
{
    struct spares spares;
    pthread_t threads[GIVERS];
    struct queue *queues[GIVERS];

    spares_init(&spares, ITEM_BYTES);
    for (int i = 0; i < GIVERS; i++) {
        queues[i] = queue_new(64);
        cr_assert_eq(pthread_create(&threads[i], NULL, give_back, queues[i]), 0);
    }
    for (uint64_t i = 0; i < GIVERS * PASSED; i++) {
        uint64_t *item = spares_take(&spares, ITEM_BYTES);

        item[0] = item[1] = i;
        while (!queue_push(queues[i % GIVERS], item))
            sched_yield();
    }
    for (int i = 0; i < GIVERS; i++) {
        pthread_join(threads[i], NULL);
        queue_free(queues[i]);
    }
    spares_free(&spares);
}
