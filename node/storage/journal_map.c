// SPDX-License-Identifier: Apache-2.0
/* journal_map.c - maps a file that may be too large for memory, and unloads what has been read */
#include "node/storage/journal_map.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "node/system/file.h"

#define WINDOW_BYTES ((size_t)1 << 20)

/* The whole pages of this thread's file, which the kernel loads again when they are next read. */
static _Thread_local struct {
    uint8_t *data;
    size_t len, window;
} pages;

void journal_map_pass(const uint8_t *at)
{
    size_t offset = (uintptr_t)at - (uintptr_t)pages.data;

    if (offset >= pages.len || offset / WINDOW_BYTES == pages.window)
        return;
    pages.window = offset / WINDOW_BYTES;
    (void)madvise(pages.data, pages.len, MADV_DONTNEED);
}

/* Detects a read error now, because it would later raise SIGBUS. */
static bool pages_are_readable(void)
{
#ifdef MADV_POPULATE_READ
    for (size_t at = 0; at < pages.len; at += WINDOW_BYTES) {
        size_t len = pages.len - at < WINDOW_BYTES ? pages.len - at : WINDOW_BYTES;

        journal_map_pass(pages.data + at);
        if (madvise(pages.data + at, len, MADV_POPULATE_READ) != 0 && errno == EFAULT)
            return false;
    }
#endif
    return true;
}

/* Leaves out the file's holes, because reading one from a mapping takes up space on tmpfs. */
static bool pages_map(int fd)
{
    off_t page = getpagesize(), len = (off_t)pages.len, at = 0;

    for (off_t end; (at = lseek(fd, at, SEEK_DATA)) >= 0 && at < len; at = end) {
        end = lseek(fd, at, SEEK_HOLE);
        end = end <= at || end > len ? len : (end + page - 1) / page * page;
        at -= at % page;
        if (mmap(pages.data + at, (size_t)(end - at), PROT_READ, MAP_PRIVATE | MAP_FIXED, fd, at) ==
            MAP_FAILED)
            return false;
    }
    return at >= 0 || errno == ENXIO;
}

static struct span map_open_file(int fd, size_t len, struct span tail)
{
    uint8_t *data = mmap(NULL, len + tail.len, PROT_READ | PROT_WRITE,
                         MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    size_t rest = len % (size_t)getpagesize();

    if (data == MAP_FAILED)
        return (struct span){0};
    pages.data = data;
    pages.len = len - rest;
    if (!pages_map(fd) || !pages_are_readable() ||
        pread(fd, data + pages.len, rest, (off_t)pages.len) != (ssize_t)rest) {
        journal_unmap(span_of(data, len + tail.len));
        errno = EIO;
        return (struct span){0};
    }
    if (tail.len > 0)
        memcpy(data + len, tail.data, tail.len);
    return span_of(data, len + tail.len);
}

struct span journal_map(int dir, const char *name, size_t max, struct span tail)
{
    int fd = file_open(dir, name, O_RDONLY | O_NONBLOCK, 0);
    off_t len = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
    struct span file = {0};

    if (len > 0)
        file = map_open_file(fd, (size_t)len < max ? (size_t)len : max, tail);
    int error = file.len > 0 || len == 0 || errno == ENOENT ? 0 : errno;
    if (fd >= 0)
        close(fd);
    errno = error;
    return file;
}

void journal_unmap(struct span file)
{
    pages.len = 0;
    if (file.len > 0)
        munmap((void *)(uintptr_t)file.data, file.len);
}
