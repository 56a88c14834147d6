// SPDX-License-Identifier: Apache-2.0
/* ended_file.c - encodes and decodes the payloads of DATA/ended */
#include "node/storage/ended_file.h"

#include "crypto/hex.h"
#include "gossip/wire/statement.h"

void ended_file_add(struct journal *journal, const struct blob *record)
{
    struct span bytes = blob_span(record);
    char text[HEX_SIZE(STATEMENT_MAX_BYTES)];

    hex_encode(bytes.data, bytes.len, text, sizeof text);
    (void)journal_add(journal, span_of_text(text));
}

struct blob *ended_file_record(struct span payload)
{
    uint8_t bytes[STATEMENT_MAX_BYTES];
    size_t len = payload.len / 2;
    struct record record;

    if (len <= STATEMENT_SIGNATURE_BYTES || len > sizeof bytes ||
        !hex_decode((const char *)payload.data, payload.len, bytes, len) ||
        !statement_read_record(span_of(bytes, len), &record))
        return NULL;
    return blob_new(span_of(bytes, len));
}
