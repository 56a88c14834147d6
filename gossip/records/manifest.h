// SPDX-License-Identifier: Apache-2.0
/* manifest.h - lets a home node sign many ranges of its log with one signature, to speed up bulk
 * pulls */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/hash.h"
#include "gossip/base/limits.h"

struct gossip;
struct log;
struct member;
struct pull;
struct wire_batch;
struct wire_message;

/* Hashes of ranges (parts of a log), from the last manifests that we received during a pull. */
struct manifest;

/* Number of ranges in each manifest that we send. One more hash links it to the next manifest. */
#define MANIFEST_SENT_RANGES (MANIFEST_RANGES - 1)
#define MANIFEST_CHAIN_MAX   8 /* enough manifests for the largest window of a pull */

/* Manifests that have been prepared for one answer to a pull. Start with count = sent = 0. */
struct manifest_chain {
    struct hash hashes[MANIFEST_CHAIN_MAX * MANIFEST_RANGES];
    size_t count, sent; /* numbers of hashes */
};

/* Sends member `to` the manifest for the next MANIFEST_SENT_RANGES ranges of our own log, which
 * start after version `after`. About `window_bytes` of ranges remain to be sent. */
void manifest_send(struct gossip *, struct manifest_chain *, struct member *to, uint64_t request,
                   uint64_t after, size_t room, uint64_t window_bytes);
void manifest_on_message(struct gossip *, struct member *from, const struct wire_message *);
/* Returns true if this pull has received a manifest with the hash of exactly these statements. */
bool manifest_covers(const struct pull *, const struct wire_batch *);
/* Call this after accepting a batch only because a manifest contains its hash. The home node's
 * signatures on its statements are then verified later. */
void manifest_note(struct log *, const struct wire_batch *);
/* Call this when more of the log has been applied. Starts verifying the signatures of applied
 * statements that were accepted because of a manifest. */
void manifest_log_advanced(struct gossip *, const struct log *);
/* Handles TIMER_COVERED: verifies a few more signatures of statements that were accepted because of
 * a manifest (signed list of range hashes). */
void manifest_on_timer(struct gossip *);
