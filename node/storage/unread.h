// SPDX-License-Identifier: Apache-2.0
/* unread.h - preserves snapshot entries that this release cannot read, for the later release that
 * wrote them
 *
 * They are collected while the file is read, and stored in the snapshot format. After that they
 * never change, so any thread may read them. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/buffer.h"
#include "node/storage/snapshot.h"

struct unread {
    struct buffer bytes; /* entries in the snapshot format, without the file header */
    struct snapshot_chain chain;
    size_t count;
};

void unread_init(struct unread *);
void unread_free(struct unread *);

/* Appends a copy of the entry. Returns false if the size limit in limits.h would be exceeded. */
bool unread_add(struct unread *, const struct snapshot_entry *);
/* Returns a reader for snapshot_next, which then returns all preserved entries in their original
 * order. */
struct snapshot_reader unread_read(const struct unread *);
