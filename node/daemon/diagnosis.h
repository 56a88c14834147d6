// SPDX-License-Identifier: Apache-2.0
/* diagnosis.h - finds out why this node and other members cannot reach each other, as far as this
 * host can tell */
#pragma once

#include <stdint.h>

#include "node/cluster/udp.h"
#include "node/observability/ready.h"
#include "node/observability/trouble.h"

/* State kept between calls of diagnosis_make. Zero it when the node starts. */
struct diagnosis {
    enum trouble trouble;
    enum trouble logged;
    uint64_t taken; /* value of udp->taken (number of datagrams sent) at the last check */
    /* When the system started refusing all datagrams, or 0 if it accepts them. */
    uint64_t refused_ms;
};

/* Returns the current problem, and logs it if it has changed. `is_alone` means that no seed has
 * answered and no other member is known; `why` is the reason why the node is not ready. */
enum trouble diagnosis_make(struct diagnosis *, struct udp *, enum unready why, bool is_alone,
                            uint64_t now_ms);
