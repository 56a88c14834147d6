// SPDX-License-Identifier: Apache-2.0
/* down_reason.h - names and descriptions of the reasons why peers disappear */
#pragma once

#include "gossip/gossip.h"

struct down_reason {
    const char *name; /* as shown by /v1/watch, /v1/why and the log; documented in docs/HTTP.md */
    const char *text; /* the rest of a sentence that starts with the peer's name */
    /* The reason's original name. The log still writes it in the field `reason`, for programs that
     * parse the log. */
    const char *old_name;
};

const struct down_reason *down_reason_of(enum peer_down_reason);
