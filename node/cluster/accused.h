// SPDX-License-Identifier: Apache-2.0
/* accused.h - tracks accusations that a member is dead, so that each is reported only once
 *
 * The protocol repeats an accusation every few seconds until the accused member answers. Reporting
 * each repetition would fill the log and push everything else out of the events that `aurora why`
 * remembers. */
#pragma once

#include <stdbool.h>
#include <sys/queue.h>

#include "base/table.h"
#include "gossip/gossip.h"

struct accused_member;

/* The accusations reported so far. Zero the struct before its first use. */
struct accused {
    /* entries (struct accused_member), indexed by the member's tag (short id) */
    struct table table;
    LIST_HEAD(, accused_member) all;
};

void accused_free(struct accused *);
/* Call this for every event. Returns true if the event repeats an accusation that was already
 * reported, and the accused member's state has not changed since then. */
bool accused_is_told(struct accused *, const struct gossip_event *);
