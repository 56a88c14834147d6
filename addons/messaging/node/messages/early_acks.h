// SPDX-License-Identifier: Apache-2.0
/* early_acks.h - remembers acknowledgements and rejections of messages that are not on this node
 *
 * A client that has lost its node acknowledges its last messages at the next one, before they
 * arrive there. Clients can invent such ids, so they are kept apart from the receipts of real
 * messages. Forgetting one only causes a duplicate. A rejection is kept until a node that has the
 * message has counted it. */
#pragma once

#include "base/table.h"
#include "node/cluster/view/view.h"

struct early_ack {
    uint64_t hash; /* keyed hash of receiver and id */
    uint64_t rejected_ms;
    uint32_t delay_ms;
    bool is_acknowledged, is_rejected;
};

/* Zeroed memory is valid. */
struct early_acks {
    struct early_ack *ring; /* has EARLY_ACKS_MAX slots, or is NULL */
    size_t count;           /* how many were ever added */
    struct table by_hash;
};

/* Returns NULL if there is no entry. */
struct early_ack *early_acks_find(const struct early_acks *, const struct view *,
                                  struct span peer_id, struct span id);
/* Creates an empty entry if there is none. */
struct early_ack *early_acks_get(struct early_acks *, const struct view *, struct span peer_id,
                                 struct span id);
void early_acks_add(struct early_acks *, const struct view *, struct span peer_id, struct span id);
bool early_acks_have(const struct early_acks *, const struct view *, struct span peer_id,
                     struct span id);
void early_acks_free(struct early_acks *);
