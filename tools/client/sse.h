// SPDX-License-Identifier: Apache-2.0
/* sse.h - parses Server-Sent Events from a stream of bytes
 *
 * Follows https://html.spec.whatwg.org/multipage/server-sent-events.html, section 9.2.6, with one
 * exception: several `data` lines, which Aurora never sends, are joined without a newline. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* Nodes never send events that are nearly this large. */
#define SSE_EVENT_MAX_BYTES (4u << 20)
#define SSE_NAME_MAX_BYTES  64
#define SSE_ID_MAX_BYTES    256

struct sse {
    char *line, *data; /* owned; end with a NUL once they are allocated */
    size_t line_len, line_size, data_len, data_size;
    /* the last byte was a carriage return, so a newline directly after it is part of the same line
     * end */
    bool after_return;
    bool is_told; /* the current event has been returned, so the next call clears it */
    char name[SSE_NAME_MAX_BYTES + 1];
    char id[SSE_ID_MAX_BYTES + 1]; /* last event id in the stream */
    long retry_ms;                 /* reconnection delay set by the server, or 0 */
};

/* Frees the parser's memory. To create a parser, zero a struct sse. */
void sse_free(struct sse *);
/* Prepares for a new stream. Drops any incomplete event, but keeps `id` and `retry_ms`. */
void sse_begin(struct sse *);

enum sse_result {
    SSE_MORE = 0, /* all bytes are consumed */
    SSE_EVENT,    /* `name` and `data` contain an event, valid until the next call */
    SSE_TOO_LARGE
};
/* Parses bytes up to the end of the next event, and advances *bytes and *len. */
enum sse_result sse_feed(struct sse *, const char **bytes, size_t *len);
