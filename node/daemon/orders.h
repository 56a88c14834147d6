// SPDX-License-Identifier: Apache-2.0
/* orders.h - executes administrators' orders on this node, and keeps them available for new nodes
 *
 * Orders and the list of access tokens spread as peers (node/registry/access/order_peer.h). If the
 * node that registered such a peer dies, the peer disappears, and another node registers it again.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/cluster/driver.h"
#include "node/daemon/config/limits.h"
#include "node/daemon/service_keeper.h"
#include "node/registry/access/access.h"
#include "node/storage/store.h"
#include "node/system/loop.h"

/* maximum number of conflicting client peers to replace per check; the next check follows soon */
#define ORDERS_RIVALS_MAX 16

/* A peer that a client has registered under an id that is reserved for announcing a revoked token.
 * This can happen after the node that announced the revocation has died. */
struct order_rival {
    char token_id[CLAIMS_ID_SIZE];
    /* hash of the lease token, needed to replace the peer */
    uint8_t lease_hash[LEASE_TOKEN_HASH_BYTES];
};

struct orders {
    struct driver *driver; /* NULL before orders_start */
    struct access *access;
    struct store *store;
    struct service_keeper keeper; /* the known services spread as peers too */
    struct loop_wake changed;
    struct loop_timer timer;
    /* Administrators' orders to forget a dead member. Each is retried while the gossip core still
     * considers the member alive. */
    struct order forgets[ORDERS_FORGET_MAX];
    size_t forget_count;
    struct order_rival rivals[ORDERS_RIVALS_MAX];
    size_t rival_count;
    bool will_look_soon;

    /* True while a check of all access tokens is in progress. It takes several steps: `revoked_at`
     * and `listed_at` are the positions in the lists of revoked and known tokens. */
    bool is_under_way;
    size_t revoked_at, listed_at;
    /* True if the current check of tokens must also renew the peers that announce orders and
     * tokens, before their leases expire. */
    bool must_renew;
    uint64_t renewed_ms;
};

/* `store` is NULL without --data. */
void orders_start(struct orders *, struct loop *, struct driver *, struct access *, struct store *,
                  struct known_services *);
/* Call this before freeing the driver. Does nothing if the struct is still zeroed. */
void orders_stop(struct orders *);
