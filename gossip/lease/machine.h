// SPDX-License-Identifier: Apache-2.0
/* machine.h - applies the maintenance of a whole machine to the peers that run on it
 *
 * A node announces its machine's maintenance in its ALIVE. Each home node puts it into the records
 * that it signs for peers at that machine's addresses, where all releases read it. It is not a
 * write and has no stamp, so it neither undoes nor is undone by a peer's own maintenance. */
#pragma once

#include "gossip/wire/statement.h"

struct gossip;

/* Returns true if this node is no longer a member, and so cannot end its machine's maintenance. */
bool machine_is_forgotten(const struct gossip *, uint64_t tag);

/* Begins or ends the machine's maintenance in one of our records. Returns true if that has changed
 * the record, which then points into `room`. */
bool machine_apply(struct gossip *, struct record *, uint64_t since_ms,
                   uint8_t room[STATEMENT_MAX_BYTES]);
