// SPDX-License-Identifier: Apache-2.0
/* early_acks.c - remembers acknowledgements and rejections of messages that are not on this node */
#include "addons/messaging/node/messages/early_acks.h"

#include "addons/messaging/node/messages/message_store.h"
#include "base/mem.h"

static uint64_t hash_of_ack(const struct view *view, struct span peer_id, struct span id)
{
    return 3 * view_hash(view, peer_id) + view_hash(view, message_id_identity(id));
}

struct early_ack *early_acks_find(const struct early_acks *acks, const struct view *view,
                                  struct span peer_id, struct span id)
{
    uint64_t hash = hash_of_ack(view, peer_id, id);
    struct early_ack *slot;

    TABLE_FOREACH(slot, &acks->by_hash, hash)
        if (slot->hash == hash)
            break;
    return slot;
}

struct early_ack *early_acks_get(struct early_acks *acks, const struct view *view,
                                 struct span peer_id, struct span id)
{
    struct early_ack *slot = early_acks_find(acks, view, peer_id, id);

    if (slot != NULL)
        return slot;
    if (acks->ring == NULL)
        acks->ring = mem_alloc(EARLY_ACKS_MAX * sizeof *acks->ring);
    slot = &acks->ring[acks->count % EARLY_ACKS_MAX];
    if (acks->count++ >= EARLY_ACKS_MAX)
        table_remove(&acks->by_hash, slot->hash, slot);
    *slot = (struct early_ack){.hash = hash_of_ack(view, peer_id, id)};
    table_add(&acks->by_hash, slot->hash, slot);
    return slot;
}

bool early_acks_have(const struct early_acks *acks, const struct view *view, struct span peer_id,
                     struct span id)
{
    const struct early_ack *slot = early_acks_find(acks, view, peer_id, id);

    return slot != NULL && slot->is_acknowledged;
}

void early_acks_add(struct early_acks *acks, const struct view *view, struct span peer_id,
                    struct span id)
{
    early_acks_get(acks, view, peer_id, id)->is_acknowledged = true;
}

void early_acks_free(struct early_acks *acks)
{
    table_free(&acks->by_hash);
    mem_free(acks->ring);
}
