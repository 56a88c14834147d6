// SPDX-License-Identifier: Apache-2.0
/* test_file.c - reads small files, and replaces them atomically */
#include "node/system/file.h"

#include <criterion/criterion.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "tests/support/folder.h"

TestSuite(file, .init = folder_begin, .fini = folder_end);

static mode_t mode_of(const char *name)
{
    struct stat about;

    cr_assert_eq(stat(folder_path(name), &about), 0);
    return about.st_mode & 0777;
}

Test(file, a_secret_is_nobody_elses_whatever_a_crash_left_behind)
{
    folder_put("secret.tmp", "half of", 7);
    cr_assert_eq(chmod(folder_path("secret.tmp"), 0666), 0);
    cr_assert(file_replace(folder_at, "secret", "all", 3, 0600));
    cr_assert_eq(mode_of("secret"), 0600);
    cr_assert_eq(folder_size("secret"), 3);
    cr_assert_eq(folder_size("secret.tmp"), 0, "it is gone");
}

static void takes(const char *name, size_t max, const char *expected)
{
    struct span text = file_take(folder_at, name, max);

    cr_assert(span_equal(text, span_of_text(expected)), "%.*s", (int)text.len, text.data);
    mem_free((void *)(uintptr_t)text.data);
}

Test(file, a_whole_file_or_its_beginning_is_read)
{
    folder_put("full", "text", 4);
    folder_put("empty", "", 0);
    takes("full", SIZE_MAX, "text");
    takes("full", 2, "te");
    takes("empty", SIZE_MAX, "");
    takes("missing", SIZE_MAX, "");
}
