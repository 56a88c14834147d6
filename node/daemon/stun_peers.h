// SPDX-License-Identifier: Apache-2.0
/* stun_peers.h - registers this node's STUN servers as peers, so that other nodes can list them
 *
 * /v1/ice lists all peers of the archetype "stun". Since they are ordinary peers, they disappear
 * when their node does, and no special message type is needed. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "gossip/base/addr.h"
#include "gossip/base/limits.h"
#include "node/cluster/driver.h"
#include "node/system/loop.h"

struct stun_peers {
    struct driver *driver;
    uint64_t tag; /* this node's tag, the first 8 bytes of its public key */
    struct addr addrs[NODE_ADDRESSES_MAX];
    size_t count;
    struct loop_timer timer;
};

/* Registers the peers after the first sync, and renews them regularly. `addrs` are the advertised
 * addresses. */
void stun_peers_start(struct stun_peers *, struct loop *, struct driver *, uint64_t tag,
                      const struct addr *addrs, size_t count);
/* Call this before freeing the driver. Does nothing if the struct is still zeroed. */
void stun_peers_stop(struct stun_peers *);
