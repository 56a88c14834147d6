// SPDX-License-Identifier: Apache-2.0
/* test_huge_pages.c - moving memory to huge pages keeps its contents, and does not allocate unused
 * memory */
#include "node/system/huge_pages.h"

#include <criterion/criterion.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define PAGE_BYTES ((size_t)2 << 20)
#define BYTES      (8 * PAGE_BYTES)

#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25
#endif

static unsigned char *map(void)
{
    void *memory = mmap(NULL, BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    cr_assert_neq(memory, MAP_FAILED);
    return memory;
}

static size_t resident(unsigned char *memory)
{
    unsigned char pages[BYTES / 4096] = {0};
    size_t count = 0;

    cr_assert_eq(mincore(memory, BYTES, pages), 0);
    for (size_t i = 0; i < sizeof pages; i++)
        count += pages[i] & 1;
    return count;
}

/* Returns true if the system can move memory to huge pages: Linux 6.1 or later, with free huge
 * pages. */
static bool is_possible(void)
{
    unsigned char *memory = map();

    memset(memory, 1, BYTES);
    unsigned char *page = memory + PAGE_BYTES - (size_t)memory % PAGE_BYTES;
    bool can = madvise(page, PAGE_BYTES, MADV_COLLAPSE) == 0;
    munmap(memory, BYTES);
    return can;
}

Test(huge_pages, what_is_used_moves_and_stays_what_it_was)
{
    unsigned char *memory = map();

    if (!is_possible())
        cr_skip_test("no huge pages here");
    for (size_t i = 0; i < BYTES; i++)
        memory[i] = (unsigned char)(i % 251);
    cr_assert_geq(huge_pages_collapse(), BYTES / PAGE_BYTES - 1);
    for (size_t i = 0; i < BYTES; i++)
        cr_assert_eq(memory[i], i % 251);
    munmap(memory, BYTES);
}

Test(huge_pages, what_is_hardly_used_costs_no_more)
{
    unsigned char *used = map(), *memory = map();

    /* huge_pages_collapse skips ranges that are larger than the process's peak memory use. Raise
     * the peak first, so that it does not skip `memory`. */
    memset(used, 1, BYTES);
    munmap(used, BYTES);
    for (size_t i = 0; i < BYTES; i += PAGE_BYTES / 4)
        memory[i] = 1;
    size_t before = resident(memory);
    (void)huge_pages_collapse();
    cr_assert_eq(resident(memory), before);
    munmap(memory, BYTES);
}

Test(huge_pages, what_the_heap_will_need_is_there_at_once)
{
    unsigned char pages[PAGE_BYTES / 4096] = {0};

    if (!is_possible())
        cr_skip_test("no huge pages here");
    void *rest = huge_pages_expect(BYTES);
    cr_assert_not_null(rest);
    uintptr_t page = (uintptr_t)rest - (uintptr_t)rest % PAGE_BYTES - PAGE_BYTES;
    cr_assert_eq(mincore((void *)page, PAGE_BYTES, pages), 0);
    for (size_t i = 0; i < sizeof pages; i++)
        cr_assert(pages[i] & 1, "page %zu", i);
    free(rest);
    cr_assert_null(huge_pages_expect(PAGE_BYTES), "too little to gain");
}
