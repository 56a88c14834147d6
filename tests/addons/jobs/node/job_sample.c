// SPDX-License-Identifier: Apache-2.0
/* job_sample.c - random jobs and answers for tests */
#include "tests/addons/jobs/node/job_sample.h"

#include <stdio.h>

#define HEADERS_MAX_BYTES 6000

#define ONE_OF(dice, list) (list)[prng_below(dice, sizeof(list) / sizeof(list)[0])]

static struct span sample_text(struct prng *dice)
{
    static const char *const texts[] = {"",
                                        "hello",
                                        "1.10",
                                        "\"x\"",
                                        "null",
                                        "{\"a\":1.0,\"a\":[123456789012345678901234567890,-0]}",
                                        " [1,\n2] ",
                                        "\n",
                                        "1e400",
                                        "\"\\ud800\"",
                                        "\"\\u0000\"",
                                        "{\"a\":",
                                        "na\xc3\xafve \xf0\x9f\x90\x9d",
                                        "\xc2\x80\x7f\x1b",
                                        "a,b\r\n\"c\",\\\r\n"};

    return span_of_text(ONE_OF(dice, texts));
}

static struct span sample_body(struct prng *dice)
{
    static uint8_t bytes[JOB_SAMPLE_MAX_BYTES];
    size_t len = prng_below(dice, 1u << prng_below(dice, 12));
    uint32_t values = prng_below(dice, 2) == 0 ? 128 : 256; /* ASCII only, or any byte */

    if (prng_below(dice, 3) > 0)
        return sample_text(dice);
    for (size_t i = 0; i < len; i++)
        bytes[i] = (uint8_t)prng_below(dice, values);
    return span_of(bytes, len);
}

static struct span sample_headers(struct prng *dice)
{
    static char lines[HEADERS_MAX_BYTES];
    static const char *const names[] = {"mcp-name", "accept", "a2a-version", "Mcp-Session-Id",
                                        "last_event_id"};
    size_t len = 0;

    for (uint32_t more = prng_below(dice, 4); more > 0; more--)
        len += (size_t)snprintf(lines + len, sizeof lines - len, "%s:a\"\\: %0*u\n",
                                ONE_OF(dice, names), (int)(1 + prng_below(dice, 1500)), more);
    return span_of(lines, len);
}

struct job_content job_sample(struct prng *dice)
{
    static const char *const types[] = {"",
                                        "",
                                        "application/json",
                                        "text/plain; charset=utf-8",
                                        "TEXT/csv",
                                        "application/octet-stream",
                                        "image/png",
                                        "application/problem+json; a=b",
                                        "a\"b\\/\xc3\xbc"};
    static const char *const errors[] = {"", "no\nway", "it is \"broken\""};
    struct job_content content = {
        .from = span_of_text(prng_below(dice, 2) == 0 ? "" : "peer/\xc3\xa9 1"),
        .type = span_of_text(ONE_OF(dice, types)),
        .status = prng_below(dice, 2) == 0 ? 0 : 100 + prng_below(dice, 500),
        .headers = sample_headers(dice),
        .kind = (enum job_body)prng_below(dice, BODY_KINDS),
        .body = sample_body(dice),
    };

    if (prng_below(dice, 4) == 0)
        content.error = span_of_text(ONE_OF(dice, errors));
    if (prng_below(dice, 4) == 0)
        content.progress = span_of_text(ONE_OF(dice, errors));
    return content;
}

bool job_heads_equal(const struct job_content *a, const struct job_content *b)
{
    return span_equal(a->from, b->from) && span_equal(a->type, b->type) && a->status == b->status &&
           (a->error.data == NULL) == (b->error.data == NULL) && span_equal(a->error, b->error) &&
           (a->progress.data == NULL) == (b->progress.data == NULL) &&
           span_equal(a->progress, b->progress) && span_equal(a->headers, b->headers);
}
