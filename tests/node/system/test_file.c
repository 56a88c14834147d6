// SPDX-License-Identifier: Apache-2.0
/* test_file.c - reads small files, and replaces them atomically */
#include "node/system/file.h"

#include <criterion/criterion.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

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

#define OTHER_ID 65534

static void folder_give_away(void)
{
    if (fchown(folder_at, OTHER_ID, OTHER_ID) != 0 || geteuid() != 0)
        cr_skip_test("needs root");
}

static bool belongs_to(const char *name, uid_t id)
{
    struct stat about;

    return stat(folder_path(name), &about) == 0 && about.st_uid == id && about.st_gid == id;
}

Test(file, only_new_files_get_the_directorys_owner)
{
    folder_give_away();
    folder_put("old", "x", 1);
    cr_assert(file_replace(folder_at, "replaced", "x", 1, 0600));
    cr_assert_eq(close(file_open(folder_at, "new", O_WRONLY | O_CREAT, 0600)), 0);
    cr_assert_eq(close(file_open(folder_at, "old", O_WRONLY | O_CREAT, 0600)), 0);
    cr_assert(belongs_to("replaced", OTHER_ID) && belongs_to("new", OTHER_ID));
    cr_assert(belongs_to("old", 0));
}

static void link_put(const char *name, const char *target, uid_t owner)
{
    cr_assert_eq(symlinkat(target, folder_at, name), 0);
    cr_assert_eq(fchownat(folder_at, name, owner, owner, AT_SYMLINK_NOFOLLOW), 0);
}

static void assert_refused(const char *name)
{
    char text[8];

    cr_assert_eq(file_read(folder_at, name, text, sizeof text), -1, "%s", name);
    cr_assert_eq(file_open(folder_at, name, O_WRONLY | O_CREAT | O_TRUNC, 0600), -1, "%s", name);
}

Test(file, a_users_link_leads_root_to_no_other_users_file)
{
    folder_give_away();
    folder_put("link.target", "secret", 6);
    link_put("link", "link.target", OTHER_ID);
    link_put("dangling", "missing", OTHER_ID);
    assert_refused("link");
    assert_refused("dangling");
    cr_assert(belongs_to("link.target", 0) && folder_size("link.target") == 6);
    cr_assert_neq(faccessat(folder_at, "missing", F_OK, 0), 0);
}

Test(file, roots_link_cannot_be_renamed_or_redirected)
{
    folder_give_away();
    folder_put("old.identity", "secret", 6);
    link_put("lock", "old.identity", 0);
    assert_refused("lock");
    link_put("identity", "folder/old.identity", 0);
    link_put("folder", ".", OTHER_ID);
    assert_refused("identity");
    link_put("loop", "loop", 0);
    assert_refused("loop");
    cr_assert_eq(folder_size("old.identity"), 6);
}

Test(file, root_follows_a_link_to_a_file_of_the_directorys_owner)
{
    char text[8];

    folder_give_away();
    cr_assert(file_replace(folder_at, "target", "mine", 4, 0600));
    link_put("link", "target", OTHER_ID);
    cr_assert_eq(file_read(folder_at, "link", text, sizeof text), 4);
    cr_assert_eq(close(file_open(folder_at, "link", O_WRONLY | O_CREAT | O_TRUNC, 0600)), 0);
    cr_assert_eq(folder_size("target"), 0);
}

Test(file, root_follows_its_own_links)
{
    char text[8];

    folder_give_away();
    folder_put("old.identity", "secret", 6);
    link_put("folder", ".", 0);
    link_put("identity", folder_path("folder/old.identity"), 0);
    cr_assert_eq(file_read(folder_at, "identity", text, sizeof text), 6);
    cr_assert_eq(close(file_open(folder_at, "identity", O_WRONLY | O_CREAT, 0600)), 0);
    cr_assert(belongs_to("old.identity", 0));
}
