// SPDX-License-Identifier: Apache-2.0
/* origin.c - finds the node at which a peer has registered, or the one that has replaced it */
#include "gossip/lease/origin.h"

#include "gossip/base/ip_text.h"
#include "gossip/core/core.h"
#include "gossip/membership/members.h"

const struct member *origin_find(const struct gossip *g, const struct peer_description *peer)
{
    for (size_t i = 0; i < g->members->count; i++)
        if (placement_origin(g->members->tags[i]) == peer->placement.origin)
            return g->members->ring[i];
    return NULL;
}

bool origin_is_self(const struct gossip *g, const struct peer_description *peer)
{
    const struct life *self = g->members->self->life;
    if (peer->placement.origin == placement_origin(g->tag))
        return true;
    if (!peer->placement.is_chosen)
        return false;
    struct addr listed = ip_text_parse(peer->address);
    for (size_t i = 0; i < self->address_count && addr_is_routable(&listed); i++) {
        if (!addr_is_same_host(&listed, &self->addresses[i]))
            continue;
        /* A node with another port shares the machine, and may return. */
        const struct member *origin = origin_find(g, peer);
        return origin == NULL || addr_equal(&origin->life->addresses[0], &self->addresses[0]);
    }
    return false;
}
