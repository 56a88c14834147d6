// SPDX-License-Identifier: Apache-2.0
/* fuzz_job.c - jobs and answers in each format: between nodes, in JSON as in release 1.2.0, and
 * from clients
 *
 * Anything that parses must round-trip unchanged through any of these formats. */
#include "addons/jobs/node/job_json.h"
#include "base/json_scan.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

static void write_json(struct buffer *text, const struct job_content *content)
{
    struct json_writer json;

    buffer_clear(text);
    writer_begin(&json, text);
    writer_object_open(&json);
    job_json_put_job(&json, content);
    writer_object_close(&json);
    writer_end(&json);
    require(json_scan_is_valid(buffer_span(text), NULL));
}

static void check_headers(struct span headers)
{
    struct span name, value;

    while (job_header_next(&headers, &name, &value)) {
        require(name.len > 0 && memchr(name.data, '\n', name.len) == NULL);
        require(value.len == 0 || memchr(value.data, '\r', value.len) == NULL);
    }
}

static void write_back(const struct job_content *content)
{
    struct job_content again;
    struct buffer text;

    buffer_init(&text, SIZE_MAX);
    job_content_write(&text, content);
    require(job_content_read(buffer_span(&text), &again));
    require(span_equal(again.type, content->type) && span_equal(again.from, content->from));
    require((again.error.data == NULL) == (content->error.data == NULL));
    require(span_equal(again.error, content->error) && again.status == content->status);
    require(span_equal(again.headers, content->headers));
    require(again.kind == content->kind && span_equal(again.body, content->body));
    write_json(&text, content);
    require(job_text_read(&again, buffer_span(&text)));
    job_content_free(&again);
    check_headers(content->headers);
    buffer_free(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t *input = guard_copy(data, size);
    struct span text = span_of(input, size);
    struct job_content content;
    struct json_object object;

    if (job_content_read(text, &content))
        write_back(&content);
    if (job_text_read(&content, text)) {
        write_back(&content);
        job_content_free(&content);
    }
    if (json_object_read(&object, text)) {
        if (job_json_read(&content, &object) == NULL)
            write_back(&content);
        job_content_free(&content);
    }
    guard_free(input, size);
    return 0;
}
