// SPDX-License-Identifier: Apache-2.0
/* test_http_syntax.c - input that llhttp and http_parser would read differently on their own */
#include "http/http_syntax.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "addons/jobs/http/http_response.h"
#include "node/http/http_parse.h"
#include "node/http/limits.h"
#include "tests/support/guard.h"

#define GET     "GET / HTTP/1.1\r\nHost: a\r\n"
#define POST    "POST / HTTP/1.1\r\nHost: a\r\n"
#define CHUNKED POST "Transfer-Encoding: chunked\r\n\r\n"
#define OK      "HTTP/1.1 200 OK\r\n"

struct example {
    const char *input, *result;
};

/* Writes "METHOD TARGET <Accept> BODY;" for each request, and the status code of an error. */
static void parse_requests(struct span input, size_t step, struct buffer *out)
{
    struct http_parse parse = {0};
    const struct http_message *message = &parse.message;
    char status[16];

    http_parse_init(&parse);
    for (size_t at = 0, taken = 0; at < input.len && parse.refusal == 0; at += taken) {
        size_t len = input.len - at < step ? input.len - at : step;
        uint8_t *copy = guard_copy(input.data + at, len);

        if (http_parse_feed(&parse, (const char *)copy, len, &taken) == PARSED_REQUEST) {
            buffer_add_text(out, message->request.method_name);
            buffer_add_text(out, " ");
            buffer_add(out, message->head.data + message->target.at, message->target.len);
            buffer_add_text(out, " <");
            buffer_add_span(out, http_message_header(message, HEADER_ACCEPT));
            buffer_add_text(out, "> ");
            buffer_add_span(out, buffer_span(&message->body));
            buffer_add_text(out, ";");
        }
        guard_free(copy, len);
    }
    snprintf(status, sizeof status, "%u", parse.refusal);
    buffer_add_text(out, parse.refusal != 0 ? status : parse.is_reading ? "incomplete" : "");
    http_parse_free(&parse);
}

/* Writes the body and how the response ends, or only "error". */
static void parse_response(struct span input, size_t step, struct buffer *out)
{
    struct http_response response = {0};
    bool is_valid = true;

    http_response_begin(&response, false);
    for (size_t at = 0; at < input.len && is_valid; at += step) {
        size_t len = input.len - at < step ? input.len - at : step;
        uint8_t *copy = guard_copy(input.data + at, len);

        is_valid = http_response_feed(&response, (const char *)copy, len);
        buffer_add_span(out, response.body);
        guard_free(copy, len);
    }
    if (!is_valid)
        buffer_clear(out);
    buffer_add_text(out, !is_valid            ? "error"
                         : !response.is_whole ? ";open"
                         : response.keeps     ? ";reuse"
                                              : ";close");
    http_response_free(&response);
}

/* Checks that the result is the same for pieces of any size, from `step` up. */
static void check(void (*parse)(struct span, size_t, struct buffer *), struct example example,
                  size_t step)
{
    struct span input = span_of_text(example.input);
    struct buffer out;

    buffer_init(&out, SIZE_MAX);
    for (; step <= input.len; step++) {
        buffer_clear(&out);
        parse(input, step, &out);
        buffer_add(&out, "", 1);
        cr_assert_str_eq(out.data, example.result, "got \"%s\" in pieces of %zu from %.200s",
                         out.data, step, example.input);
    }
    buffer_free(&out);
}

#define CHECK_ALL(parse, examples)                                      \
    for (size_t i = 0; i < sizeof(examples) / sizeof(examples)[0]; i++) \
    check(parse, (examples)[i], 1)

Test(http_syntax, the_head_may_have_bare_line_feeds_and_folded_lines)
{
    static const struct example examples[] = {
        {"GET / HTTP/1.1\nHost: a\nAccept:\n\n", "GET / <> ;"},
        {"POST / HTTP/1.0\nContent-Length: 2\r\n\n\n\n", "POST / <> \n\n;"},
        {GET "Accept: a,\r\n\tb\n c\r\n\r\n", "GET / <a,\tb c> ;"},
        {GET "Accept:\r\n a\r\n\r\n", "GET / <a> ;"},
        {GET "Accept: a\r\n Content-Length: 2\r\n\r\n", "GET / <a Content-Length: 2> ;"},
    };

    CHECK_ALL(parse_requests, examples);
}

Test(http_syntax, request_lines_are_read_alike)
{
    static const struct example examples[] = {
        {"GET /\xc3\xa9?q=\xff\t{\"|\"} HTTP/1.0\r\n\r\n", "GET /\xc3\xa9?q=\xff\t{\"|\"} <> ;"},
        {"M-SEARCH  *  HTTP/1.2\r\nHost: a\r\n\r\n", "M-SEARCH * <> ;"},
        {"GET http://a/b HTTP/1.0\r\n\r\n", "GET http://a/b <> ;"},
        {"GET http://\xc3\xa9/ HTTP/1.0\r\n\r\n", "400"},
        {"GET /\x7f HTTP/1.0\r\n\r\n", "400"},
        {"GET / RTSP/1.0\r\n\r\n", "400"},
        {"GET / HTTX/1.0\r\n\r\n", "400"},
        {"GET / HTTP/3.0\r\n\r\n", "505"},
        {"GET / HTTP/1.10\r\n\r\n", "505"},
        {"GET /\n\n", "505"},
        {"QUERY / HTTP/1.0\r\nContent-Length: 1\r\n\r\na", "QUERY / <> a;"},
        {"QUERIES / HTTP/1.0\r\n\r\n", "501"},
        {"PLAY / HTTP/1.0\r\n\r\n", "501"},
    };

    CHECK_ALL(parse_requests, examples);
}

Test(http_syntax, pipelined_requests_follow_an_upgrade_or_a_body)
{
    static const struct example examples[] = {
        {GET "Connection: upgrade\r\nUpgrade: h2c\r\n\r\n" POST "\r\n", "GET / <> ;POST / <> ;"},
        {POST "Connection: upgrade\r\nUpgrade: h2c\r\nContent-Length: 2\t\r\n\r\n{}" GET "\r\n",
         "POST / <> {};GET / <> ;"},
        {CHUNKED "1\r\n{\r\n1\r\n}\r\n0\r\n\r\n\r\n" GET, "POST / <> {};incomplete"},
    };

    CHECK_ALL(parse_requests, examples);
}

Test(http_syntax, chunk_extensions_and_trailers_are_ignored)
{
    static const struct example examples[] = {
        {CHUNKED "2 \r\n{}\r\n0 ; a = \"b c\"\r\n\r\n", "POST / <> {};"},
        {CHUNKED "02;\r\n{}\r\n0\r\nContent-Length: 9\r\nAccept: a\r\n\r\n", "POST / <> {};"},
        {POST "Transfer-Encoding-Hint: chunked\r\nContent-Length: 2\r\n\r\n{}", "POST / <> {};"},
    };

    CHECK_ALL(parse_requests, examples);
}

Test(http_syntax, a_request_with_an_ambiguous_end_is_rejected)
{
    static const struct example examples[] = {
        {POST "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "400"},
        {POST "Transfer-Encoding:\r\nContent-Length: 2\r\n\r\n{}", "400"},
        {POST "Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n", "400"},
        {POST "Transfer-Encoding\t: chunked\r\n\r\n0\r\n\r\n", "400"},
        {POST "Transfer-Encoding: chun\r\n ked\r\n\r\n0\r\n\r\n", "501"},
        {POST "Content-Length: 1\r\n 0\r\n\r\n", "400"},
        {POST "Content-Length: 18446744073709551615\r\n\r\n", "400"},
        {"POST / HTTP/1.0\r\n Content-Length: 2\r\n\r\n{}", "400"},
        {POST "A:\rContent-Length: 2\r\n\r\n{}", "400"},
        {POST "A:\x01\r\n\r\n", "400"},
        {POST "\rX", "400"},
        {CHUNKED "2\n{}\r\n0\r\n\r\n", "400"},
        {CHUNKED "2\rX{}\r\n0\r\n\r\n", "400"},
        {CHUNKED "2;a\nb\r\n{}\r\n0\r\n\r\n", "400"},
        {CHUNKED "2 2\r\n{}\r\n0\r\n\r\n", "400"},
        {CHUNKED ";a\r\n\r\n", "400"},
        {CHUNKED "2\r\n{}XX0\r\n\r\n", "400"},
        {CHUNKED "2\r\n{}\n0\r\n\r\n", "400"},
        {CHUNKED "ffffffffffffffff\r\n", "400"},
        {CHUNKED "0\r\n\n" GET "\r\n", "400"},
        {CHUNKED "0\r\n" GET "\r\n", "400"},
    };

    CHECK_ALL(parse_requests, examples);
}

Test(http_syntax, bytes_that_are_skipped_count_towards_the_size_limit)
{
    static const struct {
        const char *before, *start, *end, *result;
    } parts[] = {
        {"", GET "Unknown:", "\r\n\r\n", "GET / <> ;"},
        {"", "GET", "/ HTTP/1.0\n\n", "GET / <> ;"},
        {CHUNKED, "1;", "\r\n", "incomplete"},
        {CHUNKED "0\r\n", "Trailer:", "\r\n\r\n", "POST / <> ;"},
    };
    static char text[2 * HTTP_HEAD_MAX_BYTES];

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        for (int excess = 0; excess <= 1; excess++) {
            int width = (int)(HTTP_HEAD_MAX_BYTES - strlen(parts[i].start)) + excess;
            int len = snprintf(text, sizeof text, "%s%s%*s", parts[i].before, parts[i].start, width,
                               parts[i].end);

            check(parse_requests, (struct example){text, excess ? "431" : parts[i].result},
                  (size_t)len - 5);
        }
    }
}

Test(http_syntax, some_status_codes_never_have_a_body)
{
    static const struct example examples[] = {
        {"HTTP/1.1 304 Not Modified\r\nContent-Length: 5\r\n\r\n", ";reuse"},
        {"HTTP/1.1 304 Not Modified\r\nTransfer-Encoding: chunked\r\n\r\n", ";reuse"},
        {"HTTP/1.1 204 No Content\r\nContent-Length: 5\r\n\r\n", ";reuse"},
        {"HTTP/1.1 199 \r\nContent-Length: 5\r\n\r\n" OK "Content-Length: 1\r\n\r\na", "a;reuse"},
    };

    CHECK_ALL(parse_response, examples);
}

Test(http_syntax, irregular_responses_are_read_alike)
{
    static const struct example examples[] = {
        {"\r\nHTTP/1.1  200\nA B: c\n d\nContent-Length : 1\n\na", "a;reuse"},
        {OK "Content- Length: 1\r\n\r\na", "a;open"},
        {OK "Connection: , Close\t\r\nContent-Length: 1\r\n\r\na", "a;close"},
        {"HTTP/1.0 200 OK\r\nConnection: Keep-Alive\r\nContent-Length: 1\r\n\r\na", "a;reuse"},
        {OK "Transfer-Encoding: gzip, Chunked\t\r\n\r\n1 \r\na\r\n0\r\n\r\n", "a;reuse"},
        {OK "Transfer-Encoding: chunked, gzip\r\n\r\n0\r\n\r\n", "0\r\n\r\n;open"},
        {OK "Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n", "error"},
        {OK "Transfer-Encoding: chunked\r\n\r\n1\r\naXX0\r\n\r\n", "error"},
        {OK " \r\n", "error"},
        {"HTTP/1.1 20 OK\r\n\r\n", "error"},
        {"RTSP/1.0 200 OK\r\n\r\n", "error"},
    };

    CHECK_ALL(parse_response, examples);
}
