// SPDX-License-Identifier: Apache-2.0
/* test_job_json.c - jobs and answers as JSON: the body survives the conversion in both
 * directions */
#include "addons/jobs/node/job_json.h"

#include <criterion/criterion.h>
#include <stdlib.h>

#include "node/http/limits.h"
#include "tests/addons/jobs/node/job_sample.h"
#include "tests/node/answering.h"
#include "tests/support/guard.h"

#define SEEDS 5000

static struct buffer text; /* the JSON that was written last */
static struct job_content content;

static void begin(void)
{
    buffer_init(&text, SIZE_MAX);
}

static void end(void)
{
    job_content_free(&content);
    buffer_free(&text);
}

TestSuite(job_json, .init = begin, .fini = end);

static void write_as(void (*put)(struct json_writer *, const struct job_content *),
                     const struct job_content *written)
{
    struct json_writer json;

    buffer_clear(&text);
    writer_begin(&json, &text);
    writer_object_open(&json);
    put(&json, written);
    writer_object_close(&json);
    writer_end(&json);
}

static const char *fault_in(const char *object)
{
    struct json_object read;

    job_content_free(&content);
    cr_assert(json_object_read(&read, span_of_text(object)), "%s", object);
    return job_json_read(&content, &read);
}

static bool reads(const char *object, enum job_body kind, const char *body)
{
    return fault_in(object) == NULL && content.kind == kind &&
           span_equal(content.body, span_of_text(body));
}

/* --- Reading it back --- */

/* Strips the white space around a JSON value. */
static struct span value_of(struct span body)
{
    while (body.len > 0 && memchr(" \t\r\n", body.data[0], 4) != NULL)
        body = span_of(body.data + 1, body.len - 1);
    while (body.len > 0 && memchr(" \t\r\n", body.data[body.len - 1], 4) != NULL)
        body.len--;
    return body;
}

static bool may_be_json(const struct job_content *written)
{
    return written->kind == BODY_JSON ||
           (written->kind == BODY_TEXT && job_content_is_json(written)) ||
           (written->kind == BODY_ANY && !job_content_is(written, "text/"));
}

/* Returns true if the body has survived the conversion to JSON and back. It may be unchanged or, if
 * it is valid JSON, have the same value. A JSON string may have become plain text. */
static bool is_body_of(const struct job_content *written)
{
    struct span value = value_of(written->body), says;
    uint8_t room[JOB_SAMPLE_MAX_BYTES];

    if (span_equal(content.body, written->body))
        return true;
    return may_be_json(written) && json_scan_is_valid(value, NULL) &&
           (span_equal(content.body, value) ||
            (json_scan_text(value, room, &says) && span_equal(content.body, says)));
}

/* Decodes `text` and compares the result with what was written. Uses a copy that ends just before
 * an unreadable page, so that reading too far crashes. */
static void compare(const struct job_content *written, uint32_t seed)
{
    uint8_t *copy = guard_copy(text.data, text.len);

    cr_assert(job_text_read(&content, span_of(copy, text.len)), "seed %u", seed);
    cr_assert(job_heads_equal(&content, written), "seed %u: %.*s", seed, (int)text.len, text.data);
    cr_assert(is_body_of(written), "seed %u: %.*s", seed, (int)text.len, text.data);
    cr_assert(written->kind != BODY_BYTES || content.kind == BODY_BYTES, "seed %u", seed);
    job_content_free(&content);
    guard_free(copy, text.len);
}

Test(job_json, what_is_written_is_read_back)
{
    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        struct prng dice = dice_of(seed);
        const struct job_content written = job_sample(&dice);

        write_as(job_json_put, &written);
        cr_assert(json_scan_is_valid(buffer_span(&text), NULL), "seed %u", seed);
        compare(&written, seed);
    }
}

Test(job_json, what_is_damaged_is_refused_or_read)
{
    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        struct prng dice = dice_of(seed);
        const struct job_content written = job_sample(&dice);

        write_as(job_json_put, &written);
        for (uint32_t more = 1 + prng_below(&dice, 3); more > 0; more--)
            text.data[prng_below(&dice, (uint32_t)text.len)] = (char)prng_next(&dice);
        size_t len = prng_below(&dice, 2) == 0 ? text.len : prng_below(&dice, (uint32_t)text.len);
        uint8_t *copy = guard_copy(text.data, len);
        if (job_text_read(&content, span_of(copy, len)))
            write_as(job_json_put_job, &content);
        job_content_free(&content);
        guard_free(copy, len);
    }
}

/* --- Input from clients --- */

Test(job_json, json_stays_as_it_was_written)
{
    cr_assert(reads("{\"data\": 1.10 }", BODY_JSON, "1.10"));
    cr_assert(reads("{\"data\":123456789012345678901234567890}", BODY_JSON,
                    "123456789012345678901234567890"));
    cr_assert(reads("{\"data\":{\"b\":1.0,\n \"a\":-0}}", BODY_JSON, "{\"b\":1.0,\n \"a\":-0}"));
    cr_assert(reads("{\"data\":null}", BODY_JSON, "null"));
    cr_assert(reads("{\"data\":\"\\ud800\"}", BODY_JSON, "\"\\ud800\""), "it is no character");
}

Test(job_json, a_string_is_a_text_and_bytes_are_named_so)
{
    cr_assert(reads("{\"data\":\"1.10\"}", BODY_TEXT, "1.10"));
    cr_assert(reads("{\"data\":\"\"}", BODY_TEXT, ""));
    cr_assert(reads("{\"data\":\"aGk=\",\"encoding\":\"base64\"}", BODY_BYTES, "hi"));
    cr_assert(reads("{\"encoding\":\"base64\",\"data\":\"\"}", BODY_BYTES, ""));
    cr_assert(reads("{\"data\":\"aGk\\u003d\",\"encoding\":\"bas\\u006564\"}", BODY_BYTES, "hi"));
    cr_assert_str_eq(fault_in("{\"data\":\"aGk\",\"encoding\":\"base64\"}"),
                     "data: not valid base64, although encoding is base64");
    cr_assert(reads("{}", BODY_ANY, ""));
}

Test(job_json, null_is_no_error_and_anything_else_is)
{
    fault_in("{\"error\":null,\"data\":1}");
    cr_assert_null(content.error.data);
    fault_in("{\"error\":\"\"}");
    cr_assert_not_null(content.error.data);
    fault_in("{\"error\":{\"a\":1}}");
    cr_assert(span_equal(content.error, span_of_text("{\"a\":1}")));
}

/* --- Output for clients and nodes of version 1.2.0 --- */

Test(job_json, a_job_without_a_body_says_so)
{
    write_as(job_json_put_job, &(struct job_content){.type = span_of_text("a/b")});
    cr_assert(span_equal(buffer_span(&text),
                         span_of_text("{\"content_type\":\"a/b\",\"data\":null,\"empty\":true}")));
    write_as(job_json_put_job, &(struct job_content){.kind = BODY_TEXT});
    cr_assert(span_equal(buffer_span(&text), span_of_text("{\"data\":\"\"}")));
}

/* The body consists of control characters. As a JSON string, each would take six bytes, so it must
 * be sent as base64. */
Test(job_json, a_text_that_would_grow_too_much_is_sent_as_bytes)
{
    size_t len = 1u << 20;
    uint8_t *body = calloc(1, len);
    const struct job_content written = {.kind = BODY_TEXT, .body = span_of(body, len)};

    write_as(job_json_put, &written);
    cr_assert_leq(text.len, HTTP_PAYLOAD_MAX_BYTES);
    compare(&written, 0);
    free(body);
}
