// SPDX-License-Identifier: Apache-2.0
/* wire_read.c - reads packets and messages with fixed limits, without allocation */
#include <assert.h>

#include "gossip/wire/cursor.h"
#include "gossip/wire/wire.h"
#include "gossip/wire/wire_shape.h"

#define HEADER_ELEMENTS 4 /* in a packet header, not counting the address that a relay adds */

static void skip_rest(struct cursor *cursor, uint32_t count, uint32_t known)
{
    if (count > known)
        cursor_skip_many(cursor, count - known);
}

/* Reads the address that a relay adds to the header. Ignores an element of any other type, because
 * it was added by a later version. */
static void read_relayed(struct wire_reader *reader, struct cursor cursor, uint32_t count)
{
    if (count <= HEADER_ELEMENTS)
        return;
    reader->seen_address = cursor_bin(&cursor);
    reader->is_relayed = !cursor.is_bad;
}

/* Checks the structure of the whole packet before any message takes effect, so that a malformed
 * packet is dropped as a whole. Only wrong fields in known messages are detected later. */
bool wire_read_header(struct wire_reader *reader, struct span plain, struct wire_header *header)
{
    *reader = (struct wire_reader){0};
    if (plain.len > PACKET_PLAIN_MAX_BYTES)
        return false;
    struct cursor cursor = cursor_of(plain);
    uint32_t count = cursor_array(&cursor);
    header->sender = cursor_uint(&cursor);
    header->epoch = cursor_uint(&cursor);
    header->receiver = cursor_uint(&cursor);
    header->counter = cursor_uint(&cursor);
    if (count < HEADER_ELEMENTS)
        return false;
    read_relayed(reader, cursor, count);
    skip_rest(&cursor, count, HEADER_ELEMENTS);
    struct span messages = cursor.rest;
    while (!cursor_at_end(&cursor))
        cursor_skip_many(&cursor, cursor_array(&cursor));
    if (cursor.is_bad)
        return false;
    reader->rest = messages;
    return true;
}

static struct wire_list read_list(struct cursor *cursor, enum cursor_kind kind)
{
    struct wire_list list;
    list.rest = cursor_elements(cursor, kind, &list.count);
    if (list.count > WIRE_LIST_MAX)
        cursor->is_bad = true;
    return list;
}

static void read_fields(struct cursor *, const struct wire_shape *, void *into);

static struct wire_batch read_batch(struct cursor *cursor)
{
    struct wire_batch batch = {0};
    uint32_t count = cursor_array(cursor);
    if (count < wire_batch_shape.count)
        cursor->is_bad = true;
    read_fields(cursor, &wire_batch_shape, &batch);
    skip_rest(cursor, count, wire_batch_shape.count);
    /* Callers calculate v1 - v0, which must not be negative. */
    if (batch.v1 < batch.v0)
        cursor->is_bad = true;
    return batch;
}

/* Recurses only once: a batch is the only field that has fields itself, and it contains no other
 * batch. */
static void read_fields(struct cursor *cursor, const struct wire_shape *shape, void *into)
{
    for (unsigned i = 0; i < shape->count && !cursor->is_bad; i++) {
        void *at = (char *)into + shape->fields[i].offset;
        switch ((enum wire_field_kind)shape->fields[i].kind) {
        case FIELD_UINT: *(uint64_t *)at = cursor_uint(cursor); break;
        case FIELD_BOOL: *(bool *)at = cursor_bool(cursor); break;
        case FIELD_BIN: *(struct span *)at = cursor_bin(cursor); break;
        case FIELD_BIN_OR_NIL:
            *(struct span *)at = cursor_nil(cursor) ? (struct span){0} : cursor_bin(cursor);
            break;
        case FIELD_UINTS: *(struct wire_list *)at = read_list(cursor, CURSOR_UINT); break;
        case FIELD_BINS: *(struct wire_list *)at = read_list(cursor, CURSOR_BIN); break;
        case FIELD_LISTS: *(struct wire_list *)at = read_list(cursor, CURSOR_ARRAY); break;
        case FIELD_BATCH: *(struct wire_batch *)at = read_batch(cursor); break;
        }
    }
}

/* Ignores an element of another type, which a later version may have put there. */
static void read_optional(struct cursor cursor, struct wire_field field, void *into)
{
    void *at = (char *)into + field.offset;
    struct span bytes = cursor_bin(&cursor);
    if (field.kind == FIELD_BIN && !cursor.is_bad)
        *(struct span *)at = bytes;
}

static enum wire_next read_bad(struct wire_reader *reader)
{
    reader->rest.len = 0;
    return WIRE_NEXT_BAD;
}

enum wire_next wire_read_next(struct wire_reader *reader, struct wire_message *message)
{
    if (reader->rest.len == 0)
        return WIRE_NEXT_END;
    *message = (struct wire_message){0};
    struct cursor cursor = cursor_of(reader->rest);
    uint32_t count = cursor_array(&cursor);
    uint64_t type = count > 0 ? cursor_uint(&cursor) : 0;
    if (cursor.is_bad || type == 0)
        return read_bad(reader);
    const struct wire_shape *shape = wire_shape_of(type);
    uint32_t known = shape == NULL ? 1 : 1u + shape->count;
    if (shape != NULL && count >= known) {
        message->type = (enum wire_type)type;
        read_fields(&cursor, shape, message);
        if (count > known)
            read_optional(cursor, shape->fields[shape->count], message);
    }
    skip_rest(&cursor, count, known);
    if (cursor.is_bad || count < known)
        return read_bad(reader);
    assert(cursor.rest.len < reader->rest.len); /* each call makes progress, so loops end */
    reader->rest = cursor.rest;
    return shape == NULL ? WIRE_NEXT_SKIPPED : WIRE_NEXT_MESSAGE;
}

/* Moves the list past the element that the cursor `after` has read. Returns false and changes
 * nothing if the element had the wrong type. */
static bool list_step(struct wire_list *list, const struct cursor *after)
{
    if (after->is_bad)
        return false;
    assert(list->count > 0 && after->rest.len < list->rest.len);
    list->rest = after->rest;
    list->count--;
    return true;
}

bool wire_list_uint(struct wire_list *list, uint64_t *out)
{
    if (list->count == 0)
        return false;
    struct cursor cursor = cursor_of(list->rest);
    *out = cursor_uint(&cursor);
    return list_step(list, &cursor);
}

bool wire_list_bin(struct wire_list *list, struct span *out)
{
    if (list->count == 0)
        return false;
    struct cursor cursor = cursor_of(list->rest);
    *out = cursor_bin(&cursor);
    return list_step(list, &cursor);
}

bool wire_list_list(struct wire_list *list, struct wire_list *out)
{
    if (list->count == 0)
        return false;
    struct cursor cursor = cursor_of(list->rest);
    out->rest = cursor_elements(&cursor, CURSOR_ANY, &out->count);
    return list_step(list, &cursor);
}
