// SPDX-License-Identifier: Apache-2.0
/* body_decode.c - decompresses a request's body with zlib or zstd */
#include "addons/jobs/node/proxy/body_decode.h"

#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "addons/jobs/http/http_header.h"

#define STEP_BYTES (32u << 10)
/* Added to zlib's window size to accept both the gzip and the zlib format. */
#define ZLIB_DETECT_FORMAT 32
/* A frame chooses how much memory its decoder allocates. 32 MiB cover the largest body. */
#define ZSTD_WINDOW_BITS 25

/* A gzip body may consist of several members (RFC 1952, section 2.2). */
static enum body_decode_result decode_zlib(struct buffer *out, struct span body)
{
    z_stream stream = {.next_in = body.data, .avail_in = (uInt)body.len};
    uint8_t step[STEP_BYTES];
    int code = inflateInit2(&stream, MAX_WBITS + ZLIB_DETECT_FORMAT);

    while (code == Z_OK && !out->is_full) {
        stream.next_out = step;
        stream.avail_out = sizeof step;
        code = inflate(&stream, Z_NO_FLUSH);
        buffer_add(out, step, sizeof step - stream.avail_out);
        if (code == Z_STREAM_END && stream.avail_in > 0)
            code = inflateReset(&stream);
    }
    (void)inflateEnd(&stream);
    return out->is_full ? DECODE_TOO_LARGE : code == Z_STREAM_END ? DECODE_OK : DECODE_MALFORMED;
}

static enum body_decode_result decode_zstd(struct buffer *out, struct span body)
{
    ZSTD_DCtx *context = ZSTD_createDCtx();
    ZSTD_inBuffer input = {body.data, body.len, 0};
    uint8_t step[STEP_BYTES];
    bool has_more = true;

    if (context == NULL)
        return DECODE_TOO_LARGE;
    /* An error code, or else 0 at the end of a frame. */
    size_t code = ZSTD_DCtx_setParameter(context, ZSTD_d_windowLogMax, ZSTD_WINDOW_BITS);
    while (has_more && !ZSTD_isError(code) && !out->is_full) {
        ZSTD_outBuffer output = {step, sizeof step, 0};

        code = ZSTD_decompressStream(context, &output, &input);
        buffer_add(out, step, output.pos);
        has_more = input.pos < input.size || (code != 0 && output.pos == output.size);
    }
    ZSTD_freeDCtx(context);
    if (out->is_full || ZSTD_getErrorCode(code) == ZSTD_error_frameParameter_windowTooLarge)
        return DECODE_TOO_LARGE;
    return code == 0 ? DECODE_OK : DECODE_MALFORMED;
}

enum body_decode_result body_decode(struct buffer *out, struct span encoding, struct span body)
{
    if (header_is(encoding, "gzip") || header_is(encoding, "x-gzip") ||
        header_is(encoding, "deflate"))
        return decode_zlib(out, body);
    return header_is(encoding, "zstd") ? decode_zstd(out, body) : DECODE_UNSUPPORTED;
}
