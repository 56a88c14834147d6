// SPDX-License-Identifier: Apache-2.0
/* lease.h - starts, renews and ends the leases of peers that are registered on this node */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/table.h"
#include "base/timers.h"
#include "gossip/core/core.h"
#include "gossip/core/event.h"
#include "gossip/lease/restore_rule.h"
#include "gossip/records/registry.h"

/* The lease of a peer that was registered on this node or adopted by it. Our log contains the
 * peer's record. */
struct lease {
    struct timer timer; /* TIMER_LEASE: ends the lease when it expires; always set */
    /* TIMER_MOVED: set while another home node's operation overrides our record (resolve.c). */
    struct timer moved;
    struct peer *peer;
    struct holder *holder; /* the client that registered the peer, or NULL if unknown */
    struct conn_set *conn_sets;
    struct successor *successor; /* owned; NULL unless another address has renewed (handover.h) */
    /* Time of the last heartbeat; negative if it was before this node started. */
    int64_t heartbeat_ms;
    uint32_t index; /* index in leases.all */
    uint32_t ttl_s : 31;
    uint32_t has_token : 1; /* true if the lease is protected by a token */
};

/* How much space to leave in a new record. If another home node adopts the peer, the numbers for
 * epoch, version and seq may get longer, and the record must still fit into a packet. */
#define RECORD_SLACK_BYTES 16

/* After an interruption, such as a restart, each lease lasts for at least a third of its TTL, so
 * that the client has time to notice and renew it. */
#define RENEW_DIVISOR 3

/* Returns the peer's lease, or NULL if the peer is not registered on this node. */
static inline struct lease *peer_lease(const struct gossip *g, const struct peer *peer)
{
    return peer->is_leased ? TIMER_OWNER(peer_lease_timer(g, peer), struct lease, timer) : NULL;
}

/* Converts the time of a heartbeat to the wall clock. */
static inline uint64_t lease_wall_ms(const struct gossip *g, int64_t heartbeat_ms)
{
    return g->now.wall_ms - (uint64_t)((int64_t)g->now.mono_ms - heartbeat_ms);
}

/* A record to be signed and appended to our log. The strings that it points to must stay valid
 * until it is signed. */
struct issue {
    struct record record; /* lease_sign sets its home, epoch and version */
    uint64_t runs_ms;     /* duration of the lease; must not be 0 */
    int64_t heartbeat_ms;
    uint64_t client;    /* the client that is registering the peer, see holder_take */
    size_t slack_bytes; /* space left free for longer numbers when another node adopts the peer */
    /* The signed record. Owned. NULL before signing, or if the record is too large. */
    struct blob *statement;
};

struct holder;
struct restored; /* leases that were restored from the snapshot (reissue.c) */

/* A reply that is held back until the client's operation has been sent. Owns its record. */
struct batch_reply {
    uint64_t version; /* version of the operation in our log */
    struct gossip_reply reply;
};

struct leases {
    struct table holders; /* hash table of struct holder, by client */
    /* All leases, in no particular order. An array allows the host program to write a snapshot in
     * several steps. */
    struct lease **all;
    size_t count, capacity;
    struct restored *restored;
    struct copies *copies; /* other nodes' records from before the restart, or NULL (copies.h) */
    /* TIMER_BATCH: sends pending operations, or continues to sign restored leases. */
    struct timer batch_timer;
    uint64_t batch_from; /* version up to which our log has been broadcast */
    size_t batch_bytes;  /* upper bound for the total size of the pending operations */
    /* Time of the last batch or, if later, of the oldest pending operation. Shows for how long
     * operations have been stuck. */
    uint64_t pushed_ms;
    /* Replies that wait until their operations have been sent, ordered by version. Those before
     * waiting_first have already been sent. */
    struct batch_reply *waiting;
    size_t waiting_first, waiting_count, waiting_capacity;
    uint64_t last_operation_ms;
    uint64_t backlog_until_ms; /* until then, a request may have waited through a freeze */
    bool is_awaited;           /* a client is waiting for the pending operations (batch_hurry) */
    /* An operation on each peer whose deletion may have to be written again (resolve.c). Owned. */
    struct blob **due;
    size_t due_count, due_capacity;
    struct timer due_timer;          /* TIMER_DELETIONS */
    struct timer machine_timer;      /* TIMER_MACHINE */
    size_t machine_next;             /* number of leases that its pass has yet to visit */
    struct provisional *provisional; /* or NULL (provisional.h) */
    struct restore_rule rule;
};

void lease_init(struct gossip *);
void lease_free(struct gossip *);
/* These functions carry out a client's command. They set all fields of the reply except `request`,
 * and the reply holds a reference to the record. A deregistration needs no lease on this node. */
void lease_heartbeat(struct gossip *, struct peer *, const struct command *, struct gossip_reply *);
void lease_deregister(struct gossip *, struct peer *, const struct command *,
                      struct gossip_reply *);
/* Call this when the last connection of a set (conn_set.h) has closed. Ends the lease if no other
 * set keeps it alive. Otherwise, the reply contains the time until it expires. */
void lease_farewell(struct gossip *, struct peer *, const struct command *, struct gossip_reply *);
/* Checks the hash of the client's lease token, which is NULL if it did not send one. Returns
 * RESULT_OK, RESULT_WRONG_TOKEN or RESULT_TOKEN_NEEDED. */
enum gossip_result lease_token_check(const struct record *, const uint8_t *token_hash,
                                     bool is_needed);
/* Ends the lease, unless its health check is overdue or heartbeats may have been missed. */
void lease_on_timer(struct gossip *, struct lease *, bool awaits_check);
/* Call this after the process was paused for `ms`. Extends the leases that clients could not renew
 * in the meantime. */
void lease_on_stall(struct gossip *, uint64_t ms);
/* Returns the lease at this index, or NULL if there are no more. Indexes are valid only until the
 * next input. */
const struct lease *lease_at(const struct gossip *, size_t index);
/* Returns our record of the peer. The caller does not own the reference. */
struct blob *lease_record(const struct gossip *, const struct lease *);

/* --- For this module only ---
 *
 * Signs up to SIGNED_TOGETHER_MAX records of different peers. Then call lease_begin for each of
 * them in the same order, before appending anything else to our log. */
void lease_sign(struct gossip *, struct issue *const *, size_t count);
/* Appends the signed record to our log and starts its lease. Returns NULL if the record is too
 * large. Afterwards, call lease_operation_made, or batch_skip if there were many records. */
struct peer *lease_begin(struct gossip *, struct issue *);
/* Signs a single record and starts its lease. Combines lease_sign and lease_begin. If the record
 * is another home node's, pauses its health check (health_data.h). Adds the newest reports. */
struct peer *lease_issue(struct gossip *, const struct record *, uint64_t runs_ms,
                         int64_t heartbeat_ms);
/* Replaces the lease's record without renewing it. Returns false if the record is too large. */
bool lease_update(struct gossip *, struct lease *, const struct record *);
/* Returns RESULT_OK, or why this node cannot carry out a client's command now. */
enum gossip_result lease_admit(const struct gossip *, const struct gossip_command *);
void lease_operation_made(struct gossip *);
/* Tells the host program to save the lease as if it had this much time left. */
void lease_save_expiry(struct gossip *, const struct lease *, uint64_t expires_in_ms);
/* Tells the host program to save a lease whose record is not the winner. */
void lease_report_standby(struct gossip *, const struct lease *);
/* Ends our lease, but no other node's. */
void lease_end(struct gossip *, struct lease *, enum delete_reason);
/* Ends the lease of a peer whose last connection has closed, with this exit (loss.h). */
void lease_close(struct gossip *, struct lease *, struct span exit);
/* Signs the deletion and appends it to our log. Ends the peer's lease if it has one here. */
void lease_delete(struct gossip *, struct peer *, struct deletion *);
