// SPDX-License-Identifier: Apache-2.0
/* saved_peer.h - restores a peer from before a restart, whichever node was its home */
#pragma once

#include "gossip/lease/lease.h"

/* Our own lease (reissue.h), or a copy of another node's record (copies.h). */
struct saved_peer {
    struct record record;
    int64_t
        heartbeat_ms; /* the last known renewal; for a copy, a TTL before its grace period ends */
    int64_t renewed_by_ms; /* the latest time at which the peer is known to have had a home node */
    int64_t found_ms;      /* when this node read it */
    /* The part of the TTL that had passed when an earlier restart restored the lease, or 0 if it
     * has been renewed since. */
    uint32_t spent_ms;
};

/* Judges a peer that this node was not keeping alive. It also yields if it has expired. */
enum restore_verdict saved_peer_judge(const struct gossip *, const struct saved_peer *);
/* Signs the record and starts its lease. Returns false if the peer has expired. */
bool saved_peer_restore(struct gossip *, const struct saved_peer *);
