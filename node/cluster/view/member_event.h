// SPDX-License-Identifier: Apache-2.0
/* member_event.h - names and descriptions of changes in a member's state */
#pragma once

#include <stdbool.h>

#include "gossip/gossip.h"
#include "node/system/log.h"

struct member_event {
    enum log_level level;
    const char
        *name; /* as shown by the log and /v1/why; documented in docs/reference/log-events.md */
    const char *text; /* the rest of a sentence that starts with the member's name */
};

/* Returns the description of a member's new state. `is_dismissed` is set if an administrator told
 * the cluster to forget the member, and `is_vacant` if its host has reported that no program uses
 * the member's port (closed_port.h). */
const struct member_event *member_event_of(enum member_state, bool is_dismissed, bool is_vacant);
