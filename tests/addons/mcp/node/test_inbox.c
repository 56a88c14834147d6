// SPDX-License-Identifier: Apache-2.0
/* test_inbox.c - read_messages loses nothing, and its results fit every client */
#include <stdlib.h>

#include "addons/mcp/node/excerpt.h"
#include "tests/addons/mcp/node/calling.h"
#include "tests/node/answering.h"

static void begin_as_coding_agent(void)
{
    stage_begin();
    mcp_query = "?paged=true";
}

TestSuite(inbox, .init = begin_as_coding_agent, .fini = stage_end, .timeout = 120);

static void time_passes(uint64_t ms)
{
    stage_wait(stage, ms);
    api_on_time(&stage->api, false);
    turn();
}

static void kai_is_listed(void)
{
    (void)called("kai", "list_peers", "{}");
    time_passes(MAILBOX_FIRST_MS);
}

Test(inbox, a_call_that_has_waited_consumes_nothing)
{
    kai_is_listed();
    struct http_conn *abandoned = called("kai", "read_messages", "{\"wait\":true}");
    time_passes(MCP_PROMPT_MS + 1);
    kai_gets("\"do not merge\"");
    cr_assert_str_eq(text_in(abandoned),
                     "1 new message has arrived. Call read_messages again now.");
    cr_assert(tells("kai", "read_messages", "{\"wait\":true}", "> do not merge"));
    cr_assert(says(kai_reads(), "No new messages."));
}

Test(inbox, a_script_that_has_waited_gets_the_message)
{
    mcp_query = "";
    kai_is_listed();
    struct http_conn *waiting = called("kai", "read_messages", "{\"wait\":true}");
    time_passes(MCP_PROMPT_MS + 1);
    kai_gets("\"the reply\"");
    cr_assert(says(text_in(waiting), "> the reply"));
    cr_assert_null(mailbox_next(&stage->api, span_of_text("kai"), ANY_READER, NULL));
}

Test(inbox, a_script_that_disconnects_consumes_nothing)
{
    static char data[3 * BACKGROUND_TEXT_BYTES];

    mcp_query = "";
    snprintf(data, sizeof data, "\"%0*d end\"", 2 * BACKGROUND_TEXT_BYTES, 0);
    kai_gets(data);
    stage_disconnect(called("kai", "read_messages", "{}"));
    cr_assert(says(kai_reads(), "0 end"));
}

Test(inbox, a_cancelled_call_consumes_nothing)
{
    kai_is_listed();
    struct http_conn *cancelled = called("kai", "read_messages", "{\"wait\":true}");
    (void)sent("kai", "", CANCEL);
    kai_gets("\"do not merge\"");
    cr_assert_str_eq(text_in(cancelled), "The call was cancelled.");
    cr_assert(says(kai_reads(), "> do not merge"));
}

Test(inbox, a_response_that_was_not_sent_consumes_nothing)
{
    kai_gets("\"do not merge\"");
    stage_disconnect(called("kai", "read_messages", "{}"));
    cr_assert(says(kai_reads(), "> do not merge"));
}

Test(inbox, one_of_two_sessions_gets_a_message)
{
    kai_gets("\"once\"");
    time_passes(MAILBOX_FIRST_MS);
    struct http_conn *first = called("kai", "read_messages", "{}");
    struct http_conn *second = called("kai", "read_messages", "{}");
    cr_assert(says(text_in(first), "> once"));
    time_passes(1);
    cr_assert(says(text_in(second), "No new messages."));
}

/* Checks the size of a result, and appends its quoted text to `all`. */
static void collect(struct buffer *all, const char *result)
{
    const char *end = strstr(result, "\n\n(");

    cr_assert_leq(excerpt_size(span_of_text(result)), MCP_RESULT_MAX_BYTES);
    cr_assert_lt(count_of(result, "\n"), 2000U);
    end = end != NULL ? end : result + strlen(result);
    for (const char *at = strchr(result, '\n') + 1; at < end; at++) {
        if (at[-1] == '\n')
            at += 2;
        buffer_add(all, at, 1);
    }
}

/* Follows the cursors of `recent`, and returns all quoted text. */
static struct buffer recent_text(void)
{
    char arguments[100] = "{\"recent\":true}";
    const char *cursor;
    struct buffer all;

    buffer_init(&all, SIZE_MAX);
    do {
        const char *result = text_in(called("kai", "read_messages", arguments));
        collect(&all, result);
        if ((cursor = strstr(result, "with cursor ")) != NULL)
            snprintf(arguments, sizeof arguments, "{\"cursor\":%.*s}", (int)strlen(cursor) - 14,
                     cursor + 12);
    } while (cursor != NULL);
    return all;
}

/* Returns a random text of several results' length as a JSON string, and decoded in `text`. */
static char *random_text(struct prng *dice, struct buffer *text)
{
    static const char *const pieces[][2] = {{"x", "x"},
                                            {"\\n", "\n"},
                                            {"\\\\", "\\"},
                                            {"\\\"", "\""},
                                            {"\\u0001", "\x01"},
                                            {"\xe2\x82\xac", "\xe2\x82\xac"},
                                            {"\\u00e9", "\xc3\xa9"},
                                            {"\\ud83d\\ude00", "\xf0\x9f\x98\x80"}};
    uint32_t first = prng_below(dice, 8), kinds = 1 + prng_below(dice, 8);
    struct buffer json;

    buffer_init(&json, SIZE_MAX);
    buffer_init(text, SIZE_MAX);
    buffer_add_text(&json, "\"");
    for (size_t left = 10000 + prng_below(dice, 10000); left > 0; left--) {
        size_t kind = (first + prng_below(dice, kinds)) % 8;
        buffer_add_text(&json, pieces[kind][0]);
        buffer_add_text(text, pieces[kind][1]);
    }
    buffer_add_text(text, ".");
    buffer_add_text(&json, ".\"");
    char *copy = strndup(json.data, json.len);
    buffer_free(&json);
    return copy;
}

static void expect_same(struct buffer *all, const struct buffer *text, uint32_t seed)
{
    cr_assert(span_equal(buffer_span(all), buffer_span(text)), "seed %u: %zu of %zu bytes", seed,
              all->len, text->len);
    buffer_free(all);
}

Test(inbox, a_long_message_is_read_in_full_and_again_as_recent)
{
    for (uint32_t seed = 1; seed <= 24; seed++) {
        struct prng dice = dice_of(seed);
        struct buffer text, all;
        char *json = random_text(&dice, &text);
        const char *result;

        kai_gets(json);
        buffer_init(&all, SIZE_MAX);
        do {
            cr_assert_not_null(mailbox_next(&stage->api, span_of_text("kai"), ANY_READER, NULL),
                               "seed %u", seed);
            collect(&all, result = kai_reads());
        } while (count_of(result, "This message continues.") > 0);
        cr_assert_null(mailbox_next(&stage->api, span_of_text("kai"), ANY_READER, NULL), "seed %u",
                       seed);
        expect_same(&all, &text, seed);
        all = recent_text();
        expect_same(&all, &text, seed);
        recent_expire(&messages_of(&stage->api)->recent, UINT64_MAX);
        buffer_free(&text);
        free(json);
    }
}

Test(inbox, a_new_session_gets_a_long_message_from_its_start)
{
    static char data[3 * MCP_RESULT_MAX_BYTES];

    snprintf(data, sizeof data, "\"start%0*d\"", 2 * MCP_RESULT_MAX_BYTES, 0);
    kai_gets(data);
    cr_assert(says(kai_reads(), "> start"));
    cr_assert(says(kai_reads(), "continued:\n> 000"));
    cr_assert(tells("kai", "read_messages", "{\"recent\":true}", "> start"));
    (void)sent("kai", "", "{\"jsonrpc\":\"2.0\",\"id\":0,\"method\":\"initialize\"}");
    cr_assert(says(kai_reads(), "> start"));
}

Test(inbox, a_long_answer_is_read_in_full)
{
    struct http_conn *worker = conn_worker("bob", 1);

    for (uint32_t seed = 1; seed <= 8; seed++) {
        struct http_conn *ask = kai_asks();
        struct prng dice = dice_of(seed);
        struct buffer text, all;
        char *json = random_text(&dice, &text), *frame;

        cr_assert(asprintf(&frame, "{\"type\":\"result\",\"job\":%u,\"data\":%s}", seed, json) > 0);
        worker_says(worker, frame);
        buffer_init(&all, SIZE_MAX);
        const char *result = text_in(ask);
        for (collect(&all, result); count_of(result, " continues. Call read_messages") > 0;)
            collect(&all, result = kai_reads());
        expect_same(&all, &text, seed);
        buffer_free(&text);
        free(json);
        free(frame);
    }
}

Test(inbox, a_backlog_comes_in_whole_messages_and_says_what_is_left)
{
    char data[4100];

    for (int i = 0; i < 5; i++) {
        snprintf(data, sizeof data, "\"%04000d end\"", i);
        kai_gets(data);
    }
    const char *text = kai_reads();
    cr_assert(says(text, "0 end") && says(text, "1 end\n\n(This result is full. Call read_messages "
                                                "again: 3 more waiting.)"));
    cr_assert(says(kai_reads(), "again: 1 more waiting"));
    text = kai_reads();
    cr_assert(says(text, "4 end") && count_of(text, "more waiting") == 0);
    text = text_in(called("kai", "read_messages", "{\"recent\":true}"));
    cr_assert(says(text, "4 end") && says(text, "3 end") && says(text, "with cursor"));
    cr_assert(tells("kai", "read_messages", "{\"cursor\":\"x:0\"}", "cursor: does not match"));
    cr_assert(tells("mia", "read_messages", "{\"recent\":true}", "No recently read messages."));
}

Test(inbox, a_long_list_of_peers_fits_a_result)
{
    char name[16], metadata[600];

    for (int i = 0; i < MCP_PEERS_SHOWN; i++) {
        snprintf(name, sizeof name, "p%d", i);
        snprintf(metadata, sizeof metadata, "{\"about\":\"%0500d\"}", i);
        stage_peer(stage, STAGE_OTHER, name, "review", metadata);
    }
    const char *list = text_in(called("kai", "list_peers", "{}"));
    cr_assert_leq(strlen(list), MCP_RESULT_MAX_BYTES);
    cr_assert(says(list, "at n2\n... and more: use the can argument"));
    mcp_query = "";
    cr_assert_eq(count_of(text_in(called("kai", "list_peers", "{}")), " at n2"),
                 MCP_PEERS_SHOWN - 1U);
}
