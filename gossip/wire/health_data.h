// SPDX-License-Identifier: Apache-2.0
/* health_data.h - carries the health data in a peer's record over to a new home node
 *
 * The host program writes and reads this data (node/cluster/view/health.c has the layout). The core
 * only changes its author, and pauses or resumes its health check. A paused check stays in the
 * record, but does not run unless the host program takes it over. Without that, a member could make
 * an adopting node send requests to any address. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "gossip/wire/statement.h"

/* The fixed part ends with the address family, which shares its byte with these two bits. */
#define HEALTH_DATA_HEAD_BYTES       21
#define HEALTH_DATA_HAS_REPUTATION   0x10
#define HEALTH_DATA_HAS_MORE         0x20
#define HEALTH_DATA_REPUTATION_BYTES 11
#define HEALTH_DATA_MORE_BYTES       3 /* ends with the flags */
/* If the fixed part has no address family, the real one precedes the address, with these bits. */
#define HEALTH_DATA_FAMILY        0x0f
#define HEALTH_DATA_HAS_HEARTBEAT 0x10 /* the check is paused, and the peer is alive */
#define HEALTH_DATA_TAKEN_OVER    0x20 /* the host program runs the paused check anyway */
#define HEALTH_DATA_HAS_OPTIONS   0x40
#define HEALTH_DATA_IS_RUNNING    0x80

enum {
    HEALTH_FLAG_REPORTED = 3, /* two bits for the reported health */
    HEALTH_FLAG_MAINTENANCE = 4,
    HEALTH_FLAG_STATIC = 8,
    HEALTH_FLAG_TLS = 16,
    HEALTH_FLAG_KEEPS_OPEN = 32,
    HEALTH_FLAG_TIMES = 64,
    HEALTH_FLAG_REASON = 128,
};

/* Returns true if `record` has a paused check that this node's record `own` has running. */
bool health_data_can_resume(const struct record *record, const struct record *own);
/* Returns true if the record is that of a static service. */
bool health_data_is_static(const struct record *);
/* Returns true if the record's home node runs its paused check anyway. */
bool health_data_is_taken_over(const struct record *);
/* Makes the node `tag` the record's home, and the author of its health data. The check is paused,
 * unless that node's previous record `own`, which may be NULL, has the same one running. Data in an
 * unknown format is dropped. The record then points into `room`. */
void health_data_adopt(struct record *, uint64_t tag, const struct record *own,
                       uint8_t room[STATEMENT_MAX_BYTES]);
/* Like health_data_adopt, for a peer of which nothing is known since its home node has gone. Marks
 * it as paused even if it has no check, so that it stays orphaned until it sends a heartbeat. */
void health_data_adopt_orphan(struct record *, uint64_t tag, uint8_t room[STATEMENT_MAX_BYTES]);
