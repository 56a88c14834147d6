// SPDX-License-Identifier: Apache-2.0
/* loss.h - decides whether the removal of a peer was planned
 *
 * A deregistration can have an exit, which says how the peer's program has ended: LOSS_STOPPED, or
 * a failure such as "exited with status 3". The program may then start again, so an operator's
 * decisions outlast it. Without an exit, the client wants the peer itself to be gone. */
#pragma once

#include "gossip/core/event.h"

#define LOSS_STOPPED "stopped"

#define LOSS_TOKEN_ENDED "was removed: its access token has expired or was revoked"

bool loss_is_failure(struct span exit);
/* Returns true if the removal is an outage for each service that has no other peer to use. */
bool loss_is_unplanned(const struct record *last, enum peer_down_reason,
                       const struct blob *failure);
