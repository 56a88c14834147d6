// SPDX-License-Identifier: Apache-2.0
/* journal_record.c - the format of journal files: writes records, and finds them again */
#include "node/storage/journal_record.h"

#include <assert.h>
#include <string.h>

#include "crypto/hash.h"

#define LENGTH_AT       1
#define LENGTH_DIGITS   8
#define TYPE_AT         (LENGTH_AT + LENGTH_DIGITS)
#define CHECKSUM_AT     (TYPE_AT + 1)
#define CHECKSUM_DIGITS 16
#define TYPE_RECORD     ' '
#define TYPE_GAP        '-'

/* ESCAPE and escape_codes[byte] stand for that byte. In JSON, line breaks occur only as white
 * space, and their escapes are white space too, so 1.3.0 reads the same JSON value. */
#define ESCAPE '\r'
static const char escape_codes[256] = {['\n'] = ' ', [ESCAPE] = '\t', [JOURNAL_MARK] = '^'};

static uint64_t checksum_of(const void *bytes, size_t len)
{
    static const uint8_t key[HASH_SHORT_KEY_BYTES];

    return hash_short(bytes, len, key);
}

/* --- Writing --- */

static void hex_number_put(char *digits, size_t count, uint64_t number)
{
    for (; count > 0; number >>= 4)
        digits[--count] = "0123456789abcdef"[number & 15];
}

/* A gap's checksum covers the digits of its length, because its content does not matter. */
static void header_write(char *header, char type, size_t len)
{
    assert(len <= UINT32_MAX);
    header[0] = JOURNAL_MARK;
    hex_number_put(header + LENGTH_AT, LENGTH_DIGITS, len);
    header[TYPE_AT] = type;
    uint64_t checksum = type == TYPE_GAP ? checksum_of(header + LENGTH_AT, LENGTH_DIGITS)
                                         : checksum_of(header + JOURNAL_HEADER_BYTES, len);
    hex_number_put(header + CHECKSUM_AT, CHECKSUM_DIGITS, checksum);
    header[JOURNAL_HEADER_BYTES - 1] = '\n';
}

static void put_escaped(struct buffer *out, struct span payload)
{
    size_t plain_at = 0;

    for (size_t at = 0; at < payload.len; at++) {
        char code = escape_codes[payload.data[at]];

        if (code == 0)
            continue;
        buffer_add(out, payload.data + plain_at, at - plain_at);
        buffer_add(out, (char[]){ESCAPE, code}, 2);
        plain_at = at + 1;
    }
    if (plain_at < payload.len)
        buffer_add(out, payload.data + plain_at, payload.len - plain_at);
}

void journal_record_put(struct buffer *out, struct span payload)
{
    size_t at = out->len;

    (void)buffer_extend(out, JOURNAL_HEADER_BYTES);
    put_escaped(out, payload);
    buffer_add_text(out, "\n");
    if (out->is_full)
        out->len = at;
    else
        header_write(out->data + at, TYPE_RECORD, out->len - at - JOURNAL_HEADER_BYTES - 1);
}

void journal_record_gap(char header[JOURNAL_HEADER_BYTES], size_t len)
{
    assert(len >= JOURNAL_HEADER_BYTES);
    header_write(header, TYPE_GAP, len - JOURNAL_HEADER_BYTES);
}

/* --- Reading --- */

struct header {
    uint8_t type;
    uint64_t len, checksum;
};

static bool hex_number(const uint8_t *digits, size_t count, uint64_t *number)
{
    *number = 0;
    for (size_t i = 0; i < count; i++) {
        bool is_decimal = digits[i] >= '0' && digits[i] <= '9';

        if (!is_decimal && (digits[i] < 'a' || digits[i] > 'f'))
            return false;
        *number = *number << 4 | (uint64_t)(is_decimal ? digits[i] - '0' : digits[i] - 'a' + 10);
    }
    return true;
}

/* Returns true if the bytes at `at` have the syntax of a header. */
static bool header_read(struct span file, size_t at, struct header *header)
{
    const uint8_t *text = file.data + at;

    if (file.len - at < JOURNAL_HEADER_BYTES || text[0] != JOURNAL_MARK)
        return false;
    header->type = text[TYPE_AT];
    return (header->type == TYPE_RECORD || header->type == TYPE_GAP) &&
           text[JOURNAL_HEADER_BYTES - 1] == '\n' &&
           hex_number(text + LENGTH_AT, LENGTH_DIGITS, &header->len) &&
           hex_number(text + CHECKSUM_AT, CHECKSUM_DIGITS, &header->checksum);
}

/* Returns the position of the first `byte` in [at, end), or `end`. */
static size_t find_byte(struct span file, size_t at, size_t end, uint8_t byte)
{
    const uint8_t *found = at < end ? memchr(file.data + at, byte, end - at) : NULL;

    return found != NULL ? (size_t)(found - file.data) : end;
}

static struct span unescape(struct buffer *room, struct span stored)
{
    if (find_byte(stored, 0, stored.len, ESCAPE) == stored.len)
        return stored;
    buffer_clear(room);
    for (size_t at = 0, end; at < stored.len; at = end + 2) {
        end = find_byte(stored, at, stored.len - 1, ESCAPE);
        buffer_add(room, stored.data + at, end + 1 - at);
        if (end + 1 == stored.len)
            break;
        char code = (char)stored.data[end + 1];
        const char *known = code != 0 ? memchr(escape_codes, code, sizeof escape_codes) : NULL;
        room->data[room->len - 1] = (char)(known != NULL ? known - escape_codes : code);
    }
    return buffer_span(room);
}

static bool is_one_of(uint8_t byte, const char *set)
{
    return byte != '\0' && strchr(set, byte) != NULL;
}

/* Returns where the bare line at `at` ends. 1.3.0 copied line breaks in a message's JSON into the
 * file, so a line may look like an entry but be part of a message. Inside valid JSON, though, every
 * line break is next to punctuation, and one between two entries is not. Counting brackets instead
 * would let a single damaged bracket release the lines of a message as entries. */
static size_t bare_line_end(const struct journal_reader *reader)
{
    size_t end = 0;
    uint8_t last = '\0';
    struct header header;

    for (size_t at = reader->at; at < reader->file.len; at++) {
        uint8_t byte = reader->file.data[at];

        if (byte == JOURNAL_MARK && at > reader->at && header_read(reader->file, at, &header))
            return at;
        if (byte == '\n' && reader->lines != JOURNAL_LINES_JSON)
            return at + 1;
        if (byte == '\n')
            end = at + 1;
        if (byte == '\n' || byte == '\r' || byte == ' ' || byte == '\t')
            continue;
        if (end != 0 && !is_one_of(last, "[{,:") && !is_one_of(byte, "]},:"))
            return end;
        end = 0;
        last = byte;
    }
    return reader->file.len;
}

static void read_bare_line(const struct journal_reader *reader, struct journal_record *record)
{
    size_t end = record->end = bare_line_end(reader);

    while (end > record->at && is_one_of(reader->file.data[end - 1], "\r\n"))
        end--;
    record->kind = JOURNAL_BARE_LINE;
    record->payload = span_of(reader->file.data + record->at, end - record->at);
}

/* Reads a record, or else the damage up to where the next one may begin. `header` may be NULL. */
static void read_checked(struct journal_reader *reader, const struct header *header,
                         struct journal_record *record)
{
    struct span file = reader->file;
    size_t at = record->at + JOURNAL_HEADER_BYTES;
    /* No record contains a mark. Stopping there keeps the work linear, whatever the lengths say. */
    size_t mark_at = find_byte(file, record->at + 1, file.len, JOURNAL_MARK);

    if (header != NULL && header->len < mark_at - at && file.data[at + header->len] == '\n' &&
        checksum_of(file.data + at, (size_t)header->len) == header->checksum) {
        record->kind = JOURNAL_RECORD;
        record->end = at + (size_t)header->len + 1;
        record->payload =
            unescape(&reader->unescaped, span_of(file.data + at, (size_t)header->len));
        return;
    }
    record->kind = JOURNAL_DAMAGE;
    record->end = mark_at;
    if (reader->lines == JOURNAL_LINES_ANYWHERE) {
        /* Only the record's own two lines are lost, because bare lines may follow. */
        size_t end = find_byte(file, header != NULL ? at : record->at, mark_at, '\n');

        if (header == NULL && end - record->at == JOURNAL_HEADER_BYTES - 1)
            end = find_byte(file, end + 1, mark_at, '\n');
        record->end = end < mark_at ? end + 1 : mark_at;
    }
}

/* Returns the size of the valid gap at the reader's position, or 0. */
static size_t gap_bytes(const struct journal_reader *reader, const struct header *header)
{
    bool is_valid =
        header->type == TYPE_GAP &&
        header->len <= reader->file.len - reader->at - JOURNAL_HEADER_BYTES &&
        header->checksum == checksum_of(reader->file.data + reader->at + LENGTH_AT, LENGTH_DIGITS);

    return is_valid ? JOURNAL_HEADER_BYTES + (size_t)header->len : 0;
}

void journal_reader_begin(struct journal_reader *reader, struct span file, enum journal_lines lines)
{
    *reader = (struct journal_reader){.file = file, .lines = lines};
    buffer_init(&reader->unescaped, SIZE_MAX);
}

bool journal_reader_next(struct journal_reader *reader, struct journal_record *record)
{
    while (reader->at < reader->file.len) {
        struct header header;
        uint8_t first = reader->file.data[reader->at];
        bool has_header = header_read(reader->file, reader->at, &header);
        size_t skipped = has_header ? gap_bytes(reader, &header) : first == '\n';

        if (skipped > 0) {
            reader->at += skipped;
            continue;
        }
        *record = (struct journal_record){.at = reader->at};
        has_header = has_header && header.type == TYPE_RECORD;
        reader->is_past_lines |= has_header;
        if (!reader->is_past_lines ||
            (reader->lines == JOURNAL_LINES_ANYWHERE && first != JOURNAL_MARK))
            read_bare_line(reader, record);
        else
            read_checked(reader, has_header ? &header : NULL, record);
        reader->at = record->end;
        if (record->kind == JOURNAL_DAMAGE || record->payload.len > 0)
            return true;
    }
    buffer_free(&reader->unescaped);
    return false;
}
