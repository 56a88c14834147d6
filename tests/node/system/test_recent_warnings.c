// SPDX-License-Identifier: Apache-2.0
/* test_recent_warnings.c - the latest warning or error of each event is kept for a day */
#include "node/system/recent_warnings.h"

#include <criterion/criterion.h>

#include "base/json_scan.h"
#include "node/system/clock.h"

static const char *warnings_at(uint64_t now_ms)
{
    static char room[16384];
    struct json_writer json;
    struct buffer out;
    size_t fault_at;

    buffer_init_in(&out, room, sizeof room - 1);
    writer_begin(&json, &out);
    writer_object_open(&json);
    recent_warnings_put(now_ms, &json);
    writer_object_close(&json);
    cr_assert(json_scan_is_valid(buffer_span(&out), &fault_at));
    room[out.len] = '\0';
    return room;
}

Test(recent_warnings, latest_of_each_event_comes_first_until_it_is_old)
{
    recent_warnings_add(1000, LOG_LEVEL_WARNING, "a", "replaced", NULL);
    recent_warnings_add(2000, LOG_LEVEL_ERROR, "b", "middle", NULL);
    recent_warnings_add(3000, LOG_LEVEL_WARNING, "a", "third", NULL);
    const char *text = warnings_at(10000), *third = strstr(text, "third");

    cr_assert_null(strstr(text, "replaced"));
    cr_assert(third != NULL && strstr(third, "\"age_seconds\":8,\"level\":\"error\"") != NULL);
    text = warnings_at(2500 + RECENT_WARNINGS_MS);
    cr_assert(strstr(text, "third") != NULL && strstr(text, "middle") == NULL);
    cr_assert_str_eq(warnings_at(3001 + RECENT_WARNINGS_MS), "{\"warnings\":[]}");
}

Test(recent_warnings, log_level_does_not_matter)
{
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_TEXT);
    log_say(LOG_LEVEL_WARNING, "quiet", "text");
    log_configure(LOG_LEVEL_INFO, LOG_FORMAT_TEXT);
    log_to(-1);
    log_say(LOG_LEVEL_INFO, "harmless", "text");
    cr_assert_not_null(strstr(warnings_at(clock_mono_ms()), "quiet"));
    cr_assert_null(strstr(warnings_at(clock_mono_ms()), "harmless"));
}

Test(recent_warnings, private_fields_are_left_out)
{
    log_to(-1);
    log_say(LOG_LEVEL_WARNING, "a", "text", log_private(log_text("name", "secret")),
            log_text("peer", "\"p"), log_number("count", 2));
    cr_assert_not_null(strstr(warnings_at(0), "\"fields\":{\"peer\":\"\\\"p\",\"count\":2}"));
}

Test(recent_warnings, oversized_fields_are_marked_as_cut)
{
    static char text[8 * LOG_LINE_MAX_BYTES];

    memset(text, 'x', sizeof text - 1);
    log_to(-1);
    log_say(LOG_LEVEL_WARNING, "a", "text", log_text("long", text));
    cr_assert_not_null(strstr(warnings_at(0), "\"fields\":{\"cut\":true}"));
}
