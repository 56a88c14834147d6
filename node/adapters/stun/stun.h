// SPDX-License-Identifier: Apache-2.0
/* stun.h - answers STUN Binding requests (RFC 8489)
 *
 * Browsers use this to find out their public address, as seen from outside their NAT. No
 * authentication is needed, because the answer contains nothing but the sender's own address. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "gossip/base/addr.h"
#include "node/adapters/stun/limits.h"

/* Writes the answer to a datagram that came from this address, and returns the answer's length.
 * Returns 0 if the datagram is not a valid Binding request and must be ignored. */
size_t stun_answer(struct span datagram, const struct addr *from,
                   uint8_t out[STUN_ANSWER_MAX_BYTES]);
