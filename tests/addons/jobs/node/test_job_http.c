// SPDX-License-Identifier: Apache-2.0
/* test_job_http.c - converting HTTP requests to jobs, and answers to HTTP responses */
#include "addons/jobs/node/job_http.h"

#include <criterion/criterion.h>
#include <stdlib.h>

#include "base/text.h"
#include "node/http/http_stats.h"
#include "tests/addons/jobs/node/job_sample.h"
#include "tests/node/answering.h"

#define SEEDS 3000
#define GET   "GET / HTTP/1.1\r\nHost: n1\r\n\r\n"

TestSuite(job_http, .init = answering_begin, .fini = stage_end, .timeout = 60);

/* --- From the client's request --- */

Test(job_http, a_job_has_the_type_the_body_and_the_headers_of_its_request)
{
    const struct http_request request = {
        .headers = {[HEADER_CONTENT_TYPE] = span_of_text("a/b"),
                    [HEADER_ACCEPT] = span_of_text("text/plain"),
                    [HEADER_AUTHORIZATION] = span_of_text("Bearer secret"),
                    [HEADER_AGENTS] = span_of_text("\nMcp-Name:x:y\nA2A-Version:1.0\nMcp-Empty:")},
        .body = span_of_text("1.10"),
    };
    struct job_content content;
    struct buffer room;

    buffer_init(&room, HTTP_HEAD_MAX_BYTES * 2);
    job_http_read(&content, &request, &room);
    cr_assert(span_equal(content.type, span_of_text("a/b")));
    cr_assert(span_equal(content.body, span_of_text("1.10")) && content.kind == BODY_ANY);
    cr_assert(span_equal(content.headers,
                         span_of_text("accept:text/plain\nmcp-name:x:y\na2a-version:1.0\n")));
    buffer_free(&room);
}

/* Long content types must be kept: multipart types have a boundary and other parameters. */
Test(job_http, a_long_type_arrives_in_both_directions)
{
    static const char type[] =
        "multipart/related; boundary=\"uuid:6e8bc430-9c3a-11d9-9669-0800200c9a66\"; "
        "type=\"application/xop+xml\"; start=\"<root@example.org>\"; start-info=\"text/xml\"";
    struct http_conn *conn = stage_connect(stage);
    const struct http_request request = {.headers[HEADER_CONTENT_TYPE] = span_of_text(type)};
    struct job_content content;
    struct buffer room;

    buffer_init(&room, HTTP_HEAD_MAX_BYTES);
    job_http_read(&content, &request, &room);
    cr_assert(span_equal(content.type, span_of_text(type)));
    job_http_answer(&stage->api, conn_asked(conn, GET),
                    &(struct job_content){.type = content.type, .body = span_of_text("--")});
    cr_assert(says(answer_heard(conn), type));
    buffer_free(&room);
}

/* --- To the client --- */

/* Even if a worker's headers are too long, an empty line must follow them. Otherwise a client would
 * parse the body as headers. */
Test(job_http, a_head_ends_however_long_the_headers_of_its_worker_are)
{
    static char header[2 * HTTP_HEAD_MAX_BYTES + 100] = "mcp-a:";
    struct http_conn *conn = stage_connect(stage);

    memset(header + 6, 'x', sizeof header - 6);
    for (size_t len = HTTP_HEAD_MAX_BYTES - 500; len < sizeof header; len++) {
        if (len == HTTP_HEAD_MAX_BYTES)
            len = 2 * HTTP_HEAD_MAX_BYTES - 500;
        job_http_answer(&stage->api, conn_asked(conn, GET),
                        &(struct job_content){.headers = span_of(header, len),
                                              .body = span_of_text("Set-Cookie: a=b")});
        char *answer = stage_hear(conn);
        cr_assert_str_eq(answer_body_text(answer), "Set-Cookie: a=b", "%zu", len);
        free(answer);
    }
}

static struct prng dice;
static uint32_t seed; /* seed of the current answer, for error messages */

/* Returns a random answer. Its content type and headers may be malformed. */
static struct job_content anything(void)
{
    static uint8_t type[2000], headers[40000];
    static const char lines[] = "Mcp-A:\r\nSet-Cookie: a\na2a-b:c\n";
    struct job_content content = job_sample(&dice);

    if (prng_below(&dice, 4) == 0) {
        content.type = span_of(type, prng_below(&dice, sizeof type));
        dice_fill(&dice, type, sizeof type);
    }
    if (prng_below(&dice, 4) == 0) {
        content.headers = span_of(headers, prng_below(&dice, sizeof headers));
        for (size_t i = 0; i < sizeof headers; i++)
            headers[i] = (uint8_t)lines[(i + (prng_below(&dice, 50) == 0)) % (sizeof lines - 1)];
    }
    if (prng_below(&dice, 4) == 0)
        content.status = prng_below(&dice, HTTP_STATUS_END);
    return content;
}

static bool begins(struct span line, const char *name)
{
    return line.len >= strlen(name) &&
           strncasecmp((const char *)line.data, name, strlen(name)) == 0;
}

static void check_line(struct span line)
{
    static const char *const names[] = {"Date: ",
                                        "Content-Type: ",
                                        "Content-Length: ",
                                        "Transfer-Encoding: chunked",
                                        "Aurora-Peer: ",
                                        "Mcp-",
                                        "A2A-",
                                        "Access-Control-Allow-Origin: *",
                                        "Access-Control-Expose-Headers: ",
                                        "Cache-Control: no-store",
                                        "X-Accel-Buffering: no",
                                        "X-Content-Type-Options: nosniff",
                                        "Content-Security-Policy: sandbox"};

    cr_assert_eq(text_plain_end(line, 0), line.len, "seed %u", seed);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (begins(line, names[i]))
            return;
    cr_assert_fail("seed %u: %.*s", seed, (int)line.len, (const char *)line.data);
}

/* Checks the status and headers of a response, and returns its body. */
static struct span check_head(struct span answer, unsigned status)
{
    bool is_safe = false;

    cr_assert_eq((unsigned)answer_status((const char *)answer.data), status, "seed %u", seed);
    for (;;) {
        const uint8_t *end = memmem(answer.data, answer.len, "\r\n", 2);

        cr_assert_not_null(end, "seed %u", seed);
        struct span line = span_of(answer.data, (size_t)(end - answer.data));
        answer = span_of(end + 2, answer.len - line.len - 2);
        if (line.len == 0)
            break;
        if (!begins(line, "HTTP/1.1 "))
            check_line(line);
        is_safe |= begins(line, "Content-Security-Policy: sandbox");
    }
    cr_assert(is_safe, "seed %u", seed);
    return answer;
}

static bool has_no_body(unsigned status)
{
    return status == 204 || status == 205 || status == 304;
}

static void play(struct http_conn *conn)
{
    const struct job_content content = anything();
    struct http_exchange *exchange = conn_asked(conn, GET);
    unsigned status = content.status >= 200 ? content.status : 200;
    bool grows = prng_below(&dice, 3) == 0;
    struct buffer heard;

    buffer_init(&heard, SIZE_MAX);
    if (grows) {
        job_http_begin(&stage->api, exchange, &content);
        http_answer_finish(exchange, true);
    } else {
        job_http_answer(&stage->api, exchange, &content);
    }
    while (conn_read(conn, &dice, 10000, &heard) > 0)
        ;
    if (grows && has_no_body(status))
        status = 200;
    struct span body = check_head(buffer_span(&heard), status);
    cr_assert(span_equal(body, grows                 ? span_of_text("0\r\n\r\n")
                               : has_no_body(status) ? span_of("", 0)
                                                     : content.body),
              "seed %u", seed);
    buffer_free(&heard);
}

Test(job_http, whatever_a_worker_says_its_bytes_arrive_in_an_answer_of_this_node)
{
    struct http_conn *conn = stage_connect(stage);

    for (seed = 1; seed <= SEEDS; seed++) {
        dice = dice_of(seed);
        play(conn);
    }
}
