// SPDX-License-Identifier: Apache-2.0
/* serving_events.h - writes the events of a watch with serving=true */
#pragma once

#include "node/registry/lists/serving_watch.h"

/* Returns the next event without its first line, or NULL if there is none yet. With `may_join`,
 * further events follow, so that they need only one system call. All have the id of the latest
 * change. The caller releases the result. */
struct shared_text *serving_events_write(struct api *, struct serving_watch *, bool may_join,
                                         const char **first_line);
