// SPDX-License-Identifier: Apache-2.0
/* journal_record.h - the format of journal files: writes records, and finds them again
 *
 * A record is a header line and a payload line (see docs/internals/protocol.md):
 *
 *     0x1e LENGTH " " CHECKSUM "\n" PAYLOAD "\n"
 *
 * Line breaks and 0x1e are escaped in the payload, so no payload can pose as a record. Release
 * 1.3.0 wrote bare payload lines. It skips the headers, and so can still read these files. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/buffer.h"
#include "base/span.h"

#define JOURNAL_MARK         0x1e /* the first byte of a header: ASCII's record separator */
#define JOURNAL_HEADER_BYTES 27

/* Appends a record. The reader skips one whose payload is empty. */
void journal_record_put(struct buffer *, struct span payload);
/* Writes a header that makes the reader skip `len` bytes, including the header itself. */
void journal_record_gap(char header[JOURNAL_HEADER_BYTES], size_t len);

/* Where a file may have bare lines from release 1.3.0. Anywhere else, such text is damage. */
enum journal_lines {
    JOURNAL_LINES_FIRST = 0, /* before the first record */
    JOURNAL_LINES_JSON,      /* likewise, but each is a JSON object that may contain line breaks */
    JOURNAL_LINES_ANYWHERE,  /* also after records: after a rollback, 1.3.0 appends to this file */
};

enum journal_record_kind { JOURNAL_RECORD, JOURNAL_BARE_LINE, JOURNAL_DAMAGE };

struct journal_record {
    enum journal_record_kind kind;
    size_t at, end;      /* the bytes that it takes up in the file */
    struct span payload; /* valid until the reader's next call; empty for damage */
};

struct journal_reader {
    struct span file;
    enum journal_lines lines;
    size_t at;
    bool is_past_lines; /* a record's header has been seen */
    struct buffer unescaped;
};

void journal_reader_begin(struct journal_reader *, struct span file, enum journal_lines);
/* Finds the next record, bare line or damaged part. Returns false at the end of the file, and then
 * frees the reader's memory, so callers must read to the end. */
bool journal_reader_next(struct journal_reader *, struct journal_record *);
