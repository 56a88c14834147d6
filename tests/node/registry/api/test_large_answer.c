// SPDX-License-Identifier: Apache-2.0
/* test_large_answer.c - another thread reads large requests of agents, and writes large answers */
#include "node/registry/api/large_answer.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "addons/jobs/node/work.h"
#include "addons/mcp/node/mcp.h"
#include "tests/node/asking.h"

#define LARGE_BYTES (HTTP_BODY_MAX_BYTES * 3)

static struct background *background;
static char large[LARGE_BYTES + 1];
static struct http_conn *worker;

static void stop(void *context)
{
    loop_stop(context);
}

/* Runs a few iterations of the event loop, and waits for the background thread in each. */
static void turn(void)
{
    struct loop_timer timer = {0};

    loop_timer_init(&timer, stage->loop, stop, stage->loop);
    for (int i = 0; i < 8; i++) {
        stage_obey(stage);
        (void)work_turn(&stage->api);
        messages_turn(&stage->api);
        mcp_turn(&stage->api);
        background_free(background); /* waits for all its tasks */
        background = stage->api.http.background = background_new(stage->loop);
        loop_timer_start(&timer, 0);
        loop_run(stage->loop);
    }
    loop_timer_stop(&timer);
}

static void begin(void)
{
    stage_begin();
    background = stage->api.http.background = background_new(stage->loop);
    memset(large, 'x', LARGE_BYTES);
    worker = conn_client();
    frame_say_text(worker, "{\"type\":\"register\",\"peer_id\":\"bob\",\"port\":0}");
    (void)frames_told(worker);
    frame_say_text(worker, "{\"type\":\"work\",\"jobs\":1}");
    (void)frames_told(worker);
}

static void end(void)
{
    background_free(background);
    stage->api.http.background = NULL;
    stage_end();
}

TestSuite(large_answer, .init = begin, .fini = end, .timeout = 60);

/* Sends a request whose body contains the large text in place of "%s". */
static struct http_conn *post(const char *target, const char *format)
{
    static char body[LARGE_BYTES + 1000], request[LARGE_BYTES + 2000];

    snprintf(body, sizeof body, format, large);
    snprintf(request, sizeof request,
             "POST %s HTTP/1.1\r\nHost: n1\r\nContent-Length: %zu\r\n\r\n%s", target, strlen(body),
             body);
    struct http_conn *conn = conn_told(request);
    turn();
    return conn;
}

static struct http_conn *call(const char *tool, const char *arguments)
{
    char format[500];

    snprintf(format, sizeof format,
             "{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"tools/call\",\"params\":{\"name\":\"%s\","
             "\"arguments\":%s}}",
             tool, arguments);
    return post("/mcp/kai", format);
}

static void answer(const char *data)
{
    char *text = malloc(LARGE_BYTES + 100);

    snprintf(text, LARGE_BYTES + 100, "{\"type\":\"result\",\"job\":1,\"data\":\"%s%s\"}", data,
             large);
    frame_say_text(worker, text);
    free(text);
    turn();
}

Test(large_answer, an_agent_asks_and_is_answered_at_length)
{
    struct http_conn *asked = call("ask", "{\"to\":\"bob\",\"task\":\"look at %s\"}");

    cr_assert(says(frames_now(worker), "\"data\":\"look at xxx"));
    answer("it\\nis ");
    cr_assert(hears(asked, 200, "> it\\n> is xxx"));
}

Test(large_answer, an_agent_without_a_mailbox_gets_the_whole_answer)
{
    struct http_conn *asked =
        post("/mcp", "{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"tools/call\",\"params\":{\"name\":"
                     "\"ask\",\"arguments\":{\"to\":\"bob\",\"task\":\"look at %s\"}}}");

    (void)frames_now(worker);
    answer("yes");
    cr_assert(hears(asked, 200, large));
}

Test(large_answer, a2a_clients_get_one_too)
{
    struct http_conn *asked =
        post("/to/bob/", "{\"jsonrpc\":\"2.0\",\"id\":3,\"method\":\"SendMessage\",\"params\":{"
                         "\"message\":{\"contextId\":\"c\",\"parts\":[{\"text\":\"%s\"}]}}}");

    cr_assert(says(frames_now(worker), "\"data\":\"xxx"));
    answer("yes");
    cr_assert(hears(asked, 200, "\"parts\":[{\"text\":\"yesxxx"));
}
