// SPDX-License-Identifier: Apache-2.0
/* deaths.h - remembers when nodes died or left, so that these events are not reported again after
 * a restart
 *
 * A node that starts learns of each dead member in two steps: the gossip core first reports it as
 * alive, and then as dead. The saved deaths distinguish this replay from a real change. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "gossip/gossip.h"

struct api;

enum death_relation {
    DEATH_UNRELATED, /* the event is not about a saved death */
    DEATH_REPEATED,  /* the event repeats a saved death, or a state that preceded it */
    DEATH_REFUTED,   /* the event shows that a node with a saved death is back */
};

/* Compares an event about a member, or an accusation, with the saved deaths. For DEATH_REPEATED,
 * sets *died_ms to the time of the death (monotonic clock), unless died_ms is NULL. */
enum death_relation deaths_compare(const struct api *, const struct gossip_event *,
                                   int64_t *died_ms);
/* Saves the death that this event reports. If it was already saved, restores its original time in
 * the view instead. Call this after applying the event to the view. */
void deaths_note(struct api *, const struct gossip_event *);
