// SPDX-License-Identifier: Apache-2.0
/* test_mem.c - allocated memory is zeroed, keeps its contents when it grows, and is never NULL */
#include "base/mem.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <stdint.h>
#include <string.h>

Test(mem, fresh_memory_is_zero)
{
    for (int round = 0; round < 10; round++) {
        uint8_t *bytes = mem_alloc(5000);
        for (size_t i = 0; i < 5000; i++)
            cr_assert_eq(bytes[i], 0);
        memset(bytes, 0xff, 5000); /* dirty the memory, since the next round may get it again */
        mem_free(bytes);
    }
}

Test(mem, resizing_keeps_the_contents)
{
    char *text = mem_resize(NULL, 6);

    memcpy(text, "hello", 6);
    text = mem_resize(text, 100000);
    cr_assert_str_eq(text, "hello");
    text = mem_resize(text, 6);
    cr_assert_str_eq(text, "hello");
    mem_free(text);
    mem_free(NULL);
}

/* IS_WATCHED is 1 under AddressSanitizer, which gcc and clang signal with different macros. The
 * sanitizer exits without SIGABRT when an allocation fails, so the out-of-memory test is
 * skipped. */
#if defined(__SANITIZE_ADDRESS__)
#define IS_WATCHED 1
#elif defined(__has_feature)
#define IS_WATCHED __has_feature(address_sanitizer)
#else
#define IS_WATCHED 0
#endif

#if !IS_WATCHED
/* Callers do not check for NULL, so running out of memory must abort immediately. */
Test(mem, running_out_ends_the_process, .signal = SIGABRT)
{
    volatile size_t impossible = SIZE_MAX / 2;

    mem_alloc(impossible);
}
#endif
