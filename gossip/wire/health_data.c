// SPDX-License-Identifier: Apache-2.0
/* health_data.c - carries the health data in a peer's record over to a new home node */
#include "gossip/wire/health_data.h"

#include <string.h>

#include "crypto/number.h"

#define PORT_AT    18
#define FAMILY_AT  (HEALTH_DATA_HEAD_BYTES - 1)
#define PARTS_MASK (HEALTH_DATA_HAS_REPUTATION | HEALTH_DATA_HAS_MORE)

/* Health data, split where its check begins. A paused check has ADDR_NONE in the head, and its real
 * family in front of `target`. Older releases therefore read everything except the check. The same
 * goes for a check with options that they do not know, even if it is running. */
struct parts {
    struct span head;
    struct span target; /* the address, the options and the path */
    uint8_t family, flags;
    bool is_paused, is_taken_over, has_options;
    bool is_confirmed; /* the check is paused, but the peer is known to be alive */
};

/* Returns the length of what precedes the check. If the data is truncated, that is more than its
 * own length. */
static size_t head_bytes(struct span data, uint8_t *flags)
{
    size_t len = HEALTH_DATA_HEAD_BYTES;
    if ((data.data[FAMILY_AT] & HEALTH_DATA_HAS_REPUTATION) != 0)
        len += HEALTH_DATA_REPUTATION_BYTES;
    if ((data.data[FAMILY_AT] & HEALTH_DATA_HAS_MORE) == 0)
        return len;
    len += HEALTH_DATA_MORE_BYTES;
    *flags = len <= data.len ? data.data[len - 1] : 0;
    if ((*flags & HEALTH_FLAG_TIMES) != 0)
        len += 2;
    if ((*flags & HEALTH_FLAG_REASON) != 0)
        len += 1 + (len < data.len ? (size_t)data.data[len] : 0);
    return len;
}

/* Returns false unless the record's home node has written the data, in a known format. */
static bool parts_read(const struct record *record, struct parts *parts)
{
    struct span data = statement_observed(record);
    *parts = (struct parts){0};
    if (data.len < HEALTH_DATA_HEAD_BYTES || number_from_bytes(data.data) != record->home)
        return false;
    size_t at = head_bytes(data, &parts->flags);
    if (at > data.len)
        return false;
    parts->head = span_of(data.data, at);
    parts->family = data.data[FAMILY_AT] & (uint8_t)~PARTS_MASK;
    if (parts->family == ADDR_NONE && at < data.len) {
        uint8_t real = data.data[at++];
        parts->is_paused = (real & HEALTH_DATA_IS_RUNNING) == 0;
        parts->is_taken_over = (real & HEALTH_DATA_TAKEN_OVER) != 0;
        parts->has_options = (real & HEALTH_DATA_HAS_OPTIONS) != 0;
        parts->is_confirmed = (real & (HEALTH_DATA_TAKEN_OVER | HEALTH_DATA_HAS_HEARTBEAT)) != 0;
        parts->family = real & HEALTH_DATA_FAMILY;
    }
    parts->target = span_of(data.data + at, data.len - at);
    return parts->head.len + parts->target.len < OBSERVED_MAX_BYTES &&
           (parts->family == ADDR_IPV4 || parts->family == ADDR_IPV6 ||
            (parts->family == ADDR_NONE && parts->target.len == 0));
}

static bool is_run_by(const struct parts *check, const struct record *own)
{
    struct parts known;
    return own != NULL && parts_read(own, &known) && !known.is_paused &&
           known.family == check->family && known.has_options == check->has_options &&
           span_equal(known.target, check->target) &&
           memcmp(known.head.data + PORT_AT, check->head.data + PORT_AT, 2) == 0 &&
           ((known.flags ^ check->flags) & (HEALTH_FLAG_STATIC | HEALTH_FLAG_TLS)) == 0;
}

bool health_data_can_resume(const struct record *record, const struct record *own)
{
    struct parts parts;
    return parts_read(record, &parts) && parts.is_paused && is_run_by(&parts, own);
}

bool health_data_is_static(const struct record *record)
{
    struct parts parts;
    return parts_read(record, &parts) && (parts.flags & HEALTH_FLAG_STATIC) != 0;
}

bool health_data_is_taken_over(const struct record *record)
{
    struct parts parts;
    return parts_read(record, &parts) && parts.is_taken_over;
}

/* A static service is paused even without a check, because the new home node does not declare it.
 */
static size_t parts_write(const struct parts *parts, uint64_t tag, bool may_run, uint8_t *out)
{
    size_t len = parts->head.len;
    uint8_t paused = parts->is_confirmed ? HEALTH_DATA_HAS_HEARTBEAT : 0;
    memcpy(out, parts->head.data, len);
    number_to_bytes(tag, out);
    out[FAMILY_AT] &= PARTS_MASK;
    if (parts->has_options)
        out[len++] =
            parts->family | HEALTH_DATA_HAS_OPTIONS | (may_run ? HEALTH_DATA_IS_RUNNING : paused);
    else if (may_run)
        out[FAMILY_AT] |= parts->family;
    else if (parts->family != ADDR_NONE || (parts->flags & HEALTH_FLAG_STATIC) != 0)
        out[len++] = parts->family | paused;
    memcpy(out + len, parts->target.data, parts->target.len);
    return len + parts->target.len;
}

void health_data_adopt(struct record *record, uint64_t tag, const struct record *own,
                       uint8_t room[STATEMENT_MAX_BYTES])
{
    struct span data = statement_observed(record);
    uint8_t out[OBSERVED_MAX_BYTES];
    struct parts parts, known;
    size_t len = 0;
    if (parts_read(record, &parts)) {
        /* Only what this node has seen counts: the peer may have died with the other one. */
        parts.is_confirmed = own != NULL && parts_read(own, &known) && known.is_confirmed;
        len = parts_write(&parts, tag, is_run_by(&parts, own), out);
    } else if (data.len >= NUMBER_BYTES + HEALTH_DATA_REPUTATION_BYTES &&
               number_from_bytes(data.data) == ~record->home) { /* only a reputation */
        len = NUMBER_BYTES + HEALTH_DATA_REPUTATION_BYTES;
        memcpy(out, data.data, len);
        number_to_bytes(~tag, out);
    }
    statement_observe(record, span_of(out, len), room, STATEMENT_MAX_BYTES);
    record->home = tag;
}

void health_data_adopt_orphan(struct record *record, uint64_t tag,
                              uint8_t room[STATEMENT_MAX_BYTES])
{
    uint8_t adopted[STATEMENT_MAX_BYTES], out[OBSERVED_MAX_BYTES] = {0};
    size_t len = HEALTH_DATA_HEAD_BYTES;
    struct parts parts;
    health_data_adopt(record, tag, NULL, adopted);
    struct span data = statement_observed(record);
    if (parts_read(record, &parts)) {
        len = data.len;
        memcpy(out, data.data, len);
    } else if (data.len == NUMBER_BYTES + HEALTH_DATA_REPUTATION_BYTES) {
        out[FAMILY_AT] = HEALTH_DATA_HAS_REPUTATION;
        memcpy(out + len, data.data + NUMBER_BYTES, HEALTH_DATA_REPUTATION_BYTES);
        len += HEALTH_DATA_REPUTATION_BYTES;
    }
    number_to_bytes(tag, out);
    if (!parts.is_paused && len < sizeof out)
        out[len++] = ADDR_NONE;
    statement_observe(record, span_of(out, len), room, STATEMENT_MAX_BYTES);
}
