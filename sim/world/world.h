// SPDX-License-Identifier: Apache-2.0
/* world.h - the state of a virtual world: time, a heap of scheduled events, the network, and nodes
 * with their cores, disks and clocks
 *
 * This folder holds the state and answers questions about it, which the checkers use. sim/host/
 * runs the cores, and cluster_step.c processes the next event. Virtual time is in microseconds.
 * Cores see milliseconds, and each node's milliseconds begin at a random offset, because clocks
 * that tick in unison would cause coincidences that no real network has. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/inspect.h"
#include "gossip/wire/sealed.h"
#include "sim/base/clock.h"
#include "sim/base/heap.h"
#include "sim/base/intern.h"
#include "sim/base/map.h"
#include "sim/world/address.h"
#include "sim/world/capture.h"
#include "sim/world/disk.h"
#include "sim/world/network.h"
#include "sim/world/observe.h"
#include "sim/world/packet.h"
#include "sim/world/stranger.h"
#include "sim/world/trace.h"

/* Wall clock at the start of the world: 2026-11-22 00:00 UTC. */
#define WORLD_WALL_MS UINT64_C(1795305600000)
/* Monotonic clock at the start of the world, as if the machines had been running for a while. */
#define WORLD_MONO_MS UINT64_C(1000000)

struct node {
    struct heap_entry deadline;
    struct heap_entry resume;
    struct heap_entry served;
    size_t index;
    struct gossip *core; /* NULL while the node is not running */
    /* Address of the node's machine; the node advertises it after its next start. */
    struct addr addr;
    struct addr advertised; /* the address that the node advertises now */
    uint32_t source;        /* source address of the node's packets (see address_at) */
    /* The node's name is "n" followed by this number. A copy keeps the original's name. */
    size_t name;
    struct key_pair identity;
    uint64_t tag;
    size_t number;          /* index of its tag in world.tags */
    bool is_in_maintenance; /* its machine is, which lasts across restarts */
    uint64_t epoch;
    uint64_t lives;
    uint64_t started_us;
    struct clock clock; /* the machine's clock; begins at 0 to 999 µs, different for each node */
    int64_t skew_ms;
    uint64_t last_fault_us; /* time of the last fault, or 0 (see world_had_fault) */
    uint32_t service_us;    /* slow CPU: time that each packet and tick takes, or 0 */
    double processor;       /* the node's share of a CPU, or 0 if its work takes no time */
    uint64_t spent_us;      /* CPU time that the node has used so far (host/work.c) */
    uint64_t busy_us;       /* when the CPU is free again */
    bool is_tick_due;       /* with a slow or limited CPU: a tick is waiting */
    /* A slow or limited CPU handles ticks and packets in turn. True if a tick came last. */
    bool was_tick;
    bool is_paused, is_blocked;
    bool is_powered_off; /* its host sends no ICMP errors, until the node starts */
    enum disk started_with;
    bool is_later;     /* runs a later release; changes only while it is down */
    bool is_byzantine; /* the node did something that no honest core does */
    /* For a node behind a NAT that admits only replies: when it last sent something to each of the
     * other nodes. Otherwise NULL. */
    uint64_t *spoken_us;
    /* Nodes from which this Byzantine node withholds operations, or NULL. */
    struct node_set *withheld_from;
    uint32_t spins; /* ticks in a row without time advancing, to detect endless loops */
    uint64_t ticked_us;
    /* When the core's next timer is due. The heap entry `deadline` may fire earlier, without
     * effect. */
    uint64_t due_us;
    struct disk_image disk, old_disk;
    struct drive drive;
    struct packet_queue inbound, outbound; /* packets of a paused, blocked or busy node */
    struct observer seen;
};

/* The reply to a client's command. */
struct answer {
    bool is_done;
    enum gossip_result result;
    const char *field; /* the invalid field, for RESULT_INVALID */
    uint64_t at_us;    /* when the reply arrived */
    uint64_t wall_ms;  /* wall clock of the node that replied */
    uint64_t expires_in_ms;
    uint32_t confirmed; /* how many other nodes confirmed the write */
    uint64_t taken_us;  /* when the letter's receiver or the job's worker got it, or 0 */
};

/* A service on top of the cores, which receives their events. `hear` handles an event, and returns
 * true if it gave the node's core a command. */
struct guest {
    bool (*hear)(struct guest *, size_t node, const struct gossip_event *);
    void (*on_due)(struct guest *, struct heap_entry *); /* for entries of kind HEAP_GUEST */
    void (*release)(struct guest *); /* called when the cluster is freed; may be NULL */
};

struct world_options {
    size_t nodes;
    /* Number of seed nodes (the first ones), whose addresses all others know at the start. */
    size_t seeds;
    uint64_t seed;
    uint64_t network_seed; /* seed of the network's random numbers; 0 means `seed` */
    const char *cluster;
    /* Number of nodes that form a second cluster, with its own name, keys and seeds. They are the
     * last nodes. */
    size_t foreign;
    double processor;   /* each node's share of a CPU; see struct node */
    const char *trace;  /* file to append the trace to, or NULL */
    bool has_no_memo;   /* every node verifies signatures itself, without the shared store */
    uint64_t *clock_us; /* where to store the virtual time regularly, to show progress, or NULL */
    /* Protocol settings; names, keys and addresses are ignored. */
    const struct gossip_config *config;
    struct network_faults faults;
};

struct world {
    struct world_options options;
    struct gossip_config config;
    char cluster[CLUSTER_NAME_MAX_BYTES + 1];
    char foreign_cluster[CLUSTER_NAME_MAX_BYTES + 1];
    uint64_t now_us;
    uint64_t steps;       /* number of events processed */
    uint64_t events_seen; /* number of events that nodes reported */
    struct heap heap;
    struct network network;
    struct random random;
    struct trace trace;
    struct node *nodes;
    size_t running;
    struct blob_store *store; /* statements verified once for all nodes, or NULL */
    /* Plaintext of the last packets, so that their receivers need not decrypt them. */
    struct sealed_last sealed;
    uint64_t sweep_us;
    struct seal_keyring keyring, foreign_keyring;
    struct address_book addresses;
    struct flap *flaps; /* faults that repeatedly change links on their own (cluster/flap.h) */
    struct random fault_random;
    uint64_t last_fault_us; /* time of the last network-wide fault, or 0 */
    struct intern tags;     /* all tags (key IDs) that nodes have had or reported */
    size_t copies;          /* number of nodes ever started with a copied key */
    size_t *node_of_number; /* by tag number: index + 1 of the tag's latest node, or 0 */
    size_t node_of_number_capacity;
    struct intern peer_ids;
    /* The node to which each peer's client is connected, and how often that node has started, since
     * a restart closes connections. Keyed by peer number. */
    struct map connected;
    struct answer *answers; /* replies to commands, indexed by request number */
    size_t answer_capacity;
    uint64_t requests;
    struct packet_pool packets;
    struct strangers strangers;
    struct capture *capture; /* recorded packets, for replays, or NULL */
    struct recording *recording;
    struct guest *guest;   /* service that receives the nodes' events, or NULL */
    size_t heard_from;     /* sender of the packet that a core is processing, or SIZE_MAX */
    struct checks *checks; /* private data of the checkers */
    uint64_t second_us;    /* the last full second for which checks ran */
    uint64_t false_deaths;
    uint64_t waiting_dropped;
    uint64_t broken[INVARIANTS];
    uint64_t asked[INVARIANTS]; /* how many times each invariant was checked (check_asked) */
    char first_broken[FAILURE_MAX_BYTES]; /* message of the first violated check */
    uint64_t failures;                    /* number of violated checks (checks/check.h) */
    bool is_explaining;                   /* true while checks run only to explain a timeout */
    uint64_t failures_acknowledged;
};

struct world *world_new(const struct world_options *);
/* Frees the world. All its nodes must have stopped. */
void world_free(struct world *);

/* --- Queries --- */

struct gossip_time world_time(const struct world *, size_t node);
/* Returns true if the node is running and neither paused nor blocked. In this API, "everywhere"
 * means on all such nodes. */
bool world_is_present(const struct world *, size_t node);
/* Returns true if the node's CPU is slow or limited, which means that its inputs must queue. */
bool world_is_served(const struct node *);
/* Returns the node that has or had this tag, or SIZE_MAX. */
size_t world_node_of_tag(const struct world *, uint64_t tag);
/* Returns the number of the peer that a record describes, or INTERN_NONE if `record` is NULL or not
 * a record. */
size_t world_peer_of(struct world *, const struct blob *record);
/* Makes world_node_of_tag return this node for its tag (key ID). Other nodes may share the tag. */
void world_claim_tag(struct world *, const struct node *);
/* Returns the request number for a new command. The reply will be stored in answers[] at this
 * index. */
uint64_t world_request(struct world *);
/* Connects a peer's client to this node only, until the node stops. */
void world_connect(struct world *, size_t peer, size_t node);
void world_disconnect(struct world *, size_t peer);
bool world_is_connected(const struct world *, size_t peer, size_t node);
/* Returns true for nodes of the second, independent cluster. */
static inline bool world_is_foreign(const struct world *world, size_t node)
{
    return node >= world->options.nodes - world->options.foreign;
}
static inline bool world_is_same_cluster(const struct world *world, size_t a, size_t b)
{
    return world_is_foreign(world, a) == world_is_foreign(world, b);
}

/* --- Faults --- */

/* Records that a fault of this node begins, changes or ends now. If `node` is SIZE_MAX, the fault
 * concerns the whole network. */
void world_note_fault(struct world *, size_t node);
/* Records a fault like world_note_fault, and also writes it to the trace. trace.c explains the
 * letters and numbers. */
void world_fault(struct world *, size_t node, char letter, uint64_t about);
/* Records a fault for each node with a blocked link or its own packet loss. */
void world_note_cut_faults(struct world *);
/* Returns true if a fault has affected this node since since_us.
 * - Faults of a node: blocked links, packet loss of its own, being paused or blocked, a slow CPU, a
 *   changed address, a jump of its wall clock, a change of its clock's drift.
 * - Faults of the network, which affect all nodes: loss, bursts, duplicates, reordering, bit flips,
 *   Pareto latency, too little bandwidth.
 * - Not faults: constant latency, clock skew and drift, a limited share of a CPU, starts and stops
 *   (see lives and started_us). */
bool world_had_fault(const struct world *, size_t node, uint64_t since_us);
/* Returns true if a fault of this particular node, not of the whole network, has affected it since
 * since_us. */
bool world_node_had_fault(const struct world *, size_t node, uint64_t since_us);
