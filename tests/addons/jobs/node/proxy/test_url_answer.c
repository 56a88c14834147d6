// SPDX-License-Identifier: Apache-2.0
/* test_url_answer.c - whatever a worker sends, the client gets exactly one valid response */
#include "addons/jobs/node/proxy/url_answer.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "node/http/http_stats.h"
#include "tests/addons/jobs/node/job_sample.h"
#include "tests/node/answering.h"

#define SEEDS 3000
#define GET   "GET / HTTP/1.1\r\nHost: n1\r\n\r\n"
#define HEAD  "HEAD / HTTP/1.1\r\nHost: n1\r\n\r\n"

TestSuite(url_answer, .init = answering_begin, .fini = stage_end, .timeout = 60);

static struct prng dice;
static uint32_t seed; /* seed of the current answer, for error messages */

/* Returns random header lines. The node must drop some of them: malformed ones, and those that
 * control the connection, cookies or cross-origin access. */
static struct span some_headers(void)
{
    static const char *const lines[] = {"etag:\"a\"\n",
                                        "set-cookie:a=b\n",
                                        "x:\r\nset-cookie: a\n",
                                        "transfer-encoding:chunked\n",
                                        "connection:upgrade\n",
                                        "access-control-allow-origin:x\n",
                                        ":\n",
                                        "a b:c\n"};
    static char text[40000];
    size_t len = 0, most = prng_below(&dice, 8) == 0 ? sizeof text : 200;

    if (prng_below(&dice, 2) == 0)
        len = (size_t)snprintf(text, 40, "content-length:%u\n", prng_below(&dice, 6000));
    while (prng_below(&dice, 100) > 0) {
        const char *line = lines[prng_below(&dice, sizeof lines / sizeof lines[0])];
        if (len + strlen(line) > most)
            break;
        memcpy(text + len, line, strlen(line));
        len += strlen(line);
    }
    return span_of(text, len);
}

/* Checks the status and headers of a response, and returns its body. */
static struct span check_head(struct span answer, uint64_t *length, bool *is_chunked)
{
    static const char *const wrong[] = {"set-cookie", "connection: upgrade", "a b",
                                        "access-control-allow-origin: x"};

    *length = 0;
    *is_chunked = false;
    for (;;) {
        const uint8_t *end = memmem(answer.data, answer.len, "\r\n", 2);
        cr_assert_not_null(end, "seed %u", seed);
        const char *line = (const char *)answer.data;
        size_t len = (size_t)(end - answer.data);
        answer = span_of(end + 2, answer.len - len - 2);
        if (len == 0)
            return answer;
        for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
            cr_assert(strncasecmp(line, wrong[i], strlen(wrong[i])) != 0, "seed %u", seed);
        *is_chunked |= strncasecmp(line, "transfer-encoding", 17) == 0;
        if (strncasecmp(line, "content-length: ", 16) == 0)
            *length = strtoull(line + 16, NULL, 10);
    }
}

static void play(void)
{
    struct http_conn *conn = stage_connect(stage);
    bool is_head = prng_below(&dice, 4) == 0, is_chunked, is_whole = true;
    struct http_exchange *exchange = conn_asked(conn, is_head ? HEAD : GET);
    struct job_content content = job_sample(&dice);
    uint64_t length;
    struct buffer heard;

    buffer_init(&heard, SIZE_MAX);
    content.headers = some_headers();
    for (uint32_t parts = prng_below(&dice, 4); parts > 0; parts--)
        cr_assert(url_answer_part(&stage->api, exchange, &content));
    if (exchange->state == EXCHANGE_IN_PARTS && prng_below(&dice, 4) == 0)
        http_answer_finish(exchange, is_whole = false);
    else
        url_answer(&stage->api, exchange, &content);
    while (conn_read(conn, &dice, 100000, &heard) > 0)
        ;
    struct span body = check_head(buffer_span(&heard), &length, &is_chunked);
    bool has_end = body.len >= 5 && memcmp(body.data + body.len - 5, "0\r\n\r\n", 5) == 0;
    int status = answer_status(heard.data);
    if (is_head || status == 204 || status == 205 || status == 304)
        cr_assert_eq(body.len, 0, "seed %u", seed);
    /* The connection stays open, so the client must be able to tell where the response ends. */
    else if (!http_conn_is_done(conn))
        cr_assert(is_chunked ? has_end && is_whole : body.len == length, "seed %u", seed);
    else
        cr_assert(is_chunked ? !is_whole : body.len <= length, "seed %u", seed);
    buffer_free(&heard);
}

Test(url_answer, whatever_a_worker_says_the_next_answer_begins_where_this_one_ends)
{
    for (seed = 1; seed <= SEEDS; seed++) {
        dice = dice_of(seed);
        play();
    }
}
