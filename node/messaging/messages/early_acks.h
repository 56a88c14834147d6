// SPDX-License-Identifier: Apache-2.0
/* early_acks.h - remembers acknowledgements of messages that have not reached this node
 *
 * A client that has lost its node acknowledges its last messages at the next one, before they
 * arrive there. Clients can invent such ids, so they are kept apart from the receipts of real
 * messages. Forgetting one only causes a duplicate. */
#pragma once

#include "base/table.h"
#include "node/cluster/view/view.h"

/* Zeroed memory is valid. */
struct early_acks {
    uint64_t *ring; /* keyed hashes of receiver and id; has EARLY_ACKS_MAX slots, or is NULL */
    size_t count;   /* how many were ever added */
    struct table by_hash;
};

void early_acks_add(struct early_acks *, const struct view *, struct span peer_id, struct span id);
bool early_acks_have(const struct early_acks *, const struct view *, struct span peer_id,
                     struct span id);
void early_acks_free(struct early_acks *);
