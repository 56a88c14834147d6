// SPDX-License-Identifier: Apache-2.0
/* bodies.h - passes the messages (bodies) that arrive over streams to the modules that handle them,
 * and tells modules whether the bodies that they sent were delivered */
#pragma once

#include <stdint.h>

struct gossip;
struct member;
struct stream_part;

void bodies_on_part(struct gossip *, struct member *from, const struct stream_part *);
/* Call this when a member has been added, has changed its state or epoch, or has been removed. */
void bodies_on_member(struct gossip *, uint64_t tag);
/* Call this after each input. Reports which messages were delivered or lost. */
void bodies_follow(struct gossip *);
