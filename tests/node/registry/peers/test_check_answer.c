// SPDX-License-Identifier: Apache-2.0
/* test_check_answer.c - finds the status in the response to a health check, even after interim
 * responses */
#include "node/registry/peers/check_answer.h"

#include <criterion/criterion.h>
#include <string.h>

#include "node/cluster/view/health.h"
#include "tests/support/guard.h"

/* Parses the response in pieces of this size, and returns the result. */
static unsigned read_in_pieces(const char *text, size_t piece)
{
    struct check_answer answer = {0};
    unsigned result = SEEN_SILENT;

    for (size_t at = 0, len = strlen(text); at < len; at += piece) {
        size_t bytes = len - at < piece ? len - at : piece;
        char *input = (char *)guard_copy(text + at, bytes);

        result = check_answer_read(&answer, input, bytes);
        guard_free((uint8_t *)input, bytes);
    }
    return result;
}

static void is_read_as(const char *text, unsigned expected)
{
    for (size_t piece = 1; piece <= strlen(text); piece++) {
        unsigned result = read_in_pieces(text, piece);

        cr_assert_eq(result, expected, "\"%s\" by %zu bytes: %u", text, piece, result);
    }
}

Test(check_answer, is_the_status_of_any_http_1)
{
    is_read_as("HTTP/1.1 200 OK\r\n\r\nHTTP/1.1 500 No\r\n", 200);
    is_read_as("HTTP/1.0 503 Away\n", 503);
    is_read_as("HTTP/1.7 204\r\n", 204);
    is_read_as("HTTP/1.1 200", 200);
}

#define CONTINUE "HTTP/1.1 100 Continue\r\n\r\n"
#define HINTS    "HTTP/1.1 103 Early Hints\r\nLink: </a.css>; rel=preload\r\n\r\n"

/* The final status may follow several interim responses with headers (RFC 9110, section 15.2). */
Test(check_answer, that_is_announced_comes_after_the_announcements)
{
    is_read_as(CONTINUE, SEEN_SILENT);
    is_read_as(CONTINUE HINTS HINTS, SEEN_SILENT);
    is_read_as(CONTINUE HINTS HINTS "HTTP/1.1 404 Not Found\r\n", 404);
}

/* 101 (Switching Protocols) counts as the final status, because the health check did not ask to
 * switch protocols. */
Test(check_answer, that_changes_the_protocol_is_the_last)
{
    is_read_as("HTTP/1.1 101 Switching Protocols\r\n\r\nHTTP/1.1 200 OK\r\n", 101);
}

Test(check_answer, that_is_no_http_is_strange)
{
    static const char *const texts[] = {"SSH-2.0-OpenSSH_9.2\r\n",    "HTTP/2.0 200 OK\r\n",
                                        "HTTP/1.1 2000 OK\r\n",       "HTTP/1.1 20\r\n",
                                        "HTTP/1.1 099 Too Small\r\n", "HTTP/1.1 -12 OK\r\n"};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        is_read_as(texts[i], SEEN_STRANGE);
}
