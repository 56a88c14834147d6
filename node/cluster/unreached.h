// SPDX-License-Identifier: Apache-2.0
/* unreached.h - tracks the saved members that a restarted node has not reached, to notice if they
 * are running with another key */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "gossip/gossip.h"

/* Zero the struct before its first use. */
struct unreached {
    struct buffer addresses; /* of struct unreached_address */
    uint64_t since_ms;       /* when the node stopped waiting for a response */
};

void unreached_free(struct unreached *);
/* Call this for every event. */
void unreached_on_event(struct unreached *, const struct gossip_event *);
/* Returns true if such a member seems to be running with another key, or with none. */
bool unreached_has_other_key(const struct unreached *, uint64_t now_ms);
