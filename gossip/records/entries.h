// SPDX-License-Identifier: Apache-2.0
/* entries.h - a log's operations in an array sorted by version */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/cells.h"
#include "gossip/records/log.h"

/* Each slot in a log's array refers to an item in one of these pools. */
struct entry_pools {
    struct cells entries; /* pool of struct entry */
    /* Pool of uint64_t. A removed operation leaves a hole with its version, so that binary search
     * still works. */
    struct cells holes;
};

/* Returns the entry in the slot with this index, or NULL if it is a hole. */
struct entry *slot_entry(const struct log *, size_t at);
uint64_t slot_version(const struct log *, size_t at);
/* Adds an operation. This is fast if it has the highest version, which is nearly always the case.
 * Otherwise, all later slots have to be moved. */
void entries_add(struct log *, uint32_t reference);
/* Removes an operation, which leaves a hole. The indexes of other slots do not change, so this may
 * be called while iterating over them. */
void entries_remove(struct log *, const struct entry *);
/* Shrinks the array if most of it is unused. This changes indexes, so it must not be called while
 * iterating over the slots. */
void entries_trim(struct log *);
/* Returns the index of the first slot with a higher version than this, or slot_count if there is
 * none. */
size_t entries_after(const struct log *, uint64_t version);
/* Returns the highest version in the log, or 0 if it is empty. */
uint64_t entries_highest(const struct log *);
/* Appends the operations after version `after` to `list`, oldest first, until `room` bytes or
 * WIRE_LIST_MAX operations are reached. The first operation is always included, even if it is
 * longer than `room`.
 *
 * Sets *count to the number of operations. Returns the version at which the range ends: that of its
 * last operation or, if the end of the log was reached (*is_last), log->applied. */
uint64_t entries_read_range(const struct log *, uint64_t after, size_t room,
                            struct wire_writer *list, uint32_t *count, bool *is_last);
