// SPDX-License-Identifier: Apache-2.0
/* test_call_reports.c - the WebSocket message `call`, and the metrics of calls and pages */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/node/asking.h"

#define CALL "{\"type\":\"call\","

TestSuite(call_reports, .init = stage_begin, .fini = stage_end);

static const char *response_to(struct http_conn *conn, const char *message)
{
    frame_say_text(conn, message);
    return frames_told(conn);
}

static bool has_series(const char *line)
{
    char words[128];

    (void)snprintf(words, sizeof words, "\naurora_%s\n", line);
    return answers("GET", "/metrics", NULL, 200, words);
}

Test(call_reports, only_registered_and_joined_announce_support)
{
    struct http_conn *conn = conn_client();
    const char *announced = ",\"call_reports\":true}\n";

    cr_assert(says(response_to(conn, "{\"type\":\"join\",\"group\":\"g\"}"), announced));
    cr_assert_eq(count_of(response_to(conn, "{\"type\":\"register\"}"), announced), 0);
    cr_assert(
        says(response_to(conn, "{\"type\":\"register\",\"peer_id\":\"p\",\"port\":0}"), announced));
    cr_assert_eq(count_of(response_to(conn, "{\"type\":\"heartbeat\"}"), announced), 0);
}

Test(call_reports, reports_are_counted_without_a_response)
{
    static const char *const reports[] = {
        CALL "\"outcome\":\"direct\",\"connect_ms\":0}",
        CALL "\"outcome\":\"direct\",\"connect_ms\":1000,\"reason\":\"timeout\"}",
        CALL "\"outcome\":\"rel\\u0061yed\",\"connect_ms\":1001,\"id\":\"1\"}",
        CALL "\"outcome\":\"direct\",\"connect_ms\":86400000}",
        CALL "\"outcome\":\"failed\",\"reason\":\"no-path\",\"connect_ms\":5}",
        CALL "\"outcome\":\"failed\",\"reason\":\"other\"}",
        CALL "\"outcome\":\"failed\",\"reason\":\"from a later release\"}",
    };
    struct http_conn *conn = conn_client();

    for (size_t i = 0; i < sizeof reports / sizeof *reports; i++)
        cr_assert_str_empty(response_to(conn, reports[i]), "%s", reports[i]);
    cr_assert(has_series("calls_total{outcome=\"direct\"} 3"));
    cr_assert(has_series("calls_total{outcome=\"relayed\"} 1"));
    cr_assert(has_series("calls_total{outcome=\"failed\"} 3"));
    cr_assert(has_series("call_failures_total{reason=\"no-path\"} 1"));
    cr_assert(has_series("call_failures_total{reason=\"timeout\"} 0"));
    cr_assert(has_series("call_failures_total{reason=\"other\"} 2"));
    cr_assert(has_series("call_connect_seconds_bucket{le=\"0.5\"} 1"));
    cr_assert(has_series("call_connect_seconds_bucket{le=\"1\"} 2"));
    cr_assert(has_series("call_connect_seconds_bucket{le=\"30\"} 3"));
    cr_assert(has_series("call_connect_seconds_bucket{le=\"+Inf\"} 4"));
    cr_assert(has_series("call_connect_seconds_sum 86402.001"));
    cr_assert(has_series("call_connect_seconds_count 4"));
}

Test(call_reports, an_invalid_report_names_its_field_and_is_not_counted)
{
    static const char *const cases[][2] = {
        {CALL "\"connect_ms\":1}", "\"outcome: "},
        {CALL "\"outcome\":\"fine\",\"connect_ms\":1}", "\"outcome: "},
        {CALL "\"outcome\":1}", "\"outcome: "},
        {CALL "\"outcome\":\"direct\",\"outcome\":\"direct\",\"connect_ms\":1}", "\"outcome: "},
        {CALL "\"outcome\":\"direct\"}", "\"connect_ms: "},
        {CALL "\"outcome\":\"direct\",\"connect_ms\":-1}", "\"connect_ms: "},
        {CALL "\"outcome\":\"direct\",\"connect_ms\":1.5}", "\"connect_ms: "},
        {CALL "\"outcome\":\"direct\",\"connect_ms\":\"1\"}", "\"connect_ms: "},
        {CALL "\"outcome\":\"relayed\",\"connect_ms\":86400001}", "\"connect_ms: "},
        {CALL "\"outcome\":\"failed\"}", "\"reason: "},
        {CALL "\"outcome\":\"failed\",\"reason\":7}", "\"reason: "},
    };
    struct http_conn *conn = conn_client();

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *response = response_to(conn, cases[i][0]);

        cr_assert(says(response, "\"status\":400,\"of\":\"call\"") && says(response, cases[i][1]),
                  "%s: %s", cases[i][0], response);
    }
    cr_assert_eq(count_of(answer_to("GET", "/v1/status", NULL), "calls"), 0);
    cr_assert(has_series("call_connect_seconds_sum 0.000"));
}
