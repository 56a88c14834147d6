// SPDX-License-Identifier: Apache-2.0
/* fuzz_journal.c - damaged or random journal files, and arbitrary payloads
 *
 * The input is read as a file, in each of the three ways. A record that is appended to it must be
 * found, whatever came before. Then the input is used as a payload, which must come back unchanged,
 * and must yield no record of its own if the record around it is torn. */
#include "crypto/key.h"
#include "node/storage/journal_record.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

/* Reads a file. Returns the number of intact records; `last` is the payload of the last one. */
static size_t read_file(struct span bytes, enum journal_lines lines, struct buffer *last)
{
    uint8_t *copy = guard_copy(bytes.data, bytes.len);
    struct journal_reader reader;
    struct journal_record record;
    size_t count = 0, end = 0;

    journal_reader_begin(&reader, span_of(copy, bytes.len), lines);
    while (journal_reader_next(&reader, &record)) {
        require(record.at >= end && record.end > record.at && record.end <= bytes.len);
        require((record.kind == JOURNAL_DAMAGE) == (record.payload.len == 0));
        end = record.end;
        if (record.kind != JOURNAL_RECORD)
            continue;
        count++;
        buffer_clear(last);
        buffer_add_span(last, record.payload);
    }
    guard_free(copy, bytes.len);
    return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct span input = span_of(data, size);
    struct buffer file, last;

    if (size == 0 || !key_library_init())
        return 0;
    buffer_init(&file, SIZE_MAX);
    buffer_init(&last, SIZE_MAX);
    for (enum journal_lines lines = 0; lines <= JOURNAL_LINES_ANYWHERE; lines++) {
        size_t count = read_file(input, lines, &last);

        buffer_clear(&file);
        buffer_add_span(&file, input);
        journal_record_put(&file, input);
        /* A gap that was cut off at the end of the input now covers the new record's header. */
        if (memchr(data, '-', size) == NULL) {
            require(read_file(buffer_span(&file), lines, &last) == count + 1);
            require(span_equal(buffer_span(&last), input));
        }
        struct span record = span_of(file.data + size, file.len - size);
        size_t cut = 1 + data[0] % (record.len - 1);
        require(read_file(record, lines, &last) == 1 && span_equal(buffer_span(&last), input));
        require(read_file(span_of(record.data, record.len - cut), lines, &last) == 0);
        require(read_file(span_of(record.data + cut, record.len - cut), lines, &last) == 0);
    }
    buffer_free(&file);
    buffer_free(&last);
    return 0;
}
