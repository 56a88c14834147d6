// SPDX-License-Identifier: Apache-2.0
/* test_journal.c - what a journal writes when the disk fails */
#include "node/storage/journal.h"
#include "node/storage/journal_squeeze.h"

#include <criterion/criterion.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/storage/limits.h"
#include "node/system/log.h"
#include "tests/node/libc_hooks.h"
#include "tests/support/folder.h"

#define PATIENCE_MS 60000

static struct loop *loop;
static struct journal *journal;
static atomic_uint directory_syncs;

static int count_directory_sync(int fd)
{
    directory_syncs += fd == folder_at;
    return 0;
}

static bool copy_record(void *out, const struct journal_record *record)
{
    journal_keep(out, record->payload);
    return true;
}

static void copy_all(const void *context, struct span file, struct journal_rewrite *out);

static const struct journal_type type = {
    .name = "file", .unwritten_max_bytes = 4096, .shorten = copy_all};

static void copy_all(const void *context, struct span file, struct journal_rewrite *out)
{
    (void)context;
    (void)journal_parse(&type, file, copy_record, out);
}

static bool list_record(void *list, const struct journal_record *record)
{
    buffer_add_span(list, record->payload);
    buffer_add_text(list, record->kind == JOURNAL_RECORD ? "," : ";");
    return true;
}

/* Opens the journal. Returns its payloads; a comma follows each record, a semicolon each line. */
static const char *reopen(void)
{
    static char text[4096];
    struct buffer list;

    journal_close(journal, PATIENCE_MS);
    buffer_init_in(&list, text, sizeof text);
    struct journal_report report = journal_load(&type, folder_at, list_record, &list);
    journal = journal_open(&type, folder_at, &report, NULL, loop);
    buffer_add(&list, "", 1);
    return text;
}

static void begin(void)
{
    libc_hook_fsync = count_directory_sync;
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_TEXT);
    folder_begin();
    loop = loop_new();
}

static void end(void)
{
    journal_close(journal, PATIENCE_MS);
    loop_free(loop);
    folder_end();
}

TestSuite(journal, .init = begin, .fini = end, .timeout = 120);

static void wait_written(uint64_t number)
{
    cr_assert_neq(number, 0U);
    while (journal_progress(journal).written < number)
        sched_yield();
}

static void limit_files(rlim_t bytes)
{
    struct rlimit limit;

    (void)signal(SIGXFSZ, SIG_IGN);
    cr_assert_eq(getrlimit(RLIMIT_FSIZE, &limit), 0);
    limit.rlim_cur = bytes < limit.rlim_max ? bytes : limit.rlim_max;
    cr_assert_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
}

Test(journal, the_directory_is_synced_before_a_new_file_counts_as_written)
{
    (void)reopen();
    wait_written(journal_add(journal, span_of_text("a")));
    cr_assert_eq(directory_syncs, 1U);
}

Test(journal, bare_lines_are_converted)
{
    folder_put("file", "a\nb\n", 4);
    cr_assert_str_eq(reopen(), "a;b;");
    cr_assert_str_eq(reopen(), "a,b,");
}

Test(journal, a_failed_rewrite_does_not_stop_appends)
{
    cr_assert_eq(mkdirat(folder_at, "file.tmp", 0700), 0);
    folder_put("file", "a\nb\n", 4);
    (void)reopen();
    wait_written(journal_add(journal, span_of_text("c")));
    journal_shorten(journal);
    wait_written(journal_add(journal, span_of_text("d")));
    cr_assert_str_eq(reopen(), "a;b;c,d,");
}

Test(journal, a_failed_offer_is_never_written_but_other_records_are)
{
    (void)reopen();
    uint64_t first = journal_offer(journal, span_of_text("a"));
    wait_written(first);
    limit_files(folder_size("file") + JOURNAL_HEADER_BYTES + 1);
    cr_assert_neq(journal_offer(journal, span_of_text("refused")), 0U);
    uint64_t kept = journal_add(journal, span_of_text("kept"));
    while (!journal_progress(journal).has_dropped)
        sched_yield();
    limit_files(RLIM_INFINITY);
    cr_assert_eq(journal_offer(journal, span_of_text("too early")), 0U);
    cr_assert_eq(journal_progress(journal).written, first);
    journal_resume(journal);
    wait_written(kept);
    wait_written(journal_offer(journal, span_of_text("b")));
    cr_assert_str_eq(reopen(), "a,kept,b,");
}

static bool note_part(void *parts, const struct journal_record *record)
{
    buffer_clear(parts);
    buffer_add(parts, &(struct journal_part){record->at, record->end}, sizeof(struct journal_part));
    return true;
}

static void keep_last(const void *context, struct span file, struct buffer *parts)
{
    (void)context;
    (void)journal_parse(&type, file, note_part, parts);
}

Test(journal, a_record_stays_while_its_replacement_does_not_fit)
{
    static const struct journal_type sifted = {
        .name = "file", .unwritten_max_bytes = 4096, .shorten = copy_all, .sift = keep_last};
    char large[1000];

    memset(large, 'x', sizeof large);
    journal = journal_open(&sifted, folder_at, &(struct journal_report){0}, NULL, loop);
    wait_written(journal_add(journal, span_of_text("old")));
    limit_files(sizeof large / 2);
    cr_assert_neq(journal_add(journal, span_of(large, sizeof large)), 0U);
    journal_close(journal, 0);
    journal = NULL;
    limit_files(RLIM_INFINITY);
    cr_assert_str_eq(reopen(), "old,");
}

static bool note_unless_old(void *parts, const struct journal_record *record)
{
    if (record->payload.len > 0 && record->payload.data[0] != 'o')
        buffer_add(parts, &(struct journal_part){record->at, record->end},
                   sizeof(struct journal_part));
    return true;
}

static void drop_old(const void *context, struct span file, struct buffer *parts)
{
    (void)context;
    (void)journal_parse(&type, file, note_unless_old, parts);
}

/* Runs on the journal's thread, so that both records are written together. */
static void copy_and_queue(const void *context, struct span file, struct journal_rewrite *out)
{
    static const char large[2000];

    copy_all(context, file, out);
    (void)journal_offer(journal, span_of(large, sizeof large));
    (void)journal_add(journal, span_of_text("new"));
}

static const struct journal_type replacing = {
    .name = "file", .unwritten_max_bytes = 4096, .shorten = copy_and_queue, .sift = drop_old};

/* Writes a record with this many copies of the letter, and lets the file grow no further. */
static void fill_with(char letter, size_t len)
{
    char text[200];
    struct stat about;

    memset(text, letter, len);
    limit_files(RLIM_INFINITY);
    wait_written(journal_add(journal, span_of(text, len)));
    cr_assert_eq(fstatat(folder_at, "file", &about, 0), 0);
    limit_files((rlim_t)about.st_size);
}

/* Returns what a restart would find if the node crashed now. */
static const char *after_crash(void)
{
    static char text[4096];
    struct buffer list;

    limit_files(RLIM_INFINITY);
    buffer_init_in(&list, text, sizeof text);
    (void)journal_load(&type, folder_at, list_record, &list);
    buffer_add(&list, "", 1);
    return text;
}

Test(journal, a_replacement_is_written_at_once_even_if_an_offer_does_not_fit)
{
    journal = journal_open(&replacing, folder_at, &(struct journal_report){0}, NULL, loop);
    fill_with('o', 100);
    journal_shorten(journal);
    while (!journal_progress(journal).has_dropped)
        sched_yield();
    cr_assert_str_eq(after_crash(), "new,");
}

Test(journal, a_record_stays_if_removing_it_would_only_leave_a_gap)
{
    journal = journal_open(&replacing, folder_at, &(struct journal_report){0}, NULL, loop);
    fill_with('o', 100);
    fill_with('x', 200); /* too large to move into the first one's place */
    cr_assert_neq(journal_add(journal, span_of_text("new")), 0U);
    while (!journal_progress(journal).is_failing)
        sched_yield();
    cr_assert_eq(after_crash()[0], 'o');
}

static atomic_bool is_shortening, may_finish;

/* Replaces the whole file with one record, once the test allows it. */
static void summarize_slowly(const void *context, struct span file, struct journal_rewrite *out)
{
    (void)context;
    (void)file;
    is_shortening = true;
    while (!may_finish)
        sched_yield();
    journal_keep(out, span_of_text("summary"));
}

static void sift_nothing(const void *context, struct span file, struct buffer *parts)
{
    (void)context;
    (void)file;
    (void)parts;
}

static void begin_slow_rewrite(void)
{
    static const struct journal_type slow = {.name = "file",
                                             .unwritten_max_bytes = 2 * JOURNAL_QUICK_BYTES,
                                             .shorten = summarize_slowly,
                                             .sift = sift_nothing};
    static char large[JOURNAL_QUICK_BYTES];

    memset(large, 'x', sizeof large);
    journal = journal_open(&slow, folder_at, &(struct journal_report){0}, NULL, loop);
    wait_written(journal_add(journal, span_of(large, sizeof large)));
    journal_shorten(journal);
    while (!is_shortening)
        sched_yield();
}

Test(journal, records_are_written_while_a_large_file_is_shortened)
{
    begin_slow_rewrite();
    wait_written(journal_add(journal, span_of_text("a")));
    wait_written(journal_offer(journal, span_of_text("b")));
    may_finish = true;
    cr_assert_neq(journal_add(journal, span_of_text("c")), 0U);
    cr_assert_str_eq(reopen(), "summary,a,b,c,");
}

Test(journal, a_full_disk_does_not_change_a_file_that_is_being_shortened)
{
    begin_slow_rewrite();
    size_t bytes = folder_size("file");
    limit_files(bytes);
    uint64_t number = journal_add(journal, span_of_text("a"));
    while (!journal_progress(journal).is_failing)
        sched_yield();
    cr_assert_eq(folder_size("file"), bytes);
    limit_files(RLIM_INFINITY);
    may_finish = true;
    wait_written(number);
    cr_assert_str_eq(reopen(), "summary,a,");
}

static size_t peak_bytes(void)
{
    struct rusage usage;

    cr_assert_eq(getrusage(RUSAGE_SELF, &usage), 0);
    return (size_t)usage.ru_maxrss * 1024;
}

static bool count_record(void *context, const struct journal_record *record)
{
    (void)context;
    return record->kind == JOURNAL_RECORD;
}

Test(journal, a_large_file_is_shortened_and_loaded_in_little_memory)
{
    enum { RECORDS = 6000, RECORD_BYTES = 8000 };
    static const struct journal_type large = {
        .name = "file", .unwritten_max_bytes = 4 * RECORD_BYTES, .shorten = copy_all};
    static char text[RECORD_BYTES];
    struct stat before, after;

    journal = journal_open(&large, folder_at, &(struct journal_report){0}, NULL, loop);
    for (int i = 0; i < RECORDS; i++)
        wait_written(journal_add_unsynced(journal, span_of(text, sizeof text)));
    size_t peak_before = peak_bytes();
    cr_assert_eq(fstatat(folder_at, "file", &before, 0), 0);
    journal_shorten(journal);
    journal_close(journal, PATIENCE_MS);
    journal = NULL;
    cr_assert(fstatat(folder_at, "file", &after, 0) == 0 && after.st_ino != before.st_ino);
    struct journal_report report = journal_load(&large, folder_at, count_record, NULL);
    cr_assert(report.count == RECORDS && report.skipped_count == 0);
    cr_assert_lt(peak_bytes() - peak_before, (size_t)RECORDS * RECORD_BYTES / 3);
}
