// SPDX-License-Identifier: Apache-2.0
/* body_decode.h - decompresses a request's body, so that the node can read which model it names */
#pragma once

#include "base/buffer.h"

enum body_decode_result {
    DECODE_OK = 0,
    DECODE_UNSUPPORTED, /* anything but one of gzip, deflate and zstd */
    DECODE_MALFORMED,
    DECODE_TOO_LARGE, /* for the buffer's maximum size */
};

/* Appends the decompressed body to `out`. `encoding` is the value of Content-Encoding. */
enum body_decode_result body_decode(struct buffer *out, struct span encoding, struct span body);
