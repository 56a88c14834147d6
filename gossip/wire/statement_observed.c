// SPDX-License-Identifier: Apache-2.0
/* statement_observed.c - reads and replaces the home node's observation in a peer's record, such as
 * the peer's health
 *
 * The observation is the only MessagePack bin after the elements that this version knows. There may
 * be elements from newer versions before and after it. So may the marks (struct tail_marks),
 * because replacing the observation moves it to the end, in older releases too. */
#include "gossip/wire/cursor.h"
#include "gossip/wire/statement.h"
#include "gossip/wire/wire.h"

#define MESSAGEPACK_FALSE 0xc2
#define MESSAGEPACK_TRUE  0xc3

/* Returns the next element, still encoded. If it is a bin, `bin` is its content; otherwise
 * bin->data is NULL. */
static struct span element_next(struct cursor *cursor, struct span *bin)
{
    const uint8_t *from = cursor->rest.data;
    struct cursor before = *cursor;
    *bin = cursor_bin(cursor);
    if (cursor->is_bad) {
        *bin = (struct span){0};
        *cursor = before;
        cursor_skip(cursor);
    }
    return cursor->is_bad ? (struct span){0} : span_of(from, (size_t)(cursor->rest.data - from));
}

struct span statement_observed(const struct record *record)
{
    struct cursor cursor = cursor_of(record->tail);
    struct span seen = {0}, bin;
    for (uint32_t i = 0; i < record->tail_count; i++) {
        element_next(&cursor, &bin);
        if (bin.data != NULL)
            seen = bin;
    }
    return seen;
}

void statement_observe(struct record *record, struct span seen, uint8_t *room, size_t capacity)
{
    struct wire_writer writer = {room, 0, capacity, false};
    struct cursor cursor = cursor_of(record->tail);
    uint32_t count = 0;
    struct span bin;
    for (uint32_t i = 0; i < record->tail_count; i++) {
        struct span element = element_next(&cursor, &bin);
        if (bin.data != NULL)
            continue;
        wire_put_encoded(&writer, element);
        count++;
    }
    if (seen.len > 0) {
        wire_put_bin(&writer, seen);
        count++;
    }
    record->tail = span_of(room, writer.len);
    record->tail_count = count;
}

struct tail_marks statement_tail_marks(const struct record *record)
{
    struct cursor cursor = cursor_of(record->tail);
    struct tail_marks marks = {0};
    for (uint32_t i = 0; i < record->tail_count && cursor.rest.len > 0; i++) {
        marks.is_permanent |= cursor.rest.data[0] == MESSAGEPACK_TRUE;
        marks.is_visitor |= cursor.rest.data[0] == MESSAGEPACK_FALSE;
        cursor_skip(&cursor);
    }
    return marks;
}
