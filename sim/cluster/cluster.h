// SPDX-License-Identifier: Apache-2.0
/* cluster.h - functions for writing scenarios: they create a cluster in a virtual world, cause
 * faults, control clients, and wait for conditions
 *
 *     struct cluster *c = cluster_new(&(struct cluster_options){.nodes = 5, .loss = 0.05});
 *     cluster_boot(c);
 *     cr_assert_eq(cluster_register(c, 0, "printer"), RESULT_OK);
 *     cr_assert_leq(cluster_wait_everywhere(c, peer_visible("printer"), 100), 100);
 *     cluster_cut(c, NODES(0, 1), NODES(2, 3, 4));
 *     cluster_run_for(c, 60000); cluster_heal(c);
 *     cr_assert_leq(cluster_wait_everywhere(c, views_equal(), 15000), 15000);
 *     cr_assert(cluster_check(c));
 *     cluster_free(c);
 *
 * Nodes are numbered from 0. Times are virtual: functions take milliseconds, and measured times are
 * in microseconds since the world began. "Everywhere" means on every node that is running and
 * neither paused nor blocked. All randomness comes from one seed, so the same calls always have the
 * same results, event by event. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/gossip.h"
#include "gossip/inspect.h"
#include "sim/base/node_set.h"
#include "sim/base/percentile.h"
#include "sim/cluster/limits.h"
#include "sim/world/network.h"
#include "sim/world/world.h"

/* Options for a new cluster. In all fields, 0 means the default. */
struct cluster_options {
    size_t nodes;        /* number of nodes; default: 3 */
    uint64_t seed;       /* default: 1; the environment variable AURORA_SEED overrides it */
    bool has_final_seed; /* the caller chose the seed, so ignore AURORA_SEED */
    /* Seed that decides only which packets are lost, delayed or reordered; default: `seed`. */
    uint64_t network_seed;
    double latency_ms;     /* latency in one direction; default: 1; negative: none */
    double latency_sigma;  /* if positive, latency is log-normal with latency_ms as its median */
    double latency_pareto; /* if positive, exponent of a Pareto distribution of latency */
    double jitter_ms;
    double bandwidth_bytes_per_s; /* bandwidth of each node's uplink; 0 means unlimited */
    size_t queue_packets;         /* length of the uplink's queue; default: 256 */
    /* Probability that a packet is lost. This and the next three fields are from 0 to 1. */
    double loss;
    double duplicate;
    double reorder;
    double flip;
    bool hides_refusals; /* firewalls drop all ICMP "port unreachable" */
    /* Probability that a packet to a running node is answered with a forged "port unreachable". */
    double false_refusal;
    /* Bursts of losses on each uplink (Gilbert-Elliott). */
    double burst_enter, burst_leave, burst_loss;
    /* Number of seed nodes, whose addresses all others know at the start. They are the first nodes.
     * Default: 1. */
    size_t seeds;
    /* Period over which cluster_boot spreads the nodes' start times at random; default: 100. */
    double start_spread_ms;
    enum gossip_detector detector;
    const struct gossip_config *config; /* protocol settings, or NULL for the defaults */
    double processor;                   /* each node's share of a CPU, or 0 if work takes no time */
    const char *name;                   /* the cluster's name; default: "world" */
    /* Number of nodes that form a second cluster, with its own name, keys and seeds. They are the
     * last nodes. */
    size_t foreign;
    /* Makes every node verify all signatures itself, instead of sharing the results. This is
     * slower, but the trace is the same. */
    bool has_no_memo;
    uint64_t *clock_us; /* receives the virtual time, for a progress display; may be NULL */
    const char *trace;  /* file to append the trace to, one line per event */
};

struct cluster; /* defined in cluster_impl.h */

/* Creates a cluster of stopped nodes. */
struct cluster *cluster_new(const struct cluster_options *);
/* Frees the cluster. Aborts with a message if an invariant failed and the caller never checked for
 * failures (cluster_check, cluster_failures). */
void cluster_free(struct cluster *);
struct world *cluster_world(struct cluster *);
uint64_t cluster_seed(const struct cluster *);
size_t cluster_nodes(const struct cluster *);

/* --- Time --- */

#define CLUSTER_NEVER UINT64_MAX

uint64_t cluster_now_us(const struct cluster *);
void cluster_run_for(struct cluster *, uint64_t ms);

/* A condition to wait for, on one node or everywhere. */
struct condition {
    enum condition_kind {
        CONDITION_PEER_VISIBLE = 1,
        CONDITION_PEER_HIDDEN,  /* the peer is gone or was never seen */
        CONDITION_PEER_HOME,    /* the peer is visible and `node` is its home node */
        CONDITION_MEMBER_STATE, /* this node sees `node` in `state`; always true at `node` itself */
        CONDITION_MEMBER_NOT,   /* this node sees `node` in another state, or does not know it */
        /* This node sees all running nodes as ALIVE and has finished its first sync. */
        CONDITION_ALL_ALIVE,
        CONDITION_CONVERGED,   /* this node reports that it has converged */
        CONDITION_VIEWS_EQUAL, /* this node's view matches those of all running nodes */
        CONDITION_LOGS_PROVED, /* this node knows that its logs of ALIVE members are complete */
        CONDITION_CUT_OFF,
        CONDITION_SETTLED, /* ALL_ALIVE, VIEWS_EQUAL and LOGS_PROVED at the same time */
    } kind;
    const char *peer_id;
    size_t node;
    enum member_state state;
};

static inline struct condition peer_visible(const char *peer_id)
{
    return (struct condition){.kind = CONDITION_PEER_VISIBLE, .peer_id = peer_id};
}
static inline struct condition peer_hidden(const char *peer_id)
{
    return (struct condition){.kind = CONDITION_PEER_HIDDEN, .peer_id = peer_id};
}
static inline struct condition peer_home(const char *peer_id, size_t node)
{
    return (struct condition){.kind = CONDITION_PEER_HOME, .peer_id = peer_id, .node = node};
}
static inline struct condition member_is(size_t node, enum member_state state)
{
    return (struct condition){.kind = CONDITION_MEMBER_STATE, .node = node, .state = state};
}
static inline struct condition member_is_not(size_t node, enum member_state state)
{
    return (struct condition){.kind = CONDITION_MEMBER_NOT, .node = node, .state = state};
}
static inline struct condition all_alive(void)
{
    return (struct condition){.kind = CONDITION_ALL_ALIVE};
}
static inline struct condition converged(void)
{
    return (struct condition){.kind = CONDITION_CONVERGED};
}
static inline struct condition views_equal(void)
{
    return (struct condition){.kind = CONDITION_VIEWS_EQUAL};
}
static inline struct condition logs_proved(void)
{
    return (struct condition){.kind = CONDITION_LOGS_PROVED};
}
static inline struct condition cut_off(void)
{
    return (struct condition){.kind = CONDITION_CUT_OFF};
}
static inline struct condition settled(void)
{
    return (struct condition){.kind = CONDITION_SETTLED};
}

/* Runs the world until the condition holds, for at most bound_ms. Returns how many virtual
 * milliseconds that took, rounded up. If time runs out, prints the seed and the nodes that do not
 * meet the condition, and returns CLUSTER_NEVER. Conditions on peers and members are checked after
 * every event, those that need answers from the cores (VIEWS_EQUAL, LOGS_PROVED, SETTLED) every
 * 5 ms. */
uint64_t cluster_wait_everywhere(struct cluster *, struct condition, uint64_t bound_ms);
uint64_t cluster_wait_at(struct cluster *, size_t node, struct condition, uint64_t bound_ms);
/* Returns true if the condition holds on all nodes now. */
bool cluster_holds_everywhere(struct cluster *, struct condition);
/* Returns true if the condition holds on this node now. */
bool cluster_holds_at(struct cluster *, size_t node, struct condition);

/* --- Starting and stopping nodes --- */

/* Starts every node at a random time within start_spread_ms and waits until all see each other as
 * ALIVE and are synced. Aborts if this takes more than a minute. Returns the milliseconds since the
 * last start. */
uint64_t cluster_boot(struct cluster *);
/* Boots the cluster like cluster_boot, but with a different time limit. Returns CLUSTER_NEVER if it
 * is exceeded. */
uint64_t cluster_boot_within(struct cluster *, uint64_t bound_ms);
/* Starts all nodes now, as if they already knew each other. This saves a large world the cost of
 * joining. */
void cluster_boot_known(struct cluster *);
/* Starts all nodes now and returns immediately. */
void cluster_start_all(struct cluster *);
void cluster_start(struct cluster *, size_t node);
/* Stops the node like `kill -9`. Its disk keeps what has been written. */
void cluster_crash(struct cluster *, size_t node);
void cluster_crash_all(struct cluster *);
/* Like cluster_crash, but the disk keeps only what has been synced. */
void cluster_power_cut(struct cluster *, size_t node);
void cluster_restart(struct cluster *, size_t node, enum disk);
/* Sets whether a stopped node runs a later release when it starts again. */
void cluster_set_later(struct cluster *, size_t node, bool is_later);
void cluster_copy_disk(struct cluster *, size_t node);
/* Starts `to` with a copy of the disk and key of `from`, so that one identity has two addresses. If
 * `to` runs, it is stopped first. The old contents of its disk are lost. */
void cluster_start_copy(struct cluster *, size_t from, size_t to);
/* Makes the node leave gracefully: it announces that it has left, then stops. */
void cluster_leave(struct cluster *, size_t node);
bool cluster_is_running(const struct cluster *, size_t node);
/* Returns the core, for operations that this interface does not offer, or NULL if the node is down.
 * After giving it a command or other input directly, call cluster_drain. */
struct gossip *cluster_core(struct cluster *, size_t node);
struct gossip_time cluster_time(struct cluster *, size_t node);
void cluster_drain(struct cluster *, size_t node);
uint64_t cluster_tag(const struct cluster *, size_t node);
struct gossip_status cluster_status(const struct cluster *, size_t node);
/* Returns the counters summed over all running nodes. The counters of stopped nodes are lost. */
struct gossip_stats cluster_stats(const struct cluster *);
struct addr cluster_addr(const struct cluster *, size_t node);
uint64_t cluster_epoch(const struct cluster *, size_t node);

/* --- Faults --- */

/* Blocks all packets between the two sets, in both directions. Cuts accumulate until healed. Nodes
 * in neither set still reach both, which makes a partial partition. */
void cluster_cut(struct cluster *, struct node_set a, struct node_set b);
void cluster_cut_one_way(struct cluster *, struct node_set from, struct node_set to);
void cluster_isolate(struct cluster *, size_t node);
/* Keeps only the links to and from the hubs: all other nodes can no longer reach each other. */
void cluster_leave_hubs(struct cluster *, struct node_set hubs);
/* Ends all partitions, and the faults of cluster_flip_flop and cluster_swizzle. */
void cluster_heal(struct cluster *);
/* Ends all partitions, but not the faults of cluster_flip_flop and cluster_swizzle. */
void cluster_uncut(struct cluster *);
/* Makes all links of these nodes flap for for_ms: they repeatedly fail for down_ms and work for
 * up_ms. `direction` says whether this affects packets from the nodes, to them or both. Returns
 * immediately. */
void cluster_flip_flop(struct cluster *, struct node_set, enum direction, uint64_t down_ms,
                       uint64_t up_ms, uint64_t for_ms);
/* Blocks the links of these nodes one by one during the first half of for_ms, and unblocks them one
 * by one in a different random order during the second ("swizzle-clog"). Returns immediately. */
void cluster_swizzle(struct cluster *, struct node_set, uint64_t for_ms);
/* Simulates a NAT that gives the node a new port. Packets to the old port are lost, either
 * immediately (cluster_rebind) or after old_ms (cluster_rebind_late). The node does not notice and
 * keeps advertising its own address. */
void cluster_rebind(struct cluster *, size_t node);
void cluster_rebind_late(struct cluster *, size_t node, uint64_t old_ms);
/* Puts the node behind a NAT that lets in only replies, until cluster_heal_all. Nobody can reach
 * the address that the node advertises. Its new address admits packets only from nodes to which
 * this node has recently sent something. */
void cluster_add_nat(struct cluster *, size_t node);
/* Has the same effect as running `aurora join` on `node` with the source address of the packets
 * that `other` sends. */
void cluster_join(struct cluster *, size_t node, size_t other);
/* Makes the address of `other` the only seed of `node`, as if the seed's host name now resolved to
 * it. */
void cluster_set_seed(struct cluster *, size_t node, size_t other);
/* Swaps the addresses of two nodes. Running nodes do not notice. A node that starts later
 * advertises its new address. */
void cluster_swap_addresses(struct cluster *, size_t a, size_t b);
/* Replaces the network's faults. NULL ends all faults but keeps the latency, without its heavy tail
 * (Pareto distribution). */
void cluster_set_faults(struct cluster *, const struct network_faults *);
struct network_faults cluster_faults(const struct cluster *);
/* Sets the probabilities that packets sent by this node, and packets sent to it, are lost, in
 * addition to the network's losses. Pass 0, 0 to end this fault. */
void cluster_set_node_loss(struct cluster *, size_t node, double egress, double ingress);
/* Stops the node's process like SIGSTOP: timers do not run, and packets wait in its socket, up to a
 * limit. */
void cluster_pause(struct cluster *, size_t node);
void cluster_resume(struct cluster *, size_t node);
/* Pauses the node for `ms` milliseconds from now. Returns immediately. */
void cluster_stall(struct cluster *, size_t node, uint64_t ms);
/* Blocks the node's network while its timers keep running: packets to and from it wait until it is
 * unblocked. This is the fault used in the Lifeguard paper. */
void cluster_block(struct cluster *, size_t node);
void cluster_unblock(struct cluster *, size_t node);
/* Slows the node's CPU, even after restarts: each packet and tick takes service_us. Packets wait in
 * its socket, up to a limit. 0 restores the normal speed. */
void cluster_slow(struct cluster *, size_t node, uint32_t service_us);
/* Limits the node's share of a CPU, even after restarts: signatures and packets then take time.
 * This does not count as a fault, so all invariants must still hold for the node. 0 means that its
 * work takes no time. */
void cluster_set_processor(struct cluster *, size_t node, double share);
/* Makes the node's disk slow or full, even after restarts. Zeros end the fault. The node must keep
 * working, so world_had_fault ignores it. */
void cluster_set_disk(struct cluster *, size_t node, struct disk_faults);
/* Makes both of the node's clocks run fast by `ppm` parts per million from now on, or slow if `ppm`
 * is negative. */
void cluster_set_drift(struct cluster *, size_t node, int32_t ppm);
/* Sets how far the node's wall clock is ahead of the correct time. The clock may jump forwards or
 * backwards. */
void cluster_set_clock(struct cluster *, size_t node, int64_t skew_ms);

/* Ends all faults: wall clocks are corrected, paused nodes continue, and NATs admit packets to the
 * advertised addresses. Latency is unchanged, stopped nodes stay down, and swapped addresses stay
 * swapped. */
void cluster_heal_all(struct cluster *);

/* --- Commands and clients --- */

/* Send a command and run the world until the reply arrives. Abort if that takes more than a
 * minute. */
enum gossip_result cluster_register(struct cluster *, size_t node, const char *peer_id);
enum gossip_result cluster_register_ttl(struct cluster *, size_t node, const char *peer_id,
                                        uint32_t ttl_s);
enum gossip_result cluster_register_as(struct cluster *, size_t node,
                                       const struct gossip_registration *);
enum gossip_result cluster_heartbeat(struct cluster *, size_t node, const char *peer_id);
enum gossip_result cluster_deregister(struct cluster *, size_t node, const char *peer_id);
/* Returns the reply to the last command that the caller waited for, such as cluster_register. */
struct answer cluster_last_answer(const struct cluster *);

/* Sets what later writes wait for before the node replies. The default is WAIT_NONE. */
void cluster_set_wait(struct cluster *, uint32_t wait);

/* Send a command without waiting. Return its request number for cluster_answer. */
uint64_t cluster_ask_register(struct cluster *, size_t node, const char *peer_id, uint32_t ttl_s);
uint64_t cluster_ask_register_as(struct cluster *, size_t node, const struct gossip_registration *);
/* Registers up to CLUSTER_REGISTER_MAX peers in one step, so that the node signs some of them
 * together. Returns the first request number. The others are consecutive. */
uint64_t cluster_ask_register_all(struct cluster *, size_t node, const struct gossip_registration *,
                                  size_t count);
/* The same for any commands of the kinds GOSSIP_REGISTER and GOSSIP_TELL_HOME. */
uint64_t cluster_ask_all(struct cluster *, size_t node, struct gossip_command *, size_t count);
uint64_t cluster_ask_home(struct cluster *, size_t node, const struct command *);
uint64_t cluster_ask_heartbeat(struct cluster *, size_t node, const char *peer_id);
uint64_t cluster_ask_deregister(struct cluster *, size_t node, const char *peer_id);
struct answer cluster_answer(const struct cluster *, uint64_t request);

/* Connects the peer's client to this node only, until the node stops. Letters for the peer are
 * delivered there. */
void cluster_connect(struct cluster *, size_t node, const char *peer_id);
void cluster_disconnect(struct cluster *, const char *peer_id);
/* Sets how many clients of this node are members of the group, until the node stops. */
uint64_t cluster_ask_attend(struct cluster *, size_t node, uint64_t group, uint32_t members);
/* Publishes a message of `bytes` bytes, at least 8, to the group. `sender` identifies the client
 * and must be unique in the whole world. */
uint64_t cluster_ask_publish(struct cluster *, size_t node, uint64_t group, uint64_t sender,
                             size_t bytes);
/* Sends a letter of `bytes` bytes, at least 8, from this node. The reply to the request is the
 * letter's receipt. */
uint64_t cluster_ask_send(struct cluster *, size_t node, const char *from, const char *to,
                          size_t bytes);

/* Returns the registration that cluster_register uses: port 8080, archetype "test", address
 * 10.9.8.7, metadata {}. */
struct gossip_registration cluster_registration(const char *peer_id, uint32_t ttl_s);
void cluster_set_large_share(struct cluster *, double share);
/* Gives that share of all descriptions large metadata. Its size depends on the ID and the port. */
void cluster_add_metadata(const struct cluster *, struct peer_description *);

struct client_stats {
    /* Heartbeats by result. `refused`: no node was running; `unknown`: the node did not know the
     * peer (404). */
    uint64_t sent, ok, unknown, refused, other;
    enum gossip_result last;
};
/* Starts a client that sends heartbeats for a registered peer every `every_ms`, beginning at a
 * random time. It uses the first of its nodes that is running; with `alternates`, it rotates
 * through them like a load balancer. It never registers the peer again. */
void cluster_client_start(struct cluster *, const char *peer_id, uint64_t every_ms,
                          const size_t *nodes, size_t node_count, bool alternates);
void cluster_client_stop(struct cluster *, const char *peer_id);
struct client_stats cluster_client_stats(const struct cluster *, const char *peer_id);

/* --- What nodes saw, and when --- */

bool cluster_sees_peer(const struct cluster *, size_t node, const char *peer_id);
/* Returns when the peer last became visible on this node, or CLUSTER_NEVER if it is not visible. */
uint64_t cluster_peer_since_us(const struct cluster *, size_t node, const char *peer_id);
/* Return how many times the peer has appeared and disappeared on this node since the node started,
 * for example 2 and 1 after one short interruption. */
uint64_t cluster_peer_ups(const struct cluster *, size_t node, const char *peer_id);
uint64_t cluster_peer_downs(const struct cluster *, size_t node, const char *peer_id);
/* Returns why the peer last disappeared. */
enum peer_down_reason cluster_peer_down_reason(const struct cluster *, size_t node,
                                               const char *peer_id);
/* Returns the node that is the peer's home according to this node, or SIZE_MAX. */
size_t cluster_peer_home(const struct cluster *, size_t node, const char *peer_id);
size_t cluster_peers_visible(const struct cluster *, size_t node);

/* Returns the member's state as this node sees it, or MEMBER_FORGOTTEN if the node does not know
 * it. */
enum member_state cluster_sees_member(const struct cluster *, size_t node, size_t member);
/* Returns how many times this node has seen the member become UNREACHABLE, DEAD or LEFT, or alive
 * again. */
uint64_t cluster_member_turns(const struct cluster *, size_t node, size_t member);
uint64_t cluster_member_since_us(const struct cluster *, size_t node, size_t member);
/* Returns how many times this node has declared the member DEAD since it started. */
uint64_t cluster_deaths_seen(const struct cluster *, size_t node, size_t member);
/* Returns the number of false positives in the whole world: how many times any node declared a
 * running node DEAD. */
uint64_t cluster_false_deaths(const struct cluster *);

/* For each running node, writes how many milliseconds after `since_us` the peer became visible
 * there, or INFINITY if it has not. Returns the number of values. */
size_t cluster_visibility_ms(const struct cluster *, const char *peer_id, uint64_t since_us,
                             double *out, size_t capacity);
/* For each running node, writes how many milliseconds after `since_us` it saw `member` in `state`,
 * or INFINITY if it has not. Returns the number of values. */
size_t cluster_detection_ms(const struct cluster *, size_t member, enum member_state state,
                            uint64_t since_us, double *out, size_t capacity);

/* --- Invariants --- */

/* Checks that each node's core agrees with the view built from its events, and returns true if no
 * invariant has failed so far. Safety invariants are also checked at every event. Failures are
 * printed with the seed. */
bool cluster_check(struct cluster *);
/* Like cluster_check, but also checks that all views are equal and all logs are complete. Call this
 * some time after all faults have ended. */
bool cluster_check_settled(struct cluster *);
/* Returns the number of failures so far. After this call, cluster_free ignores them. */
uint64_t cluster_failures(struct cluster *);
/* Returns the hash of everything that has happened so far. */
uint64_t cluster_trace_hash(const struct cluster *);
