// SPDX-License-Identifier: Apache-2.0
/* register.h - validates peers' registrations, and signs their records */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "gossip/core/request.h"

struct gossip;

/* Carries out the registrations at the front of the list, up to the first command of a different
 * kind. Returns how many there were. If a registration changes nothing, it only renews the lease
 * like a heartbeat, unless another node may have a different record (repeat.h). */
size_t register_all(struct gossip *, struct gossip_command *const *, size_t count);
