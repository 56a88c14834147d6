// SPDX-License-Identifier: Apache-2.0
/* expired.c - remembers the last records of expired peers that their clients may revive */
#include "gossip/records/expired.h"

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/records/conflict.h"
#include "gossip/records/registry.h"
#include "gossip/wire/peer_health.h"

struct expired {
    TAILQ_ENTRY(expired) by_age;
    struct expired_list *list;
    struct blob *record;
    uint64_t hash, until_ms;
};

static struct expired *expired_get(const struct registry *registry, struct span id)
{
    uint64_t hash = hash_short(id.data, id.len, registry->hash_key);
    struct expired *it;
    TABLE_FOREACH(it, &registry->expired.by_id, hash)
        if (span_equal(statement_peer_id_of(blob_span(it->record)), id))
            break;
    return it;
}

static void expired_drop(struct expired_records *all, struct expired *it)
{
    table_remove(&all->by_id, it->hash, it);
    TAILQ_REMOVE(&it->list->by_age, it, by_age);
    it->list->bytes -= it->record->len;
    blob_release(it->record);
    mem_free(it);
}

void expired_keep(struct gossip *g, const struct blob *blob)
{
    struct expired_records *all = &g->registry->expired;
    struct record record;
    statement_record_of(blob, &record);
    bool is_plain = !record_has_client_token(&record) && !record.peer.placement.is_connected &&
                    !health_is_node_managed(&record);
    if (!record.peer.uses_ticket && !is_plain)
        return;
    struct expired_list *list = record.peer.uses_ticket ? &all->with_ticket : &all->plain;
    if (list->bytes == 0)
        TAILQ_INIT(&list->by_age);
    struct expired *it = mem_alloc(sizeof *it);
    it->list = list;
    it->record = blob_new(blob_span(blob)); /* a reference could hold a whole slab of the pool */
    it->hash = hash_short(record.peer.peer_id.data, record.peer.peer_id.len, g->registry->hash_key);
    it->until_ms = g->now.mono_ms + EXPIRED_KEEP_MS;
    table_add(&all->by_id, it->hash, it);
    TAILQ_INSERT_TAIL(&list->by_age, it, by_age);
    list->bytes += blob->len;
    while (list->bytes > EXPIRED_MAX_BYTES ||
           TAILQ_FIRST(&list->by_age)->until_ms <= g->now.mono_ms)
        expired_drop(all, TAILQ_FIRST(&list->by_age));
}

void expired_on_winner(struct gossip *g, const struct entry *winner)
{
    struct expired_records *all = &g->registry->expired;
    struct expired *it =
        all->by_id.count > 0 ? expired_get(g->registry, entry_peer_id(winner)) : NULL;
    if (it == NULL)
        return;
    uint64_t stamp = seq_stamp(entry_order(winner).seq);
    uint64_t kept = seq_stamp(statement_order_of(blob_span(it->record)).seq);
    if (winner->is_shown || stamp > kept ||
        (stamp == kept && conflict_is_deregistered(g, entry_peer(g, winner))))
        expired_drop(all, it);
}

struct blob *expired_find(const struct gossip *g, struct span peer_id)
{
    const struct expired *it = expired_get(g->registry, peer_id);
    return it != NULL && g->now.mono_ms < it->until_ms ? it->record : NULL;
}

void expired_free(struct gossip *g)
{
    struct expired_records *all = &g->registry->expired;
    while (all->with_ticket.bytes > 0)
        expired_drop(all, TAILQ_FIRST(&all->with_ticket.by_age));
    while (all->plain.bytes > 0)
        expired_drop(all, TAILQ_FIRST(&all->plain.by_age));
    table_free(&all->by_id);
}
