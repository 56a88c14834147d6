// SPDX-License-Identifier: Apache-2.0
/* statement_file.c - a journal of statements from anywhere in the cluster, each needed for a while
 */
#include "node/storage/statement_file.h"

#include "base/mem.h"
#include "crypto/hash.h"
#include "crypto/number.h"
#include "node/storage/journal.h"
#include "node/storage/limits.h"
#include "node/storage/store.h"
#include "node/system/clock.h"
#include "node/system/log.h"

#define HEADER_BYTES ((size_t)2 * NUMBER_BYTES)
/* The file is compacted after this many new statements at the earliest. */
#define COMPACT_COUNT_MIN 4096

struct statement_file {
    const struct journal_type *type;
    struct journal *journal;
    uint64_t cluster;
    /* Payloads, each preceded by its length. The journal syncs the disk for whatever it is given,
     * so they are collected here until the timer fires. */
    struct buffer waiting;
    struct loop_timer timer;
    /* Estimated number of records that the last compaction kept, and the number added since. */
    size_t kept_count, added_count;
    uint64_t compacted_ms;
    uint64_t mark; /* the journal's number for the last record, or UINT64_MAX if it was lost */
    struct log_limit losses;
    statement_restore *restore;
    void *context;
};

static bool is_statement_needed(struct span payload, uint64_t wall_ms)
{
    return payload.len > HEADER_BYTES && number_from_bytes(payload.data) > wall_ms;
}

static bool copy_if_needed(void *out, const struct journal_record *record)
{
    if (is_statement_needed(record->payload, clock_wall_ms()))
        journal_record_put(out, record->payload);
    return true;
}

static void compact(const void *type, struct span file, struct buffer *out)
{
    (void)journal_parse(type, file, copy_if_needed, out);
}

static const struct journal_type file_types[] = {
    [FILE_OF_DELETIONS] = {.name = "deletions",
                           .unwritten_max_bytes = JOURNAL_UNWRITTEN_SMALL_BYTES,
                           .shorten = compact},
    [FILE_OF_ORPHANS] = {.name = "orphans",
                         .unwritten_max_bytes = JOURNAL_UNWRITTEN_MAX_BYTES,
                         .shorten = compact},
};

static bool load(void *context, const struct journal_record *record)
{
    struct statement_file *file = context;
    struct span payload = record->payload;

    if (payload.len <= HEADER_BYTES || record->kind != JOURNAL_RECORD)
        return false;
    if (!is_statement_needed(payload, clock_wall_ms()) ||
        number_from_bytes(payload.data + NUMBER_BYTES) != file->cluster)
        return true;
    file->kept_count++;
    return file->restore(file->context,
                         span_of(payload.data + HEADER_BYTES, payload.len - HEADER_BYTES),
                         number_from_bytes(payload.data));
}

/* Compacts the file once it has doubled. No deletion expires sooner than DELETE_KEEP_MIN_MS, so
 * doing it more often would only copy the same records. */
static void compact_if_due(struct statement_file *file)
{
    if (file->added_count < file->kept_count + COMPACT_COUNT_MIN ||
        clock_mono_ms() - file->compacted_ms < DELETE_KEEP_MIN_MS)
        return;
    journal_shorten(file->journal);
    file->kept_count = file->added_count / 2;
    file->added_count = 0;
    file->compacted_ms = clock_mono_ms();
}

static void flush(void *context)
{
    struct statement_file *file = context;
    uint64_t lost = 0, repeated;

    for (size_t at = 0; at < file->waiting.len; file->added_count++) {
        size_t len = (size_t)number_from_bytes(buffer_span(&file->waiting).data + at);

        file->mark =
            journal_add(file->journal, span_of(file->waiting.data + at + NUMBER_BYTES, len));
        lost += file->mark == 0;
        at += NUMBER_BYTES + len;
    }
    buffer_free(&file->waiting);
    buffer_init(&file->waiting, SIZE_MAX);
    if (lost > 0)
        file->mark = UINT64_MAX;
    if (lost > 0 && log_limit_pass(&file->losses, clock_mono_ms(), &repeated))
        log_say(LOG_LEVEL_WARNING, "store.statements_lost",
                "the disk is full or too slow to save all deletions or orphans; if all nodes "
                "restart now, deleted peers may return, or orphans be lost",
                log_text("file", file->type->name), log_number("statements", lost));
    compact_if_due(file);
}

struct statement_file *statement_file_open(int dir, enum statement_file_kind kind,
                                           const char *cluster, struct loop *loop,
                                           statement_restore *restore, void *context)
{
    struct statement_file *file = mem_alloc(sizeof *file);
    struct hash name;

    hash_of("deletions", cluster, strlen(cluster), &name);
    file->cluster = number_from_bytes(name.bytes);
    file->type = &file_types[kind];
    file->restore = restore;
    file->context = context;
    file->compacted_ms = clock_mono_ms();
    buffer_init(&file->waiting, SIZE_MAX);
    loop_timer_init(&file->timer, loop, flush, file);
    struct journal_report report = journal_load(file->type, dir, load, file);
    file->journal = journal_open(file->type, dir, &report, file->type, loop);
    if (report.count > 2 * file->kept_count)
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
    mem_free(file);
}

void statement_file_add(struct statement_file *file, const struct blob *statement,
                        uint64_t until_wall_ms)
{
    if (file == NULL)
        return;
    uint8_t *front = (uint8_t *)buffer_extend(&file->waiting, NUMBER_BYTES + HEADER_BYTES);
    number_to_bytes(HEADER_BYTES + statement->len, front);
    number_to_bytes(until_wall_ms, front + NUMBER_BYTES);
    number_to_bytes(file->cluster, front + HEADER_BYTES);
    buffer_add_span(&file->waiting, blob_span(statement));
    if (!loop_timer_is_running(&file->timer))
        loop_timer_start(&file->timer, STORE_DELAY_MS);
}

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
