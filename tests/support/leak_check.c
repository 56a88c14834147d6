// SPDX-License-Identifier: Apache-2.0
/* leak_check.c - makes the leak check at the end of each sanitized test cheaper
 *
 * LeakSanitizer reads the static variables of all tests in the program, tens of megabytes that are
 * mostly untouched. With small pages, that causes two thirds of a typical test's page faults. */
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

/* The linker's bounds of the zero-initialized data. */
extern char _edata[], _end[];
/* This is NULL in builds without LeakSanitizer. */
__attribute__((weak)) void __lsan_do_leak_check(void);

__attribute__((constructor)) static void leak_check_use_huge_pages(void)
{
    uintptr_t start = (uintptr_t)_edata & ~((uintptr_t)getpagesize() - 1);

    if (__lsan_do_leak_check != NULL)
        madvise((void *)start, (uintptr_t)_end - start, MADV_HUGEPAGE);
}
