// SPDX-License-Identifier: Apache-2.0
/* statement_file.c - a journal of statements from anywhere in the cluster, each needed for a while
 */
#include "node/storage/statement_file.h"

#include <assert.h>
#include <errno.h>
#include <unistd.h>

#include "base/mem.h"
#include "crypto/hash.h"
#include "node/storage/journal_map.h"
#include "node/storage/limits.h"
#include "node/storage/statement_index.h"
#include "node/system/clock.h"
#include "node/system/log.h"

struct statement_file {
    const struct journal_type *type;
    struct journal *journal;
    uint64_t cluster;
    struct key_tags keys;
    struct key_tags next_keys; /* replace them at statement_file_confirm_keys, unless empty */
    uint8_t flags;             /* of the next checkpoint */
    bool has_checkpoint;       /* this run has written one */
    struct buffer set_aside;   /* journal records of deletions that were saved under other keys */
    struct loop_timer timer;   /* runs while there are records to flush */
    size_t loaded_bytes;       /* of the records that the earlier runs have left */
    uint64_t stopped_wall_ms;  /* of the earliest of those runs */
    uint64_t mark; /* number of the last record, or SAVE_LOST if one of its batch was lost */
    struct log_limit losses;
};

/* --- Compacting --- */

static void keep_part(void *parts, struct journal_part part, uint64_t stopped_wall_ms)
{
    (void)stopped_wall_ms;
    buffer_add(parts, &part, sizeof part);
}

static void list_needed(const void *context, struct span content, struct buffer *parts)
{
    const struct statement_file *file = context;

    (void)statement_index_scan(file->type, content, file->cluster, &(struct key_tags){0}, keep_part,
                               parts);
}

static const struct journal_type file_types[] = {
    [SAVE_DELETIONS] = {.name = "deletions",
                        .unwritten_max_bytes = JOURNAL_UNWRITTEN_SMALL_BYTES,
                        .sift = list_needed},
    [SAVE_ORPHANS] = {.name = "orphans",
                      .unwritten_max_bytes = JOURNAL_UNWRITTEN_MAX_BYTES,
                      .sift = list_needed},
};

void statement_file_compact_if_due(struct statement_file *file, size_t live_bytes)
{
    bool needs_earlier_runs =
        file->type == &file_types[SAVE_ORPHANS] && (file->flags & CHECKPOINT_CONVERGED) == 0;

    journal_shorten_if_due(file->journal,
                           live_bytes + (needs_earlier_runs ? file->loaded_bytes : 0));
}

/* --- Writing --- */

static uint64_t payload_defer(struct statement_file *file, uint64_t until_wall_ms,
                              struct span content)
{
    uint8_t payload[STATEMENT_HEADER_BYTES + RECORD_MAX_BYTES];

    assert(content.len <= RECORD_MAX_BYTES);
    number_to_bytes(until_wall_ms, payload);
    number_to_bytes(file->cluster, payload + NUMBER_BYTES);
    memcpy(payload + STATEMENT_HEADER_BYTES, content.data, content.len);
    return journal_defer(file->journal, span_of(payload, STATEMENT_HEADER_BYTES + content.len));
}

static void checkpoint_defer(struct statement_file *file)
{
    uint8_t content[CHECKPOINT_HEAD_BYTES + sizeof file->keys.bytes] = {file->flags};

    number_to_bytes(clock_wall_ms(), content + 1);
    memcpy(content + CHECKPOINT_HEAD_BYTES, file->keys.bytes, file->keys.len);
    (void)payload_defer(file, PAYLOAD_CHECKPOINT,
                        span_of(content, CHECKPOINT_HEAD_BYTES + file->keys.len));
    file->flags &= CHECKPOINT_CONVERGED;
    file->has_checkpoint = true;
}

static void on_timer(void *context)
{
    const struct statement_file *file = context;

    journal_flush(file->journal, true);
}

void statement_file_flush(struct statement_file *file)
{
    if (!loop_timer_is_running(&file->timer))
        return;
    loop_timer_stop(&file->timer);
    on_timer(file);
}

static void payload_add(struct statement_file *file, uint64_t until_wall_ms, struct span content)
{
    uint64_t repeated;

    if (!loop_timer_is_running(&file->timer)) {
        loop_timer_start(&file->timer, SAVE_DELAY_MS);
        file->mark = 0;
        if (file->type == &file_types[SAVE_ORPHANS] || !file->has_checkpoint)
            checkpoint_defer(file);
    }
    uint64_t number = payload_defer(file, until_wall_ms, content);
    file->mark = number == 0 || file->mark == SAVE_LOST ? SAVE_LOST : number;
    if (number == 0 && log_limit_pass(&file->losses, clock_mono_ms(), &repeated))
        log_say(LOG_LEVEL_WARNING, "store.statements_lost",
                "the disk is full or too slow to save all deletions or orphans; if all nodes "
                "restart now, deleted peers may return, or orphans be lost",
                log_text("file", file->type->name), log_number("statements", repeated + 1));
}

void statement_file_add(struct statement_file *file, const struct blob *statement,
                        uint64_t until_wall_ms)
{
    if (file != NULL)
        payload_add(file, until_wall_ms, blob_span(statement));
}

/* A node that has never saved a statement needs neither the file nor its thread. */
static bool is_in_use(const struct statement_file *file)
{
    return file != NULL && (file->has_checkpoint || file->loaded_bytes > 0);
}

void statement_file_begin(struct statement_file *file)
{
    if (file != NULL && !is_in_use(file))
        checkpoint_defer(file);
}

void statement_file_end(struct statement_file *file, struct span peer_id)
{
    if (is_in_use(file))
        payload_add(file, PAYLOAD_END, peer_id);
}

/* Each step of a key rotation keeps one of the keys. The files of release 1.5.0 name none. */
static bool is_same_cluster(const struct key_tags *keys, const struct seal_keyring *ring)
{
    for (size_t at = 0; at < keys->len; at += SEAL_TAG_BYTES)
        for (size_t i = 0; i < ring->count; i++)
            if (memcmp(keys->bytes + at, ring->keys[i].tag, SEAL_TAG_BYTES) == 0)
                return true;
    return keys->len == 0;
}

void statement_file_set_keys(struct statement_file *file, const struct seal_keyring *ring)
{
    if (file == NULL)
        return;
    file->next_keys.len = ring->count * SEAL_TAG_BYTES;
    for (size_t i = 0; i < ring->count; i++)
        memcpy(file->next_keys.bytes + i * SEAL_TAG_BYTES, ring->keys[i].tag, SEAL_TAG_BYTES);
    if (is_same_cluster(&file->keys, ring))
        statement_file_confirm_keys(file);
}

void statement_file_confirm_keys(struct statement_file *file)
{
    if (file == NULL || file->next_keys.len == 0)
        return;
    file->keys = file->next_keys;
    file->next_keys.len = 0;
    statement_file_checkpoint(file, false, true);
}

void statement_file_checkpoint(struct statement_file *file, bool is_converged, bool must_sync)
{
    if (!is_in_use(file) || (!must_sync && journal_progress(file->journal).is_failing))
        return;
    file->flags |= is_converged ? CHECKPOINT_CONVERGED : 0;
    checkpoint_defer(file);
    journal_flush(file->journal, must_sync);
}

/* --- Opening and closing --- */

struct loader {
    struct statement_file *file;
    struct span content;
    const struct seal_keyring *ring;
    struct key_tags saved_keys;
    uint64_t stopped_wall_ms;
    statement_restore *restore;
    void *context;
};

static bool load_record(void *context, const struct journal_record *record)
{
    const struct loader *loader = context;
    const uint8_t *payload = record->payload.data;

    if (loader->file->stopped_wall_ms == 0)
        loader->file->stopped_wall_ms = loader->stopped_wall_ms;
    loader->file->loaded_bytes += record->end - record->at;
    if (number_from_bytes(payload + NUMBER_BYTES) == loader->file->cluster &&
        number_from_bytes(payload) != PAYLOAD_CHECKPOINT)
        loader->restore(
            loader->context,
            span_of(payload + STATEMENT_HEADER_BYTES, record->payload.len - STATEMENT_HEADER_BYTES),
            number_from_bytes(payload), loader->stopped_wall_ms);
    return true;
}

static void load_part(void *context, struct journal_part part, uint64_t stopped_wall_ms)
{
    struct loader *loader = context;

    loader->stopped_wall_ms = stopped_wall_ms;
    if (is_same_cluster(&loader->saved_keys, loader->ring))
        (void)journal_parse(loader->file->type,
                            span_of(loader->content.data + part.at, part.end - part.at),
                            load_record, loader);
    else if (loader->file->type == &file_types[SAVE_DELETIONS])
        buffer_add(&loader->file->set_aside, loader->content.data + part.at, part.end - part.at);
}

void statement_file_settle(struct statement_file *file, statement_restore *restore, void *context)
{
    struct loader loader = {.file = file, .restore = restore, .context = context};

    if (restore != NULL && file->set_aside.len > 0)
        (void)journal_parse(file->type, buffer_span(&file->set_aside), load_record, &loader);
    buffer_free(&file->set_aside);
    buffer_init(&file->set_aside, SIZE_MAX);
}

static struct journal_report load(struct loader *loader, int dir)
{
    const struct journal_type *type = loader->file->type;

    loader->content = journal_map(dir, type->name, SIZE_MAX, (struct span){0});
    int error = errno;
    struct journal_report report = statement_index_scan(
        type, loader->content, loader->file->cluster, &loader->saved_keys, load_part, loader);
    journal_unmap(loader->content);
    report.error = error;
    if (!is_same_cluster(&loader->saved_keys, loader->ring) && unlinkat(dir, type->name, 0) == 0)
        log_say(LOG_LEVEL_INFO, "store.other_cluster",
                "discarded this file, because it is from a cluster with other keys",
                log_text("file", type->name));
    return report;
}

struct statement_file *statement_file_open(int dir, enum save_file kind, const char *cluster,
                                           const struct seal_keyring *ring, struct loop *loop,
                                           statement_restore *restore, void *context)
{
    struct statement_file *file = mem_alloc(sizeof *file);
    struct loader loader = {.file = file, .ring = ring, .restore = restore, .context = context};
    struct hash name;

    hash_of("deletions", cluster, strlen(cluster), &name);
    file->cluster = number_from_bytes(name.bytes);
    file->type = &file_types[kind];
    file->flags = kind == SAVE_ORPHANS ? CHECKPOINT_NEW_RUN : 0;
    buffer_init(&file->set_aside, SIZE_MAX);
    loop_timer_init(&file->timer, loop, on_timer, file);
    struct journal_report report = load(&loader, dir);
    file->journal = journal_open(file->type, dir, &report, file, loop);
    statement_file_set_keys(file, ring);
    return file;
}

uint64_t statement_file_stopped_wall_ms(const struct statement_file *file)
{
    return file->stopped_wall_ms;
}

void statement_file_close(struct statement_file *file)
{
    if (file == NULL)
        return;
    loop_timer_stop(&file->timer);
    if (file->has_checkpoint)
        journal_flush(file->journal, true);
    journal_close(file->journal, JOURNAL_CLOSE_MS);
    buffer_free(&file->set_aside);
    mem_free(file);
}

/* --- Waiting for the disk --- */

struct save_progress statement_file_progress(struct statement_file *file)
{
    struct journal_progress progress = journal_progress(file->journal);

    return (struct save_progress){.queued = file->mark,
                                  .written = progress.written,
                                  .synced = progress.synced,
                                  .is_failing = progress.is_failing};
}

void statement_file_report_to(struct statement_file *file, struct loop_wake *progress)
{
    journal_report_to(file->journal, progress);
}
