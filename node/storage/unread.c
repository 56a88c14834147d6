// SPDX-License-Identifier: Apache-2.0
/* unread.c - preserves snapshot entries that this release cannot read, for the later release that
 * wrote them */
#include "node/storage/unread.h"

#include "node/storage/limits.h"

void unread_init(struct unread *unread)
{
    *unread = (struct unread){.count = 0};
    buffer_init(&unread->bytes, UNREAD_BYTES_MAX);
}

void unread_free(struct unread *unread)
{
    buffer_free(&unread->bytes);
}

bool unread_add(struct unread *unread, const struct snapshot_entry *entry)
{
    char *room = buffer_extend(&unread->bytes, SNAPSHOT_FRAME_BYTES + entry->bytes.len);

    if (room == NULL)
        return false;
    snapshot_put((uint8_t *)room, &unread->chain, entry);
    unread->count++;
    return true;
}

struct snapshot_reader unread_read(const struct unread *unread)
{
    return (struct snapshot_reader){.rest = buffer_span(&unread->bytes)};
}
