// SPDX-License-Identifier: Apache-2.0
/* offer_queue.h - the order in which waiting jobs get a worker
 *
 * Requesters take turns, so that one with many waiting jobs does not delay the others. The queue of
 * a query is divided into rounds, and each round has at most one job of each requester. The jobs of
 * one requester start in the order in which they arrived. */
#pragma once

#include <stdbool.h>

struct kind;
struct offer;
struct offers;

/* Adds a new job to the queue of its query. */
void offer_queue_add(struct offers *, struct offer *);
/* Removes a job from the queue because it gets a worker. */
void offer_queue_take(struct offers *, struct offer *);
/* Undoes offer_queue_take: the job gets its old position. */
void offer_queue_return(struct offer *);
/* Returns true if a worker that matches both queries should serve the first one. Both must have
 * waiting jobs. */
bool offer_queue_is_before(const struct kind *, const struct kind *other);
