// SPDX-License-Identifier: Apache-2.0
/* test_json_summary.c - keeping only the short members of a large JSON object */
#include "base/json_summary.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "base/json_scan.h"

static void skims(const char *text, const char *expected)
{
    for (size_t step = 1; step <= strlen(text); step++) {
        struct json_summary skim = {0};

        for (size_t at = 0; at < strlen(text); at += step)
            json_summary_feed(&skim, span_of(text + at, strnlen(text + at, step)));
        struct span left = json_summary_end(&skim);
        cr_assert(span_equal(left, span_of_text(expected)), "%s: %.*s", text, (int)left.len,
                  (const char *)left.data);
    }
}

Test(json_summary, short_members_stay)
{
    skims("{}", "{}");
    skims(" {\"a\" : [1,{\"b\":2}], \"c\":\"}\\\",\"} ",
          "{\"a\" : [1,{\"b\":2}], \"c\":\"}\\\",\"}");
    skims("[1]", "[1}");
    skims("text", "{}");
}

Test(json_summary, long_members_go_wherever_they_stand)
{
    char text[3 * JSON_SUMMARY_MEMBER_MAX_BYTES], filler[JSON_SUMMARY_MEMBER_MAX_BYTES + 1] = "";

    memset(filler, '[', sizeof filler - 1);
    snprintf(text, sizeof text, "{\"a\":1,\"long\":\"%s\",\"b\":2}", filler);
    skims(text, "{\"a\":1,\"b\":2}");
    snprintf(text, sizeof text, "{\"long\":\"%s\",\"b\":2}", filler);
    skims(text, "{\"b\":2}");
    snprintf(text, sizeof text, "{\"b\":2,\"long\":\"%s\"}", filler);
    skims(text, "{\"b\":2}");
}

Test(json_summary, many_members_end_somewhere)
{
    struct json_summary skim = {0};

    json_summary_feed(&skim, span_of_text("{\"first\":0"));
    for (int i = 0; i < JSON_SUMMARY_BYTES; i++)
        json_summary_feed(&skim, span_of_text(",\"a\":1"));
    json_summary_feed(&skim, span_of_text("}"));
    struct span left = json_summary_end(&skim);
    cr_assert(json_scan_is_valid(left, NULL) && left.len <= JSON_SUMMARY_BYTES);
    cr_assert(span_equal(json_scan_member(left, "first"), span_of_text("0")));
}
