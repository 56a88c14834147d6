// SPDX-License-Identifier: Apache-2.0
/* forward.h - forwards clients' commands to the peer's home, which is the node that holds its lease
 *
 * The command is sent directly at first, and later also through two relays. If the home node does
 * not answer, this node adopts the peer. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "base/table.h"
#include "base/timers.h"
#include "gossip/core/event.h"
#include "gossip/lease/lookup.h"

struct forward;  /* a command that is being forwarded to a peer's home node (forward.c) */
struct answered; /* recent answers, to be sent again if a command is repeated (command.c) */
struct member;
struct wire_message;
struct gossip;

struct forwards {
    LIST_HEAD(, forward) all;
    TAILQ_HEAD(, forward) settling; /* those that wait for their operation, oldest first */
    TAILQ_HEAD(, forward) unknown;  /* those that wait for a lookup, oldest first */
    struct lookups lookups;
    LIST_HEAD(, repeat) repeats; /* repeated writes that are being checked (repeat.h) */
    struct table repeats_by_request;
    struct table by_number;
    size_t count;
    /* Next request number. The number is part of the signed command and must never be reused, not
     * even after a restart. */
    uint64_t next_number;
    /* Remembers which of each node's commands were carried out, to detect duplicates
     * (command.c). */
    struct table origins;
    struct origin *first_origin;
    size_t origin_count;
    struct answered *answered; /* ring buffer of recent answers */
    size_t answered_next;
};

/* An additional result for FORWARD_REPLY messages: the peer has moved to another home node. `seq`
 * then contains that home's tag. */
#define FORWARD_RESULT_MOVED 64
/* Another one: the peer was written after the deregistration was stamped. `seq` then contains the
 * seq to exceed. Only a node whose client is still waiting repeats the command. */
#define FORWARD_RESULT_OUTDATED 65

void forward_init(struct gossip *);
void forward_free(struct gossip *);
/* Returns the next request number. Numbers keep increasing across restarts, so that receivers can
 * detect duplicates. */
uint64_t forward_next_number(const struct gossip *, uint64_t *next);
/* Handles a client's command (GOSSIP_TELL_HOME). Carries it out if this node is the peer's home
 * node, and forwards it otherwise. */
void forward_enter(struct gossip *, const struct gossip_command *);
/* Continues the commands that were waiting for the lookup that has ended, if any. */
void forward_on_lookup(struct gossip *, enum lookup_outcome);
/* Returns true if a write to this peer is being forwarded. */
bool forward_has_write(const struct gossip *, struct span peer_id);
void forward_on_timer(struct gossip *, struct timer *);
/* Call this after each received packet. Confirms the writes whose operations have arrived. */
void forward_on_packet(struct gossip *);
void forward_on_reply(struct gossip *, struct member *from, const struct wire_message *);
