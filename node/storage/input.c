// SPDX-License-Identifier: Apache-2.0
/* input.c - loads the snapshot file
 *
 * The file of a full node is 70 MB long. It is read through a small buffer, because allocating
 * memory for the whole file would take longer than processing it. */
#include "node/storage/input.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "node/storage/limits.h"
#include "node/system/file.h"
#include "node/system/huge_pages.h"
#include "node/system/log.h"

#define ENTRY_BYTES_MAX (SNAPSHOT_BYTES_MAX + SNAPSHOT_FRAME_BYTES)
/* Twice the longest entry, so that incomplete entries rarely have to be moved to the front. */
#define BUFFER_BYTES (2 * ENTRY_BYTES_MAX)
/* input_has_members only chooses some advice, so it may miss the end of an oversized file. */
#define PEEK_MAX_BYTES (256u << 20)
/* Enough for a million leases of maximum size. A larger file cannot be a valid snapshot. */
#define FILE_MAX_BYTES (2ull << 30)

struct input {
    int fd;
    uint8_t *buffer;
    struct snapshot_reader reader; /* parses the content of `buffer` */
    size_t bytes;                  /* size of the whole file */
    size_t taken;                  /* bytes read from the file so far */
    int error;                     /* errno of a failed read, or 0 */
};

/* Moves the unread bytes to the front of the buffer, and fills the rest from the file. */
static void refill(struct input *input)
{
    size_t len = input->reader.rest.len;

    if (len > 0)
        memmove(input->buffer, input->reader.rest.data, len);
    while (len < BUFFER_BYTES && input->taken < input->bytes && input->error == 0) {
        ssize_t got = read(input->fd, input->buffer + len, BUFFER_BYTES - len);

        if (got > 0) {
            len += (size_t)got;
            input->taken += (size_t)got;
        } else if (got == 0) {
            input->bytes = input->taken;
        } else if (errno != EINTR) {
            input->error = errno;
        }
    }
    input->reader.rest = span_of(input->buffer, len);
}

static bool input_open(struct input *input, int dir)
{
    struct stat status;

    *input = (struct input){.fd = file_open(dir, "snapshot", O_RDONLY, 0)};
    if (input->fd < 0)
        return false;
    bool is_known = fstat(input->fd, &status) == 0;
    if (!is_known || !S_ISREG(status.st_mode) || (uintmax_t)status.st_size > FILE_MAX_BYTES) {
        int error = is_known ? EFBIG : errno;

        close(input->fd);
        errno = error;
        return false;
    }
    input->bytes = (size_t)status.st_size;
    input->buffer = mem_alloc(BUFFER_BYTES);
    refill(input);
    (void)snapshot_open(&input->reader, input->reader.rest);
    return true;
}

/* Returns false at the end of the file, or at damaged data. */
static bool input_next(struct input *input, struct snapshot_entry *entry)
{
    if (input->reader.offset == 0)
        return false; /* not a snapshot */
    if (snapshot_next(&input->reader, entry))
        return true;
    if (input->reader.rest.len >= ENTRY_BYTES_MAX || input->taken == input->bytes)
        return false;
    refill(input);
    return snapshot_next(&input->reader, entry);
}

/* Renames a damaged snapshot to keep it for inspection. The entries before the damage have been
 * loaded, because they form a valid older state. */
static void set_aside(int dir, const struct mirror *mirror, size_t good_bytes, size_t bytes)
{
    renameat(dir, "snapshot", dir, "snapshot.damaged");
    log_say(LOG_LEVEL_WARNING, "store.snapshot_damaged",
            "the snapshot is damaged, possibly by a crash during a write; the node loaded the "
            "intact part and set the rest aside",
            log_text("kept_as", "snapshot.damaged"), log_number("good_bytes", good_bytes),
            log_number("bytes", bytes), log_number("leases", mirror_lease_count(mirror)));
}

static void load_entries(struct input *input, int dir, struct mirror *mirror, struct unread *unread)
{
    struct snapshot_entry entry;
    uint64_t lost = 0;

    while (input_next(input, &entry))
        lost += !mirror_load(mirror, &entry) && !unread_add(unread, &entry);
    if (input->error != 0)
        return;
    if (input->reader.offset == 0 || input->reader.rest.len > 0 || input->taken != input->bytes)
        set_aside(dir, mirror, input->reader.offset, input->bytes);
    uint64_t kept = unread->count;
    if (kept > 0)
        log_say(LOG_LEVEL_WARNING, "store.unread",
                "the snapshot contains entries from a later release; this node cannot read them, "
                "but preserves them",
                log_number("entries", kept), log_number("bytes", unread->bytes.len));
    if (lost > 0)
        log_say(LOG_LEVEL_WARNING, "store.unread_lost",
                "the snapshot contains too many entries from a later release; some of them were "
                "discarded",
                log_number("entries", lost));
}

int input_load(int dir, struct mirror *mirror, struct unread *unread)
{
    struct input input;

    if (!input_open(&input, dir))
        return errno == ENOENT ? 0 : errno;
    void *rest = huge_pages_expect(input.bytes + input.bytes / 4);
    load_entries(&input, dir, mirror, unread);
    free(rest);
    close(input.fd);
    mem_free(input.buffer);
    return input.error;
}

bool input_has_members(const char *directory)
{
    int dir = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct snapshot_reader reader;
    struct snapshot_entry entry;
    struct mirror_entry member;

    if (dir < 0)
        return false;
    struct span file = file_take(dir, "snapshot", PEEK_MAX_BYTES);
    struct mirror *mirror = mirror_new();
    close(dir);
    bool is_snapshot = snapshot_open(&reader, file);
    while (is_snapshot && snapshot_next(&reader, &entry))
        if (entry.kind == SNAPSHOT_MEMBER || entry.kind == SNAPSHOT_MEMBER_END)
            (void)mirror_load(mirror, &entry);
    mirror_walk_begin(mirror);
    size_t count = mirror_walk_next(mirror, &member, 1);
    mirror_entries_release(&member, count);
    mirror_free(mirror);
    mem_free((void *)file.data);
    return count > 0;
}
