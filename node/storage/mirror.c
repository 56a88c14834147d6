// SPDX-License-Identifier: Apache-2.0
/* mirror.c - holds the content that the snapshot file should have, and tracks unwritten changes */
#include "node/storage/mirror.h"

#include <assert.h>

#include "base/cells.h"
#include "base/mem.h"
#include "base/refs.h"
#include "crypto/hash.h"
#include "crypto/key.h"
#include "gossip/wire/statement.h"

/* A lease or a member. Items refer to each other by slot number in `cells`, which takes less memory
 * than a pointer. Any other data comes from the signed statement in `blob`. */
struct item {
    struct blob *blob;
    uint64_t wall_ms;
    uint32_t previous, next; /* slot numbers of the neighbours in the list, or 0 at its ends */
    uint32_t next_dirty;
    bool is_lease, is_ended, is_dirty;
    bool is_only_later; /* the only unwritten change is a later wall_ms (last heartbeat) */
};

struct mirror {
    struct cells cells; /* all leases and members (struct item) */
    struct refs refs;   /* items, indexed by the hash of their peer's id or member's tag */
    uint32_t first, last;
    uint32_t dirty_first, dirty_last;
    uint32_t walk; /* item that mirror_walk_next returns next, or 0 */
    size_t count, lease_count, bytes;
    struct blob **expired; /* records from mirror_find_expired */
    size_t expired_count;
    uint8_t hash_key[HASH_SHORT_KEY_BYTES];
};

static struct item *item_at(const struct mirror *mirror, uint32_t reference)
{
    return cells_at(&mirror->cells, reference);
}

struct mirror *mirror_new(void)
{
    struct mirror *mirror = mem_alloc(sizeof *mirror);

    mirror->cells.item_bytes = sizeof(struct item);
    key_random(mirror->hash_key, sizeof mirror->hash_key);
    return mirror;
}

void mirror_free(struct mirror *mirror)
{
    if (mirror == NULL)
        return;
    for (uint32_t at = mirror->first; at != 0; at = item_at(mirror, at)->next)
        blob_release(item_at(mirror, at)->blob);
    mirror_forget_expired(mirror);
    refs_free(&mirror->refs);
    cells_free(&mirror->cells);
    mem_free(mirror);
}

/* --- Items --- */

static void item_append(struct mirror *mirror, struct item *item, uint32_t at)
{
    item->next = 0;
    item->previous = mirror->last;
    *(mirror->last != 0 ? &item_at(mirror, mirror->last)->next : &mirror->first) = at;
    mirror->last = at;
}

static void item_unlink(struct mirror *mirror, const struct item *item)
{
    *(item->previous != 0 ? &item_at(mirror, item->previous)->next : &mirror->first) = item->next;
    *(item->next != 0 ? &item_at(mirror, item->next)->previous : &mirror->last) = item->previous;
}

/* Returns the key that identifies a signed statement in the file: the peer's id for a lease, or the
 * member's tag, which is written to `room`. An entry that removes a lease or member consists only
 * of this key. */
static struct span mirror_subject(struct span statement, bool is_lease, uint8_t room[NUMBER_BYTES])
{
    struct alive alive;

    if (is_lease)
        return statement_peer_id_of(statement);
    if (!statement_read_alive(statement, &alive))
        assert(false && "members have an ALIVE");
    number_to_bytes(node_tag(&alive.id), room);
    return span_of(room, NUMBER_BYTES);
}

static uint64_t subject_hash(const struct mirror *mirror, struct span subject)
{
    return hash_short(subject.data, subject.len, mirror->hash_key);
}

/* Returns the item's slot number, or 0 if it does not exist. */
static uint32_t item_find(const struct mirror *mirror, uint64_t hash, bool is_lease,
                          struct span subject)
{
    uint8_t room[NUMBER_BYTES];
    size_t cursor = 0;
    uint32_t at;

    while ((at = refs_next(&mirror->refs, hash, &cursor)) != 0) {
        const struct item *item = item_at(mirror, at);

        if (item->is_lease == is_lease &&
            span_equal(mirror_subject(blob_span(item->blob), is_lease, room), subject))
            break;
    }
    return at;
}

static uint32_t subject_find(const struct mirror *mirror, bool is_lease, struct span subject)
{
    return item_find(mirror, subject_hash(mirror, subject), is_lease, subject);
}

/* Returns the item for the peer or member that this signed statement is about, after creating it if
 * necessary. The caller must set a new item's blob immediately, because item_find reads it. */
static uint32_t item_of(struct mirror *mirror, struct span statement, bool is_lease)
{
    uint8_t room[NUMBER_BYTES];
    struct span subject = mirror_subject(statement, is_lease, room);
    uint64_t hash = subject_hash(mirror, subject);
    uint32_t at = item_find(mirror, hash, is_lease, subject);

    if (at != 0)
        return at;
    struct item *item = cells_take(&mirror->cells, &at);
    item->is_lease = is_lease;
    item_append(mirror, item, at);
    refs_add(&mirror->refs, hash, at);
    mirror->count++;
    mirror->lease_count += is_lease;
    return at;
}

static void item_set(struct mirror *mirror, struct item *item, struct blob *blob, uint64_t wall_ms)
{
    mirror->bytes -= item->blob != NULL ? item->blob->len : 0;
    mirror->bytes += blob->len;
    blob_retain(blob);
    blob_release(item->blob);
    item->blob = blob;
    item->wall_ms = wall_ms;
    item->is_ended = false;
}

static void item_remove(struct mirror *mirror, uint32_t at)
{
    struct item *item = item_at(mirror, at);
    uint8_t room[NUMBER_BYTES];
    struct span subject = mirror_subject(blob_span(item->blob), item->is_lease, room);

    assert(!item->is_dirty && mirror->count > 0);
    if (mirror->walk == at)
        mirror->walk = item->next;
    item_unlink(mirror, item);
    refs_remove(&mirror->refs, subject_hash(mirror, subject), at);
    mirror->count--;
    mirror->lease_count -= item->is_lease;
    mirror->bytes -= item->blob->len;
    blob_release(item->blob);
    cells_give(&mirror->cells, at);
}

static bool item_changed(struct mirror *mirror, uint32_t at, bool is_only_later)
{
    struct item *item = item_at(mirror, at);

    item->is_only_later = is_only_later && (item->is_only_later || !item->is_dirty);
    if (item->is_dirty)
        return true;
    item->is_dirty = true;
    item->next_dirty = 0;
    *(mirror->dirty_last != 0 ? &item_at(mirror, mirror->dirty_last)->next_dirty
                              : &mirror->dirty_first) = at;
    mirror->dirty_last = at;
    return true;
}

/* --- Changes --- */

/* Returns true if the record is only a newly signed copy of the lease's current one, so the client
 * has not sent a heartbeat or any other request. */
static bool is_reissued(const struct item *lease, const struct blob *record)
{
    return lease->blob != NULL && !lease->is_ended &&
           statement_order_of(blob_span(lease->blob)).seq ==
               statement_order_of(blob_span(record)).seq;
}

bool mirror_lease(struct mirror *mirror, struct blob *record, uint64_t wall_ms)
{
    uint32_t at = item_of(mirror, blob_span(record), true);
    struct item *lease = item_at(mirror, at);

    item_set(mirror, lease, record, is_reissued(lease, record) ? lease->wall_ms : wall_ms);
    return item_changed(mirror, at, false);
}

bool mirror_heartbeat(struct mirror *mirror, struct blob *record, uint64_t wall_ms)
{
    uint32_t at = item_of(mirror, blob_span(record), true);
    struct item *lease = item_at(mirror, at);
    bool is_only_later = lease->blob == record && !lease->is_ended;

    item_set(mirror, lease, record, wall_ms);
    return item_changed(mirror, at, is_only_later) && is_only_later;
}

static bool mirror_end(struct mirror *mirror, bool is_lease, struct span subject)
{
    uint32_t at = subject_find(mirror, is_lease, subject);

    if (at == 0 || item_at(mirror, at)->is_ended)
        return false;
    item_at(mirror, at)->is_ended = true;
    return item_changed(mirror, at, false);
}

bool mirror_lease_end(struct mirror *mirror, struct blob *record)
{
    return mirror_end(mirror, true, statement_peer_id_of(blob_span(record)));
}

bool mirror_member_end(struct mirror *mirror, uint64_t tag)
{
    uint8_t bytes[NUMBER_BYTES];

    number_to_bytes(tag, bytes);
    return mirror_end(mirror, false, span_of(bytes, sizeof bytes));
}

void mirror_clock_set(struct mirror *mirror, int64_t by_ms)
{
    for (uint32_t at = mirror->first; at != 0; at = item_at(mirror, at)->next) {
        struct item *item = item_at(mirror, at);

        if (!item->is_lease || item->is_ended)
            continue;
        item->wall_ms =
            by_ms < 0 && item->wall_ms < (uint64_t)-by_ms ? 0 : item->wall_ms + (uint64_t)by_ms;
        item_changed(mirror, at, true);
    }
}

/* Returns true if both ALIVE statements have the same epoch and addresses. If only the incarnation
 * differs, as after a refutation, there is no need to save the new one: the file is only used to
 * find the members again. */
static bool says_the_same(const struct blob *a, const struct blob *b)
{
    struct alive left, right;

    if (!statement_read_alive(blob_span(a), &left) || !statement_read_alive(blob_span(b), &right) ||
        left.address_count != right.address_count)
        return false;
    for (size_t i = 0; i < left.address_count; i++) {
        if (!addr_equal(&left.addresses[i], &right.addresses[i]))
            return false;
    }
    return left.epoch == right.epoch;
}

bool mirror_member(struct mirror *mirror, struct blob *alive)
{
    uint32_t at = item_of(mirror, blob_span(alive), false);
    struct item *member = item_at(mirror, at);

    if (member->blob != NULL && !member->is_ended && says_the_same(member->blob, alive))
        return false;
    item_set(mirror, member, alive, 0);
    return item_changed(mirror, at, false);
}

/* --- Reading the file --- */

/* Parses a signed statement (about a lease or a member) from the file. Sets *epoch to its epoch.
 * Returns false if this release cannot read the statement. */
static bool is_readable(struct span statement, bool is_lease, uint64_t *epoch)
{
    struct record record;
    struct alive alive;
    bool is_read = is_lease ? statement_read_record(statement, &record)
                            : statement_read_alive(statement, &alive);

    if (!is_read)
        return false;
    *epoch = is_lease ? record.epoch : alive.epoch;
    return true;
}

/* Loads a signed statement, unless there is one with a higher epoch for the same peer or member.
 * The last one in the file is not always the newest, because an older release moves statements that
 * it does not understand to the end of the file (unread.h). */
static bool load_statement(struct mirror *mirror, const struct snapshot_entry *entry, bool is_lease)
{
    uint64_t epoch, known_epoch = 0;

    if (entry->bytes.len <= STATEMENT_SIGNATURE_BYTES || entry->bytes.len > RECORD_MAX_BYTES ||
        !is_readable(entry->bytes, is_lease, &epoch))
        return false;
    struct item *item = item_at(mirror, item_of(mirror, entry->bytes, is_lease));
    if (item->blob != NULL)
        is_readable(blob_span(item->blob), is_lease, &known_epoch);
    if (known_epoch > epoch)
        return true;
    struct blob *blob = blob_new(entry->bytes);
    item_set(mirror, item, blob, entry->wall_ms);
    blob_release(blob);
    return true;
}

/* Loads the time of a heartbeat. Ignores it if there is no such lease: the lease has either ended,
 * or its record follows later in the file with the same or a later time. */
static bool load_heartbeat(struct mirror *mirror, const struct snapshot_entry *entry)
{
    uint32_t at = subject_find(mirror, true, entry->bytes);

    if (at != 0)
        item_at(mirror, at)->wall_ms = entry->wall_ms;
    return true;
}

static bool load_end(struct mirror *mirror, bool is_lease, struct span subject)
{
    uint32_t at = subject_find(mirror, is_lease, subject);

    if (at != 0)
        item_remove(mirror, at);
    return true;
}

bool mirror_load(struct mirror *mirror, const struct snapshot_entry *entry)
{
    /* Reject impossible times, because a lease with such a time would never expire. */
    bool has_time = entry->wall_ms <= INT64_MAX;

    assert(mirror->dirty_first == 0);
    switch (entry->kind) {
    case SNAPSHOT_LEASE: return has_time && load_statement(mirror, entry, true);
    case SNAPSHOT_MEMBER: return load_statement(mirror, entry, false);
    case SNAPSHOT_HEARTBEAT: return has_time && load_heartbeat(mirror, entry);
    case SNAPSHOT_LEASE_END:
        return entry->wall_ms == SNAPSHOT_END_FOR_OLDER || load_end(mirror, true, entry->bytes);
    case SNAPSHOT_MEMBER_END:
        return entry->bytes.len == NUMBER_BYTES && load_end(mirror, false, entry->bytes);
    default: return false;
    }
}

bool mirror_has_expired(const struct blob *record, uint64_t heartbeat_wall_ms, uint64_t wall_ms)
{
    return heartbeat_wall_ms + statement_order_of(blob_span(record)).ttl_s * 1000ull < wall_ms;
}

void mirror_find_expired(struct mirror *mirror, uint64_t wall_ms)
{
    for (uint32_t at = mirror->first; at != 0; at = item_at(mirror, at)->next) {
        const struct item *item = item_at(mirror, at);

        if (!item->is_lease || !mirror_has_expired(item->blob, item->wall_ms, wall_ms))
            continue;
        if (mirror->expired == NULL)
            mirror->expired = mem_alloc(mirror->count * sizeof *mirror->expired);
        mirror->expired[mirror->expired_count++] = blob_retain(item->blob);
    }
}

struct blob *mirror_expired_at(const struct mirror *mirror, size_t index)
{
    return index < mirror->expired_count ? mirror->expired[index] : NULL;
}

void mirror_forget_expired(struct mirror *mirror)
{
    while (mirror->expired_count > 0)
        blob_release(mirror->expired[--mirror->expired_count]);
    mem_free(mirror->expired);
    mirror->expired = NULL;
}

/* --- Writing the file --- */

static void entry_of(const struct item *item, enum snapshot_kind kind, struct mirror_entry *out)
{
    out->kind = kind;
    out->wall_ms = item->wall_ms;
    out->blob = blob_retain(item->blob);
    out->bytes = kind == SNAPSHOT_LEASE || kind == SNAPSHOT_MEMBER
                     ? blob_span(item->blob)
                     : mirror_subject(blob_span(item->blob), item->is_lease, out->tag);
}

static enum snapshot_kind kind_of(const struct item *item)
{
    return item->is_lease ? SNAPSHOT_LEASE : SNAPSHOT_MEMBER;
}

static enum snapshot_kind change_of(const struct item *item)
{
    if (item->is_ended)
        return item->is_lease ? SNAPSHOT_LEASE_END : SNAPSHOT_MEMBER_END;
    return item->is_only_later ? SNAPSHOT_HEARTBEAT : kind_of(item);
}

void mirror_entries_release(struct mirror_entry *entries, size_t count)
{
    for (size_t i = 0; i < count; i++)
        blob_release(entries[i].blob);
}

size_t mirror_take(struct mirror *mirror, struct mirror_entry *out, size_t capacity)
{
    size_t count = 0;

    while (count < capacity && mirror->dirty_first != 0) {
        uint32_t at = mirror->dirty_first;
        struct item *item = item_at(mirror, at);

        mirror->dirty_first = item->next_dirty;
        if (mirror->dirty_first == 0)
            mirror->dirty_last = 0;
        item->is_dirty = false;
        entry_of(item, change_of(item), &out[count++]);
        if (item->is_ended)
            item_remove(mirror, at);
    }
    return count;
}

void mirror_walk_begin(struct mirror *mirror)
{
    mirror->walk = mirror->first;
}

size_t mirror_walk_next(struct mirror *mirror, struct mirror_entry *out, size_t capacity)
{
    size_t count = 0;

    while (count < capacity && mirror->walk != 0) {
        const struct item *item = item_at(mirror, mirror->walk);

        if (!item->is_ended && (!item->is_dirty || item->is_only_later))
            entry_of(item, kind_of(item), &out[count++]);
        mirror->walk = item->next;
    }
    return count;
}

size_t mirror_lease_count(const struct mirror *mirror)
{
    return mirror->lease_count;
}

size_t mirror_bytes(const struct mirror *mirror)
{
    return mirror->bytes + mirror->count * SNAPSHOT_FRAME_BYTES;
}
