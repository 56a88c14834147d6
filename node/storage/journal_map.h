// SPDX-License-Identifier: Apache-2.0
/* journal_map.h - maps a file that may be too large for memory, and unloads what has been read */
#pragma once

#include "base/span.h"

/* Maps up to `max` bytes of the file, followed by a copy of `tail`. Returns an empty span if the
 * file is empty or missing, with errno 0, or cannot be read. A thread maps one file at a time. */
struct span journal_map(int dir, const char *name, size_t max, struct span tail);
void journal_unmap(struct span);
/* Call this while reading, with any address. Keeps only about a megabyte of the file in memory. */
void journal_map_pass(const uint8_t *at);
