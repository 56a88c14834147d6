// SPDX-License-Identifier: Apache-2.0
/* test_output.c - text from other users cannot control the terminal */
#include "tools/client/output.h"

#include <criterion/criterion.h>
#include <pty.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

Test(output, what_drives_a_terminal_is_shown_as_question_marks)
{
    static const char *const texts[][2] = {
        {"Gr\xc3\xbc\xc3\x9f\x65 \xe2\x82\xac \xf0\x9f\x98\x80", NULL},
        {"a\033[2Jb\r\n\t\x7f", "a?[2Jb????"},
        {"\xc2\x9b"
         "2J",
         "??2J"},
        {"\xe2\x80\xaeoJ\xe2\x81\xa9", "???oJ???"},
        {"\x9b"
         "2J",
         "?2J"},
        {"cut \xc2", "cut ?"},
    };
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        char *clean = output_clean(texts[i][0]);
        cr_expect_str_eq(clean, texts[i][1] != NULL ? texts[i][1] : texts[i][0]);
        free(clean);
    }
}

/* Writes the JSON to one end of a pipe or terminal. Returns what arrives at the other end. */
static const char *written(int to, int from, const char *json)
{
    static char heard[1000];
    dup2(to, STDOUT_FILENO);
    output_line(json);
    fflush(stdout);
    ssize_t len = read(from, heard, sizeof heard - 1);
    heard[len > 0 ? len : 0] = '\0';
    return heard;
}

Test(output, json_is_escaped_for_a_terminal_alone)
{
    static const char json[] = "{\"a\":\"\xc3\xbc\xc2\x9b"
                               "2J\x7f\xe2\x80\xae\\n\"}";
    int ends[2], ours, its;
    cr_assert(pipe(ends) == 0 && openpty(&ours, &its, NULL, NULL, NULL) == 0);
    cr_expect_str_eq(written(its, ours, json),
                     "{\"a\":\"\xc3\xbc\\u009b2J\\u007f\\u202e\\n\"}\r\n");
    cr_expect_str_eq(written(ends[1], ends[0], json), "{\"a\":\"\xc3\xbc\xc2\x9b"
                                                      "2J\x7f\xe2\x80\xae\\n\"}\n");
}
