// SPDX-License-Identifier: Apache-2.0
/* host_note.h - notes: messages between host programs, which the core delivers without interpreting
 * them
 *
 * Hosts use them for services that run on several nodes, such as jobs. Notes with the same `order`
 * arrive once and in order. */
#pragma once

#include <stdint.h>

#include "base/span.h"

struct body;
struct gossip;
struct gossip_note;
struct member;

/* Unless `request` is 0, replies once the note has been delivered or abandoned. */
void host_note_send(struct gossip *, uint64_t request, const struct gossip_note *);
void host_note_on_body(struct gossip *, struct member *from, struct span body);
void host_note_on_end(struct gossip *, uint64_t tag, const struct body *);
