// SPDX-License-Identifier: Apache-2.0
/* watch_input.h - prepares the list of peers for the command of aurora watch --exec
 *
 * Scripts pass the list to jq and nginx, which reject all of it for one value that they cannot
 * read. Nodes must return those values as they were registered, so they are dealt with here. */
#pragma once

#include <stdbool.h>

/* Converts the valid JSON array `peers`: adds `endpoint`, and empties metadata that jq cannot
 * parse. Without `last_seen`, the result changes only if the peers do. The caller frees it. */
char *watch_input_of(const char *peers, bool with_last_seen);
