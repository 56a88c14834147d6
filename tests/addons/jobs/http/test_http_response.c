// SPDX-License-Identifier: Apache-2.0
/* test_http_response.c - responses of other servers, in pieces of any size */
#include "addons/jobs/http/http_response.h"

#include <criterion/criterion.h>
#include <string.h>

#include "tests/support/guard.h"

static struct http_response response;
static char body[200];

static void end(void)
{
    http_response_free(&response);
}

TestSuite(http_response, .fini = end);

static void collect(struct span part)
{
    size_t len = strlen(body);

    cr_assert_lt(part.len, sizeof body - len);
    if (part.len > 0)
        memcpy(body + len, part.data, part.len);
    body[len + part.len] = '\0';
}

/* Parses the text in two pieces, and collects the body. Returns false if the text is malformed. */
static bool told(const char *text, size_t first, bool is_for_head)
{
    size_t len = strlen(text), pieces[] = {first, len - first}, at = 0;
    bool is_valid = true;

    http_response_begin(&response, is_for_head);
    body[0] = '\0';
    for (size_t i = 0; i < 2 && is_valid && !response.is_whole; at += pieces[i++]) {
        uint8_t *copy = guard_copy(text + at, pieces[i]);
        if (pieces[i] > 0)
            is_valid = http_response_feed(&response, (const char *)copy, pieces[i]);
        if (is_valid && pieces[i] > 0)
            collect(response.body);
        guard_free(copy, pieces[i]);
    }
    return is_valid;
}

/* Checks that the response is the same wherever it is split. */
static void tells(const char *text, unsigned status, const char *headers, const char *content)
{
    for (size_t first = 0; first <= strlen(text); first++) {
        cr_assert(told(text, first, false), "split at %zu", first);
        cr_assert(response.is_whole && response.has_head && response.keeps);
        cr_assert_eq(response.status, status);
        cr_assert(span_equal(buffer_span(&response.headers), span_of_text(headers)));
        cr_assert_str_eq(body, content, "split at %zu", first);
    }
}

Test(http_response, pieces_make_no_difference)
{
    tells("HTTP/1.1 200 OK\r\nContent-Length: 5\r\nX-Thing: \t a b \t\r\nEmpty:\r\n\r\nhello", 200,
          "content-length:5\nx-thing:a b\nempty:\n", "hello");
    tells("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
          "3\r\nhel\r\n2\r\nlo\r\n0\r\nTrailer: 1\r\n\r\n",
          200, "transfer-encoding:chunked\n", "hello");
}

Test(http_response, interim_responses_are_skipped)
{
    tells("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n"
          "HTTP/1.1 204 No Content\r\nX-A: 1\r\n\r\n",
          204, "x-a:1\n", "");
}

Test(http_response, a_response_to_head_has_no_body)
{
    cr_assert(told("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n", 9, true));
    cr_assert(response.is_whole && response.has_length && response.keeps);
}

Test(http_response, a_body_without_a_length_ends_with_its_connection)
{
    cr_assert(told("HTTP/1.1 200 OK\r\n\r\nhel", 9, false));
    cr_assert(response.has_head && !response.has_length && !response.is_whole);
    cr_assert(http_response_end(&response) && !response.keeps);
    cr_assert(told("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhel", 9, false));
    cr_assert(!http_response_end(&response), "it was cut short");
}

Test(http_response, a_connection_is_kept_only_if_the_server_does_the_same)
{
    static const char *const last[] = {
        "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 1\r\n\r\na",
        "HTTP/1.0 200 OK\r\nContent-Length: 1\r\n\r\na",
        "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nab",
    };

    for (size_t i = 0; i < sizeof last / sizeof last[0]; i++) {
        cr_assert(told(last[i], 0, false));
        cr_assert(response.is_whole && !response.keeps, "%s", last[i]);
    }
}

Test(http_response, anything_else_is_refused)
{
    cr_assert(!told("220 smtp ready\r\n", 3, false));
    cr_assert(!told("HTTP/1.1 200 OK\r\nContent-Length: x\r\n\r\n", 3, false));
    cr_assert(
        !told("HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n", 3, false));
}
