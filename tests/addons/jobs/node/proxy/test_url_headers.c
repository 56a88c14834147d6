// SPDX-License-Identifier: Apache-2.0
/* test_url_headers.c - which request headers are forwarded to a worker, and in what form */
#include "addons/jobs/node/proxy/url_headers.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <strings.h>

#include "addons/jobs/node/job_content.h"
#include "tests/node/answering.h"

#define SEEDS     3000
#define NAMES     6 /* the first 6 entries of `names` are forwarded, the others are not */
#define LINES_MAX 60

static const char *const names[] = {
    "Accept-Language", "X-Thing", "Range",      "User-Agent",         "Mcp-Name", "X-Hop-Not", "TE",
    "Cookie",          "X-Hop",   "Keep-Alive", "Proxy-Authorization"};

static struct http_request request_with(struct span rest)
{
    return (struct http_request){.headers = {[HEADER_REST] = rest,
                                             [HEADER_HOST] = span_of_text("n1"),
                                             [HEADER_AUTHORIZATION] = span_of_text("s3cret"),
                                             [HEADER_API_KEY] = span_of_text("s3cret"),
                                             [HEADER_CONNECTION] = span_of_text("close, x-hop")}};
}

/* Returns the value of this header as the worker gets it. Stores the number of lines with this
 * header in *count. */
static struct span value_of(struct span lines, const char *wanted, unsigned *count)
{
    struct span name, value, found = {NULL, 0};

    *count = 0;
    while (job_header_next(&lines, &name, &value)) {
        if (name.len != strlen(wanted) ||
            strncasecmp((const char *)name.data, wanted, name.len) != 0)
            continue;
        found = value;
        ++*count;
    }
    return found;
}

static void play(uint32_t seed)
{
    struct prng dice = dice_of(seed);
    char rest[LINES_MAX * 40], joined[sizeof names / sizeof names[0]][LINES_MAX * 13] = {{0}};
    struct buffer lines;
    size_t len = 0;
    unsigned count;

    for (uint32_t i = prng_below(&dice, LINES_MAX); i > 0; i--) {
        uint32_t which = prng_below(&dice, sizeof names / sizeof names[0]);
        char *all = joined[which];
        len += (size_t)snprintf(rest + len, sizeof rest - len, "\n%s:%u", names[which], i);
        snprintf(all + strlen(all), 13, "%s%u", all[0] != '\0' ? ", " : "", i);
    }
    const struct http_request request = request_with(span_of(rest, len));
    buffer_init(&lines, 2 * HTTP_HEAD_MAX_BYTES);
    cr_assert(url_request_headers(&lines, &request,
                                  &(struct url_route){"https://n1", span_of_text("/to/a"), false}));
    cr_assert_null(memmem(lines.data, lines.len, "s3cret", 6));
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct span value = value_of(buffer_span(&lines), names[i], &count);
        bool passes = i < NAMES && joined[i][0] != '\0';
        cr_assert_eq(count, passes, "seed %u: %s", seed, names[i]);
        cr_assert(!passes || span_equal(value, span_of_text(joined[i])), "seed %u", seed);
    }
    cr_assert(span_equal(value_of(buffer_span(&lines), "x-forwarded-proto", &count),
                         span_of_text("https")));
    buffer_free(&lines);
}

Test(url_headers, a_worker_gets_each_header_once_and_none_that_is_for_the_node)
{
    for (uint32_t seed = 1; seed <= SEEDS; seed++)
        play(seed);
}

Test(url_headers, what_a_proxy_has_said_stays)
{
    const struct http_request request =
        request_with(span_of_text("\nX-Forwarded-Host:a.example\nX-Forwarded-Prefix:/x"));
    struct buffer lines;
    unsigned count;

    buffer_init(&lines, HTTP_HEAD_MAX_BYTES);
    cr_assert(url_request_headers(&lines, &request,
                                  &(struct url_route){"http://n1", span_of_text("/to/a"), false}));
    cr_assert(span_equal(value_of(buffer_span(&lines), "x-forwarded-host", &count),
                         span_of_text("a.example")));
    cr_assert(span_equal(value_of(buffer_span(&lines), "x-forwarded-prefix", &count),
                         span_of_text("/x/to/a")));
    buffer_free(&lines);
}
