// SPDX-License-Identifier: Apache-2.0
/* fuzz_response.c - responses from the HTTP servers behind workers: the result must not depend on
 * how a response is split into pieces
 *
 * The first byte sets the size of the pieces, and whether the request was HEAD. */
#include "addons/jobs/http/http_forward.h"
#include "addons/jobs/http/http_header.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

struct told {
    struct http_response response;
    struct buffer body;
    bool is_valid;
};

static void play(struct told *told, struct span text, size_t step, bool is_for_head)
{
    buffer_init(&told->body, SIZE_MAX);
    http_response_begin(&told->response, is_for_head);
    told->is_valid = true;
    for (size_t at = 0; at < text.len && told->is_valid && !told->response.is_whole; at += step) {
        size_t len = text.len - at < step ? text.len - at : step;
        uint8_t *copy = guard_copy(text.data + at, len);

        told->is_valid = http_response_feed(&told->response, (const char *)copy, len);
        if (told->is_valid)
            buffer_add_span(&told->body, told->response.body);
        guard_free(copy, len);
    }
    if (told->is_valid && !told->response.is_whole)
        (void)http_response_end(&told->response);
}

static void check_headers(const struct told *told)
{
    const struct forward_request request = {.headers = span_of_text("x-forwarded-prefix:/to/pc\n")};
    const struct forward_server server = {.host = span_of_text("host"), .path = span_of_text("/a")};
    struct span name, value;
    struct buffer out;

    buffer_init(&out, SIZE_MAX);
    require(
        header_value_is_valid(forward_response_headers(&out, &server, &request, &told->response)));
    for (struct span lines = buffer_span(&out); lines.len > 0;) {
        struct span line = take_until(&lines, '\n');
        require(header_next(&line, &name, &value) && !header_is_hop_by_hop(name, span_of("", 0)));
    }
    buffer_free(&out);
}

static void told_free(struct told *told)
{
    http_response_free(&told->response);
    buffer_free(&told->body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct told whole = {0}, pieces = {0};

    if (size < 2)
        return 0;
    struct span text = span_of(data + 1, size - 1);
    play(&whole, text, text.len, data[0] & 1);
    play(&pieces, text, data[0] / 2 + 1u, data[0] & 1);
    require(whole.is_valid == pieces.is_valid);
    if (whole.is_valid) {
        require(whole.response.is_whole == pieces.response.is_whole);
        require(whole.response.status == pieces.response.status);
        require(span_equal(buffer_span(&whole.response.headers),
                           buffer_span(&pieces.response.headers)));
        require(span_equal(buffer_span(&whole.body), buffer_span(&pieces.body)));
        check_headers(&whole);
    }
    told_free(&whole);
    told_free(&pieces);
    return 0;
}
