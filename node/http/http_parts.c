// SPDX-License-Identifier: Apache-2.0
/* http_parts.c - sends a body in parts, with chunked encoding if possible */
#include "node/http/http_parts.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "node/http/http_output.h"

#define LINE_END   "\r\n"
#define LAST_CHUNK "0\r\n\r\n"

struct http_parts *http_parts_new(struct http *http, struct http_client *client, bool is_chunked)
{
    struct http_parts *parts = mem_alloc(sizeof *parts);

    client_outbox_init(&parts->outbox, http, client);
    parts->is_chunked = is_chunked;
    parts->left = HTTP_LENGTH_UNKNOWN;
    return parts;
}

void http_parts_free(struct http_parts *parts)
{
    if (parts == NULL)
        return;
    client_outbox_free(&parts->outbox);
    mem_free(parts);
}

static size_t write_size(char out[16], size_t len)
{
    return (size_t)snprintf(out, 16, "%zx\r\n", len);
}

size_t http_parts_size(const struct http_parts *parts, size_t len)
{
    char line[16];

    return parts->is_chunked ? write_size(line, len) + len + strlen(LINE_END) : len;
}

size_t http_parts_end_size(const struct http_parts *parts)
{
    return parts->is_chunked && parts->is_whole ? strlen(LAST_CHUNK) : 0;
}

/* Starts sending the next part if the previous one is complete. */
static void take_next(struct http_parts *parts)
{
    if (parts->part.data != NULL)
        return;
    parts->part = client_outbox_next(&parts->outbox);
    if (parts->part.data != NULL && parts->is_chunked)
        write_size(parts->size_line, parts->part.len);
}

void http_parts_put(struct http_parts *parts, struct http_output *output)
{
    take_next(parts);
    output->skip += parts->sent;
    if (parts->part.data == NULL) {
        if (parts->has_ended)
            output_put(output, LAST_CHUNK, http_parts_end_size(parts));
        return;
    }
    if (parts->is_chunked)
        output_put(output, parts->size_line, strlen(parts->size_line));
    output_put(output, (const char *)parts->part.data, parts->part.len);
    if (parts->is_chunked)
        output_put(output, LINE_END, strlen(LINE_END));
}

/* Returns how many bytes of the current or final chunk remain to be sent. */
static size_t bytes_left(const struct http_parts *parts)
{
    size_t all = parts->part.data != NULL ? http_parts_size(parts, parts->part.len)
                                          : http_parts_end_size(parts);

    return all - parts->sent;
}

size_t http_parts_sent(struct http_parts *parts, size_t len)
{
    size_t left = bytes_left(parts), mine = len < left ? len : left;

    parts->sent += mine;
    if (mine < left || mine == 0)
        return len - mine;
    parts->has_sent_end = parts->part.data == NULL;
    parts->part = span_of(NULL, 0);
    parts->sent = 0;
    return len - mine;
}

bool http_parts_is_done(const struct http_parts *parts)
{
    return parts->has_ended && parts->part.data == NULL && TAILQ_EMPTY(&parts->outbox.texts) &&
           (parts->has_sent_end || http_parts_end_size(parts) == 0);
}
