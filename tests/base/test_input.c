// SPDX-License-Identifier: Apache-2.0
/* test_input.c - invisible characters in user input are ignored */
#include "base/input.h"

#include <criterion/criterion.h>

#include "tests/support/guard.h"

static bool says(struct span text, const char *expected)
{
    return span_equal(text, span_of_text(expected));
}

Test(typed, blanks_around_a_text_are_none_of_it)
{
    static const char *const written[] = {
        "x y",
        " x y\t",
        "x y\r\n",
        "\xef\xbb\xbfx y",
        "\xc2\xa0 x y\xe2\x80\x8b",
        "\xe3\x80\x80x y",
    };

    for (size_t i = 0; i < sizeof written / sizeof written[0]; i++) {
        size_t len = strlen(written[i]);
        uint8_t *copy = guard_copy(written[i], len);

        cr_assert(says(input_trim(span_of(copy, len)), "x y"), "%zu", i);
        guard_free(copy, len);
    }
    cr_assert(says(input_trim(span_of_text(" \xc2\xa0\t")), ""));
    cr_assert(says(input_trim(span_of_text("\xc3\xa0")), "\xc3\xa0"), "a letter is no blank");
}

Test(typed, a_whole_number_has_several_spellings_and_one_meaning)
{
    static const char *const right[] = {"60", " 60 ", "60.0", "060"};
    static const char *const wrong[] = {"",      "60.5", "6 0", "-60", "+60", "60.",
                                        "60.00", "6,0",  "6e1", ".0",  "61",  "60.000"};
    uint64_t number;

    for (size_t i = 0; i < sizeof right / sizeof right[0]; i++) {
        number = 0;
        cr_assert(input_number(span_of_text(right[i]), 60, &number), "%s", right[i]);
        cr_assert_eq(number, 60);
    }
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        cr_assert_not(input_number(span_of_text(wrong[i]), 60, &number), "%s", wrong[i]);
}

Test(typed, lines_end_as_on_any_system_and_keep_their_numbers)
{
    struct input_lines lines = {.rest = span_of_text("\xef\xbb\xbf"
                                                     "# note\r\n\r\n a \r\n\n # b\rc\rd # e\n\n")};
    struct span line;

    cr_assert(input_lines_next(&lines, &line) && says(line, "a") && lines.number == 3);
    cr_assert(input_lines_next(&lines, &line) && says(line, "c") && lines.number == 6);
    cr_assert(input_lines_next(&lines, &line) && says(line, "d # e") && lines.number == 7);
    cr_assert(says(input_without_comment(line), "d"));
    cr_assert_not(input_lines_next(&lines, &line));
}

Test(typed, a_comment_begins_behind_a_blank)
{
    cr_assert(says(input_without_comment(span_of_text("rack#3")), "rack#3"));
    cr_assert(says(input_without_comment(span_of_text("rack#3\t# since May # or June")), "rack#3"));
    cr_assert(says(input_without_comment(span_of_text("# none")), ""));
}

Test(typed, utf16_is_known_by_its_mark_or_its_zeros)
{
    cr_assert(input_is_utf16(span_of("\xff\xfe"
                                     "a\0",
                                     4)));
    cr_assert(input_is_utf16(span_of("\xfe\xff\0a", 4)));
    cr_assert(input_is_utf16(span_of("a\0b\0", 4)));
    cr_assert_not(input_is_utf16(span_of_text("ab")));
    cr_assert_not(input_is_utf16(span_of_text("")));
}
