// SPDX-License-Identifier: Apache-2.0
/* range.h - handles the ranges (parts of a log) that arrive during a pull */
#pragma once

#include <stdint.h>

struct gossip;
struct member;
struct wire_message;

/* `saved` is the mask (operation.h) of the statements that this node's disk had, so that their
 * verification can wait. */
void range_on_message(struct gossip *, struct member *from, const struct wire_message *,
                      uint64_t saved);
/* Applies the ranges that the host program's threads have verified. If there are too many for one
 * step, TIMER_CHECKS continues with the rest. */
void range_on_verdicts(struct gossip *);
