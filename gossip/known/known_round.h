// SPDX-License-Identifier: Apache-2.0
/* known_round.h - learns services from the registry, and keeps a carrier for each known one
 *
 * The daemon and the simulator both run this code. It only reads the core: the host registers the
 * carriers, and saves the table whenever `changes` has grown. */
#pragma once

#include "gossip/known/known_carrier.h"

/* The host calls known_round_step this often while the table has entries. */
#define KNOWN_TICK_MS 1000

struct gossip;

/* A zeroed struct is ready for use. */
struct known_round {
    struct known_table table;
    struct known_signer signer;
    size_t next; /* index of the next entry to check */
    /* The scan of all records, which finds instances that have not changed for a while. */
    struct {
        bool is_running, is_wanted;
        uint64_t began_s, began_ms;    /* wall-clock and monotonic time; 0 before the first scan */
        uint64_t home, epoch, version; /* position of the last record that it has read */
    } scan;
};

/* Call this with each new or changed record. */
void known_round_on_record(struct known_round *, const struct gossip *, const struct blob *record,
                           struct gossip_time);
/* Replaces the keys. Carriers are then signed again before the old key is removed. */
void known_round_set_signer(struct known_round *, const struct known_signer *);

enum known_step {
    KNOWN_DONE,    /* nothing is due before the next tick */
    KNOWN_BUSY,    /* call again */
    KNOWN_REGISTER /* register the carrier, and call again */
};
/* Does a small, bounded part of the work that is due. */
enum known_step known_round_step(struct known_round *, const struct gossip *, struct gossip_time,
                                 struct known_carrier *out);
