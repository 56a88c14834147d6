// SPDX-License-Identifier: Apache-2.0
/* bounds.h - the limits that the checkers enforce on times, counts and sizes, each with its reason
 *
 * They deliberately duplicate the promises of docs/internals/protocol.md, so that a check fails if
 * a limit is changed only in the core. Times are in microseconds of virtual time. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "gossip/gossip.h"

#define BOUND_SECOND_US UINT64_C(1000000)

/* --- Members --- */

/* The largest quorum: min(3, ceil(N/2)) nodes must accuse a member before it is declared dead. */
#define BOUND_QUORUM 3

/* Returns the longest suspicion time: six times the shortest, unless configured otherwise. */
uint64_t bound_suspicion_max_us(const struct gossip_config *, size_t members);

/* Returns how long healthy nodes may take to declare a crashed node dead (invariant I7). This is
 * the sum of:
 * - the wait until another node probes the crashed one. Each node probes all others once per round,
 *   so two rounds are enough. In large clusters, 12 intervals are enough, because the chance that
 *   nobody probes the crashed node in that time is e^-12;
 * - two intervals, until that probe and those of the observers have failed;
 * - three times the shortest suspicion: one is normal, one is added if an accuser crashed too, and
 *   one is a reserve for late messages.
 * 128 nodes took 9 s of the 22 s allowed. */
uint64_t bound_detect_us(const struct gossip_config *, size_t members);

/* How long the simulated cluster must be free of faults before the strictest checks apply. By then,
 * members that were wrongly declared dead are known to be alive again, unless there was a long
 * partition. A node must also have run for BOUND_BOOT_US. */
#define BOUND_CALM_US (90 * BOUND_SECOND_US)
#define BOUND_BOOT_US (10 * BOUND_SECOND_US)
/* How long a node may take to contact a seed that started after it: nodes retry their seeds every
 * 30 s ± 30 %. */
#define BOUND_SEEDS_ASKED_US (40 * BOUND_SECOND_US + BOUND_BOOT_US)

/* How long a home (the node that accepted a peer's registration) may take to begin a new epoch
 * after a member joins that cannot read its log (invariant I23). Homes check this about once a
 * second. */
#define BOUND_NEW_EPOCH_US (3 * BOUND_SECOND_US)

/* --- Convergence --- */

/* How long a node may delay its refutation if it is declared dead a third time within ten minutes.
 * It first waits until others have heard from it for 25 s. */
#define BOUND_READMIT_US (27 * BOUND_SECOND_US)
/* Returns how long nodes may have different views of the peers after all faults have ended
 * (invariant I6). Nodes that declared each other dead reconnect when one of them probes the other.
 * Each node probes one dead member every 10 s, and a given member less often the longer it has been
 * gone. It also contacts its seeds every 30 s ± 30 %. After that, a record that reached only some
 * nodes before its home node died can hide an older record there until its ttl ends, and a deletion
 * can do so until the next cleanup of old deletions. */
uint64_t bound_converge_us(const struct gossip_config *, size_t nodes, uint64_t faults_us,
                           uint32_t ttl_s);
/* Returns the time to add to bound_converge_us if a wall clock was ahead. A deletion with a
 * sequence number from that clock hides later registrations of the peer. A node that joined late
 * remembers the deletion for longer than the others, so views differ until that node has forgotten
 * it as well. */
uint64_t bound_hidden_us(const struct gossip_config *);
/* Returns how soon after the last fault each queue must have been empty, each rate limiter open and
 * each suspicion resolved at least once (invariant I16). This is the time until all nodes see each
 * other as alive, plus the longest back-off, which applies to pulls and to probes of dead
 * members. */
uint64_t bound_drain_us(const struct gossip_config *, size_t nodes, uint64_t faults_us);

/* --- Records --- */

/* Returns how long a registration may take to become visible everywhere after the client got its
 * reply (invariant I10). The broadcast tree takes a few round trips. A node that missed the record
 * learns of it from the log's next summary (HEAD) after 500 ms, or by comparing logs within half a
 * second of a probe whose digest differs. Probes come every second. */
uint64_t bound_visible_us(size_t nodes);
/* Returns how long a node may be missing operations that are already in a home node's log
 * (invariant I24). This holds even on overloaded machines, because the home holds operations back
 * until the others catch up. The longest lag measured was 4 s with hundreds of simultaneous
 * registrations and 1/50 of a core per node, and 1 s otherwise. */
uint64_t bound_lag_us(size_t nodes);
/* How long a node may take to recover after a fault. */
#define BOUND_RECOVER_US (15 * BOUND_SECOND_US)
/* How long a command may still take effect after a client sent it: the client tries up to three
 * nodes, each until the timeout, and requests are repeated. */
#define BOUND_COMMAND_US (10 * BOUND_SECOND_US)
/* How long a node may still show a deleted peer after the peer's home node comes back. All records
 * of that home become visible again immediately, but a missed deletion arrives only when logs are
 * compared. */
#define BOUND_CATCH_UP_US (15 * BOUND_SECOND_US)
/* Returns how long after a client's last action a node may still show its peer (invariant I9). This
 * is the sum of:
 * - the ttl, and another third of the ttl in case the home node restarted;
 * - the time to detect the home's death and the grace period for its peers (at most the ttl), in
 *   case the home died at the last moment;
 * - the time for the deletion to arrive.
 * The result allows for clocks that are 10 % slow. */
uint64_t bound_served_us(const struct gossip_config *, size_t members, uint32_t ttl_s);
/* Returns how soon a node's timer may fire: its clock may be 0.1 % fast, and counts whole
 * milliseconds (invariants I39 to I42). */
uint64_t bound_early_us(uint64_t timer_us);
/* These two functions return how long a node may store a record or a deletion, respectively,
 * counted from its creation or from its home node's death. */
uint64_t bound_record_held_us(const struct gossip_config *, size_t members, uint32_t ttl_s);
uint64_t bound_delete_held_us(const struct gossip_config *, size_t members, uint32_t ttl_s);

/* --- Health checks (invariants I45 to I48) --- */

#define BOUND_CHECK_INTERVAL_US (5 * BOUND_SECOND_US)
#define BOUND_CHECK_TIMEOUT_US  (2 * BOUND_SECOND_US)
/* How long a working service may get no traffic when its node fails. */
#define BOUND_GAP_US (2 * BOUND_SECOND_US)
/* How many nodes try a check that no node runs, and one whose node gets no response. */
#define BOUND_TAKEOVER_NODES  16
#define BOUND_SECOND_OPINIONS 3
/* How long a node or a link must have worked before time limits apply to it. */
#define BOUND_STEADY_US (10 * BOUND_SECOND_US)
/* How long after an interrupted check a new peer at the same address counts as a successor. */
#define BOUND_DOUBT_US (10 * BOUND_SECOND_US)

/* --- Traffic --- */

/* Maximum number of nodes to which a node may announce a batch that it applied (invariant I11). */
#define BOUND_ANNOUNCED 2
/* Returns how many bytes a token bucket lets through in a time window (invariant I11). The bucket
 * holds a quarter of a second's budget, and may be overdrawn by one packet. */
uint64_t bound_egress_bytes(uint64_t bytes_per_s, uint64_t window_us);
#define BOUND_BULK_BYTES_PER_S (UINT64_C(32) << 20)
/* The bandwidth limit for letters between peers (invariant I11). */
#define BOUND_LETTER_BYTES_PER_S (UINT64_C(32) << 20)
/* The bandwidth limit for packets that a node relays between other members (invariant I11). */
#define BOUND_RELAY_BYTES_PER_S (UINT64_C(10) << 20)
/* How long the receipt for a letter (a message between peers) may take to arrive (invariant I28):
 * 5 s for the receiver and 1 s for its home node to report. The rest allows for the checker, which
 * runs once a second. */
#define BOUND_LETTER_US (8 * BOUND_SECOND_US)
/* How long a message to a group may take to arrive (invariant I34). The sender retries for this
 * long if a node does not acknowledge it. */
#define BOUND_GROUP_US (4 * BOUND_SECOND_US)
/* How long a node must have been free of faults before a lost message to or from it counts as an
 * error (invariant I34). By then, all nodes can reach it and know that it is alive. */
#define BOUND_GROUP_CALM_US (20 * BOUND_SECOND_US)
/* How long a client may wait for the reply to joining a group (invariant I36). This includes the
 * checker's interval of one second. */
#define BOUND_JOINED_US (3500 * (BOUND_SECOND_US / 1000))
/* How long after its deadline a job may end (invariant I37): hosts check their timers every
 * millisecond. */
#define BOUND_JOB_US (3 * (BOUND_SECOND_US / 1000))
/* The maximum size of a packet (invariant I18). */
#define BOUND_PACKET_BYTES 1200

/* --- Memory --- */

/* Memory per member: its struct, its link, its signed ALIVE and LEFT, its places in the sorted
 * member list and its entry in the name table. Tables may have room for twice as many entries as
 * they hold, the name table for four times as many. */
#define BOUND_MEMBER_BYTES 1400
/* Memory per member that is or was suspected: room for 16 accusations. */
#define BOUND_SUSPICION_BYTES 5000
/* Memory per operation: the statement (at most 1,000 bytes), its lease and its table entries.
 * BOUND_CELL_BYTES covers the pooled structs for a peer (48 bytes) and a table entry (56 bytes),
 * plus spare ones. Pools never shrink, so it is multiplied by the highest number of operations that
 * the node ever held. */
#define BOUND_OPERATION_BYTES 1300
#define BOUND_CELL_BYTES      160
/* Memory per log: its struct, its signed summary (HEAD) and any evidence of contradictory ones. In
 * addition, memory per slot in its list of versions. Lists do not shrink below BOUND_SLOTS_LEAST,
 * and may be BOUND_SLOTS_FACTOR times as long as the largest number of operations that the node
 * ever held. */
#define BOUND_LOG_BYTES     1600
#define BOUND_SLOT_BYTES    8
#define BOUND_SLOTS_FACTOR  8
#define BOUND_SLOTS_LEAST   128
#define BOUND_LOGS_PER_HOME 64
/* Memory for streams: 64 MiB each for outgoing and incoming bodies. */
#define BOUND_STREAM_BYTES (2u << 26)
/* Memory for streams per member: the queues of a stream's eight lanes, in both directions. */
#define BOUND_STREAM_MEMBER_BYTES 200000
/* Initial size of all of a node's tables together. */
#define BOUND_BASE_BYTES 65536
