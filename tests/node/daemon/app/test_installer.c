// SPDX-License-Identifier: Apache-2.0
/* test_installer.c - finding the script at the end of a node's program */
#include "node/daemon/app/installer.h"

#include <criterion/criterion.h>
#include <string.h>

#include "tests/support/guard.h"

/* Checks that the node's program file is split into these programs and this installation script. If
 * `script` is NULL, the file must have none. */
static void is_split(const char *text, const char *programs, const char *script)
{
    size_t len = strlen(text);
    uint8_t *copy = guard_copy(text, len);
    struct span before, after;
    bool has_script = installer_split(span_of(copy, len), &before, &after);

    cr_assert_eq(has_script, script != NULL, "%s", text);
    if (has_script)
        cr_assert(span_equal(before, span_of_text(programs)) &&
                  span_equal(after, span_of_text(script)));
    guard_free(copy, len);
}

Test(installer, the_last_line_is_the_length_of_the_script)
{
    is_split("ELF..ELF.ls\n# 00000014\n", "ELF..ELF.", "ls\n# 00000014\n");
}

Test(installer, other_programs_have_none)
{
    static const char *const without[] = {
        "",
        "ELF",
        "# 00000011\n",    /* a script without programs */
        "ELF# 00000099\n", /* a script length that exceeds the file */
        "ELF# 00000010\n", /* a script length less than this 11-byte line, which it must include */
        "ELF# 0000001x\n",
        "ELF# 00000011 ",
    };

    for (size_t i = 0; i < sizeof without / sizeof *without; i++)
        is_split(without[i], NULL, NULL);
}
