// SPDX-License-Identifier: Apache-2.0
/* statement_fields.c - reads single fields of log operations that are known to be well-formed */
#include <assert.h>

#include "gossip/wire/cursor.h"
#include "gossip/wire/statement.h"

/* Reads the fields that every log operation begins with: kind, home node, epoch, version and
 * peer_id. */
static struct operation_key read_step(struct cursor *cursor)
{
    struct operation_key step;
    cursor_array(cursor);
    step.kind = (enum statement_kind)cursor_uint(cursor);
    step.home = cursor_uint(cursor);
    step.epoch = cursor_uint(cursor);
    step.version = cursor_uint(cursor);
    step.peer_id = cursor_text(cursor);
    return step;
}

static struct cursor body_of(struct span bytes)
{
    size_t front = statement_front_bytes(bytes.data);
    assert(bytes.len > front);
    return cursor_of(span_of(bytes.data + front, bytes.len - front));
}

/* Returns the end of an encoded number. */
static const uint8_t *number_end(const uint8_t *at)
{
    /* Number of bytes that follow the MessagePack formats 0xcc to 0xd3. */
    static const uint8_t widths[] = {1, 2, 4, 8, 1, 2, 4, 8};
    assert(*at < 0x80 || (*at >= 0xcc && *at <= 0xd3));
    return at + 1 + (*at < 0x80 ? 0 : widths[*at - 0xcc]);
}

/* Finds an operation's version, which is followed by its peer_id. These two are decoded by hand,
 * because a struct cursor would be too slow: lookups among a million peers read them for every
 * comparison. The bytes must already have been checked. */
static const uint8_t *version_find(struct span bytes)
{
    assert(bytes.len > STATEMENT_SIGNATURE_BYTES);
    const uint8_t *at = bytes.data + statement_front_bytes(bytes.data);
    at += *at < 0xa0 ? 1 : *at == 0xdc ? 3 : 5; /* skip the array's header */
    for (int i = 0; i < 3; i++)                 /* skip kind, home and epoch */
        at = number_end(at);
    return at;
}

uint64_t statement_version_of(struct span bytes)
{
    const uint8_t *at = version_find(bytes), *end = number_end(at);
    uint64_t version = *at < 0x80 ? *at : 0;
    while (++at < end)
        version = version << 8 | *at;
    return version;
}

struct span statement_peer_id_of(struct span bytes)
{
    const uint8_t *at = number_end(version_find(bytes));
    if (*at < 0xc0)
        return span_of(at + 1, *at & 0x1fu);
    size_t width = (size_t)1 << (*at - 0xd9), len = 0;
    assert(*at >= 0xd9 && *at <= 0xdb);
    for (size_t i = 1; i <= width; i++)
        len = len << 8 | at[i];
    assert(len <= (size_t)(bytes.data + bytes.len - at));
    return span_of(at + 1 + width, len);
}

struct operation_key operation_key_of(struct span bytes)
{
    struct cursor cursor = body_of(bytes);
    struct operation_key step = read_step(&cursor);
    assert(!cursor.is_bad);
    return step;
}

bool statement_has_archetype(struct span bytes, struct span archetype)
{
    struct cursor cursor = body_of(bytes);
    struct operation_key step = read_step(&cursor);
    assert(!cursor.is_bad && step.kind == STATEMENT_RECORD);
    (void)step;
    for (uint32_t left = cursor_array(&cursor); left > 0; left--)
        if (span_equal(cursor_text(&cursor), archetype))
            return true;
    return false;
}

struct statement_order statement_order_of(struct span bytes)
{
    struct cursor cursor = body_of(bytes);
    struct operation_key step = read_step(&cursor);
    struct statement_order order = {.version = step.version, .peer_id = step.peer_id};
    if (step.kind == STATEMENT_RECORD) {
        cursor_skip(&cursor); /* skip the archetypes */
        cursor_text(&cursor); /* skip the address */
        cursor_uint(&cursor); /* skip the port */
        cursor_text(&cursor); /* skip the metadata */
        order.ttl_s = (uint32_t)cursor_uint(&cursor);
        order.seq = cursor_uint(&cursor);
        order.registered_at_ms = cursor_uint(&cursor);
        cursor_skip(&cursor); /* skip the token_hash */
    } else {
        order.seq = cursor_uint(&cursor);
        order.ttl_s = (uint32_t)cursor_uint(&cursor);
        if (step.kind == STATEMENT_DELETION)
            cursor_uint(&cursor); /* skip the reason */
    }
    order.is_signed = !cursor_nil(&cursor);
    order.peer_version = order.is_signed ? cursor_uint(&cursor) : 0;
    assert(!cursor.is_bad);
    return order;
}

struct peer_contact peer_contact_of(struct span bytes)
{
    struct cursor cursor = body_of(bytes);
    struct operation_key step = read_step(&cursor);
    struct peer_contact contact = {.peer_id = step.peer_id};
    cursor_skip(&cursor); /* skip the archetypes */
    contact.address = cursor_text(&cursor);
    contact.port = (uint16_t)cursor_uint(&cursor);
    contact.metadata = cursor_text(&cursor);
    assert(!cursor.is_bad && step.kind == STATEMENT_RECORD);
    return contact;
}
