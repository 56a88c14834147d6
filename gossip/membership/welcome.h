// SPDX-License-Identifier: Apache-2.0
/* welcome.h - answers JOINs */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct addr;
struct gossip;
struct wire_header;
struct wire_message;

/* Handles a JOIN. Returns true if it contained a new incarnation, so it cannot be a replay. */
bool welcome_on_request(struct gossip *, const struct wire_header *, const struct addr *from,
                        const struct wire_message *);
/* Responds with JOIN_REFUSED and returns true if the member table has no room for the sender. */
bool welcome_refuse(struct gossip *, uint64_t sender, const struct addr *from,
                    const struct wire_message *);
