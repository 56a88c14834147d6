// SPDX-License-Identifier: Apache-2.0
/* journal_squeeze.h - removes records from a journal file in place, when the disk has no room for a
 * second copy */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/span.h"

/* The bytes of a record in a file. */
struct journal_part {
    size_t at, end;
};

/* Removes everything but `parts`, which are in ascending order, from the file whose content is
 * `file`. A crash at any moment loses none of the parts. It may leave damage between them, and
 * repeat some of them, so reading a record twice must be harmless. Returns false after an error. */
bool journal_squeeze(int fd, struct span file, const struct journal_part *parts, size_t count);
/* Returns how many bytes of disk space journal_squeeze would free. That is less than the size of
 * the removed records if they leave gaps. */
size_t journal_squeeze_gain(struct span file, const struct journal_part *parts, size_t count);
