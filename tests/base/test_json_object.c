// SPDX-License-Identifier: Apache-2.0
/* test_json_object.c - finding members by name in objects of any size */
#include "base/json_object.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

static struct json_object object;

static bool reads(const char *text)
{
    return json_object_read(&object, span_of_text(text));
}

static bool has(const char *name, const char *value)
{
    bool is_twice;

    return span_equal(json_object_find(&object, name, &is_twice), span_of_text(value)) && !is_twice;
}

Test(json_object, finds_values_as_they_were_written)
{
    bool is_twice;

    cr_assert(reads(" { \"a\" : [1, 2] , \"\\u0062\": \"x\", \"c\": \"\" } "));
    cr_assert(has("a", "[1, 2]"));
    cr_assert(has("b", "\"x\""));
    cr_assert(has("c", "\"\""));
    cr_assert_null(json_object_find(&object, "d", &is_twice).data);
    cr_assert(reads("{}"));
    cr_assert_null(json_object_find(&object, "a", &is_twice).data);
}

Test(json_object, of_two_members_the_last_is_found_and_both_are_noticed)
{
    bool is_twice;

    cr_assert(reads("{\"a\":1,\"b\":2,\"a\":3}"));
    cr_assert(span_equal(json_object_find(&object, "a", &is_twice), span_of_text("3")));
    cr_assert(is_twice);
    cr_assert(has("b", "2"));
}

Test(json_object, finds_the_last_of_many)
{
    char text[4096] = "{", name[16], value[16];
    size_t len = 1;

    for (int count = 1; count <= JSON_OBJECT_MEMBERS_MAX; count++) {
        len += (size_t)snprintf(text + len, sizeof text - len, "%s\"m%d\":%d}",
                                count > 1 ? "," : "", count, count);
        cr_assert(reads(text));
        for (int i = 1; i <= count; i++) {
            snprintf(name, sizeof name, "m%d", i);
            snprintf(value, sizeof value, "%d", i);
            cr_assert(has(name, value), "%s of %d", name, count);
        }
        len--;
    }
}

Test(json_object, refuses_what_is_no_object_or_has_too_many_members)
{
    static const char *const bad[] = {"",        "[]",       "1",           "{\"a\":1",
                                      "{\"a\"}", "{\"a\":}", "{\"a\":1} x", "{\"a\":1,}"};
    char many[1024] = "{\"m\":1";
    size_t len = strlen(many);

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        cr_assert_not(reads(bad[i]), "%s", bad[i]);
    for (int i = 0; i < JSON_OBJECT_MEMBERS_MAX; i++)
        len += (size_t)snprintf(many + len, sizeof many - len, ",\"m\":1");
    cr_assert_not(reads(many));
}
