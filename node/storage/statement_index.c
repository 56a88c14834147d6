// SPDX-License-Identifier: Apache-2.0
/* statement_index.c - finds the records of a statement file that are still needed */
#include "node/storage/statement_index.h"

#include "base/large_block.h"
#include "base/refs.h"
#include "crypto/hash.h"
#include "crypto/key.h"
#include "gossip/saving.h"
#include "gossip/wire/health_data.h"
#include "gossip/wire/statement.h"
#include "node/system/clock.h"

struct indexed {
    struct journal_part part;
    /* A hash of the peer, cluster and run, with a random key. For the checkpoint that begins a run,
     * the time of the run's last checkpoint. */
    uint64_t value;
    bool is_needed, begins_run;
};

struct statement_index {
    struct buffer all; /* array of struct indexed */
    struct refs by_hash;
    struct buffer runs; /* array of uint32_t: the earlier values of `run` */
    /* Positions in `all`, counted from 1. `first` begins the last run that has converged. */
    uint32_t count, first, run, checkpoint;
    uint64_t cluster, now_wall_ms;
    struct key_tags *keys;
    uint8_t hash_key[HASH_SHORT_KEY_BYTES];
};

static struct indexed *indexed_at(const struct statement_index *index, uint32_t position)
{
    return (struct indexed *)(void *)index->all.data + position - 1;
}

/* Each run needs only its first and last checkpoint. */
static bool add_checkpoint(struct statement_index *index, struct indexed *item, struct span content)
{
    if (content.len < CHECKPOINT_HEAD_BYTES ||
        content.len > CHECKPOINT_HEAD_BYTES + sizeof index->keys->bytes)
        return false;
    item->is_needed = true;
    item->begins_run = (content.data[0] & CHECKPOINT_NEW_RUN) != 0;
    if (item->begins_run) {
        buffer_add(&index->runs, &index->run, sizeof index->run);
        index->run = index->count;
    } else if (index->checkpoint != index->run) {
        indexed_at(index, index->checkpoint)->is_needed = false;
    }
    index->checkpoint = index->count;
    index->keys->len = content.len - CHECKPOINT_HEAD_BYTES;
    memcpy(index->keys->bytes, content.data + CHECKPOINT_HEAD_BYTES, index->keys->len);
    if (index->run == 0)
        return true;
    indexed_at(index, index->run)->value = number_from_bytes(content.data + 1);
    if ((content.data[0] & CHECKPOINT_CONVERGED) != 0)
        index->first = index->run;
    return true;
}

/* Drops the peer's item from this run, and returns the hash of both. */
static uint64_t drop_peer(struct statement_index *index, struct span peer_id, uint64_t cluster,
                          uint32_t run)
{
    uint64_t hash = hash_short(peer_id.data, peer_id.len, index->hash_key) + cluster + run;
    size_t cursor = 0;
    uint32_t earlier;

    do
        earlier = refs_next(&index->by_hash, hash, &cursor);
    while (earlier != 0 && indexed_at(index, earlier)->value != hash);
    if (earlier != 0) {
        indexed_at(index, earlier)->is_needed = false;
        refs_remove(&index->by_hash, hash, earlier);
    }
    return hash;
}

static void drop_earlier_runs(struct statement_index *index, struct span peer_id)
{
    const uint32_t *runs = (const void *)index->runs.data;

    for (size_t i = 0; i < index->runs.len / sizeof *runs; i++)
        (void)drop_peer(index, peer_id, index->cluster, runs[i]);
}

/* Makes the last item the current one for this peer. */
static void replace_peer(struct statement_index *index, struct span peer_id, uint64_t cluster)
{
    uint64_t hash = drop_peer(index, peer_id, cluster, index->run);

    indexed_at(index, index->count)->value = hash;
    refs_add(&index->by_hash, hash, index->count);
}

static bool add_record(void *context, const struct journal_record *record)
{
    struct statement_index *index = context;
    struct span payload = record->payload;
    struct indexed blank = {.part = {record->at, record->end}};

    if (payload.len <= STATEMENT_HEADER_BYTES || record->kind != JOURNAL_RECORD)
        return false;
    uint64_t until_wall_ms = number_from_bytes(payload.data);
    uint64_t cluster = number_from_bytes(payload.data + NUMBER_BYTES);
    struct span content =
        span_of(payload.data + STATEMENT_HEADER_BYTES, payload.len - STATEMENT_HEADER_BYTES);
    if (until_wall_ms <= SAVE_REPLACED_COPY && cluster != index->cluster)
        return true;
    buffer_add(&index->all, &blank, sizeof blank);
    struct indexed *item = indexed_at(index, ++index->count);
    if (until_wall_ms == PAYLOAD_CHECKPOINT)
        return add_checkpoint(index, item, content);
    if (until_wall_ms == PAYLOAD_END) {
        replace_peer(index, content, cluster);
        return true;
    }
    struct record copy;
    bool is_copy = statement_read_record(content, &copy);
    if (!is_copy && !statement_read_deletion(content, &(struct deletion){0}))
        return false;
    replace_peer(index, statement_peer_id_of(content), cluster);
    if (until_wall_ms == SAVE_REPLACED_COPY)
        drop_earlier_runs(index, statement_peer_id_of(content));
    /* A check can revive an orphan at any age. Release 1.5.0 saved neither runs nor ends. */
    else
        item->is_needed = until_wall_ms == PAYLOAD_COPY || until_wall_ms > index->now_wall_ms ||
                          (is_copy && index->run != 0 && cluster == index->cluster &&
                           health_data_any_node_renews(&copy));
    return true;
}

struct journal_report statement_index_scan(const struct journal_type *type, struct span file,
                                           uint64_t cluster, struct key_tags *keys,
                                           statement_visit *visit, void *context)
{
    struct statement_index index = {
        .first = 1, .cluster = cluster, .now_wall_ms = clock_wall_ms(), .keys = keys};
    uint64_t stopped_wall_ms = 0;

    key_random(index.hash_key, sizeof index.hash_key);
    buffer_init(&index.all, SIZE_MAX);
    buffer_init(&index.runs, SIZE_MAX);
    struct journal_report report = journal_parse(type, file, add_record, &index);
    refs_free(&index.by_hash);
    buffer_free(&index.runs);
    for (uint32_t at = index.first; at <= index.count; at++) {
        const struct indexed *item = indexed_at(&index, at);

        if (item->begins_run)
            stopped_wall_ms = item->value;
        if (item->is_needed)
            visit(context, item->part, stopped_wall_ms);
    }
    large_block_free(index.all.data);
    return report;
}
