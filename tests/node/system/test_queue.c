// SPDX-License-Identifier: Apache-2.0
/* test_queue.c - a queue between threads loses nothing, and preserves the order */
#include "node/system/queue.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <sched.h>
#include <stdint.h>

#include "node/system/thread.h"

Test(queue, a_full_queue_refuses_and_an_empty_one_says_so)
{
    struct queue *queue = queue_new(4);
    int items[5];

    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < 4; i++)
            cr_assert(queue_push(queue, &items[i]));
        cr_assert_not(queue_push(queue, &items[4]));
        cr_assert_eq(queue_count(queue), 4);
        for (int i = 0; i < 4; i++)
            cr_assert_eq(queue_pop(queue), &items[i]);
        cr_assert_null(queue_pop(queue));
    }
    queue_free(queue);
}

#define PRODUCERS    3
#define PER_PRODUCER 50000

struct producer {
    struct queue *queue;
    uint32_t items[PER_PRODUCER];
    pthread_t thread;
};

static void *produce(void *context)
{
    struct producer *producer = context;

    for (uint32_t i = 0; i < PER_PRODUCER; i++) {
        producer->items[i] = i;
        while (!queue_push(producer->queue, &producer->items[i]))
            sched_yield();
    }
    return NULL;
}

Test(queue, several_producers_lose_nothing_and_each_keeps_its_order)
{
    static struct producer producers[PRODUCERS];
    uint32_t next[PRODUCERS] = {0};
    struct queue *queue = queue_new(64);

    for (int i = 0; i < PRODUCERS; i++) {
        producers[i].queue = queue;
        cr_assert(thread_start(&producers[i].thread, "producer", produce, &producers[i]));
    }
    for (size_t count = 0; count < PRODUCERS * PER_PRODUCER;) {
        uint32_t *item = queue_pop(queue);

        if (item == NULL) {
            sched_yield();
            continue;
        }
        for (int i = 0; i < PRODUCERS; i++) {
            if (item >= producers[i].items && item < producers[i].items + PER_PRODUCER)
                cr_assert_eq(*item, next[i]++);
        }
        count++;
    }
    for (int i = 0; i < PRODUCERS; i++) {
        pthread_join(producers[i].thread, NULL);
        cr_assert_eq(next[i], PER_PRODUCER);
    }
    queue_free(queue);
}
