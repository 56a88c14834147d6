// SPDX-License-Identifier: Apache-2.0
/* test_job_content.c - the binary encoding of jobs and answers between nodes, including damaged
 * input */
#include "addons/jobs/node/job_content.h"

#include <criterion/criterion.h>

#include "tests/addons/jobs/node/job_sample.h"
#include "tests/node/answering.h"
#include "tests/support/guard.h"

#define SEEDS 3000

/* Decodes a copy of the bytes that ends just before an unreadable page, so that reading too far
 * crashes. */
static bool is_read(struct span bytes, struct job_content *content)
{
    uint8_t *copy = guard_copy(bytes.data, bytes.len);
    bool is_content = job_content_read(span_of(copy, bytes.len), content);

    guard_free(copy, bytes.len);
    return is_content;
}

static bool is_inside(struct span part, struct span whole)
{
    return part.len == 0 || (part.data >= whole.data && part.len <= whole.len &&
                             (size_t)(part.data - whole.data) <= whole.len - part.len);
}

Test(job_content, what_is_written_is_read_back)
{
    struct job_content read;
    struct buffer bytes;

    buffer_init(&bytes, SIZE_MAX);
    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        struct prng dice = dice_of(seed);
        struct job_content written = job_sample(&dice);

        written.method = written.headers.len > 0 ? span_of_text("PUT") : span_of("", 0);
        written.path = written.from;
        written.model = written.type;
        written.length = prng_below(&dice, UINT32_MAX);
        written.wants = prng_below(&dice, 2) * written.length;
        written.is_from_stranger = prng_below(&dice, 2) == 0;
        buffer_clear(&bytes);
        job_content_write(&bytes, &written);
        cr_assert(job_content_read(buffer_span(&bytes), &read), "seed %u", seed);
        cr_assert(span_equal(read.method, written.method) && span_equal(read.path, written.path));
        cr_assert(span_equal(read.model, written.model), "seed %u", seed);
        cr_assert(read.length == written.length && read.wants == written.wants, "seed %u", seed);
        cr_assert(job_heads_equal(&read, &written), "seed %u", seed);
        cr_assert_eq(read.kind, written.kind, "seed %u", seed);
        cr_assert_eq(read.is_from_stranger, written.is_from_stranger, "seed %u", seed);
        cr_assert(span_equal(read.body, written.body), "seed %u", seed);
    }
    buffer_free(&bytes);
}

/* Flips random bits, and cuts off the input at a random place. Decoding must fail, or return only
 * data inside the input. */
Test(job_content, what_is_damaged_is_refused_or_read_within_its_bytes)
{
    struct job_content read;
    struct buffer bytes;

    buffer_init(&bytes, SIZE_MAX);
    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        struct prng dice = dice_of(seed);
        const struct job_content written = job_sample(&dice);

        buffer_clear(&bytes);
        job_content_write(&bytes, &written);
        size_t head = bytes.len - written.body.len, len = prng_below(&dice, (uint32_t)bytes.len);
        cr_assert_eq(is_read(span_of(bytes.data, len), &read), len >= head, "seed %u", seed);
        bytes.data[prng_below(&dice, (uint32_t)head)] ^= (char)(1u << prng_below(&dice, 8));
        if (!is_read(buffer_span(&bytes), &read))
            continue;
        cr_assert(job_content_read(buffer_span(&bytes), &read));
        const struct span spans[] = {read.from,    read.type, read.error,
                                     read.headers, read.body, read.progress};
        for (size_t i = 0; i < sizeof spans / sizeof spans[0]; i++)
            cr_assert(is_inside(spans[i], buffer_span(&bytes)), "seed %u", seed);
    }
    buffer_free(&bytes);
}

Test(job_content, fields_of_later_releases_are_skipped)
{
    static const uint8_t bytes[] = {1, 99, 0, 2, 'x', 'y', 2, 0, 3, 'a', '/', 'b', 0, 'h', 'i'};
    struct job_content read;

    cr_assert(is_read(span_of(bytes, sizeof bytes), &read));
    cr_assert(job_content_read(span_of(bytes, sizeof bytes), &read));
    cr_assert(span_equal(read.type, span_of_text("a/b")));
    cr_assert(span_equal(read.body, span_of_text("hi")));
}

/* Another node may send any number as the status. It is later sent to HTTP clients, so invalid
 * numbers must be ignored. */
Test(job_content, a_status_beyond_those_of_http_is_none)
{
    static const struct {
        unsigned written, read;
    } cases[] = {{7, 7}, {404, 404}, {599, 599}, {600, 0}, {UINT16_MAX, 0}};
    struct job_content read;
    struct buffer bytes;

    buffer_init(&bytes, SIZE_MAX);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        buffer_clear(&bytes);
        job_content_write(&bytes, &(struct job_content){.status = cases[i].written});
        cr_assert(job_content_read(buffer_span(&bytes), &read));
        cr_assert_eq(read.status, cases[i].read, "%u", cases[i].written);
    }
    buffer_free(&bytes);
}

Test(job_content, headers_that_cannot_stand_in_a_head_are_left_out)
{
    struct span name, value,
        lines = span_of_text("a b:1\n:2\nno colon\nmcp-a:x\ry\nmcp-b:\x1b[1m\n"
                             "mcp-c:\xc3\xbc\nmcp-d: 4:5 \nmcp-e:\nmcp-f:6");

    cr_assert(job_header_next(&lines, &name, &value));
    cr_assert(span_equal(name, span_of_text("mcp-c")) && value.len == 2);
    cr_assert(job_header_next(&lines, &name, &value));
    cr_assert(span_equal(name, span_of_text("mcp-d")) && span_equal(value, span_of_text(" 4:5 ")));
    cr_assert(job_header_next(&lines, &name, &value));
    cr_assert(span_equal(name, span_of_text("mcp-e")) && value.len == 0);
    cr_assert(job_header_next(&lines, &name, &value));
    cr_assert(span_equal(name, span_of_text("mcp-f")) && span_equal(value, span_of_text("6")));
    cr_assert_not(job_header_next(&lines, &name, &value));
}

Test(job_content, a_type_is_the_same_in_any_case_and_with_any_parameters)
{
    static const struct {
        const char *type, *asked;
        bool is_it, is_json;
    } cases[] = {
        {"", "text/", false, false},
        {"text/plain", "text/plain", true, false},
        {"Text/Plain ; charset=utf-8", "text/plain", true, false},
        {"text/plainer", "text/plain", false, false},
        {"text/csv", "text/", true, false},
        {"text", "text/", false, false},
        {"application/JSON;a=b", "application/json", true, true},
        {"application/problem+json", "application/json", false, true},
        {"text/json", "text/", true, true},
        {"+json", "a", false, false},
        {";application/json", "application/json", false, false},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct job_content content = {.type = span_of_text(cases[i].type)};

        cr_assert_eq(job_content_is(&content, cases[i].asked), cases[i].is_it, "%s", cases[i].type);
        cr_assert_eq(job_content_is_json(&content), cases[i].is_json, "%s", cases[i].type);
    }
}
