// SPDX-License-Identifier: Apache-2.0
/* address_reuse.h - detects that another service has taken the address and port of a dead peer
 *
 * A check cannot tell which service responds, and one server may be registered under many IDs. A
 * peer therefore counts as replaced only if it passed its check, then stopped accepting
 * connections, and another peer has registered a check of the same address and port since that
 * pass. A time in which no node checked it counts as such an outage. So does silence, which may be
 * a stopped container or a lost route, but only against peers that register after it has begun.
 * All times are wall-clock times, like those in records. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/table.h"
#include "crypto/hash.h"
#include "gossip/base/addr.h"

struct checked_address;

struct address_reuse {
    uint8_t hash_key[HASH_SHORT_KEY_BYTES];
    struct table addresses; /* struct checked_address, for each address that this node checks */
};

/* A time in which no node ran a check. If its node crashed, the beginning is not known exactly. */
struct check_gap {
    uint64_t node; /* the node that ran the check until then, or 0 if there is no gap */
    uint64_t earliest_ms, latest_ms;
};

/* Embedded in each check. */
struct address_user {
    struct checked_address *address;
    uint64_t passed_ms; /* until when the address was certainly this peer's, or 0 */
    uint64_t failed_ms; /* the last failure since the peer went down, or 0 if it is up */
    struct check_gap gap;
};

void address_reuse_init(struct address_reuse *);
void address_reuse_free(struct address_reuse *);
void address_reuse_add(struct address_reuse *, struct address_user *, const struct addr *);
void address_reuse_remove(struct address_reuse *, struct address_user *);
/* Records that a peer has registered a check of this address, at `node`, or 0 if that is unknown.
 */
void address_reuse_claim(struct address_reuse *, const struct addr *, uint64_t registered_ms,
                         uint64_t node);
/* Records that no node has checked the peer for a while, which counts as an outage. */
void address_reuse_resume(struct address_user *, struct check_gap, uint64_t now_ms);
/* Records a check that could not connect and was not refused either. That never replaces the peer,
 * so that other nodes can still take over its check. */
void address_reuse_on_silence(struct address_user *, uint64_t started_ms, uint64_t now_ms);
/* Records any other result of a check. Returns true if the peer has been replaced. */
bool address_reuse_detect(struct address_user *, bool has_connected, bool has_passed,
                          uint64_t now_ms);
