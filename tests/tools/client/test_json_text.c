// SPDX-License-Identifier: Apache-2.0
/* test_json_text.c - JSON keeps every digit when it is passed on, and its members can be read */
#include "tools/client/json_text.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "base/json_scan.h"

static const char *const numbers[] = {
    "0",     "-1",     "9100",       "9223372036854775807",  "9223372036854775808",
    "0.1",   "1e2",    "1.50",       "18446744073709551617", "-99999999999999999999999",
    "1e400", "1e-400", "0.10000001", "9007199254740993",
};

static char *written(const char *text, bool is_indented)
{
    char *all;
    size_t len;
    FILE *out = open_memstream(&all, &len);
    json_text_write(out, text, is_indented);
    fclose(out);
    return all;
}

Test(json_text, numbers_come_out_as_they_went_in)
{
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        char text[100];
        snprintf(text, sizeof text, "{\"n\":[%s,%s]}", numbers[i], numbers[i]);
        char *said = written(text, false);
        cr_expect_str_eq(said, text);
        free(said);
    }
}

Test(json_text, one_large_number_leaves_the_others_as_they_are)
{
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        char text[100];
        snprintf(text, sizeof text, "{\"serial\": %s, \"port\": 9100}", numbers[i]);
        json_t *value = json_text_read(text, 0);
        cr_assert(json_is_object(value), "%s", numbers[i]);
        cr_expect_eq(json_integer_value(json_object_get(value, "port")), 9100);
        json_decref(value);
    }
}

Test(json_text, a_number_too_large_to_look_at_is_its_digits)
{
    json_t *value = json_text_read("[18446744073709551617]", 0);
    cr_expect_str_eq(json_string_value(json_array_get(value, 0)), "18446744073709551617");
    json_decref(value);
}

Test(json_text, strings_are_left_alone)
{
    static const char text[] = "{\"a\":\"99999999999999999999, {}[] \\\" \\\\\",\"b\":\"\"}";
    char *said = written(text, false);
    json_t *value = json_text_read(text, 0);
    cr_expect_str_eq(said, text);
    cr_expect_str_eq(json_string_value(json_object_get(value, "a")),
                     "99999999999999999999, {}[] \" \\");
    json_decref(value);
    free(said);
}

/* Nodes forward JSON that contains invalid surrogates or NUL. If `aurora serve` could not read such
 * a job, it would ignore the job and count as busy forever. */
Test(json_text, what_nodes_pass_on_is_read)
{
    static const char *const texts[][2] = {
        {"{\"a\":\"x\\ud83d\"}", "x\xef\xbf\xbd"},
        {"{\"a\":\"\\uDE00\\ud83d\\ude00\"}", "\xef\xbf\xbd\xf0\x9f\x98\x80"},
        {"{\"a\":\"\\\\ud83d\"}", "\\ud83d"},
        {"{\"\\u0000\" : 1, \"\\ud83d\":2, \"a\":\"b\\u0000\"}", "b"},
    };
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        json_t *value = json_text_read(texts[i][0], 0);
        cr_expect_str_eq(json_text_in(value, "a"), texts[i][1], "%s", texts[i][0]);
        json_decref(value);
    }
}

Test(json_text, what_is_indented_can_be_read_by_people)
{
    char *said = written(" {\"a\" : [1,{ \"b\":null}], \"c\":{ },\"d\":[]}\n", true);
    cr_expect_str_eq(said, "{\n  \"a\": [\n    1,\n    {\n      \"b\": null\n    }\n  ],\n"
                           "  \"c\": {},\n  \"d\": []\n}");
    free(said);
}

Test(json_text, a_member_is_copied_as_it_stands_there)
{
    static const char text[] = "{\"data\":0,\"a\":{\"data\":1}, \"b\": \"data\", \"data\" : "
                               "{\"n\":[0.1,18446744073709551617]}\n,\"c\":2}";
    char *data = json_text_member(text, "data"), *last = json_text_member(text, "c");
    cr_expect_str_eq(data, " {\"n\":[0.1,18446744073709551617]}\n", "of two the last");
    cr_expect_str_eq(last, "2");
    cr_expect_null(json_text_member(text, "n"));
    free(data);
    free(last);
}

Test(json_text, a_member_may_wrap_the_deepest_value_that_nodes_accept)
{
    char deep[2 * JSON_DEPTH_MAX + 1] = "", text[sizeof deep + 40];
    memset(deep, '[', JSON_DEPTH_MAX);
    memset(deep + JSON_DEPTH_MAX, ']', JSON_DEPTH_MAX);
    snprintf(text, sizeof text, "{\"messages\":[{\"data\":%s}]}", deep);
    auto_free char *list = json_text_member(text, "messages");
    cr_assert_not_null(list);
    cr_expect_not_null(strstr(list, deep));
}

Test(json_text, anything_is_a_value)
{
    static const char *const values[][2] = {
        {"{\"x\": 0.1}\n", "{\"x\": 0.1}\n"}, {"Guten Tag", "\"Guten Tag\""}, {"", "\"\""}};
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        char *value = json_text_value(values[i][0], strlen(values[i][0]));
        cr_expect_str_eq(value, values[i][1]);
        free(value);
    }
    cr_expect_null(json_text_value("\xff", 1));
}

/* Reading must take linear time. With quadratic time, a job of 1 MiB would take minutes. */
Test(json_text, a_long_list_is_read_at_once, .timeout = 20)
{
    enum { NUMBERS = 500000 };
    char *text = calloc(NUMBERS + 1, 2);
    for (size_t i = 0; i < NUMBERS; i++)
        memcpy(text + 2 * i, "1,", 2);
    text[0] = '[';
    text[2 * NUMBERS - 1] = ']';
    text[1] = ' ';
    json_t *value = json_text_read(text, 0);
    cr_expect_eq(json_array_size(value), NUMBERS - 1U);
    json_decref(value);
    free(text);
}

Test(json_text, half_a_text_is_no_json)
{
    static const char whole[] = "{\"a\":[12,\"x\\\"\"],\"b\":123456789012345678901}";
    for (size_t len = 0; len < sizeof whole - 1; len++) {
        char *half = strndup(whole, len);
        cr_expect_null(json_text_read(half, 0), "%s", half);
        free(half);
    }
}
