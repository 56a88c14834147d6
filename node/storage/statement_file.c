// SPDX-License-Identifier: Apache-2.0
/* statement_file.c - a journal of statements from anywhere in the cluster, each needed for a while
 */
#include "node/storage/statement_file.h"

#include <errno.h>
#include <stdatomic.h>
#include <unistd.h>

#include "base/large_block.h"
#include "crypto/hash.h"
#include "node/storage/limits.h"
#include "node/storage/statement_index.h"
#include "node/system/clock.h"
#include "node/system/log.h"

/* The file is compacted after this many new records at the earliest. */
#define COMPACT_COUNT_MIN 1024
/* A burst goes to the journal in pieces of this size, which stay in the CPU's cache. */
#define WAITING_MAX_BYTES (120u << 10)

struct statement_file {
    const struct journal_type *type;
    struct journal *journal;
    uint64_t cluster;
    struct key_tags keys;
    struct key_tags next_keys; /* replace them at statement_file_confirm_keys, unless empty */
    uint8_t flags;             /* of the next checkpoint */
    bool has_earlier_runs;     /* with enough copies to compact them away as soon as possible */
    bool has_checkpoint;       /* this run has written one */
    /* Payloads, each preceded by its length. The journal syncs the disk for whatever it is given,
     * so they are collected here until the timer fires. */
    struct buffer waiting;
    struct buffer set_aside; /* journal records of deletions that were saved under other keys */
    struct loop_timer timer;
    atomic_size_t kept_count; /* records that the last compaction kept; set by its thread */
    size_t added_count;       /* records since then */
    size_t peer_count;
    uint64_t mark; /* the journal's number for the last record, or UINT64_MAX if it was lost */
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
    struct statement_file *file = (struct statement_file *)(uintptr_t)context;

    (void)statement_index_scan(file->type, content, file->cluster, &(struct key_tags){0}, keep_part,
                               parts);
    file->kept_count = parts->len / sizeof(struct journal_part);
}

static void compact(const void *file, struct span content, struct buffer *out)
{
    struct buffer list;

    buffer_init(&list, SIZE_MAX);
    list_needed(file, content, &list);
    const struct journal_part *parts = (const void *)list.data;
    for (size_t i = 0; i < list.len / sizeof *parts; i++)
        buffer_add(out, content.data + parts[i].at, parts[i].end - parts[i].at);
    large_block_free(list.data);
}

static const struct journal_type file_types[] = {
    [FILE_OF_DELETIONS] = {.name = "deletions",
                           .is_mapped = true,
                           .unwritten_max_bytes = JOURNAL_UNWRITTEN_SMALL_BYTES,
                           .shorten = compact,
                           .sift = list_needed},
    [FILE_OF_ORPHANS] = {.name = "orphans",
                         .is_mapped = true,
                         .unwritten_max_bytes = JOURNAL_UNWRITTEN_MAX_BYTES,
                         .shorten = compact,
                         .sift = list_needed},
};

/* Compacts the file once it has doubled, unless the registry has grown with it. */
static void compact_if_due(struct statement_file *file)
{
    bool has_doubled = file->added_count >= file->kept_count + COMPACT_COUNT_MIN &&
                       file->kept_count + file->added_count >= 2 * file->peer_count;

    if (file->has_earlier_runs && (file->flags & CHECKPOINT_CONVERGED) != 0)
        file->has_earlier_runs = false;
    else if (!has_doubled)
        return;
    journal_shorten(file->journal);
    file->added_count = 0;
}

/* --- Writing --- */

static void checkpoint_write(struct statement_file *file)
{
    uint8_t payload[STATEMENT_HEADER_BYTES + CHECKPOINT_HEAD_BYTES + sizeof file->keys.bytes] = {0};
    uint8_t *content = payload + STATEMENT_HEADER_BYTES;

    number_to_bytes(PAYLOAD_CHECKPOINT, payload);
    number_to_bytes(file->cluster, payload + NUMBER_BYTES);
    content[0] = file->flags;
    number_to_bytes(clock_wall_ms(), content + 1);
    memcpy(content + CHECKPOINT_HEAD_BYTES, file->keys.bytes, file->keys.len);
    journal_add_unsynced(
        file->journal,
        span_of(payload, STATEMENT_HEADER_BYTES + CHECKPOINT_HEAD_BYTES + file->keys.len));
    file->flags &= CHECKPOINT_CONVERGED;
    file->has_checkpoint = true;
    file->added_count++;
}

static void waiting_write(struct statement_file *file,
                          uint64_t (*add)(struct journal *, struct span))
{
    uint64_t lost = 0, repeated;

    for (size_t at = 0; at < file->waiting.len; file->added_count++) {
        size_t len = (size_t)number_from_bytes(buffer_span(&file->waiting).data + at);

        file->mark = add(file->journal, span_of(file->waiting.data + at + NUMBER_BYTES, len));
        lost += file->mark == 0;
        at += NUMBER_BYTES + len;
    }
    buffer_clear(&file->waiting);
    if (lost > 0)
        file->mark = UINT64_MAX;
    if (lost > 0 && log_limit_pass(&file->losses, clock_mono_ms(), &repeated))
        log_say(LOG_LEVEL_WARNING, "store.statements_lost",
                "the disk is full or too slow to save all deletions or orphans; if all nodes "
                "restart now, deleted peers may return, or orphans be lost",
                log_text("file", file->type->name), log_number("statements", lost));
}

static void flush(void *context)
{
    struct statement_file *file = context;
    bool has_copies = file->type == &file_types[FILE_OF_ORPHANS];

    journal_cork(file->journal, file->waiting.len > 0);
    if (file->waiting.len > 0 && (has_copies || !file->has_checkpoint))
        checkpoint_write(file);
    waiting_write(file, journal_add);
    journal_cork(file->journal, false);
    buffer_free(&file->waiting);
    if (!has_copies) /* otherwise, wait for the current number of peers */
        compact_if_due(file);
}

static void payload_add(struct statement_file *file, uint64_t until_wall_ms, struct span content)
{
    if (file->waiting.len > WAITING_MAX_BYTES && file->has_checkpoint &&
        file->type == &file_types[FILE_OF_ORPHANS]) {
        journal_cork(file->journal, true);
        waiting_write(file, journal_add_unsynced); /* they are synced with this payload */
        journal_cork(file->journal, false);
    }
    uint8_t *front =
        (uint8_t *)buffer_extend(&file->waiting, NUMBER_BYTES + STATEMENT_HEADER_BYTES);
    uint8_t *payload = front + NUMBER_BYTES;

    number_to_bytes(STATEMENT_HEADER_BYTES + content.len, front);
    number_to_bytes(until_wall_ms, payload);
    number_to_bytes(file->cluster, payload + NUMBER_BYTES);
    buffer_add_span(&file->waiting, content);
    if (!loop_timer_is_running(&file->timer))
        loop_timer_start(&file->timer, STORE_DELAY_MS);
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
    return file != NULL && (file->has_checkpoint || file->kept_count > 0 || file->waiting.len > 0);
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
    if (is_in_use(file))
        checkpoint_write(file);
}

void statement_file_checkpoint(struct statement_file *file, bool is_converged, size_t peer_count)
{
    if (!is_in_use(file) || journal_progress(file->journal).is_failing)
        return;
    flush(file);
    if (peer_count > 0)
        checkpoint_write(file);
    file->peer_count = peer_count;
    compact_if_due(file);
    /* Takes effect with the next checkpoint, when the restored leases are in the snapshot. */
    file->flags |= is_converged ? CHECKPOINT_CONVERGED : 0;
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

    loader->file->kept_count++;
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
    else if (loader->file->type == &file_types[FILE_OF_DELETIONS])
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

    errno = 0;
    loader->content = journal_map(type, dir);
    int error = loader->content.len == 0 && errno != ENOENT ? errno : 0;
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

struct statement_file *statement_file_open(int dir, enum statement_file_kind kind,
                                           const char *cluster, const struct seal_keyring *ring,
                                           struct loop *loop, statement_restore *restore,
                                           void *context)
{
    struct statement_file *file = mem_alloc(sizeof *file);
    struct loader loader = {.file = file, .ring = ring, .restore = restore, .context = context};
    struct hash name;

    hash_of("deletions", cluster, strlen(cluster), &name);
    file->cluster = number_from_bytes(name.bytes);
    file->type = &file_types[kind];
    file->flags = kind == FILE_OF_ORPHANS ? CHECKPOINT_NEW_RUN : 0;
    buffer_init(&file->waiting, SIZE_MAX);
    buffer_init(&file->set_aside, SIZE_MAX);
    loop_timer_init(&file->timer, loop, flush, file);
    struct journal_report report = load(&loader, dir);
    file->journal = journal_open(file->type, dir, &report, file, loop);
    statement_file_set_keys(file, ring);
    file->has_earlier_runs = kind == FILE_OF_ORPHANS && file->kept_count > COMPACT_COUNT_MIN;
    if (report.count > 2 * file->kept_count && !file->has_earlier_runs)
        journal_shorten(file->journal);
    return file;
}

void statement_file_close(struct statement_file *file)
{
    if (file == NULL)
        return;
    loop_timer_stop(&file->timer);
    flush(file);
    journal_close(file->journal, JOURNAL_CLOSE_MS);
    buffer_free(&file->waiting);
    buffer_free(&file->set_aside);
    mem_free(file);
}

/* --- Waiting for the disk --- */

uint64_t statement_file_hurry(struct statement_file *file)
{
    flush(file);
    return file->mark;
}

enum save_state statement_file_state(struct statement_file *file, uint64_t mark)
{
    struct journal_progress progress = journal_progress(file->journal);

    if (progress.written >= mark)
        return SAVE_DONE;
    return progress.is_failing || mark == UINT64_MAX ? SAVE_FAILED : SAVE_PENDING;
}

void statement_file_report_to(struct statement_file *file, struct loop_wake *progress)
{
    journal_report_to(file->journal, progress);
}
