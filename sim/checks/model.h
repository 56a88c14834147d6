// SPDX-License-Identifier: Apache-2.0
/* model.h - a reference model of the registry, for invariants I39 to I42
 *
 * The model follows peers that have a single client, whose requests never overlap. It uses only the
 * requests, the replies, what nodes list, and the injected faults, and knows nothing of how the
 * core resolves conflicts. model.c records these, check_registry.c judges them, and exceptions.c
 * has everything that is excused. */
#pragma once

#include "sim/base/map.h"
#include "sim/base/node_set.h"
#include "sim/world/world.h"

enum request_kind {
    REQUEST_UPDATE = 1, /* a registration with new content */
    REQUEST_REPEAT,     /* the same registration again */
    REQUEST_HEARTBEAT,
    REQUEST_DEREGISTER,
    REQUEST_CLOSE,     /* the last connection closes, which may end the lease without any promise */
    REQUEST_CLOSE_OLD, /* a connection closes after the client has moved to another node */
};

/* A request that may have changed the peer, and not only renewed its lease. */
struct model_write {
    enum request_kind kind;
    uint64_t sent_us;
    /* The range of timestamps that a hybrid logical clock could have given this write. */
    uint64_t stamp_min_us, stamp_max_us;
    /* A record shows its write by these. Each update has a new port. */
    uint16_t port;
    uint64_t registered_at_ms;
};

/* What one node has of one peer. Writes are numbered from 1, and 0 means none. */
struct model_replica {
    size_t write; /* the write that the node last listed or acknowledged */
    uint64_t since_us;
    struct model_lease {
        size_t write;
        uint64_t epoch, version; /* identify the record that other nodes list for this lease */
        uint64_t began_us, renewed_us;
        bool is_unsaved; /* the node has lost its disk, and must restore the lease from others */
    } lease;             /* the lease that this node last granted or renewed */
};

/* A record that a node lists. */
struct model_record {
    size_t write;
    uint64_t home, epoch;
};

struct model_peer {
    size_t number; /* index in world.peer_ids */
    uint64_t ttl_us;
    struct model_write *writes; /* indexed by number */
    size_t write_count, write_capacity;
    struct model_replica *replicas; /* indexed by node */
    bool has_closed; /* the client has closed a connection, which looks like a deregistration */
    enum request_kind pending;    /* the latest request */
    uint64_t sent_us, renewed_us; /* when it was sent, and when any lease was last renewed */
};

struct model {
    struct model_peer *peers;
    size_t peer_count, peer_capacity;
    struct map peer_of;    /* index in `peers`, keyed by the number in world.peer_ids */
    struct map request_of; /* index in `peers`, keyed by request number */
    /* Nodes that have claimed to be converged since they last started. */
    struct node_set has_converged;
    struct node_set had_wrong_clock; /* nodes whose wall clock was ever set wrong */
};

/* --- model.c --- */

/* Reports the next command (world_request) before it is sent to `node`. Returns the port that a
 * registration must have, by which the model recognizes its content. */
uint16_t model_request(struct world *, size_t node, enum request_kind, const char *peer_id,
                       uint32_t ttl_s);
/* Reports that the client's node stopped without replying. */
void model_abandon(struct world *, const char *peer_id);
void model_event(struct world *, size_t node, const struct gossip_event *);
void model_start(struct world *, size_t node, enum disk);
void model_free(struct model *);
/* Returns true if the lease is certain to be running now. */
bool model_lease_runs(const struct world *, const struct model_peer *, const struct model_lease *);

/* --- check_registry.c --- */

/* These check a node that is about to list a record, or to remove the peer. */
void check_registry_listed(struct world *, size_t node, const struct model_peer *,
                           struct model_record);
void check_registry_removed(struct world *, size_t node, const struct model_peer *,
                            enum peer_down_reason);
void check_registry_renewal(struct world *, size_t node, const struct model_peer *);
void check_registry_first_claim(struct world *, size_t node);
void check_registry_second(struct world *);

/* --- exceptions.c --- */

bool exception_may_win(const struct model_peer *, size_t write, size_t over);
bool exception_may_expire(const struct model_peer *, size_t leased);
bool exception_is_lost(const struct world *, const struct model_peer *, size_t node, enum disk);
bool exception_is_lease_lost(const struct world *, size_t node, enum disk);
bool exception_is_forgotten(const struct world *, size_t node, const struct model_peer *,
                            size_t write, struct model_record);
bool exception_may_hide(const struct world *, const struct model_peer *,
                        const struct model_lease *);
bool exception_is_held_by_liar(const struct world *, size_t node, size_t number);
bool exception_is_new_home_gone(const struct world *, size_t node, const struct model_peer *,
                                size_t home);
bool exception_is_remembered_longer(const struct world *, size_t node, size_t number);
bool exception_is_hidden_sooner(const struct world *, size_t node, size_t other, size_t number);
bool exception_may_remove(const struct world *, size_t node, const struct model_peer *, size_t home,
                          enum peer_down_reason);
bool exception_is_cut_off(const struct world *, size_t node, size_t from);
