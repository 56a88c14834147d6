// SPDX-License-Identifier: Apache-2.0
/* input.c - reads the entries of a snapshot file in order */
#include "node/storage/input.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "node/storage/limits.h"

#define ENTRY_BYTES_MAX (SNAPSHOT_BYTES_MAX + SNAPSHOT_FRAME_BYTES)
/* Twice the longest entry, so that incomplete entries rarely have to be moved to the front. */
#define BUFFER_BYTES (2 * ENTRY_BYTES_MAX)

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

bool input_open(struct input *input, int dir, const char *name, size_t max)
{
    struct stat status;

    *input = (struct input){.fd = openat(dir, name, O_RDONLY | O_CLOEXEC)};
    if (input->fd < 0)
        return false;
    bool is_known = fstat(input->fd, &status) == 0;
    if (!is_known || !S_ISREG(status.st_mode) || (uintmax_t)status.st_size > max) {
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

bool input_next(struct input *input, struct snapshot_entry *entry)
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

bool input_is_good(const struct input *input)
{
    return input->reader.offset > 0 && input->reader.rest.len == 0 &&
           input->taken == input->bytes && input->error == 0;
}

void input_close(struct input *input)
{
    close(input->fd);
    mem_free(input->buffer);
}
