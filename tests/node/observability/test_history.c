// SPDX-License-Identifier: Apache-2.0
/* test_history.c - GET /v1/history counts each event once, also across restarts */
#include <criterion/criterion.h>

#include "node/observability/history.h"

#include "tests/node/restarts.h"

TestSuite(history, .init = restarts_begin, .fini = restarts_end);

#define DAY  "/v1/history"
#define WEEK "/v1/history?seconds=3600"

/* Returns one digit for each history sample, oldest first: how many peers arrived (`came`). */
static const char *came_in(const char *target)
{
    static char digits[32];
    json_t *samples = json_object_get(ask_json("GET", target, NULL), "samples"), *sample;
    size_t i;

    cr_assert_lt(json_array_size(samples), sizeof digits);
    json_array_foreach(samples, i, sample)
        digits[i] = (char)('0' + json_integer_value(json_object_get(sample, "came")));
    digits[i] = '\0';
    return digits;
}

static void comes(const char *peer_id)
{
    stage_peer(stage, STAGE_OWN, peer_id, "", "{}");
}

Test(history, an_hour_is_the_sum_of_its_samples)
{
    comes("a");
    restarts_run(HISTORY_STEP_S);
    comes("b");
    comes("c");
    restarts_run(HISTORY_HOUR_S - HISTORY_STEP_S);
    comes("d");
    cr_assert_str_eq(came_in(DAY), "1200000000001");
    cr_assert_str_eq(came_in(WEEK), "31");
}

Test(history, unfinished_samples_are_continued_after_a_restart)
{
    comes("a");
    restarts_run(HISTORY_STEP_S + 10);
    comes("b");
    restarts_cleanly(5000, HTTP_FIRST_THREAD);
    comes("c");
    restarts_cleanly(5000, HTTP_FIRST_THREAD);
    cr_assert_str_eq(came_in(DAY), "12");
    cr_assert_str_eq(came_in(WEEK), "3");
    restarts_run(HISTORY_STEP_S - 20);
    cr_assert_str_eq(came_in(DAY), "120", "the sample ends five minutes after it began");
}

Test(history, a_sample_that_ended_while_the_node_was_down_is_kept)
{
    comes("a");
    restarts_cleanly(HISTORY_STEP_S * 1000, HTTP_FIRST_THREAD);
    cr_assert_str_eq(came_in(DAY), "10");
    cr_assert_str_eq(came_in(WEEK), "1");
    restarts_cleanly(HISTORY_HOUR_S * 1000, HTTP_FIRST_THREAD);
    cr_assert_str_eq(came_in(WEEK), "10");
}

Test(history, a_crash_loses_at_most_a_minute)
{
    comes("a");
    restarts_run(HISTORY_SAVE_S);
    comes("b");
    /* Crash as soon as an hourly sample is saved. Its line in the file "past" starts with "1 1". */
    restarts_after_crash("past", "\n1 1");
    cr_assert_str_eq(came_in(DAY), "1");
    cr_assert_str_eq(came_in(WEEK), "1");
}

/* --- Calls --- */

static void calls_fail(unsigned count)
{
    struct http_conn *conn = conn_client();

    for (unsigned i = 0; i < count; i++) {
        frame_say_text(conn, "{\"type\":\"call\",\"outcome\":\"failed\",\"reason\":\"no-path\"}");
        cr_assert_str_empty(frames_told(conn));
        frame_say_text(conn, "{\"type\":\"call\",\"outcome\":\"direct\",\"connect_ms\":700}");
        cr_assert_str_empty(frames_told(conn));
    }
}

/* Returns the count that calls_fail has added to each of its four fields, or 0 without calls. */
static json_int_t count_in(const json_t *calls)
{
    json_int_t count = json_integer_value(json_object_get(calls, "failed"));
    const json_t *reasons = json_object_get(calls, "reasons");
    const json_t *times = json_object_get(calls, "connect_seconds");

    cr_assert_eq(calls == NULL, count == 0);
    cr_assert_eq(json_integer_value(json_object_get(calls, "direct")), count);
    cr_assert_eq(json_integer_value(json_object_get(reasons, "no-path")), count);
    cr_assert_eq(json_integer_value(json_object_get(times, "1")), count);
    return count;
}

static json_t *sample_field(const char *target, size_t index, const char *name)
{
    json_t *samples = json_object_get(ask_json("GET", target, NULL), "samples");

    return json_object_get(json_array_get(samples, index), name);
}

static json_int_t status_count(const char *name)
{
    return count_in(json_object_get(ask_json("GET", "/v1/status", NULL), name));
}

Test(history, calls_are_counted_once_across_samples_and_restarts)
{
    calls_fail(1);
    restarts_run(HISTORY_STEP_S + 10);
    calls_fail(2);
    restarts_cleanly(5000, HTTP_FIRST_THREAD);
    calls_fail(4);
    cr_assert_eq(count_in(sample_field(DAY, 0, "calls")), 1);
    cr_assert_eq(count_in(sample_field(DAY, 1, "calls")), 6);
    cr_assert_eq(count_in(sample_field(WEEK, 0, "calls")), 7);
    cr_assert_eq(status_count("calls_last_hour"), 7);
    restarts_run(HISTORY_SAVE_S);
    cr_assert_eq(status_count("calls_last_hour"), 7);
}

Test(history, status_has_only_the_calls_of_the_last_hour_and_day)
{
    calls_fail(1);
    restarts_cleanly(UINT64_C(2) * HISTORY_HOUR_S * 1000, HTTP_FIRST_THREAD);
    calls_fail(2);
    restarts_run(1);
    cr_assert_eq(status_count("calls_last_hour"), 2);
    cr_assert_eq(status_count("calls_last_day"), 3);
    restarts_cleanly(UINT64_C(23) * HISTORY_HOUR_S * 1000, HTTP_FIRST_THREAD);
    restarts_run(1);
    cr_assert_eq(status_count("calls_last_hour"), 0);
    cr_assert_eq(status_count("calls_last_day"), 2);
}
