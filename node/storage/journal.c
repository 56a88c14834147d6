// SPDX-License-Identifier: Apache-2.0
/* journal.c - an append-only file of records, written by its own thread */
#include "node/storage/journal.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/large_block.h"
#include "node/storage/journal_map.h"
#include "node/storage/journal_rewrite.h"
#include "node/storage/journal_squeeze.h"
#include "node/storage/limits.h"
#include "node/system/counters.h"
#include "node/system/file.h"
#include "node/system/log.h"
#include "node/system/thread.h"

struct journal {
    const struct journal_type *type;
    const void *context;
    int dir;
    struct loop_wake wake, *progress_wake;
    pthread_t thread;
    bool has_thread;

    /* Only the journal's thread uses these fields. */
    int fd;         /* -1 until the first record is written */
    off_t cut_at;   /* where a failed write began that has not been undone yet, or -1 */
    bool must_sync; /* the records that are being written need a sync */
    bool may_gain;  /* there are new records since room was last made */
    struct log_limit failures;
    /* Rewriting a large file takes a while, so another thread does that while records are still
     * appended. It owns `rewrite` until is_rewrite_ready. */
    struct journal_rewrite rewrite;
    bool is_rewriting, has_rewrite_thread;
    pthread_t rewrite_thread;

    pthread_mutex_t mutex; /* protects all fields below; never held during I/O */
    pthread_cond_t changed;
    struct buffer queued; /* unwritten records */
    /* The same without the offers: what is tried again after a failure. To save memory, it is only
     * filled while there is an offer. */
    struct buffer kept;
    bool has_offers;
    uint64_t added, written;
    uint64_t last_kept, last_offer;      /* numbers of the latest records of each sort */
    uint64_t last_synced, shorten_after; /* the latest records before a sync, and a rewrite */
    struct journal_progress progress;
    bool must_shorten, is_shortening, must_stop, is_rewrite_ready;
    uint64_t stop_by_ms;
    /* Size of the file with the queued records, the owner's estimate of the live data, and how much
     * more than that the last rewrite has kept. */
    size_t bytes, live_bytes, excess_bytes;
};

/* --- Reading --- */

struct journal_report journal_parse(const struct journal_type *type, struct span file,
                                    journal_taker take, void *context)
{
    struct journal_report report = {.bytes = file.len};
    struct journal_reader reader;
    struct journal_record record;

    journal_reader_begin(&reader, file, type->lines);
    while (journal_reader_next(&reader, &record)) {
        journal_map_pass(file.data + record.at);
        report.count += record.kind != JOURNAL_DAMAGE;
        report.bare_count += record.kind == JOURNAL_BARE_LINE;
        if (record.kind != JOURNAL_DAMAGE && take(context, &record))
            continue;
        if (report.skipped_count++ == 0)
            report.first_skipped_at = record.at;
        report.skipped_bytes += record.end - record.at;
    }
    return report;
}

struct journal_report journal_load(const struct journal_type *type, int dir, journal_taker take,
                                   void *context)
{
    struct span file = journal_map(dir, type->name, SIZE_MAX, (struct span){0});
    int error = errno;
    struct journal_report report = journal_parse(type, file, take, context);

    journal_unmap(file);
    report.error = error;
    return report;
}

/* --- The file; only on the journal's thread, without the mutex --- */

static void file_close(struct journal *journal)
{
    if (journal->fd >= 0)
        close(journal->fd);
    journal->fd = -1;
}

/* Removes what a failed write has left. Otherwise a refused offer could be read after a restart. */
static bool undo_failed_write(struct journal *journal)
{
    if (journal->cut_at >= 0 &&
        (ftruncate(journal->fd, journal->cut_at) != 0 || fdatasync(journal->fd) != 0))
        return false;
    journal->cut_at = -1;
    return true;
}

/* Every file starts with an empty record. Text before the first header counts as bare lines, so
 * without it, one damaged byte would exempt the first payload from its checksum. */
static bool write_first_record(int fd)
{
    char room[JOURNAL_HEADER_BYTES + 1];
    struct buffer record;

    buffer_init_in(&record, room, sizeof room);
    journal_record_put(&record, span_of("", 0));
    return file_write_all(fd, record.data, record.len);
}

static bool append(struct journal *journal, struct span records)
{
    bool is_new = journal->fd < 0;

    if (records.len == 0 && is_new) /* a file is closed only after it has been synced */
        return true;
    if (is_new)
        journal->fd = file_open(journal->dir, journal->type->name, O_WRONLY | O_CREAT, 0600);
    /* Until the directory is synced, a power cut can lose a new file with all that it contains. */
    if (is_new && journal->fd >= 0 && fsync(journal->dir) != 0)
        file_close(journal);
    if (journal->fd < 0 || !undo_failed_write(journal))
        return false;
    off_t end = lseek(journal->fd, 0, SEEK_END);
    if ((end > 0 || (end == 0 && write_first_record(journal->fd))) &&
        file_write_all(journal->fd, records.data, records.len) &&
        (!journal->must_sync || fdatasync(journal->fd) == 0)) {
        journal->may_gain = true;
        return true;
    }
    int error = errno;
    journal->cut_at = end >= 0 && lseek(journal->fd, 0, SEEK_END) != end ? end : -1;
    if (!undo_failed_write(journal))
        log_say(LOG_LEVEL_WARNING, "journal.not_cut",
                "cannot remove a failed write from this file; trying again",
                log_text("file", journal->type->name), log_text("error", strerror(errno)));
    errno = error;
    return false;
}

static void *rewrite_run(void *context)
{
    struct journal *journal = context;

    journal_rewrite_run(&journal->rewrite, journal->context);
    pthread_mutex_lock(&journal->mutex);
    journal->is_rewrite_ready = true;
    pthread_cond_signal(&journal->changed);
    pthread_mutex_unlock(&journal->mutex);
    return NULL;
}

static void rewrite_begin(struct journal *journal)
{
    journal_rewrite_begin(&journal->rewrite, journal->type, journal->dir,
                          undo_failed_write(journal));
    journal->is_rewriting = true;
    journal->has_rewrite_thread =
        journal->rewrite.source_bytes > JOURNAL_QUICK_BYTES &&
        thread_start(&journal->rewrite_thread, "aurora-rewrite", rewrite_run, journal);
    if (!journal->has_rewrite_thread)
        (void)rewrite_run(journal);
}

static void rewrite_finish(struct journal *journal)
{
    if (journal->has_rewrite_thread)
        pthread_join(journal->rewrite_thread, NULL);
    if (journal_rewrite_finish(&journal->rewrite, undo_failed_write(journal)))
        file_close(journal);
    journal->is_rewriting = false;
}

/* Removes outdated records from the file in place, and from `kept`, the records that wait for room.
 * Those count as if they were in the file, because they are what makes others outdated. */
static bool squeeze_file(struct journal *journal, struct buffer *kept)
{
    struct span both = journal_map(journal->dir, journal->type->name, SIZE_MAX, buffer_span(kept));
    struct buffer list;
    size_t in_file = 0, needed_bytes = 0, waiting_bytes = 0;

    if (both.len == 0)
        return false;
    struct span file = span_of(both.data, both.len - kept->len);
    buffer_init(&list, SIZE_MAX);
    journal->type->sift(journal->context, both, &list);
    const struct journal_part *parts = (const void *)list.data;
    size_t count = list.len / sizeof *parts;
    for (; in_file < count && parts[in_file].end <= file.len; in_file++)
        needed_bytes += parts[in_file].end - parts[in_file].at;
    /* Unless the waiting records fit afterwards, a crash would lose both them and what they
     * replace. */
    for (size_t i = in_file; i < count; i++)
        waiting_bytes += parts[i].end - parts[i].at;
    bool can_shrink = file.len > needed_bytes + waiting_bytes + JOURNAL_HEADER_BYTES + 1 &&
                      journal_squeeze_gain(file, parts, in_file) >= waiting_bytes;
    bool is_done = !can_shrink || journal_squeeze(journal->fd, file, parts, in_file);
    if (is_done) {
        buffer_clear(kept);
        for (size_t i = in_file; i < count; i++)
            buffer_add(kept, both.data + parts[i].at, parts[i].end - parts[i].at);
    }
    journal->may_gain = false;
    large_block_free(list.data);
    journal_unmap(both);
    return can_shrink && is_done;
}

static uint64_t steady_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* Appends `queued`, if necessary after making room, which may remove records from `kept`. */
static bool save(struct journal *journal, struct span queued, struct buffer *kept)
{
    bool has_offers = queued.len > kept->len;
    uint64_t repeated;

    if (append(journal, queued))
        return true;
    int error = errno;
    if ((error == ENOSPC || error == EDQUOT || error == EFBIG) && journal->type->sift != NULL &&
        journal->may_gain && journal->fd >= 0 && journal->cut_at < 0 &&
        !journal->is_rewriting && /* it is reading the file */
        squeeze_file(journal, kept)) {
        if (append(journal, has_offers ? queued : buffer_span(kept)))
            return true;
        /* What `kept` replaces is gone, so write it now. By the next attempt, more records or
         * another file may need the room. */
        if (has_offers && append(journal, buffer_span(kept)))
            buffer_clear(kept);
    }
    counter_add(store_errors, 1);
    if (log_limit_pass(&journal->failures, steady_ms(), &repeated))
        log_say(LOG_LEVEL_WARNING, "journal.not_saved", "cannot write this file; trying again",
                log_text("file", journal->type->name),
                log_text("error", file_error_text(error, (char[FILE_ERROR_BYTES]){0})));
    return false;
}

/* --- The journal's thread; these functions hold the mutex, except during I/O --- */

/* After a failed write: drops all offers, and queues `kept` again, ahead of newer records. */
static void put_back(struct journal *journal, struct buffer *kept)
{
    journal->progress.has_dropped |= journal->last_offer > journal->written;
    journal->last_offer = 0;
    buffer_add_span(kept, buffer_span(journal->has_offers ? &journal->kept : &journal->queued));
    buffer_free(&journal->queued);
    buffer_clear(&journal->kept);
    journal->queued = *kept;
    journal->has_offers = false;
}

/* Waits before the next attempt. Making room in a large file takes a while, so the pause grows with
 * the time that the attempt took. */
static void pause_after_failure(struct journal *journal, uint64_t began_ms)
{
    uint64_t until_ms = steady_ms() + JOURNAL_RETRY_MS + 4 * (steady_ms() - began_ms);
    struct timespec until = {.tv_sec = (time_t)(until_ms / 1000),
                             .tv_nsec = (long)(until_ms % 1000) * 1000000};
    bool was_stopping = journal->must_stop;

    journal->progress.is_failing = true;
    loop_wake_send(&journal->wake);
    while (journal->must_stop == was_stopping && steady_ms() < until_ms)
        pthread_cond_timedwait(&journal->changed, &journal->mutex, &until);
    journal->progress.is_failing = false;
}

/* Writes all queued records. `tried` is the last record from journal_add in the previous call. */
static void write_queued(struct journal *journal, uint64_t *tried)
{
    struct buffer queued = journal->queued, without_offers = journal->kept;
    struct buffer *kept = journal->has_offers ? &without_offers : &queued;
    uint64_t last = journal->added, began_ms = steady_ms();

    journal->may_gain |= journal->last_kept > *tried;
    *tried = journal->last_kept;
    journal->must_sync = journal->last_synced > journal->written;
    buffer_init(&journal->queued, SIZE_MAX);
    buffer_init(&journal->kept, SIZE_MAX);
    journal->has_offers = false;
    pthread_mutex_unlock(&journal->mutex);
    bool is_done = save(journal, buffer_span(&queued), kept);
    buffer_free(kept == &queued ? &without_offers : &queued);
    pthread_mutex_lock(&journal->mutex);
    if (is_done) {
        large_block_free(kept->data);
        journal->written = last;
        journal->progress.synced = journal->must_sync ? last : journal->progress.synced;
        if (!journal->progress.has_dropped)
            journal->progress.written = last;
    } else {
        put_back(journal, kept);
        pause_after_failure(journal, began_ms);
    }
    if (journal->must_sync || !is_done) /* nobody waits for unsynced records */
        loop_wake_send(&journal->wake);
}

/* What a rewrite has kept beyond the live data counts too, or one would follow the other. */
static bool has_doubled(const struct journal *journal)
{
    return journal->bytes > COMPACTION_SLACK_BYTES &&
           journal->bytes >= 2 * (journal->live_bytes + journal->excess_bytes);
}

static void *journal_run(void *context)
{
    struct journal *journal = context;
    uint64_t tried = 0;

    pthread_mutex_lock(&journal->mutex);
    for (bool is_last = false; !is_last;) {
        /* Decided before the work, so that there is always one attempt after journal_close. */
        is_last = journal->must_stop && steady_ms() >= journal->stop_by_ms;
        bool may_shorten = journal->must_shorten && !journal->is_rewriting &&
                           journal->written >= journal->shorten_after;
        if (journal->is_rewrite_ready) {
            journal->is_rewrite_ready = false;
            pthread_mutex_unlock(&journal->mutex);
            rewrite_finish(journal);
            size_t kept = journal->rewrite.kept_bytes;
            pthread_mutex_lock(&journal->mutex);
            journal->bytes = journal->rewrite.bytes + journal->queued.len;
            journal->excess_bytes = kept > journal->live_bytes ? kept - journal->live_bytes : 0;
            journal->is_shortening = journal->must_shorten |= has_doubled(journal);
            journal->shorten_after = journal->added;
            is_last = false; /* the last attempt is for the queued records */
        } else if (journal->written < journal->added && (is_last || !may_shorten)) {
            write_queued(journal, &tried);
        } else if (may_shorten) {
            journal->must_shorten = false;
            pthread_mutex_unlock(&journal->mutex);
            rewrite_begin(journal);
            pthread_mutex_lock(&journal->mutex);
        } else if (journal->must_stop && !journal->is_rewriting) {
            break;
        } else {
            pthread_cond_wait(&journal->changed, &journal->mutex);
        }
    }
    pthread_mutex_unlock(&journal->mutex);
    if (journal->is_rewriting)
        rewrite_finish(journal);
    return NULL;
}

/* --- Called by the owner --- */

/* For most owners, the wake-up alone is enough, because they check journal_progress in each
 * iteration of their event loop. */
static void on_wake(void *context)
{
    struct journal *journal = context;

    if (journal->progress_wake != NULL)
        loop_wake_send(journal->progress_wake);
}

void journal_report_to(struct journal *journal, struct loop_wake *wake)
{
    journal->progress_wake = wake;
}

static void report_log(const char *name, const struct journal_report *report)
{
    if (report->error != 0)
        log_say(LOG_LEVEL_ERROR, "journal.not_read",
                "cannot read this file; the node is starting without its contents",
                log_text("file", name),
                log_text("error", file_error_text(report->error, (char[FILE_ERROR_BYTES]){0})));
    if (report->skipped_count > 0)
        log_say(LOG_LEVEL_WARNING, "journal.damaged",
                "skipped parts of this file that are incomplete, damaged or unknown",
                log_text("file", name), log_number("parts", report->skipped_count),
                log_number("bytes", report->skipped_bytes),
                log_number("first_offset", report->first_skipped_at));
}

struct journal *journal_open(const struct journal_type *type, int dir,
                             const struct journal_report *report, const void *context,
                             struct loop *loop)
{
    struct journal *journal = mem_alloc(sizeof *journal);
    pthread_condattr_t monotonic;

    journal->type = type;
    journal->context = context;
    journal->dir = dir;
    journal->fd = -1;
    journal->cut_at = -1;
    journal->may_gain = true;
    journal->bytes = report->bytes;
    buffer_init(&journal->queued, SIZE_MAX);
    buffer_init(&journal->kept, SIZE_MAX);
    pthread_mutex_init(&journal->mutex, NULL);
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&journal->changed, &monotonic);
    pthread_condattr_destroy(&monotonic);
    loop_wake_init(&journal->wake, loop, on_wake, journal);
    report_log(type->name, report);
    if (report->skipped_count > 0 || report->bare_count > 0)
        journal_shorten(journal);
    return journal;
}

/* Signals the thread that there is something to do. Starts it on the first call, because most nodes
 * never need it. */
static void journal_changed(struct journal *journal)
{
    if (!journal->has_thread)
        journal->has_thread =
            thread_start(&journal->thread, "aurora-journal", journal_run, journal);
    pthread_cond_signal(&journal->changed);
}

enum urgency { DEFERRED, UNSYNCED, SYNCED, OFFERED };

static uint64_t journal_queue(struct journal *journal, struct span payload, enum urgency urgency)
{
    bool is_offer = urgency == OFFERED;
    uint64_t number = 0;

    pthread_mutex_lock(&journal->mutex);
    size_t at = journal->queued.len;
    if (at + payload.len <= journal->type->unwritten_max_bytes &&
        !(is_offer && journal->progress.has_dropped)) {
        if (is_offer && !journal->has_offers)
            buffer_add_span(&journal->kept, buffer_span(&journal->queued));
        journal->has_offers |= is_offer;
        journal_record_put(&journal->queued, payload);
        if (!is_offer && journal->has_offers)
            buffer_add(&journal->kept, journal->queued.data + at, journal->queued.len - at);
        journal->bytes += journal->queued.len - at;
        number = ++journal->added;
        journal->last_synced = urgency >= SYNCED ? number : journal->last_synced;
        *(is_offer ? &journal->last_offer : &journal->last_kept) = number;
    }
    pthread_mutex_unlock(&journal->mutex);
    if (urgency != DEFERRED || at > JOURNAL_PIECE_BYTES)
        journal_changed(journal);
    return number;
}

uint64_t journal_add(struct journal *journal, struct span payload)
{
    return journal_queue(journal, payload, SYNCED);
}

uint64_t journal_add_unsynced(struct journal *journal, struct span payload)
{
    return journal_queue(journal, payload, UNSYNCED);
}

uint64_t journal_offer(struct journal *journal, struct span payload)
{
    return journal_queue(journal, payload, OFFERED);
}

uint64_t journal_defer(struct journal *journal, struct span payload)
{
    return journal_queue(journal, payload, DEFERRED);
}

void journal_flush(struct journal *journal, bool must_sync)
{
    pthread_mutex_lock(&journal->mutex);
    if (must_sync)
        journal->last_synced = ++journal->added;
    pthread_mutex_unlock(&journal->mutex);
    journal_changed(journal);
}

struct journal_progress journal_progress(struct journal *journal)
{
    pthread_mutex_lock(&journal->mutex);
    struct journal_progress progress = journal->progress;
    pthread_mutex_unlock(&journal->mutex);
    return progress;
}

void journal_resume(struct journal *journal)
{
    pthread_mutex_lock(&journal->mutex);
    journal->progress.has_dropped = false;
    journal->progress.written = journal->written;
    pthread_mutex_unlock(&journal->mutex);
}

void journal_shorten(struct journal *journal)
{
    pthread_mutex_lock(&journal->mutex);
    journal->must_shorten = journal->is_shortening = true;
    journal->shorten_after = journal->added;
    pthread_mutex_unlock(&journal->mutex);
    journal_changed(journal);
}

void journal_shorten_if_due(struct journal *journal, size_t live_bytes)
{
    pthread_mutex_lock(&journal->mutex);
    journal->live_bytes = live_bytes;
    bool is_due = !journal->is_shortening && has_doubled(journal);
    pthread_mutex_unlock(&journal->mutex);
    if (is_due)
        journal_shorten(journal);
}

void journal_close(struct journal *journal, uint64_t wait_ms)
{
    if (journal == NULL)
        return;
    pthread_mutex_lock(&journal->mutex);
    journal->must_stop = true;
    journal->stop_by_ms = steady_ms() + wait_ms;
    pthread_mutex_unlock(&journal->mutex);
    pthread_cond_signal(&journal->changed);
    if (journal->has_thread)
        pthread_join(journal->thread, NULL);
    loop_wake_stop(&journal->wake);
    file_close(journal);
    buffer_free(&journal->queued);
    buffer_free(&journal->kept);
    pthread_cond_destroy(&journal->changed);
    pthread_mutex_destroy(&journal->mutex);
    mem_free(journal);
}
