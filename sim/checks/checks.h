// SPDX-License-Identifier: Apache-2.0
/* checks.h - informs the checkers of packets, events, commands, node starts and stops
 *
 * Checkers only watch and count. They change neither a node nor the trace. In large worlds they
 * watch an evenly spread sample of nodes for checks whose cost grows with the number of node
 * pairs. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "addons/jobs/scheduler/jobs.h"
#include "gossip/gossip.h"
#include "sim/world/disk.h"

struct world;
struct checks; /* defined in checks_impl.h */

struct checks *checks_new(const struct world *);
void checks_free(struct checks *);

/* Reports a packet that left a node's core, whether or not the network delivers it. */
void checks_on_packet_out(struct world *, size_t node, const struct addr *to, const uint8_t *bytes,
                          size_t len);
/* Reports a packet that is about to enter a node's core. `sender` is the node that really sent it,
 * or SIZE_MAX if the scenario injected it. */
void check_address_in(struct world *, size_t node, const struct addr *from, size_t sender,
                      size_t len);
/* Report a PING to an unverified address, and an ACK that may verify one. `receiver` and `sender`
 * are the tags in the packet's header. */
void check_address_ping(struct world *, size_t node, const struct addr *to, uint64_t receiver,
                        uint64_t random);
void check_address_ack(struct world *, size_t node, uint64_t sender, uint64_t random);
/* Return false if such a report would have no effect, so that the packet need not be decrypted. */
bool check_address_is_unverified(const struct world *, const struct addr *);
bool check_address_awaits_ack(const struct world *, size_t node);
/* Reports an address that an operator gave to a node, which allows the node to send packets
 * there. */
void check_address_told(struct world *, const struct addr *);
/* Tells the checks about an event of a node's core, before the event updates the node's view. */
void checks_on_event(struct world *, size_t node, const struct gossip_event *);
/* Report that a node starts (before its core is created) or is about to stop. */
void checks_on_start(struct world *, size_t node, enum disk);
/* Reports that a node becomes Byzantine. The checkers then stop trusting signatures made with its
 * key, which may be a copy of another node's. */
void checks_on_lie(struct world *, size_t node);
void checks_on_stop(struct world *, size_t node);
/* Reports that a node is about to write data that only members with at least this protocol version
 * can read. Fails if there are older members (invariant I23). */
void check_later_form(struct world *, size_t node, uint64_t version);
/* Reports a statement that a node of a later release has appended to its log. This release may be
 * unable to read it, but must keep it. */
void check_later_wrote(struct world *, size_t node, struct blob *statement);
/* Runs the periodic checks. Call this once per second of virtual time. */
void checks_on_second(struct world *);
enum check_command { CHECK_REGISTER = 1, CHECK_HEARTBEAT, CHECK_DEREGISTER, CHECK_REPORT };
/* Reports a client's command before the core receives it. ttl_s is 0 except for registrations. */
void checks_on_command(struct world *, uint64_t request, enum check_command, struct span peer_id,
                       uint32_t ttl_s);
/* Report a letter that is about to be sent, or to be delivered to its receiver. */
void check_letter_sent(struct world *, size_t node, uint64_t request, struct span from,
                       struct span to, struct span text);
void check_letter_taken(struct world *, size_t node, const struct letter *);
/* Report a change in the number of this node's clients that are members of a group, and a message
 * that one of them publishes. Groups and senders are identified by numbers. */
void check_group_attends(struct world *, size_t node, uint64_t request, uint64_t group,
                         uint32_t members);
void check_group_published(struct world *, size_t node, uint64_t request, uint64_t group,
                           uint64_t sender, struct span text);
/* Report that a job was submitted, that a worker began it, that an answer arrived, and that it
 * ended. `answered` is the job whose answer the worker gave, which must be `request`. */
void check_job_asked(struct world *, size_t node, uint64_t request, uint64_t expires_us,
                     bool repeats);
void check_job_began(struct world *, size_t node, uint64_t request);
void check_job_answered(struct world *, size_t node, uint64_t request, uint64_t answered);
void check_job_ended(struct world *, size_t node, uint64_t request, enum job_end);
/* Reports that a wall clock is wrong from now on, which allows more time to converge
 * (bound_hidden_us). */
void checks_on_clock(struct world *, size_t node);
/* Reports that all faults are over, so the checks with time limits begin. A new fault suspends them
 * until this function is called again. */
void checks_on_heal(struct world *);
