// SPDX-License-Identifier: Apache-2.0
/* huge_pages.c - moves a large node's heap to 2 MB pages */
#include "node/system/huge_pages.h"

#include <inttypes.h>
#include <malloc.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <time.h>

#include "node/system/clock.h"
#include "node/system/thread.h"

#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25 /* available since Linux 6.1, but not defined in glibc 2.36 */
#endif

#define HUGE_PAGE_BYTES ((uintptr_t)2 << 20)
#define SMALL_PAGES     512 /* number of small pages in a huge page */
#define LOOK_US         5000000
/* While the heap grows quickly, as it does when a node catches up, look more often. Lookups in the
 * part that is still on small pages are several times slower. */
#define LOOK_GROWING_US 500000
#define GROWING_KB      1024
/* Pause after moving a page, as a multiple of the time the move took. While a page is being moved,
 * other threads cannot map any memory. */
#define RESTS 10

/* Parses a line of /proc/self/maps (proc(5)). Returns true if it describes heap memory, which
 * belongs to no file, and either has no name or is called "[heap]". */
static bool heap_of(const char *line, uintptr_t *begin, uintptr_t *end)
{
    char access[5], name[16];
    unsigned long inode;
    /* The kernel writes these numbers, so they fit.
     * NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion,cert-err34-c) */
    int fields = sscanf(line, "%" SCNxPTR "-%" SCNxPTR " %4s %*x %*x:%*x %lu %15s", begin, end,
                        access, &inode, name);

    return fields >= 4 && strcmp(access, "rw-p") == 0 && inode == 0 &&
           (fields == 4 || strcmp(name, "[heap]") == 0);
}

static void pages_rest(uint64_t us)
{
    struct timespec time = {.tv_sec = (time_t)(us / 1000000),
                            .tv_nsec = (long)(us % 1000000 * 1000)};

    nanosleep(&time, NULL);
}

/* Returns true if most of this huge page is in use. Otherwise, moving it would allocate memory that
 * the node does not need. */
static bool is_used(uintptr_t at)
{
    unsigned char pages[SMALL_PAGES] = {0};
    size_t used = 0;

    if (mincore((void *)at, HUGE_PAGE_BYTES, pages) != 0)
        return false;
    for (size_t i = 0; i < SMALL_PAGES; i++)
        used += pages[i] & 1;
    return used > SMALL_PAGES * 3 / 4;
}

/* Moves the parts of this range that are in use to huge pages. If the range has been unmapped in
 * the meantime, madvise() fails, which does no harm. */
static size_t collapse(uintptr_t begin, uintptr_t end)
{
    uintptr_t at = (begin + HUGE_PAGE_BYTES - 1) & ~(HUGE_PAGE_BYTES - 1);
    size_t count = 0;

    for (; at + HUGE_PAGE_BYTES <= end; at += HUGE_PAGE_BYTES) {
        if (!is_used(at))
            continue;
        uint64_t begun_us = clock_mono_us();
        count += madvise((void *)at, HUGE_PAGE_BYTES, MADV_COLLAPSE) == 0;
        pages_rest(RESTS * (clock_mono_us() - begun_us));
    }
    return count;
}

/* Size and maximum number of the blocks that are allocated to extend the heap. All but the last are
 * freed again. The last one stays until the heap has grown, because it keeps malloc from returning
 * the others to the system. */
#define PIECE_BYTES (64u << 10)
#define PIECES_MAX  4096

void *huge_pages_expect(size_t bytes)
{
    void *pieces[PIECES_MAX] = {0};
    size_t count = bytes / PIECE_BYTES < PIECES_MAX ? bytes / PIECE_BYTES : PIECES_MAX;

    if (count * PIECE_BYTES < 4 * HUGE_PAGE_BYTES)
        return NULL;
    for (size_t i = 0; i < count; i++)
        pieces[i] = malloc(PIECE_BYTES);
    uintptr_t begin = (uintptr_t)pieces[0] + HUGE_PAGE_BYTES - 1;
    uintptr_t end = (uintptr_t)pieces[count - 1];
    begin -= begin % HUGE_PAGE_BYTES;
    /* Use huge pages only if the allocator has placed the blocks next to each other. */
    if (begin < end && end - begin <= 2 * bytes)
        (void)madvise((void *)begin, (end - begin) / HUGE_PAGE_BYTES * HUGE_PAGE_BYTES,
                      MADV_COLLAPSE);
    for (size_t i = 0; i + 1 < count; i++)
        free(pieces[i]);
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): all other pieces have been freed */
    return pieces[count - 1];
}

static long peak_kb(void)
{
    struct rusage usage;

    return getrusage(RUSAGE_SELF, &usage) == 0 ? usage.ru_maxrss : 0;
}

size_t huge_pages_collapse(void)
{
    FILE *maps = fopen("/proc/self/maps", "re");
    /* Skip ranges larger than the process's peak memory use, because they are only reserved address
     * space. */
    uintptr_t most_bytes = (uintptr_t)peak_kb() << 10;
    char line[256];
    uintptr_t begin, end;
    size_t count = 0;

    if (maps == NULL)
        return 0;
    while (fgets(line, sizeof line, maps) != NULL)
        if (heap_of(line, &begin, &end) && end - begin <= most_bytes)
            count += collapse(begin, end);
    fclose(maps);
    return count;
}

/* A thread that moves the heap to huge pages. It need not be stopped before the process exits,
 * because it can be interrupted at any point. */
static void *pages_run(void *context)
{
    long before_kb = 0;
    bool was_growing = false;

    for (;;) {
        long now_kb = peak_kb();
        bool is_growing = now_kb - before_kb >= GROWING_KB;

        if (was_growing && !is_growing)
            malloc_trim(0); /* returns the buffers that were needed only for catching up */
        (void)huge_pages_collapse();
        before_kb = now_kb;
        was_growing = is_growing;
        pages_rest(is_growing ? LOOK_GROWING_US : LOOK_US);
    }
    return context;
}

void huge_pages_start(void)
{
    pthread_t thread;

    if (thread_start(&thread, "aurora-pages", pages_run, NULL))
        pthread_detach(thread);
}
