// SPDX-License-Identifier: Apache-2.0
/* inspect.h - access to a core's state, and shorthands for commands. For tests and the simulator
 * only. */
#pragma once

#include "gossip/gossip.h"

/* --- Failure detectors to compare --- */

enum gossip_detector {
    /* Lifeguard with some additions: a member is declared dead only by a quorum of accusers, each
     * member has observers, and suspicions are paused while we are cut off. */
    DETECTOR_AURORA = 0,
    /* Lifeguard (Dadgar, Phillips and Currey 2017) with alpha = 5, beta = 6 and K = 3. */
    DETECTOR_LIFEGUARD,
    /* SWIM with suspicion (Das, Gupta and Motivala 2002). A single accuser is enough to declare a
     * member dead. */
    DETECTOR_SWIM,
};
/* Returns the value for `variant` in struct gossip_config. */
const struct detector_variant *gossip_variant(enum gossip_detector);

/* --- Setting up a simulated node --- */

/* For simulations that start with a large running cluster. Call this right after gossip_new.
 * `alives` holds the ALIVEs of all members, including this node, sorted by tag. All members are
 * then ALIVE and know us, and the first sync is complete.
 *
 * The caller must take the statements from other cores of the cluster, because their signatures are
 * not verified. No GOSSIP_EVENT_MEMBER is sent for these members. */
void gossip_begin_known(struct gossip *, struct gossip_time now, struct blob *const *alives,
                        size_t count);
/* Sets the cache that lets nodes in one process read each other's packets
 * without decrypting them (sealed.h). */
void gossip_share_sealed(struct gossip *, struct sealed_last *);

/* --- Commands --- */

void gossip_register(struct gossip *, struct gossip_time now, uint64_t request,
                     const struct gossip_registration *);
/* `token_hash` is NULL if the client sends no token. */
void gossip_heartbeat(struct gossip *, struct gossip_time now, uint64_t request,
                      struct span peer_id, const uint8_t *token_hash);
void gossip_deregister(struct gossip *, struct gossip_time now, uint64_t request,
                       struct span peer_id, const uint8_t *token_hash);
void gossip_send(struct gossip *, struct gossip_time now, uint64_t request, struct span from,
                 struct span to, struct span text, bool is_patient);
void gossip_set_group(struct gossip *, struct gossip_time now, uint64_t request,
                      const struct gossip_group_size *);
void gossip_publish(struct gossip *, struct gossip_time now, uint64_t request,
                    const struct gossip_publication *);
/* Runs all pending signature checks immediately, for hosts with a single thread. */
void gossip_check_all(struct gossip *, struct gossip_time now);

/* --- Reading the state --- */

/* Returns the checksum of all visible peers. Faster than gossip_status_now, which reads every
 * log. */
void gossip_view_digest(const struct gossip *, uint64_t out[2]);
const struct gossip_stats *gossip_stats_now(const struct gossip *); /* valid until the next input */
/* Returns the number of records and deletes in all logs. */
size_t gossip_operation_count(const struct gossip *);

struct gossip_member_info {
    uint64_t tag;
    enum member_state state;
    uint64_t epoch, incarnation;
    uint32_t accusers;        /* number of members that currently accuse this one of being dead */
    const struct blob *alive; /* valid until the next input */
};
/* Returns the number of members, including dead ones that are still remembered. */
size_t gossip_member_count(const struct gossip *);
/* Returns the member at this index, in the order of tags. */
bool gossip_member_at(const struct gossip *, size_t index, struct gossip_member_info *);
bool gossip_member_find(const struct gossip *, uint64_t tag, struct gossip_member_info *);

struct gossip_log_info {
    uint64_t home, epoch, applied, floor, head_version, live_count;
    enum log_state state;
    enum home_presence presence;
    /* True while this node pulls a full copy of the log. Meanwhile, it may have records with
     * versions above `applied`. */
    bool is_resetting;
};
size_t gossip_log_count(const struct gossip *);
bool gossip_log_at(const struct gossip *, size_t index, struct gossip_log_info *);
bool gossip_log_find(const struct gossip *, uint64_t home, uint64_t epoch,
                     struct gossip_log_info *);

/* Memory used by the core, excluding the allocator's overhead. Slow to compute, because every
 * member and record is read. */
struct gossip_memory {
    size_t members, suspicions;
    size_t logs, slots, records, deletes;
    size_t member_bytes;    /* members with their statements, links and accusations */
    size_t record_bytes;    /* logs, operations, peers and leases */
    size_t stream_bytes;    /* messages in streams between nodes */
    size_t lasting_deletes; /* those of `deletes` that are kept for more than half a day */
    size_t large_bytes;     /* the part of record_bytes that large records take */
};
void gossip_memory_now(const struct gossip *, struct gossip_memory *);
