// SPDX-License-Identifier: Apache-2.0
/* entries.c - a log's operations in an array sorted by version
 *
 * An array needs less memory than a tree, which would store three pointers for each of up to a
 * million entries. Nearly all operations are appended, because they arrive in version order.
 * Removing an operation leaves a hole. When the array is full, it grows by a quarter, and the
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
/* Size of the MessagePack header in front of each statement. */
#define BIN_HEADER_BYTES 3

static struct log_slot hole_of(uint64_t version)
{
    assert(version <= STATEMENT_NUMBER_MAX); /* 2 * version + 1 must not overflow */
    return (struct log_slot){2 * version + 1};
}

uint64_t slot_version(struct log_slot slot)
{
    const struct entry *entry = slot_entry(slot);
    return entry != NULL ? entry->version : slot.word / 2;
}

size_t entries_after(const struct log *log, uint64_t version)
{
    size_t low = 0, high = log->slot_count;
    /* Skip the binary search if no slot has a higher version. This is the usual case, because
     * nearly all new operations are appended. */
    if (high == 0 || slot_version(log->slots[high - 1]) <= version)
        return high;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (slot_version(log->slots[middle]) <= version)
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
        if (slot_entry(log->slots[i]) != NULL)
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

void entries_add(struct log *log, struct entry *entry)
{
    entries_trim(log);
    if (log->slot_count >= SLOTS_COMPACT_FROM && 2 * log->held_count < log->slot_count)
        slots_compact(log);
    if (log->slot_count == log->slot_capacity)
        slots_resize(log, log->slot_capacity + log->slot_capacity / 4 + SLOTS_FIRST_CAPACITY);
    size_t at = entries_after(log, entry->version);
    if (at > 0 && slot_entry(log->slots[at - 1]) == NULL) {
        at--; /* reuse the slot of a removed operation; the array stays sorted */
    } else {
        memmove(&log->slots[at + 1], &log->slots[at], (log->slot_count - at) * sizeof *log->slots);
        log->slot_count++;
    }
    assert(((uintptr_t)entry & 1) == 0); /* odd values mark removed operations */
    log->slots[at] = (struct log_slot){(uintptr_t)entry};
    log->held_count++;
    assert(log->held_count <= log->slot_count && log->slot_count <= log->slot_capacity);
}

void entries_remove(struct log *log, const struct entry *entry)
{
    size_t at = entries_after(log, entry->version);
    do {
        assert(at > 0 && slot_version(log->slots[at - 1]) == entry->version);
        at--;
    } while (slot_entry(log->slots[at]) != entry);
    log->slots[at] = hole_of(entry->version);
    assert(log->held_count > 0);
    log->held_count--;
    while (log->slot_count > 0 && slot_entry(log->slots[log->slot_count - 1]) == NULL)
        log->slot_count--;
}

uint64_t entries_highest(const struct log *log)
{
    assert(log->slot_count == 0 || slot_entry(log->slots[log->slot_count - 1]) != NULL);
    return log->slot_count == 0 ? 0 : slot_version(log->slots[log->slot_count - 1]);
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
         i < log->slot_count && slot_version(log->slots[i]) <= log->applied; i++) {
        const struct entry *entry = slot_entry(log->slots[i]);
        if (entry == NULL)
            continue;
        size_t len = list->len + BIN_HEADER_BYTES + (size_t)entry->blob->len;
        if (*count == WIRE_LIST_MAX || len > list->capacity || (*count > 0 && len > room))
            return through;
        wire_put_bin(list, blob_span(entry->blob));
        through = entry->version;
        ++*count;
    }
    assert(!list->overflowed);
    *is_last = true;
    return log->applied > through ? log->applied : through;
}
