// SPDX-License-Identifier: Apache-2.0
/* symptoms.h - collects what other modules notice, for the list of problems
 *
 * Any thread may call these functions. Times are on the monotonic clock. */
#pragma once

#include <stdint.h>

struct addr;

/* The limits that all clients share. */
enum shared_limit {
    SHARED_LIMIT_CONNECTIONS,
    SHARED_LIMIT_REQUESTS,
    SHARED_LIMIT_NODE_PEERS,
    SHARED_LIMIT_CLUSTER_PEERS,
    SHARED_LIMIT_METADATA,
    SHARED_LIMITS
};

void symptoms_note_refusal(enum shared_limit);
/* Returns the number of refusals since the previous call. */
uint64_t symptoms_take_refusals(enum shared_limit);

/* How long a packet with an unknown key shows that its sender is running. Nodes probe a member that
 * is gone every ten seconds, but take turns if several are gone. */
#define UNKNOWN_KEY_VALID_MS 180000

void symptoms_note_unknown_key(const struct addr *from, uint64_t now_ms);
/* Returns when the address last sent a packet with an unknown key, or 0. */
uint64_t symptoms_unknown_key_ms(const struct addr *);

/* Records a packet from a member that this node lists as unreachable or dead. Ignores tag 0. */
void symptoms_note_down_sender(uint64_t tag, uint64_t now_ms);
/* Returns when the member last sent such a packet, or 0. */
uint64_t symptoms_down_sender_ms(uint64_t tag);

/* Records by how much this node's clock is ahead of all members that it has queried (or behind, if
 * negative). */
void symptoms_note_clock(int64_t ahead_ms, uint64_t now_ms);
/* Returns 0 without a recent measurement. */
int64_t symptoms_clock_ahead_ms(uint64_t now_ms);
