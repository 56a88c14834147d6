// SPDX-License-Identifier: Apache-2.0
/* test_mcp_random.c - agents send random messages in random order, while others work and leave
 *
 * Each answer must be valid JSON-RPC, and the node must not crash. SEED=N runs only this seed. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "addons/jobs/node/work.h"
#include "addons/mcp/node/mcp.h"
#include "tests/node/answering.h"

#define WORLDS 60
#define STEPS  150
#define CONNS  8

TestSuite(mcp_random, .init = stage_begin, .fini = stage_end, .timeout = 300);

static struct prng dice;

static unsigned roll(unsigned sides)
{
    return (unsigned)prng_below(&dice, sides);
}

#define ONE_OF(list) (list)[roll(sizeof(list) / sizeof(list)[0])]

static const char *const names[] = {"kai", "mia", "bob", "", "%00", "k%C3%A4i"};
static const char *const methods[] = {"tools/call", "tools/call", "tools/call", "initialize",
                                      "tools/list", "ping",       "x",          "server/discover"};
/* Each tool with its arguments. Those of Gemini CLI are accepted and ignored. */
#define IGNORED "wait_for_previous"
static const char *const tools[][3] = {
    {"list_peers", "can", IGNORED},        {"ask", "to", "task"},
    {"send_message", "to", "text"},        {"read_messages", "wait", IGNORED},
    {"read_messages", "recent", "cursor"}, {"read_messages", IGNORED, IGNORED},
    {"set_status", "doing", IGNORED},      {"x", "to", "task"}};
static const char *const ids[] = {"1", "\"a\"", "null", "0"};
static const char *const values[] = {"\"kai\"", "\"mia\"",       "\"echo\"", "\"\"", "true",
                                     "null",    "\"a\\ud800b\"", "7",        "[]",   "\"x\\ny\""};

static void say(struct http_conn *conn)
{
    const char *const *tool = ONE_OF(tools);
    char body[600], text[1000];
    int len = snprintf(
        body, sizeof body,
        "{\"jsonrpc\":\"2.0\",\"id\":%s,\"method\":\"%s\",\"params\":{\"name\":\"%s\","
        "\"arguments\":{\"%s\":%s,\"%s\":%s}}}",
        ONE_OF(ids), ONE_OF(methods), tool[0], tool[1], ONE_OF(values), tool[2], ONE_OF(values));

    if (roll(10) == 0)
        len = snprintf(body, sizeof body,
                       "{\"jsonrpc\":\"2.0\",\"method\":\"notifications/cancelled\",\"params\":{"
                       "\"requestId\":%s}}",
                       ONE_OF(ids));
    if (roll(10) == 0)
        body[roll((unsigned)len)] = (char)roll(256);
    snprintf(text, sizeof text, "POST /mcp/%s HTTP/1.1\r\nHost: n1\r\n%sContent-Length: %d\r\n\r\n",
             ONE_OF(names), roll(2) == 0 ? "Accept: application/json, text/event-stream\r\n" : "",
             len);
    http_conn_feed(conn, text, strlen(text));
    http_conn_feed(conn, body, (size_t)len);
}

static void turn(void)
{
    for (int i = 0; i < 3; i++) {
        stage_obey(stage);
        (void)work_turn(&stage->api);
        messages_turn(&stage->api);
        mcp_turn(&stage->api);
    }
}

/* Checks that the text consists only of complete answers. */
static void check(const char *heard, unsigned seed)
{
    for (const char *at = heard; *at != '\0';) {
        const char *body = strstr(at, "\r\n\r\n"), *length = strstr(at, "Content-Length: ");

        cr_assert(strncmp(at, "HTTP/1.1 ", 9) == 0 && body != NULL, "seed %u: %.200s", seed, at);
        if (strncmp(at + 9, "202", 3) == 0 || strstr(at, "text/event-stream") != NULL)
            return;
        cr_assert(length != NULL && length < body, "seed %u: %.200s", seed, at);
        size_t len = strtoul(length + 16, NULL, 10);
        json_t *answer = json_loadb(body + 4, len, JSON_DECODE_ANY, NULL);
        cr_assert_not_null(answer, "seed %u: %.300s", seed, at);
        json_decref(answer);
        at = body + 4 + len;
    }
}

static void play(unsigned seed)
{
    struct http_conn *conns[CONNS] = {NULL};

    dice = dice_of(seed);
    for (unsigned step = 0; step < STEPS; step++) {
        struct http_conn **conn = &ONE_OF(conns);

        if (*conn == NULL)
            *conn = stage_connect(stage);
        say(*conn);
        if (roll(2) == 0)
            turn();
        if (roll(4) == 0) {
            stage_wait(stage, roll(4) == 0 ? 60000 : 600);
            api_on_time(&stage->api, false);
        }
        if (roll(4) > 0)
            continue;
        turn();
        char *heard = stage_hear(*conn);
        check(heard, seed);
        free(heard);
        stage_disconnect(*conn);
        *conn = NULL;
    }
    for (size_t i = 0; i < CONNS; i++)
        if (conns[i] != NULL)
            stage_disconnect(conns[i]);
}

Test(mcp_random, nothing_that_agents_say_does_harm)
{
    const char *only = getenv("SEED");

    for (unsigned seed = 1; seed <= WORLDS; seed++)
        if (only == NULL || strtoul(only, NULL, 10) == seed)
            play(seed);
}
