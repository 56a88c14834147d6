// SPDX-License-Identifier: Apache-2.0
/* check.h - queue of pulled ranges whose signatures are verified by the host program's threads.
 * Hosts access it through gossip.h. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/records/operation.h"
#include "gossip/wire/statement.h"

struct gossip;
struct member;

/* A range (part of a log) to verify, and the result. Contains everything that the verifying thread
 * needs except for the host program's blob store. */
struct gossip_check {
    struct key_public home;
    struct sign_scope scope;
    struct blob_store *store;
    struct signed_root last_root;
    uint64_t signatures;
    /* Version up to which our log is already complete. Older statements are skipped. */
    uint64_t known;
    uint64_t from;               /* tag of the member that sent the range */
    struct wire_message message; /* the RANGE message, whose list points into `bytes` */
    /* Mask of the statements whose home node's signature is verified later (operation.h), because a
     * MANIFEST has the range's hash, or our disk had the same statement. */
    uint64_t covered;
    bool is_done; /* true once the range has been verified; only accessed by the gossip thread */
    struct verified verified;
    uint8_t bytes[];
};

/* Ranges (parts of logs) waiting for verification, oldest first. */
struct check_queue {
    /* Ring buffer of CHECKS_MAX pointers; allocated when it is first needed. */
    struct gossip_check **ring;
    size_t first, count;
    size_t handed;      /* number of ranges already handed to the host program */
    struct timer timer; /* TIMER_CHECKS: applies more of the verified ranges */
};

void check_free(struct gossip *);
/* Queues a RANGE from member `from` for verification. `covered` is as in struct gossip_check.
 * Returns false if the queue is full. */
bool check_add(struct gossip *, const struct log *, const struct member *from,
               const struct wire_message *range, uint64_t covered);
/* Returns true if so many ranges are waiting for verification that pulls should not request
 * more. */
bool check_is_crowded(const struct check_queue *);
/* The host program calls these functions through gossip_next_check and gossip_check_run
 * (gossip.h). */
struct gossip_check *check_next(struct check_queue *);
bool check_is_quick(const struct gossip_check *);
void check_run(struct gossip_check *);
/* Returns true if the oldest range has been verified, so that check_take can return it. */
bool check_is_ready(const struct check_queue *);
struct gossip_check *check_take(struct check_queue *);
void check_release(struct gossip_check *);
