// SPDX-License-Identifier: Apache-2.0
/* input.h - reads the entries of a snapshot file in order
 *
 * The file of a full node is 70 MB long. It is read through a small buffer, because allocating
 * memory for the whole file would take longer than processing it. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "node/storage/snapshot.h"

struct input {
    int fd;
    uint8_t *buffer;
    struct snapshot_reader reader; /* parses the content of `buffer` */
    size_t bytes;                  /* size of the whole file */
    size_t taken;                  /* bytes read from the file so far */
    int error;                     /* errno of a failed read, or 0 */
};

/* Returns false and sets errno on failure, for example to ENOENT if there is no file, or to EFBIG
 * if it is larger than `max`. */
bool input_open(struct input *, int dir, const char *name, size_t max);
/* Sets *entry to the next valid entry, which stays valid until the next call. Returns false at the
 * end of the file or at damaged data; input_is_good distinguishes the two. */
bool input_next(struct input *, struct snapshot_entry *);
/* Call this after the last entry. Returns true if the whole file was valid; otherwise,
 * reader.offset is where the damage starts. */
bool input_is_good(const struct input *);
void input_close(struct input *);
