// SPDX-License-Identifier: Apache-2.0
/* journal_squeeze.c - removes records from a journal file in place, when the disk has no room for a
 * second copy
 *
 * Parts are copied into the unused bytes before them, as many as fit there. Only when the copies
 * have been synced are the originals overwritten in turn. Finally, the file is truncated. */
#include "node/storage/journal_squeeze.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "node/storage/journal_map.h"
#include "node/storage/journal_record.h"
#include "node/storage/limits.h"
#include "node/system/file.h"

#define BLOCK_BYTES 4096 /* the usual unit in which file systems allocate space */

struct squeeze {
    int fd; /* -1 if the steps are only counted */
    struct span file;
    const struct journal_part *parts;
    size_t count;
    size_t gap_min_bytes; /* nothing is moved into a smaller gap */
    size_t step_count, freed_bytes;
};

static bool write_at(int fd, size_t at, const void *bytes, size_t len)
{
    return lseek(fd, (off_t)at, SEEK_SET) >= 0 && file_write_all(fd, bytes, len);
}

static bool write_line_breaks(int fd, size_t at, size_t end)
{
    char breaks[4096];

    memset(breaks, '\n', sizeof breaks);
    for (; at < end; at += sizeof breaks)
        if (!write_at(fd, at, breaks, end - at < sizeof breaks ? end - at : sizeof breaks))
            return false;
    return true;
}

/* Marks bytes that stay in the file as unused, and returns their whole blocks to the file system if
 * it supports that. They must also be erased, because 1.3.0 does not know the header of a gap. */
static bool gap_leave(int fd, size_t at, size_t end)
{
    char header[JOURNAL_HEADER_BYTES];

    if (end - at <= sizeof header + 1)
        return write_line_breaks(fd, at, end);
    journal_record_gap(header, end - at);
    if (!write_at(fd, at, header, sizeof header))
        return false;
    at += sizeof header;
#ifdef FALLOC_FL_PUNCH_HOLE
    if (fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)at,
                  (off_t)(end - 1 - at)) == 0)
        at = end - 1;
#endif
    return write_line_breaks(fd, at, end);
}

/* Returns how many bytes gap_leave can return to the file system. */
static size_t gap_freed_bytes(size_t at, size_t end)
{
    size_t first = (at + JOURNAL_HEADER_BYTES + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;

    return end > first ? (end - 1 - first) / BLOCK_BYTES * BLOCK_BYTES : 0;
}

/* Copies the parts from `first` up to `last`, exclusive, to the position `at`, and syncs them. */
static bool parts_copy(const struct squeeze *squeeze, size_t first, size_t last, size_t at)
{
    const struct journal_part *parts = squeeze->parts;

    for (size_t i = first; i < last; at += parts[i].end - parts[i].at, i++) {
        journal_map_pass(squeeze->file.data + parts[i].at);
        if (!write_at(squeeze->fd, at, squeeze->file.data + parts[i].at,
                      parts[i].end - parts[i].at))
            return false;
    }
    /* After a crash, the old bytes that follow must not look like the rest of a bare line. */
    return (at == parts[first].at || write_at(squeeze->fd, at, (char[]){JOURNAL_MARK}, 1)) &&
           fdatasync(squeeze->fd) == 0;
}

static bool squeeze_run(struct squeeze *squeeze)
{
    const struct journal_part *parts = squeeze->parts;
    bool is_real = squeeze->fd >= 0;
    size_t at = 0;

    squeeze->step_count = squeeze->freed_bytes = 0;
    for (size_t first = 0; first < squeeze->count;) {
        size_t gap = parts[first].at - at, last = first, len = 0;

        for (; last < squeeze->count && len + parts[last].end - parts[last].at <= gap; last++)
            len += parts[last].end - parts[last].at;
        /* Copying fails if the gap's blocks were given away earlier. Then the part stays. */
        if (last > first && gap >= squeeze->gap_min_bytes &&
            (!is_real || parts_copy(squeeze, first, last, at))) {
            squeeze->step_count++;
            at += len;
            first = last;
            continue;
        }
        if (is_real && !gap_leave(squeeze->fd, at, parts[first].at))
            return false;
        squeeze->freed_bytes += gap_freed_bytes(at, parts[first].at);
        at = parts[first++].end;
    }
    squeeze->freed_bytes += squeeze->file.len - at;
    return !is_real || (fdatasync(squeeze->fd) == 0 && ftruncate(squeeze->fd, (off_t)at) == 0 &&
                        fdatasync(squeeze->fd) == 0);
}

static struct squeeze squeeze_plan(struct span file, const struct journal_part *parts, size_t count)
{
    struct squeeze squeeze = {
        .fd = -1, .file = file, .parts = parts, .count = count, .gap_min_bytes = 1};

    while (squeeze_run(&squeeze) && squeeze.step_count > JOURNAL_SQUEEZE_STEPS_MAX)
        squeeze.gap_min_bytes *= 4;
    return squeeze;
}

size_t journal_squeeze_gain(struct span file, const struct journal_part *parts, size_t count)
{
    return squeeze_plan(file, parts, count).freed_bytes;
}

bool journal_squeeze(int fd, struct span file, const struct journal_part *parts, size_t count)
{
    struct squeeze squeeze = squeeze_plan(file, parts, count);

    squeeze.fd = fd;
    return squeeze_run(&squeeze);
}
