// SPDX-License-Identifier: Apache-2.0
/* watch_filter.c - decides which changes to send to a client of /v1/watch */
#include "node/cluster/view/watch_filter.h"

#include <string.h>

#include "base/mem.h"
#include "node/cluster/view/selection.h"

/* --- Data of a record --- */

struct watch_facts *watch_facts_new(const struct view_peer *peer)
{
    struct blob *record = peer->record;
    struct record read;

    if (!statement_read_record(blob_span(record), &read))
        return NULL;
    size_t bytes = read.peer.archetype_count * sizeof read.peer.archetypes[0];
    struct watch_facts *facts = mem_alloc(sizeof *facts + bytes);
    facts->record = blob_retain(record);
    facts->peer_id = read.peer.peer_id;
    facts->metadata = read.peer.metadata;
    facts->health = health_of_record(&read);
    struct reputation reputation = reputation_of_record(&read);
    facts->score = reputation_score(&reputation);
    facts->archetype_count = read.peer.archetype_count;
    memcpy(facts->archetypes, read.peer.archetypes, bytes);
    facts->is_unlisted = peer->is_unlisted;
    facts->is_visitor = peer->is_visitor;
    facts->is_hidden = peer->is_hidden;
    return facts;
}

void watch_facts_free(struct watch_facts *facts)
{
    if (facts == NULL)
        return;
    blob_release(facts->record);
    mem_free(facts);
}

size_t watch_facts_bytes(const struct watch_facts *facts)
{
    return facts == NULL ? 0
                         : sizeof *facts + facts->archetype_count * sizeof facts->archetypes[0] +
                               sizeof *facts->record + facts->record->len;
}

bool watch_is_restamped(const struct blob *before, const struct blob *after)
{
    struct record a, b;

    statement_record_of(before, &a);
    statement_record_of(after, &b);
    return a.home == b.home && a.epoch == b.epoch && a.registered_at_ms == b.registered_at_ms &&
           a.peer.is_visitor == b.peer.is_visitor && a.has_token == b.has_token &&
           peer_description_is_same(&a.peer, &b.peer) && a.peer.weight == b.peer.weight &&
           span_equal(a.weight_reason, b.weight_reason) &&
           span_equal(statement_observed(&a), statement_observed(&b));
}

/* --- Filters --- */

static size_t facts_bytes(const struct span *texts, size_t count)
{
    size_t bytes = 0;

    for (size_t i = 0; i < count; i++)
        bytes += texts[i].len;
    return bytes;
}

static void facts_keep_text(struct span *texts, size_t count, char **room)
{
    for (size_t i = 0; i < count; i++) {
        memcpy(*room, texts[i].data, texts[i].len);
        texts[i].data = (const uint8_t *)*room;
        *room += texts[i].len;
    }
}

/* Adds a string to the hash. `kind` is the type of its condition, so that the same string hashes
 * differently in different conditions. */
static void conditions_hash_add(uint64_t *hash, uint64_t kind, struct span text,
                                const uint8_t key[HASH_SHORT_KEY_BYTES])
{
    uint64_t parts[3] = {*hash, kind, hash_short(text.data, text.len, key)};

    *hash = hash_short(parts, sizeof parts, key);
}

static uint64_t conditions_hash(const struct peer_query *query,
                                const uint8_t key[HASH_SHORT_KEY_BYTES])
{
    uint64_t hash = 0;

    for (size_t i = 0; i < query->archetype_count; i++)
        conditions_hash_add(&hash, 1, query->archetypes[i], key);
    for (size_t i = 0; i < query->meta_count; i++) {
        conditions_hash_add(&hash, 2, query->meta[i].key, key);
        conditions_hash_add(&hash, 3, query->meta[i].value, key);
    }
    if (query->health != 0)
        conditions_hash_add(&hash, 4, span_of(&query->health, sizeof query->health), key);
    if (query->min_score != 0)
        conditions_hash_add(&hash, 5, span_of(&query->min_score, sizeof query->min_score), key);
    if (query->audience != AUDIENCE_OPERATOR)
        conditions_hash_add(&hash, 6, span_of(&query->audience, sizeof query->audience), key);
    return hash;
}

struct watch_filter *watch_filter_new(const struct peer_query *query,
                                      const uint8_t hash_key[HASH_SHORT_KEY_BYTES])
{
    size_t bytes = facts_bytes(query->archetypes, query->archetype_count) +
                   facts_bytes(query->excludes, query->exclude_count);

    if (query->archetype_count + query->exclude_count + query->meta_count == 0 &&
        query->health == 0 && query->min_score == 0 && !query->is_serving &&
        query->audience == AUDIENCE_OPERATOR)
        return NULL;
    for (size_t i = 0; i < query->meta_count; i++)
        bytes += query->meta[i].key.len + query->meta[i].value.len;
    struct watch_filter *filter = mem_alloc(sizeof *filter + bytes);
    struct peer_query *kept = &filter->query;
    char *room = (char *)(filter + 1);
    *kept = *query;
    filter->hash = conditions_hash(query, hash_key);
    facts_keep_text(kept->archetypes, kept->archetype_count, &room);
    facts_keep_text(kept->excludes, kept->exclude_count, &room);
    for (size_t i = 0; i < kept->meta_count; i++) {
        facts_keep_text(&kept->meta[i].key, 1, &room);
        facts_keep_text(&kept->meta[i].value, 1, &room);
    }
    return filter;
}

bool watch_filter_excludes(const struct watch_filter *filter, const struct watch_facts *facts)
{
    return filter != NULL && selection_text_is_in(filter->query.excludes,
                                                  filter->query.exclude_count, facts->peer_id);
}

bool watch_filter_passes(const struct watch_filter *filter, const struct watch_facts *facts)
{
    if (facts->is_unlisted && (filter == NULL || filter->query.archetype_count == 0))
        return false;
    if (filter == NULL)
        return true;
    const struct peer_query *query = &filter->query;
    if (!selection_audience_sees(query->audience, facts->is_visitor, facts->is_hidden,
                                 facts->peer_id))
        return false;
    if (query->health != 0 && (query->health >> facts->health & 1) == 0)
        return false;
    if (facts->score < query->min_score)
        return false;
    for (size_t i = 0; i < query->archetype_count; i++)
        if (!selection_text_is_in(facts->archetypes, facts->archetype_count, query->archetypes[i]))
            return false;
    return selection_metadata_has(facts->metadata, query->meta, query->meta_count);
}
