// SPDX-License-Identifier: Apache-2.0
/* asked.h - jobs of clients that are connected to this node, from submission to end */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "addons/jobs/scheduler/jobs.h"
#include "base/table.h"

struct job;
struct jobs;
struct note;
struct timer;

/* All jobs of this node's clients. Initialise `numbers` with a random number, and all other fields
 * with zeros. */
struct asked {
    struct table by_number, clients;
    LIST_HEAD(, job) all;
    uint64_t numbers; /* the most recently assigned job number */
    size_t bytes;
};

void asked_free(struct jobs *);

uint64_t asked_enter(struct jobs *, const struct job_ask *);
void asked_expire_all(struct jobs *);
void asked_let_go(struct jobs *, uint64_t number, uint64_t secret);
void asked_forget(struct jobs *, uint64_t number);
void asked_read(struct jobs *, uint64_t number, size_t bytes);
void asked_send_piece(struct jobs *, uint64_t number, struct span piece);
void asked_found(struct jobs *, uint64_t number, const struct job_place *, size_t count,
                 bool is_moving);

/* Handles a node's message about a job that one of this node's clients has submitted: NOTE_WAITS,
 * NOTE_NOBODY, NOTE_CLAIM, NOTE_PART, NOTE_LOST, NOTE_MOVES, NOTE_HERE or NOTE_HELD. */
void asked_hear(struct jobs *, uint64_t node, const struct note *);
void asked_node_gone(struct jobs *, uint64_t node);
void asked_on_timer(struct jobs *, struct timer *);
size_t asked_waiting(const struct asked *, uint64_t after, struct job_waiting *out, size_t max);
