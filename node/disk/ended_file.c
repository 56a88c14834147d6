// SPDX-License-Identifier: Apache-2.0
/* ended_file.c - encodes and decodes the lines of DATA/ended */
#include "node/disk/ended_file.h"

#include <string.h>

#include "crypto/hex.h"
#include "gossip/base/mem.h"
#include "gossip/wire/statement.h"
#include "node/base/file.h"
#include "node/disk/limits.h"

void ended_file_put(struct buffer *lines, const struct blob *record)
{
    struct span bytes = blob_span(record);
    char text[HEX_SIZE(STATEMENT_MAX_BYTES)];

    hex_encode(bytes.data, bytes.len, text, sizeof text);
    buffer_add_text(lines, text);
    buffer_add_text(lines, "\n");
}

/* Returns the record in this line, or NULL if there is none. */
static struct blob *record_of_line(struct span line)
{
    uint8_t bytes[STATEMENT_MAX_BYTES];
    size_t len = line.len / 2;
    struct record record;

    if (len <= STATEMENT_SIGNATURE_BYTES || len > sizeof bytes ||
        !hex_decode((const char *)line.data, line.len, bytes, len) ||
        !statement_read_record(span_of(bytes, len), &record))
        return NULL;
    return blob_new(span_of(bytes, len));
}

void ended_file_read(int dir, void (*take)(void *context, struct blob *record), void *context)
{
    struct span all = file_take(dir, ENDED_FILE_NAME, ENDED_FILE_MAX_BYTES), rest = all;
    const uint8_t *end;

    while (rest.len > 0 && (end = memchr(rest.data, '\n', rest.len)) != NULL) {
        size_t len = (size_t)(end - rest.data);
        struct blob *record = record_of_line(span_of(rest.data, len));

        if (record != NULL)
            take(context, record);
        blob_release(record);
        rest = span_of(end + 1, rest.len - len - 1);
    }
    mem_free((void *)(uintptr_t)all.data);
}
