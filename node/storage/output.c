// SPDX-License-Identifier: Apache-2.0
/* output.c - appends entries to a snapshot file */
#include "node/storage/output.h"

#include <assert.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/mem.h"
#include "node/storage/limits.h"
#include "node/system/file.h"

#define GATHER_BYTES (64u << 10) /* small entries are combined into writes of this size */

bool output_begin(struct output *output, int dir, const char *name)
{
    uint8_t magic[SNAPSHOT_MAGIC_BYTES];

    *output = (struct output){.fd = file_open(dir, name, O_WRONLY | O_CREAT | O_TRUNC, 0600)};
    snapshot_begin(magic, &output->chain);
    output->bytes = sizeof magic;
    return output->fd >= 0 && file_write_all(output->fd, magic, sizeof magic);
}

bool output_append(struct output *output, const struct mirror_entry *entries, size_t count)
{
    uint8_t bytes[GATHER_BYTES + SNAPSHOT_ENTRY_MAX_BYTES];
    size_t len = 0;

    assert(count <= OUTPUT_BATCH_MAX);
    for (size_t i = 0; i < count; i++) {
        struct snapshot_entry view = {(uint8_t)entries[i].kind, entries[i].wall_ms,
                                      entries[i].bytes};

        /* Write only kinds that the previous release can read; see snapshot.h for the reasons. */
        assert(view.kind >= SNAPSHOT_LEASE && view.kind <= SNAPSHOT_HEARTBEAT);
        assert(view.bytes.len > 0 && view.bytes.len <= RECORD_MAX_BYTES);
        len += snapshot_put(bytes + len, &output->chain, &view);
        if (len < GATHER_BYTES && i + 1 < count)
            continue;
        output->bytes += len;
        if (!file_write_all(output->fd, bytes, len))
            return false;
        len = 0;
    }
    return true;
}

bool output_append_unread(struct output *output, const struct unread *unread)
{
    /* Not mem_alloc: writing zeros to this buffer would add its size to an idle node's memory. */
    uint8_t *bytes = mem_resize(NULL, GATHER_BYTES + SNAPSHOT_FRAME_BYTES + SNAPSHOT_BYTES_MAX);
    struct snapshot_reader reader = unread_read(unread);
    struct snapshot_entry entry;
    size_t len;
    bool is_done = true;

    do {
        len = 0;
        while (len < GATHER_BYTES && snapshot_next(&reader, &entry))
            len += snapshot_put(bytes + len, &output->chain, &entry);
        output->bytes += len;
        is_done = file_write_all(output->fd, bytes, len);
    } while (is_done && len > 0);
    output->unread_end = output->bytes;
    mem_free(bytes);
    return is_done;
}

void output_end(struct output *output)
{
    if (output->fd >= 0)
        close(output->fd);
    output->fd = -1;
}
