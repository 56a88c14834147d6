// SPDX-License-Identifier: Apache-2.0
/* send_queue.h - notes about jobs that wait until the link to their node has room
 *
 * A channel and the gossip core both send notes first come, first served, and if their buffers
 * overflow, all jobs between the two nodes are lost. So they get only a small window of data at a
 * time. The rest waits here, where jobs take turns and short notes overtake the long ones of other
 * jobs, as in FQ-CoDel (RFC 8290). The notes of one job stay in order. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "base/table.h"

struct api;
struct letter;

/* Initialise it with zeros. */
struct send_queue {
    LIST_HEAD(, note_link) links; /* nodes with notes that are waiting or unacknowledged */
    struct table links_by_node;
    struct table flows;   /* the waiting notes of each job and node */
    struct table tracked; /* notes in the gossip core, by request number */
    size_t bytes;         /* total size of the waiting notes */
};

void send_queue_free(struct send_queue *);
/* Sends the note, or retains it until there is room. Notes with the same `order` arrive in order.
 */
void send_queue_send(struct api *, uint64_t node, uint64_t order, struct letter *);
/* Sends waiting notes. Returns the milliseconds until the next attempt, or UINT64_MAX if no note
 * is waiting. */
uint64_t send_queue_turn(struct api *);
/* Returns true if a link with waiting notes has room. Call this after channels_flush. */
bool send_queue_is_due(const struct api *);
/* Handles a reply of the gossip core. Returns false if it is not about a note. */
bool send_queue_on_reply(struct api *, uint64_t request);
