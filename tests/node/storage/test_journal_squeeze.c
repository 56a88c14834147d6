// SPDX-License-Identifier: Apache-2.0
/* test_journal_squeeze.c - removing records in place loses no other record, even in a power cut */
#include "node/storage/journal_squeeze.h"

#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/prng.h"
#include "node/storage/journal_record.h"
#include "node/storage/limits.h"
#include "tests/node/libc_hooks.h"
#include "tests/support/folder.h"

#define SEEDS          150
#define RECORDS        40
#define FILE_MAX_BYTES (1 << 14)
#define SECTOR_BYTES   64 /* smaller than a real one, so that more records are torn */

static struct prng dice;
static uint32_t seed;
static bool is_needed[RECORDS], checks_crashes;
static char synced[FILE_MAX_BYTES];
static size_t sync_count;

/* Checks that the first copies of the needed records are all there, in order. Returns the number of
 * other things in the file. */
static size_t check_file(const char *bytes, size_t len)
{
    struct journal_reader reader;
    struct journal_record record;
    size_t next = 0, other_count = 0;

    journal_reader_begin(&reader, span_of(bytes, len), JOURNAL_LINES_FIRST);
    for (bool has_more = true; has_more;) {
        while (next < RECORDS && !is_needed[next])
            next++;
        has_more = journal_reader_next(&reader, &record);
        if (has_more && record.kind == JOURNAL_RECORD && record.payload.data[0] == 'A' + next)
            next++;
        else
            other_count += has_more;
    }
    cr_assert_eq(next, RECORDS, "seed %u: record %zu is lost", seed, next);
    return other_count;
}

/* Replaces fdatasync(). Simulates power cuts just before the sync: each sector has either its new
 * content, or that of the previous sync. */
static int sync_with_power_cuts(int fd)
{
    static char now[FILE_MAX_BYTES], mixed[FILE_MAX_BYTES];

    sync_count++;
    if (!checks_crashes)
        return 0;
    size_t len = (size_t)pread(fd, now, sizeof now, 0);
    for (int i = 0; i < 4; i++) {
        for (size_t at = 0; at < len; at += SECTOR_BYTES)
            memcpy(mixed + at, (prng_below(&dice, 2) == 0 ? now : synced) + at, SECTOR_BYTES);
        (void)check_file(mixed, len);
    }
    memcpy(synced, now, len);
    return 0;
}

static void begin(void)
{
    libc_hook_fdatasync = sync_with_power_cuts;
    folder_begin();
}

TestSuite(journal_squeeze, .init = begin, .fini = folder_end);

static void squeeze(struct buffer *file, const struct journal_part *parts, size_t count)
{
    folder_put("file", file->data, file->len);
    int fd = openat(folder_at, "file", O_RDWR);
    cr_assert(journal_squeeze(fd, buffer_span(file), parts, count));
    close(fd);
    buffer_free(file);
}

Test(journal_squeeze, a_power_cut_at_any_moment_loses_no_needed_record)
{
    checks_crashes = true;
    for (seed = 1; seed <= SEEDS; seed++) {
        struct journal_part parts[RECORDS];
        struct buffer file;
        size_t count = 0;
        char payload[300];

        prng_seed(&dice, (const uint8_t[32]){(uint8_t)seed});
        buffer_init(&file, FILE_MAX_BYTES);
        for (size_t i = 0; i < RECORDS; i++) {
            size_t at = file.len;

            memset(payload, 'A' + (int)i, sizeof payload);
            journal_record_put(&file, span_of(payload, 1 + prng_below(&dice, sizeof payload)));
            is_needed[i] = prng_below(&dice, 8) < seed % 9;
            if (is_needed[i])
                parts[count++] = (struct journal_part){at, file.len};
        }
        memcpy(synced, file.data, file.len);
        squeeze(&file, parts, count);
        size_t len = folder_read("file", synced, sizeof synced);
        cr_assert_eq(check_file(synced, len), 0U, "seed %u: nothing else is left", seed);
    }
}

/* Writes `count` records of `len` bytes, and removes every `nth`, beginning with the first. Returns
 * the size of those that remain. */
static size_t squeeze_every(size_t nth, size_t count, size_t len)
{
    struct journal_part *parts = calloc(count, sizeof *parts);
    size_t part_count = 0;
    struct buffer file;

    buffer_init(&file, SIZE_MAX);
    for (size_t i = 0; i < count; i++) {
        size_t at = file.len;

        journal_record_put(&file, span_of(synced, len));
        if (i % nth != 0)
            parts[part_count++] = (struct journal_part){at, file.len};
    }
    squeeze(&file, parts, part_count);
    free(parts);
    return part_count * (JOURNAL_HEADER_BYTES + len + 1);
}

Test(journal_squeeze, gaps_between_records_of_equal_size_are_closed)
{
    size_t needed = squeeze_every(2, 1000, 100);

    cr_assert_eq(folder_size("file"), needed);
}

Test(journal_squeeze, a_small_gain_does_not_cost_a_sync_per_record)
{
    (void)squeeze_every(SIZE_MAX, 10 * JOURNAL_SQUEEZE_STEPS_MAX, 100);
    cr_assert_leq(sync_count, JOURNAL_SQUEEZE_STEPS_MAX + 2U);
}
