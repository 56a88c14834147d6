// SPDX-License-Identifier: Apache-2.0
/* holder.c - counts each client's leases, so that no single client can use up the quota */
#include "gossip/lease/holder.h"

#include <assert.h>

#include "base/mem.h"
#include "base/table.h"
#include "crypto/hash.h"
#include "gossip/core/core.h"
#include "gossip/lease/lease.h"

/* Once the quota of records for a node or the cluster is used up, an extra 1/20 of it is available
 * to clients with few leases. */
#define KEPT_DIVISOR 20

static uint64_t client_hash(const struct gossip *g, uint64_t client)
{
    return hash_short(&client, sizeof client, g->registry->hash_key);
}

static struct holder *holder_find(const struct gossip *g, uint64_t client)
{
    uint64_t hash = client_hash(g, client);
    struct holder *holder;
    TABLE_FOREACH(holder, &g->leases->holders, hash)
        if (holder->client == client)
            break;
    return holder;
}

static struct holder *make(struct gossip *g, uint64_t client)
{
    struct holder *holder = mem_alloc(sizeof *holder);
    holder->client = client;
    holder->hash = client_hash(g, client);
    table_add(&g->leases->holders, holder->hash, holder);
    return holder;
}

void holder_take(struct gossip *g, struct lease *lease, uint64_t client)
{
    if (client == 0)
        return;
    struct holder *holder = holder_find(g, client);
    if (holder == NULL)
        holder = make(g, client);
    holder->count++;
    holder_drop(g, lease);
    lease->holder = holder;
}

void holder_drop(struct gossip *g, struct lease *lease)
{
    struct holder *holder = lease->holder;
    lease->holder = NULL;
    if (holder == NULL)
        return;
    assert(holder->count > 0);
    if (--holder->count > 0)
        return;
    table_remove(&g->leases->holders, holder->hash, holder);
    mem_free(holder);
}

size_t holder_places(size_t max)
{
    return max + max / KEPT_DIVISOR;
}

bool holder_has_room(const struct gossip *g, uint64_t client, size_t held, size_t max)
{
    if (held < max || client == 0)
        return held < max;
    const struct holder *holder = holder_find(g, client);
    size_t own = holder == NULL ? 0 : holder->count;
    return held < holder_places(max) && own < holder_places(max) - held;
}

enum gossip_result holder_check_quota(const struct gossip *g, const struct peer *peer,
                                      uint64_t client, size_t others)
{
    if (peer != NULL && peer->is_leased)
        return RESULT_OK; /* the new record replaces the old one, so it needs no additional space */
    /* The carriers of known services have their own limit, and take no room from clients. */
    size_t carriers = g->registry->own->carrier_count;
    size_t leases = g->leases->count > carriers ? g->leases->count - carriers : 0;
    size_t records = g->registry->records_held - g->registry->carriers_held;
    if (!holder_has_room(g, client, leases + others, g->config.records_per_home_max))
        return RESULT_QUOTA_HOME;
    if (!holder_has_room(g, client, records + others, g->config.records_max))
        return RESULT_QUOTA_CLUSTER;
    return RESULT_OK;
}

enum gossip_result holder_check_visitor(const struct gossip *g, const struct peer *peer,
                                        const struct permit *permit, size_t others)
{
    if (permit->visitor == 0)
        return RESULT_OK;
    const struct holder *holder = holder_find(g, permit->visitor);
    /* A lease of another address counts as new, or two addresses could pass leases to each other
     * without a limit. */
    if (holder != NULL && peer != NULL && peer->is_leased && peer_lease(g, peer)->holder == holder)
        return RESULT_OK;
    size_t count = others + (holder == NULL ? 0 : holder->count);
    return count < permit->visitor_leases_max ? RESULT_OK : RESULT_QUOTA_VISITOR;
}
