// SPDX-License-Identifier: Apache-2.0
/* journal.c - an append-only file of records, written by its own thread */
#include "node/storage/journal.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/large_block.h"
#include "node/storage/journal_squeeze.h"
#include "node/storage/limits.h"
#include "node/system/counters.h"
#include "node/system/file.h"
#include "node/system/log.h"
#include "node/system/thread.h"

/* A shorter version of the file's first `source_bytes`. Computing it takes a large file hundreds of
 * milliseconds, so another thread does that while the journal's thread goes on appending. */
struct rewrite {
    bool is_running, has_thread;
    bool is_outdated; /* the file was changed in place in the meantime */
    pthread_t thread;
    size_t source_bytes;
    struct buffer shorter; /* empty if the file could not be read */
};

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
    struct rewrite rewrite; /* its thread reads `source_bytes` and fills `shorter` */

    pthread_mutex_t mutex; /* protects all fields below; never held during I/O */
    pthread_cond_t changed;
    struct buffer queued; /* unwritten records */
    struct buffer kept;   /* the same without the offers: what is tried again after a failure */
    uint64_t added, written;
    uint64_t last_kept, last_offer;      /* numbers of the latest records of each sort */
    uint64_t last_synced, shorten_after; /* the latest records before a sync, and a rewrite */
    struct journal_progress progress;
    bool must_shorten, must_stop, is_rewrite_ready;
    uint64_t stop_by_ms;
    bool is_corked; /* used only by the owner */
};

/* --- Reading --- */

struct journal_report journal_parse(const struct journal_type *type, struct span file,
                                    journal_taker take, void *context)
{
    struct journal_report report = {0};
    struct journal_reader reader;
    struct journal_record record;

    journal_reader_begin(&reader, file, type->lines);
    while (journal_reader_next(&reader, &record)) {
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
    errno = 0;
    struct span file = file_take(dir, type->name, SIZE_MAX);
    int error = file.len == 0 && errno != ENOENT ? errno : 0;
    struct journal_report report = journal_parse(type, file, take, context);

    mem_free((void *)(uintptr_t)file.data);
    report.error = error;
    return report;
}

struct span journal_map(const struct journal_type *type, int dir)
{
    int fd = openat(dir, type->name, O_RDONLY | O_CLOEXEC);
    off_t len = fd < 0 ? 0 : lseek(fd, 0, SEEK_END);
    void *data = len > 0 ? mmap(NULL, (size_t)len, PROT_READ, MAP_PRIVATE, fd, 0) : MAP_FAILED;

    if (fd >= 0)
        close(fd);
#ifdef MADV_POPULATE_READ
    /* Detects a read error now, because it would later raise SIGBUS. */
    if (data != MAP_FAILED && madvise(data, (size_t)len, MADV_POPULATE_READ) != 0 &&
        errno == EFAULT) {
        munmap(data, (size_t)len);
        data = MAP_FAILED;
        errno = EIO;
    }
#endif
    return data == MAP_FAILED ? (struct span){0} : span_of(data, (size_t)len);
}

void journal_unmap(struct span file)
{
    if (file.len > 0)
        munmap((void *)(uintptr_t)file.data, file.len);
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

    if (records.len == 0)
        return true;
    if (is_new)
        journal->fd =
            openat(journal->dir, journal->type->name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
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
    struct rewrite *rewrite = &journal->rewrite;
    struct span file = journal->type->is_mapped
                           ? journal_map(journal->type, journal->dir)
                           : file_take(journal->dir, journal->type->name, rewrite->source_bytes);

    if (file.len >= rewrite->source_bytes) {
        journal_record_put(&rewrite->shorter, span_of("", 0));
        journal->type->shorten(journal->context, span_of(file.data, rewrite->source_bytes),
                               &rewrite->shorter);
    }
    if (journal->type->is_mapped)
        journal_unmap(file);
    else
        mem_free((void *)(uintptr_t)file.data);
    pthread_mutex_lock(&journal->mutex);
    journal->is_rewrite_ready = true;
    pthread_cond_signal(&journal->changed);
    pthread_mutex_unlock(&journal->mutex);
    return NULL;
}

static void rewrite_begin(struct journal *journal)
{
    struct rewrite *rewrite = &journal->rewrite;
    struct stat about;

    if (!undo_failed_write(journal) || fstatat(journal->dir, journal->type->name, &about, 0) != 0 ||
        about.st_size <= 0)
        return;
    *rewrite = (struct rewrite){.is_running = true, .source_bytes = (size_t)about.st_size};
    buffer_init(&rewrite->shorter, SIZE_MAX);
    rewrite->has_thread = rewrite->source_bytes > JOURNAL_QUICK_BYTES &&
                          thread_start(&rewrite->thread, "aurora-rewrite", rewrite_run, journal);
    if (!rewrite->has_thread)
        (void)rewrite_run(journal);
}

/* Adds the records that were appended since rewrite_begin. Returns false unless it has them all. */
static bool rewrite_catch_up(struct journal *journal)
{
    struct rewrite *rewrite = &journal->rewrite;
    int fd = openat(journal->dir, journal->type->name, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return false;
    off_t from = (off_t)rewrite->source_bytes;
    ssize_t len = lseek(fd, 0, SEEK_END) - from;
    bool is_read = len == 0 || (len > 0 && pread(fd, buffer_extend(&rewrite->shorter, (size_t)len),
                                                 (size_t)len, from) == len);
    close(fd);
    return is_read;
}

/* Replaces the file with the shorter version, or keeps the old one if that fails. */
static void rewrite_finish(struct journal *journal)
{
    struct rewrite *rewrite = &journal->rewrite;
    struct buffer *shorter = &rewrite->shorter;
    const char *name = journal->type->name;

    if (rewrite->has_thread)
        pthread_join(rewrite->thread, NULL);
    if (shorter->len > 0 && !rewrite->is_outdated && undo_failed_write(journal)) {
        if (!rewrite_catch_up(journal) ||
            !file_replace(journal->dir, name, shorter->data, shorter->len, 0600))
            log_say(LOG_LEVEL_WARNING, "journal.not_shortened",
                    "cannot rewrite this file; new records are still appended",
                    log_text("file", name), log_text("error", strerror(errno)));
        file_close(journal);
    }
    large_block_free(shorter->data);
    rewrite->is_running = false;
}

/* Removes outdated records from the file in place, and from `kept`, the records that wait for room.
 * Those count as if they were in the file, because they are what makes others outdated. */
static bool squeeze_file(struct journal *journal, struct buffer *kept)
{
    struct span file = file_take(journal->dir, journal->type->name, SIZE_MAX);
    struct buffer both, list;
    size_t in_file = 0, needed_bytes = 0, waiting_bytes = 0;

    if (file.len == 0)
        return false;
    buffer_init(&both, SIZE_MAX);
    buffer_add_span(&both, file);
    buffer_add_span(&both, buffer_span(kept));
    mem_free((void *)(uintptr_t)file.data);
    buffer_init(&list, SIZE_MAX);
    journal->type->sift(journal->context, buffer_span(&both), &list);
    const struct journal_part *parts = (const void *)list.data;
    size_t count = list.len / sizeof *parts;
    for (; in_file < count && parts[in_file].end <= file.len; in_file++)
        needed_bytes += parts[in_file].end - parts[in_file].at;
    /* Unless the waiting records fit afterwards, a crash would lose both them and what they
     * replace. */
    for (size_t i = in_file; i < count; i++)
        waiting_bytes += parts[i].end - parts[i].at;
    file = span_of(both.data, file.len);
    bool can_shrink = file.len > needed_bytes + waiting_bytes + JOURNAL_HEADER_BYTES + 1 &&
                      journal_squeeze_gain(file, parts, in_file) >= waiting_bytes;
    journal->rewrite.is_outdated |= can_shrink;
    bool is_done = !can_shrink || journal_squeeze(journal->fd, file, parts, in_file);
    if (is_done) {
        buffer_clear(kept);
        for (size_t i = in_file; i < count; i++)
            buffer_add(kept, both.data + parts[i].at, parts[i].end - parts[i].at);
    }
    journal->may_gain = false;
    buffer_free(&list);
    buffer_free(&both);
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
    bool is_mapped = journal->type->is_mapped && journal->rewrite.is_running; /* must not shrink */
    if ((error == ENOSPC || error == EDQUOT || error == EFBIG) && journal->type->sift != NULL &&
        journal->may_gain && journal->fd >= 0 && journal->cut_at < 0 && !is_mapped &&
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
                log_text("file", journal->type->name), log_text("error", strerror(error)));
    return false;
}

/* --- The journal's thread; these functions hold the mutex, except during I/O --- */

/* After a failed write: drops all offers, and queues `kept` again, ahead of newer records. */
static void put_back(struct journal *journal, struct buffer *kept)
{
    journal->progress.has_dropped |= journal->last_offer > journal->written;
    journal->last_offer = 0;
    buffer_add_span(kept, buffer_span(&journal->kept));
    buffer_free(&journal->kept);
    journal->kept = *kept;
    buffer_clear(&journal->queued);
    buffer_add_span(&journal->queued, buffer_span(kept));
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
    struct buffer queued = journal->queued, kept = journal->kept;
    uint64_t last = journal->added, began_ms = steady_ms();

    journal->may_gain |= journal->last_kept > *tried;
    *tried = journal->last_kept;
    journal->must_sync = journal->last_synced > journal->written;
    buffer_init(&journal->queued, SIZE_MAX);
    buffer_init(&journal->kept, SIZE_MAX);
    pthread_mutex_unlock(&journal->mutex);
    bool is_done = save(journal, buffer_span(&queued), &kept);
    buffer_free(&queued);
    pthread_mutex_lock(&journal->mutex);
    if (is_done) {
        buffer_free(&kept);
        journal->written = last;
        if (!journal->progress.has_dropped)
            journal->progress.written = last;
    } else {
        put_back(journal, &kept);
        pause_after_failure(journal, began_ms);
    }
    if (journal->must_sync || !is_done) /* nobody waits for unsynced records */
        loop_wake_send(&journal->wake);
}

static void *journal_run(void *context)
{
    struct journal *journal = context;
    uint64_t tried = 0;

    pthread_mutex_lock(&journal->mutex);
    for (bool is_last = false; !is_last;) {
        /* Decided before the work, so that there is always one attempt after journal_close. */
        is_last = journal->must_stop && steady_ms() >= journal->stop_by_ms;
        bool may_shorten = journal->must_shorten && !journal->rewrite.is_running &&
                           journal->written >= journal->shorten_after;
        if (journal->is_rewrite_ready) {
            journal->is_rewrite_ready = false;
            pthread_mutex_unlock(&journal->mutex);
            rewrite_finish(journal);
            pthread_mutex_lock(&journal->mutex);
            is_last = false; /* the last attempt is for the queued records */
        } else if (journal->written < journal->added && (is_last || !may_shorten)) {
            write_queued(journal, &tried);
        } else if (may_shorten) {
            journal->must_shorten = false;
            pthread_mutex_unlock(&journal->mutex);
            rewrite_begin(journal);
            pthread_mutex_lock(&journal->mutex);
        } else if (journal->must_stop && !journal->rewrite.is_running) {
            break;
        } else {
            pthread_cond_wait(&journal->changed, &journal->mutex);
        }
    }
    pthread_mutex_unlock(&journal->mutex);
    if (journal->rewrite.is_running)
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
                log_text("file", name), log_text("error", strerror(report->error)));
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

static uint64_t journal_queue(struct journal *journal, struct span payload, bool is_offer,
                              bool must_sync)
{
    uint64_t number = 0;

    pthread_mutex_lock(&journal->mutex);
    size_t at = journal->queued.len;
    if (at + payload.len <= journal->type->unwritten_max_bytes &&
        !(is_offer && journal->progress.has_dropped)) {
        journal_record_put(&journal->queued, payload);
        if (!is_offer)
            buffer_add(&journal->kept, journal->queued.data + at, journal->queued.len - at);
        number = ++journal->added;
        journal->last_synced = must_sync ? number : journal->last_synced;
        *(is_offer ? &journal->last_offer : &journal->last_kept) = number;
    }
    pthread_mutex_unlock(&journal->mutex);
    if (!journal->is_corked)
        journal_changed(journal);
    return number;
}

void journal_cork(struct journal *journal, bool is_corked)
{
    if (journal->is_corked && !is_corked)
        journal_changed(journal);
    journal->is_corked = is_corked;
}

uint64_t journal_add(struct journal *journal, struct span payload)
{
    return journal_queue(journal, payload, false, true);
}

uint64_t journal_add_unsynced(struct journal *journal, struct span payload)
{
    return journal_queue(journal, payload, false, false);
}

uint64_t journal_offer(struct journal *journal, struct span payload)
{
    return journal_queue(journal, payload, true, true);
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
    journal->must_shorten = true;
    journal->shorten_after = journal->added;
    pthread_mutex_unlock(&journal->mutex);
    journal_changed(journal);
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
