// SPDX-License-Identifier: Apache-2.0
/* queue.h - a bounded lock-free queue for passing pointers between threads
 *
 * This is Vyukov's bounded MPMC queue. Each slot has a sequence number. So a producer that is
 * suspended in the middle of a push delays later items, but never blocks the thread at the other
 * end. With a mutex, a busy HTTP thread could block the gossip thread. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct queue;

/* Creates a queue. `capacity` must be a power of two, and at least 2. */
struct queue *queue_new(size_t capacity);
/* Frees the queue, which must be empty. */
void queue_free(struct queue *);
/* Adds an item, which must not be NULL. Returns false if the queue is full. Any thread may call
 * this. */
bool queue_push(struct queue *, void *item);
/* Removes and returns the next item. Returns NULL if the queue is empty, or if another thread has
 * not finished adding the next item. That thread must wake the consumer afterwards. */
void *queue_pop(struct queue *);
/* Returns the number of items. This is only exact while no other thread uses the queue. All threads
 * see calls to queue_push, queue_pop and queue_count in the same order, which bridge.c relies
 * on. */
size_t queue_count(const struct queue *);
