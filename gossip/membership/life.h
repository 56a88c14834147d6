// SPDX-License-Identifier: Apache-2.0
/* life.h - one incarnation of a member: the contents of one of its ALIVE statements */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "crypto/key.h"
#include "gossip/base/addr.h"
#include "gossip/base/limits.h"
#include "gossip/wire/blob.h"
#include "gossip/wire/statement.h"

/* The part of a member's state that all nodes agree on, and that is included in the digests.
 * SUSPECT and UNREACHABLE count as ALIVE here, because each node decides them for itself. */
enum member_class { CLASS_ALIVE = 0, CLASS_DEAD, CLASS_LEFT, MEMBER_CLASSES };

struct gossip_config;

/* A mark is a hash of a member's name, or of its first address in a family, or 0 if there is none.
 * Only members with an equal mark can conflict with a new member. */
enum mark_kind { MARK_NAME, MARK_IPV4, MARK_IPV6, MARK_KINDS };

/* A parsed ALIVE statement. It is freed together with the statement, so a reference to the
 * statement keeps both alive. Nothing in it depends on the node that parsed it, so all nodes in a
 * simulation can share it. */
struct life {
    struct blob *statement;
    uint64_t tag;
    uint64_t epoch;
    uint64_t incarnation;
    struct key_public id;
    struct addr addresses[NODE_ADDRESSES_MAX];
    size_t address_count;      /* at least 1 */
    uint64_t protocol_version; /* highest protocol version that this member can read */
    uint64_t oldest;           /* lowest version that can read what this member writes */
    uint64_t whole_at; /* log version that includes all leases from before the last restart */
    uint64_t relay;    /* an enum relay_mode, or a higher number from a later version */
    struct span name;
    struct span zone;
    bool is_in_maintenance;
    struct span maintenance_reason;
    uint64_t stopped_wall_ms; /* as in struct alive */
    uint32_t marks[MARK_KINDS];
    /* This incarnation's share of the member table's digest: one value each for ALIVE, DEAD and
     * LEFT. */
    uint64_t digests[MEMBER_CLASSES];
};

/* Highest epoch or incarnation that we accept for our own key. Normal counting never reaches it. If
 * another process signed an ALIVE with our key and a higher number, we might have no number left to
 * supersede it. */
#define LIFE_NUMBER_MAX (STATEMENT_NUMBER_MAX / 2)

/* Returns NULL if the statement is not a valid ALIVE. */
struct life *life_read(struct blob *statement);
/* Compares this epoch and incarnation with those in the given ALIVE. Returns -1 if they are lower,
 * 0 if they are equal, and 1 if they are higher. */
int life_compare(uint64_t epoch, uint64_t incarnation, const struct life *);

/* Returns the address at which a node with the addresses in `own` can reach the member. */
struct addr life_address(const struct life *, const struct gossip_config *own);
