// SPDX-License-Identifier: Apache-2.0
/* head.h - HEADs, in which a home node signs the latest version of its log and a hash of its
 * records */
#pragma once

#include "gossip/core/verdict.h"
#include "gossip/records/log.h"

struct head_state {
    struct timer timer; /* TIMER_HEAD: signs a new HEAD for our log */
    /* The last outdated HEAD that we have received, to detect whether a home node signs
     * contradictory ones. Not verified. Owned. */
    struct blob *old;
    uint64_t attach_from_ms; /* no HEAD is attached to a batch before this time */
};

/* Call this when our log has changed. A new HEAD (summary of the log) is signed after
 * HEAD_DELAY_MS, so that it also covers any changes until then. */
void head_touch(struct gossip *);
void head_on_timer(struct gossip *);
/* Handles a HEAD received from any member. Outdated HEADs are ignored unless they prove
 * equivocation, which means that two HEADs have the same version but different roots. In that case,
 * the home node's log is frozen, and the result is NEWS_NEW so that the evidence spreads. */
enum news_verdict head_on_statement(struct gossip *, struct span statement, struct member *from);
/* Signs a HEAD to be attached to this batch of our log, which saves it a broadcast of its own.
 * Returns NULL if the HEAD is left to the timer. The log owns the result. */
struct blob *head_to_attach(struct gossip *, const struct wire_batch *, size_t room_bytes);
/* Handles the HEAD that came with a batch, after the batch itself. `extends_proof` means that the
 * log was proved at v0. Returns the HEAD to forward, which the log owns, or NULL. */
struct blob *head_on_attached(struct gossip *, struct log *, const struct wire_batch *,
                              struct span statement, bool extends_proof);
/* Call this before using the log's HEAD as evidence. Discards it if it is forged. */
void head_verify_deferred(struct gossip *, struct log *);
void head_free(struct gossip *);
