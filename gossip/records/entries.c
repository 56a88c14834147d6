// SPDX-License-Identifier: Apache-2.0
/* entries.c - a log's operations in an array sorted by version
 *
 * An array needs less memory than a tree, which would store three pointers for each of up to a
 * million entries. Nearly all operations are appended, because they arrive in version order.
 * Removing an operation leaves a hole. When the array is full, it grows by an eighth, and the
 * kernel can move large arrays without copying them, by remapping their pages. */
#include "gossip/records/entries.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "gossip/wire/wire.h"

/* Initial capacity of a log's array. Small, because there is a log for each home node, and most of
 * them have only one or two peers. */
#define SLOTS_FIRST_CAPACITY 3
/* Arrays with fewer slots than this are never compacted, because it is cheaper to skip the holes
 * left by removed operations. */
#define SLOTS_COMPACT_FROM 32
/* Arrays with more slots than this are shrunk when less than an eighth of them are in use. */
#define SLOTS_TRIM_FROM    128
#define SLOTS_TRIM_DIVISOR 8
/* Most searches end among this many of the latest slots, whose statements are in the CPU cache. */
#define SLOTS_RECENT 128
/* Size of the MessagePack header in front of each statement. */
#define BIN_HEADER_BYTES 3

/* A slot contains twice the reference of an entry, or twice that of a hole plus one. */
static uint32_t slot_encode(uint32_t reference, bool is_hole)
{
    assert(reference <= UINT32_MAX / 2);
    return 2 * reference + is_hole;
}

static bool slot_is_hole(const struct log *log, size_t at)
{
    return log->slots[at] % 2 == 1;
}

static void hole_free(const struct log *log, size_t at)
{
    cells_give(&log->pools->holes, log->slots[at] / 2);
}

struct entry *slot_entry(const struct log *log, size_t at)
{
    return slot_is_hole(log, at) ? NULL : cells_at(&log->pools->entries, log->slots[at] / 2);
}

uint64_t slot_version(const struct log *log, size_t at)
{
    if (slot_is_hole(log, at))
        return *(const uint64_t *)cells_at(&log->pools->holes, log->slots[at] / 2);
    return entry_version(slot_entry(log, at));
}

size_t entries_after(const struct log *log, uint64_t version)
{
    size_t low = 0, high = log->slot_count;
    /* Skip the binary search if no slot has a higher version. This is the usual case, because
     * nearly all new operations are appended. */
    if (high == 0 || slot_version(log, high - 1) <= version)
        return high;
    if (high > SLOTS_RECENT && slot_version(log, high - SLOTS_RECENT) <= version)
        low = high - SLOTS_RECENT;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (slot_version(log, middle) <= version)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void slots_compact(struct log *log)
{
    size_t kept = 0;
    for (size_t i = 0; i < log->slot_count; i++)
        if (slot_is_hole(log, i))
            hole_free(log, i);
        else
            log->slots[kept++] = log->slots[i];
    assert(kept == log->held_count);
    log->slot_count = (uint32_t)kept;
}

static void slots_resize(struct log *log, uint32_t capacity)
{
    log->slot_capacity = capacity;
    log->slots = mem_resize(log->slots, capacity * sizeof *log->slots);
    assert(log->slot_count < capacity);
}

void entries_trim(struct log *log)
{
    if (log->slot_capacity < SLOTS_TRIM_FROM ||
        SLOTS_TRIM_DIVISOR * log->held_count >= log->slot_capacity)
        return;
    slots_compact(log);
    slots_resize(log, 2 * log->held_count + SLOTS_FIRST_CAPACITY);
}

void entries_add(struct log *log, uint32_t reference)
{
    const struct entry *entry = cells_at(&log->pools->entries, reference);
    entries_trim(log);
    if (log->slot_count >= SLOTS_COMPACT_FROM && 2 * log->held_count < log->slot_count)
        slots_compact(log);
    if (log->slot_count == log->slot_capacity)
        slots_resize(log, log->slot_capacity + log->slot_capacity / 8 + SLOTS_FIRST_CAPACITY);
    size_t at = entries_after(log, entry_version(entry));
    if (at > 0 && slot_is_hole(log, at - 1)) {
        hole_free(log, --at); /* reuse the slot of a removed operation; the array stays sorted */
    } else {
        memmove(&log->slots[at + 1], &log->slots[at], (log->slot_count - at) * sizeof *log->slots);
        log->slot_count++;
    }
    log->slots[at] = slot_encode(reference, false);
    log->held_count++;
    assert(log->held_count <= log->slot_count && log->slot_count <= log->slot_capacity);
}

void entries_remove(struct log *log, const struct entry *entry)
{
    uint64_t version = entry_version(entry);
    size_t at = entries_after(log, version);
    uint32_t hole;
    do {
        assert(at > 0 && slot_version(log, at - 1) == version);
        at--;
    } while (slot_entry(log, at) != entry);
    *(uint64_t *)cells_take(&log->pools->holes, &hole) = version;
    log->slots[at] = slot_encode(hole, true);
    assert(log->held_count > 0);
    log->held_count--;
    while (log->slot_count > 0 && slot_is_hole(log, log->slot_count - 1))
        hole_free(log, --log->slot_count);
}

uint64_t entries_highest(const struct log *log)
{
    assert(log->slot_count == 0 || slot_entry(log, log->slot_count - 1) != NULL);
    return log->slot_count == 0 ? 0 : slot_version(log, log->slot_count - 1);
}

/* Appends operations to the list until it is full or the log ends. If it is full, the range ends at
 * the last operation in the list, because receivers only accept a range up to its last signed
 * statement. */
uint64_t entries_read_range(const struct log *log, uint64_t after, size_t room,
                            struct wire_writer *list, uint32_t *count, bool *is_last)
{
    uint64_t through = after;
    *count = 0;
    *is_last = false;
    for (size_t i = entries_after(log, after);
         i < log->slot_count && slot_version(log, i) <= log->applied; i++) {
        const struct entry *entry = slot_entry(log, i);
        if (entry == NULL)
            continue;
        size_t len = list->len + BIN_HEADER_BYTES + (size_t)entry->blob->len;
        if (*count == WIRE_LIST_MAX || len > list->capacity || (*count > 0 && len > room))
            return through;
        wire_put_bin(list, blob_span(entry->blob));
        through = entry_version(entry);
        ++*count;
    }
    assert(!list->overflowed);
    *is_last = true;
    return log->applied > through ? log->applied : through;
}
