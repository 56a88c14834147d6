// SPDX-License-Identifier: Apache-2.0
/* known_table.c - the services that should be running, and the rules by which nodes agree on them
 */
#include "gossip/known/known_table.h"

#include <assert.h>
#include <string.h>

#include "base/digits.h"
#include "base/json_scan.h"
#include "base/mem.h"
#include "base/text.h"

/* --- Entries --- */

static struct known_entry entry_named(struct span name)
{
    struct known_entry entry = {0};
    assert(name.len > 0 && name.len < sizeof entry.name);
    memcpy(entry.name, name.data, name.len);
    return entry;
}

int known_entry_compare(const struct known_entry *a, const struct known_entry *b)
{
    if (a->stamp_ms != b->stamp_ms)
        return a->stamp_ms < b->stamp_ms ? -1 : 1;
    if (a->until_s != b->until_s)
        return a->until_s < b->until_s ? -1 : 1;
    return (a->expected > b->expected) - (a->expected < b->expected);
}

bool known_entry_is_obsolete(const struct known_entry *entry, uint64_t now_s)
{
    return !known_entry_is_known(entry, now_s) &&
           (entry->stamp_ms == 0 || now_s >= entry->stamp_ms / 1000 + (uint64_t)KNOWN_KEEP_S);
}

void known_entry_put(const struct known_entry *entry, struct json_writer *json)
{
    writer_put_string(json, "service", entry->name);
    writer_put_number(json, "stamp", entry->stamp_ms);
    writer_put_number(json, "until", entry->until_s);
    writer_put_number(json, "expected", entry->expected);
}

bool known_entry_read(struct span json, struct known_entry *entry)
{
    uint8_t room[KNOWN_JSON_BYTES];
    struct span name;
    uint64_t expected;
    if (!json_scan_is_valid(json, NULL))
        return false;
    struct span quoted = json_scan_member(json, "service");
    if (quoted.len == 0 || quoted.len > sizeof room || !json_scan_text(quoted, room, &name) ||
        !text_is_clean(name, 1, PEER_ARCHETYPE_MAX_BYTES) ||
        !digits_read(json_scan_member(json, "expected"), KNOWN_EXPECTED_MAX, &expected))
        return false;
    *entry = entry_named(name);
    entry->expected = (uint32_t)expected;
    return digits_read(json_scan_member(json, "stamp"), KNOWN_FOREVER, &entry->stamp_ms) &&
           digits_read(json_scan_member(json, "until"), KNOWN_FOREVER, &entry->until_s);
}

/* --- The table --- */

void known_table_free(struct known_table *table)
{
    mem_free(table->entries);
    *table = (struct known_table){0};
}

/* Returns the index of the first entry whose name is not lower than this one. */
static size_t known_index_of(const struct known_table *table, struct span name)
{
    size_t low = 0, high = table->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (span_compare(span_of_text(table->entries[middle].name), name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct known_entry *known_table_find(const struct known_table *table, struct span name)
{
    size_t at = known_index_of(table, name);
    bool exists = at < table->count && span_equal(span_of_text(table->entries[at].name), name);
    return exists ? &table->entries[at] : NULL;
}

/* Counts at most once a second, because a full table is asked about every unknown instance. */
static void table_count(struct known_table *table, uint64_t now_s)
{
    if (table->counted_s == now_s)
        return;
    table->counted_s = now_s;
    table->known_count = table->stamped_count = 0;
    for (size_t i = 0; i < table->count; i++) {
        bool is_known = known_entry_is_known(&table->entries[i], now_s);
        table->known_count += is_known;
        table->stamped_count += is_known && table->entries[i].stamp_ms != 0;
    }
}

/* Entries without a stamp may fill only half of the table, so that no client can keep an
 * administrator's write from any node. Nothing is ever evicted. */
static struct known_entry *table_store(struct known_table *table, const struct known_entry *entry)
{
    struct known_entry *slot = known_table_find(table, span_of_text(entry->name));
    if (slot == NULL) {
        if (table->count >= (entry->stamp_ms != 0 ? KNOWN_ENTRIES_MAX : KNOWN_ENTRIES_MAX / 2)) {
            table->refusals++;
            return NULL;
        }
        size_t at = known_index_of(table, span_of_text(entry->name));
        table->entries = mem_resize(table->entries, (table->count + 1) * sizeof *slot);
        slot = &table->entries[at];
        memmove(slot + 1, slot, (table->count++ - at) * sizeof *slot);
    }
    *slot = *entry;
    memset(&slot->local, 0, sizeof slot->local);
    table->changes++;
    table->counted_s = 0;
    return slot;
}

/* --- The rules --- */

bool known_table_merge(struct known_table *table, const struct known_entry *entry, uint64_t now_s)
{
    const struct known_entry *own = known_table_find(table, span_of_text(entry->name));
    return !known_entry_is_obsolete(entry, now_s) &&
           (own == NULL || known_entry_compare(entry, own) > 0) &&
           table_store(table, entry) != NULL;
}

/* Returns for how long the name had no instance before this one, beyond the time between two scans.
 * The registration's time covers what this node has missed while it was stopped or suspended. */
static uint64_t entry_gap_ms(const struct known_entry *entry, uint64_t registered_at_ms,
                             struct gossip_time now)
{
    bool was_seen = entry->local.seen_ms != 0;
    uint64_t began_s = entry->until_s > KNOWN_TRIAL_S ? entry->until_s - KNOWN_TRIAL_S : 0;
    uint64_t from_ms = was_seen ? entry->local.seen_wall_ms : began_s * 1000;
    uint64_t to_ms = registered_at_ms < now.wall_ms ? registered_at_ms : now.wall_ms;
    uint64_t gap_ms = to_ms > from_ms ? to_ms - from_ms : 0;
    if (was_seen && now.mono_ms > entry->local.seen_ms + gap_ms)
        gap_ms = now.mono_ms - entry->local.seen_ms;
    return gap_ms > KNOWN_ROUND_MS ? gap_ms - KNOWN_ROUND_MS : 0;
}

static void entry_note_instance(struct known_entry *entry, uint64_t absent_ms,
                                struct gossip_time now)
{
    entry->local.absent_ms = absent_ms;
    entry->local.seen_ms = now.mono_ms + 1;
    entry->local.seen_wall_ms = now.wall_ms;
}

/* An instance of an unknown or retired name starts a trial: the name is known for KNOWN_TRIAL_S,
 * with 0 expected. If it has an instance at the end, and had one for most of the time, it is
 * known for good, with 1 expected. Otherwise, the next instance starts another trial. Both steps
 * keep the stamp. No trial starts while KNOWN_LEARNED_MAX names are known. */
struct known_entry *known_table_observe(struct known_table *table, struct span name,
                                        uint64_t registered_at_ms, struct gossip_time now)
{
    uint64_t now_s = now.wall_ms / 1000;
    struct known_entry *own = known_table_find(table, name);
    struct known_entry next = own != NULL ? *own : entry_named(name);
    bool was_seen = next.local.seen_ms != 0;
    uint64_t absent_ms = next.local.absent_ms + entry_gap_ms(&next, registered_at_ms, now);
    if (own != NULL && known_entry_is_known(own, now_s)) {
        entry_note_instance(own, absent_ms, now);
        return NULL;
    }
    bool has_passed = was_seen && absent_ms <= KNOWN_GAP_MS;
    table_count(table, now_s);
    if (!has_passed && table->known_count >= KNOWN_LEARNED_MAX) {
        table->refusals++;
        return NULL;
    }
    next.until_s = has_passed ? KNOWN_FOREVER : now_s + KNOWN_TRIAL_S;
    next.expected = has_passed ? 1 : 0;
    own = table_store(table, &next);
    if (own != NULL)
        entry_note_instance(own, 0, now);
    return own;
}

/* An administrator's write gets a stamp above the known one, whatever this node's clock shows. */
static const struct known_entry *table_write(struct known_table *table, struct span name,
                                             uint64_t until_s, uint32_t expected, uint64_t wall_ms)
{
    const struct known_entry *own = known_table_find(table, name);
    struct known_entry next = entry_named(name);
    next.stamp_ms = own != NULL && own->stamp_ms >= wall_ms ? own->stamp_ms + 1 : wall_ms;
    next.until_s = until_s;
    next.expected = expected;
    return table_store(table, &next);
}

const struct known_entry *known_table_expect(struct known_table *table, struct span name,
                                             uint32_t expected, uint64_t wall_ms)
{
    const struct known_entry *own = known_table_find(table, name);
    table_count(table, wall_ms / 1000);
    bool has_room = table->known_count < KNOWN_LEARNED_MAX + KNOWN_DECLARED_MAX ||
                    table->stamped_count < KNOWN_DECLARED_MAX;
    if (!has_room && (own == NULL || !known_entry_is_known(own, wall_ms / 1000)))
        return NULL;
    return table_write(table, name, KNOWN_FOREVER, expected, wall_ms);
}

const struct known_entry *known_table_retire(struct known_table *table, struct span name,
                                             uint64_t wall_ms)
{
    return table_write(table, name, 0, 0, wall_ms);
}

void known_table_expire(struct known_table *table, uint64_t began_s)
{
    size_t kept = 0;
    for (size_t i = 0; i < table->count; i++) {
        struct known_entry *entry = &table->entries[i];
        if (!known_entry_is_known(entry, began_s))
            entry->local.seen_ms = 0;
        if (!known_entry_is_obsolete(entry, began_s))
            table->entries[kept++] = *entry;
    }
    table->changes += table->count - kept;
    table->count = kept;
}
