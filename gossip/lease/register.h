// SPDX-License-Identifier: Apache-2.0
/* register.h - validates peers' registrations, and adopts peers from other home nodes */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "gossip/core/request.h"

struct gossip;
struct peer;

/* Carries out the registrations at the front of the list, up to the first command of a different
 * kind. Returns how many there were. If a registration changes nothing, it only renews the lease
 * like a heartbeat, unless another node may have a different record (repeat.h). */
size_t register_all(struct gossip *, struct gossip_command *const *, size_t count);
/* Adopts a peer whose record is from another home node or from an earlier epoch of this node, by
 * signing the record with our key and the next turn. Whatever the peer itself has signed stays the
 * same. If there is no record or no room, returns false and sets *why. */
bool register_adopt(struct gossip *, struct peer *, enum gossip_result *why);
/* Adopts the peer with this changed copy of its record. */
enum gossip_result register_adopt_as(struct gossip *, struct peer *, const struct record *);
