// SPDX-License-Identifier: Apache-2.0
/* fuzz_model_request.c - requests to model servers: any body, form, path or query can be read */
#include "addons/jobs/node/proxy/body_decode.h"
#include "addons/jobs/node/proxy/model_request.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t *copy = guard_copy(data, size);
    struct span text = span_of(copy, size), none = span_of("", 0);
    struct model_request request;

    model_request_read(&request, span_of_text("/api/create"), none, none, text);
    require(request.model_len <= size);
    model_request_read(&request, span_of_text("/v1/responses"), none, none, text);
    model_request_read(&request, none, none, span_of_text("multipart/form-data; boundary=b"), text);
    require(request.model_len <= size);
    model_request_read(&request, text, text, text, text);
    model_request_read(&request, span_of_text("/api/generate"), none, none, text);
    for (int is_zstd = 0; is_zstd < 2; is_zstd++) {
        struct buffer plain;

        buffer_init(&plain, 1u << 16);
        bool is_ok =
            body_decode(&plain, span_of_text(is_zstd ? "zstd" : "gzip"), text) == DECODE_OK;
        require(!is_ok || !plain.is_full);
        buffer_free(&plain);
    }
    require(model_match_name(text, text, false) == MATCH_SAME);
    (void)model_match_list(span_of_text("fox"), text, true);
    for (size_t ids = 0; model_request_next_stored(&text) != 0; ids++)
        require(ids < size);
    guard_free(copy, size);
    return 0;
}
