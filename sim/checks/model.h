// SPDX-License-Identifier: Apache-2.0
/* model.h - a reference model of the registry, for invariants I39 to I42
 *
 * A peer has five fields, and the last write to each of them wins. The model uses only the
 * requests, the replies, what nodes list, and the injected faults, and knows nothing of how the
 * core resolves conflicts.
 *
 * Requests overlap and fail, so the model cannot name the one correct value. Instead, each write
 * has the set of writes that it certainly overrides. Once a node has listed or acknowledged a
 * write, those are outdated there. A value is wrong if all the writes that set it are outdated.
 *
 * model_request.c records requests and replies, and model.c what nodes list. check_reply.c and
 * check_registry.c judge them, and exceptions.c has everything that is excused. */
#pragma once

#include "gossip/wire/reports.h"
#include "sim/base/map.h"
#include "sim/base/node_set.h"
#include "sim/checks/write_set.h"
#include "sim/world/world.h"

/* The value of a registration is its port. Weights are 1 or 2. Each field is 0 while the peer is
 * not registered. */
enum field {
    FIELD_REGISTRATION,
    FIELD_HEALTH,
    FIELD_KEPT,
    FIELD_MAINTENANCE,
    FIELD_WEIGHT,
    FIELDS
};

enum request_kind {
    REQUEST_UPDATE = 1, /* a registration with a new port */
    REQUEST_REPEAT,     /* an earlier registration again */
    REQUEST_HEARTBEAT,
    REQUEST_DEREGISTER,
    REQUEST_REPORT,    /* a health report, a change of maintenance, or both */
    REQUEST_CLOSE,     /* the last connection closes, which may end the lease without any promise */
    REQUEST_CLOSE_OLD, /* a connection closes after the client has moved to another node */
};

/* The rights of a client with a scoped permit. They cover the ports of model_is_in_scope. */
#define MODEL_SCOPE "register:test"

struct model_request {
    enum request_kind kind;
    size_t node;
    uint16_t port;
    uint32_t ttl_s, wait;
    struct health_change change;
    bool is_scoped;
    bool is_abandoned; /* the client gave up while the node was frozen */
};

/* Identifies a record. */
struct model_record {
    uint64_t home, epoch, version;
};

/* A request that may have changed the peer, and not only renewed its lease. */
struct model_write {
    struct model_request request;
    uint64_t sent_us;                    /* when the node read the request */
    uint64_t clock_min_us, clock_max_us; /* the range of the node's clock until it replied */
    uint64_t stamp_max_us; /* the highest timestamp that a hybrid logical clock could have given */
    struct write_set follows;           /* earlier writes of which the node had heard */
    struct write_set overrides[FIELDS]; /* empty for a field that the write may leave unchanged */
    struct write_set outdated;          /* registrations that were outdated at the node */
    struct model_record found;          /* what the node listed, or zeros */
    bool is_unchanged;                  /* that record already had the requested values */
    bool is_in_scope_at_home;           /* a home node listed a record that MODEL_SCOPE covers */
    bool is_alone;                      /* no other write was made shortly before it */
};

/* The writes that a node, or the cluster as a whole, must not go back to. */
struct model_knowledge {
    struct write_set outdated[FIELDS];
    size_t registration;         /* the last one that was acknowledged as saved, or 0 */
    uint64_t written_us;         /* when the newest known registration or deregistration was sent */
    uint64_t expires_us[FIELDS]; /* the earliest end of the lease that has the newest value */
};

/* What one node has of one peer. */
struct model_replica {
    struct model_knowledge knows;
    struct write_set heard;     /* writes that any new one at this node must override */
    uint16_t listed[FIELDS];    /* the values that the node lists */
    size_t write;               /* the first registration that may have made `record`, or 0 */
    struct model_record record; /* the record that it lists, or last listed */
    uint64_t since_us;          /* when the registration last changed */
    uint64_t lease_end_us;      /* the earliest end of the lease that it lists */
    uint64_t wrong_us[FIELDS];  /* since when the value is outdated at other nodes, or 0 */
    bool is_deregistered;       /* a deregistration has removed the peer */
    struct model_lease {
        size_t write;            /* the registration, or 0 if there is no lease */
        uint64_t epoch, version; /* identify the record that other nodes list for this lease */
        uint64_t began_us, renewed_us;
        bool is_unsaved; /* the node has lost its disk, and must restore the lease from others */
    } lease;             /* the lease that this node last granted or renewed */
};

struct model_peer {
    size_t number; /* index in world.peer_ids */
    uint64_t ttl_us;
    struct model_write *writes; /* numbered from 1 */
    size_t write_count, write_capacity;
    struct write_set pending, refused;
    struct write_set registrations, deregistrations, closes;
    struct write_set renewals; /* repeated registrations that made no new record */
    /* For the fields after the registration, the writes that may have set each value. */
    struct write_set setting[FIELDS][HEALTH_STATES];
    struct model_replica *replicas; /* indexed by node */
    struct model_knowledge saved;   /* what must survive a crash of all nodes */
    bool has_closed;       /* a client has closed a connection, which looks like a deregistration */
    uint64_t stamp_max_us; /* the highest of all writes */
    uint64_t written_us, renewed_us; /* when a write last ended, and any lease was last renewed */
};

struct model {
    struct model_peer *peers;
    size_t peer_count, peer_capacity;
    struct map peer_of;    /* index in `peers`, keyed by the number in world.peer_ids */
    struct map request_of; /* keyed by request number and enum request_detail */
    /* Nodes that have claimed to be converged since they last started. */
    struct node_set has_converged;
    struct node_set had_wrong_clock; /* nodes whose wall clock was ever set wrong */
    bool had_disk_fault;             /* a disk was slow or full during a write */
};

static inline bool model_is_registration(enum request_kind kind)
{
    return kind == REQUEST_UPDATE || kind == REQUEST_REPEAT;
}

/* A registration with any other port must have an archetype outside MODEL_SCOPE. */
static inline bool model_is_in_scope(uint16_t port)
{
    return port % 3 != 0;
}

static inline bool model_has_disk_fault(const struct node *node)
{
    return node->drive.faults.is_full || node->drive.faults.delay_ms > 0;
}

static inline bool model_is_same_record(struct model_record a, struct model_record b)
{
    return a.home == b.home && a.epoch == b.epoch && a.version == b.version;
}

/* --- model_query.c --- */

/* Returns the writes that may have given the field this value. */
struct write_set model_sources(const struct model_peer *, enum field, uint16_t value);
bool model_is_outdated(const struct model_peer *, const struct model_knowledge *, enum field,
                       uint16_t value);
/* Returns true if the newest known write is a repetition that made no record before its reply. An
 * earlier write that is still on its way may then show for a moment, which compare_value limits. */
bool model_is_repetition_newest(const struct model_peer *, const struct model_knowledge *);
/* Returns true if the lease is certain to be running now. */
bool model_lease_runs(const struct world *, const struct model_peer *, const struct model_lease *);
/* Returns the node with the running lease whose record `node` lists, or SIZE_MAX. */
size_t model_listed_home(const struct world *, const struct model_peer *, size_t node);
bool model_has_saved_member(const struct world *, size_t node, size_t other);

/* --- model_request.c --- */

/* Reports the next command (world_request) just before its node reads it. */
void model_request(struct world *, const char *peer_id, const struct model_request *);
void model_request_on_reply(struct world *, size_t node, const struct gossip_reply *);
/* Call this before and after a node's clock is set. */
void model_request_on_clock(struct world *, size_t node);
void model_request_on_stop(struct world *, size_t node);

/* --- model.c --- */

struct model_peer *model_peer_named(struct world *, const char *peer_id);
void model_event(struct world *, size_t node, const struct gossip_event *);
void model_start(struct world *, size_t node, enum disk);
/* Call this before a node loses power. */
void model_power_cut(struct world *);
void model_free(struct model *);
/* Records that the node has one of these writes. */
void model_learn(const struct world *, struct model_peer *, size_t node, struct write_set);
/* Records that the node has granted or renewed a lease on this record. */
void model_renew(struct model_peer *, size_t node, const struct blob *record, uint64_t at_us);
/* Extends the life of the known values that `node` lists to that of their lease. */
void model_extend(const struct world *, struct model_peer *, size_t node, struct model_knowledge *);

/* --- check_reply.c --- */

void check_reply_write(struct world *, const struct model_peer *, size_t write,
                       const struct gossip_reply *);
void check_reply_heartbeat(struct world *, size_t node, const struct model_peer *, uint64_t sent_us,
                           enum gossip_result);

/* --- check_registry.c --- */

/* Reports a violation as "peer ID `what` n`other`". */
void check_registry_failed(struct world *, size_t node, enum invariant, size_t number,
                           const char *what, size_t other);
/* These check a node that is about to list a record, or to remove the peer. */
void check_registry_listed(struct world *, size_t node, struct model_peer *, uint16_t port);
void check_registry_removed(struct world *, size_t node, const struct model_peer *,
                            enum peer_down_reason);
/* Returns true if the home node's lease obliges nodes in contact with it to list the peer. */
bool check_registry_is_live_at(const struct world *, const struct model_peer *, size_t home);
void check_registry_first_claim(struct world *, size_t node);
void check_registry_second(struct world *);

/* --- exceptions.c, in the order of its sentences --- */

struct write_set exception_clocks_decide(const struct model_peer *, size_t write);

bool exception_is_cut_off(const struct world *, size_t node, size_t from);
bool exception_may_be_orphaned(const struct world *, const struct model_lease *);
bool exception_may_hide(const struct world *, const struct model_peer *,
                        const struct model_lease *);
bool exception_may_remove(const struct world *, size_t node, const struct model_peer *, size_t home,
                          enum peer_down_reason);
bool exception_is_hidden_sooner(const struct world *, size_t node, size_t other, size_t number);
bool exception_may_start_afresh(const struct model_write *);

bool exception_may_take_effect(const struct world *, const struct model_write *);

bool exception_may_forget(const struct world *, const struct model_peer *,
                          const struct model_knowledge *);

bool exception_is_disk_lost(const struct world *, size_t node, enum disk);
bool exception_is_unsynced(const struct world *, const struct model_peer *);
bool exception_is_lost(const struct world *, const struct model_peer *, size_t node, enum disk);
bool exception_is_lease_lost(const struct world *, const struct model_peer *, size_t node,
                             enum disk);

bool exception_may_expire(const struct model_peer *, size_t leased);
bool exception_has_expired(const struct world *, const struct model_knowledge *, enum field);
