// SPDX-License-Identifier: Apache-2.0
/* check.h - invariants that scenarios check on demand; checks.h has those that are checked
 * continuously
 *
 * Checkers use only the core's public header. Each violation is printed with the world's seed and
 * counted in world->failures. If a scenario did not expect failures, the process ends with an error
 * when its world is freed. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "sim/world/invariant.h"
#include "sim/world/world.h"

/* Reports a violation as "seed S, T s, nK: I5: ..." and counts it. Like check_asked, it does
 * nothing if the run does not judge the invariant (verdict.h). */
void check_failed(struct world *, size_t node, enum invariant, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Counts a check of this invariant, so that a report can distinguish "held" from "never
 * checked". */
void check_asked(struct world *, enum invariant);

/* --- Checks on demand: they return true if the invariant holds; with `tells`, they report
 * violations --- */

/* Checks invariant I17: the core's answers match its events, and a peer is visible if and only if
 * its newest record and the state of its home node say so. */
bool check_view(struct world *, size_t node);
/* Returns the invariant that is violated if views differ now: I6 (convergence), or I_NONE while the
 * network loses or damages so many packets that views may differ. */
enum invariant check_settle_rule(const struct world *);
/* Checks invariant I6: all running nodes see the same peers, both by the core's digest and by its
 * events. Reports a violation only if `tells` is true. */
bool check_views_equal(struct world *, bool tells);
/* Checks part of invariant I6: this node has proved that its logs of all ALIVE members are
 * complete. Reports a violation only if `tells` is true. */
bool check_logs_proved(struct world *, size_t node, bool tells);
/* Checks invariants I19 to I22: all nodes store the data that nodes of a later release wrote, byte
 * for byte, and report that they cannot read it. Call this when views have converged. */
void check_later(struct world *);
/* Returns true if this node sees all running nodes as ALIVE, in their current epoch. `hint`
 * remembers which node was last found missing, so that the next call checks it first; it may be
 * NULL. */
bool check_all_alive(struct world *, size_t node, size_t *hint, bool tells);

/* --- divergence.c --- */

/* Returns the ID of a peer that two nodes of one cluster list differently, or an empty span. */
struct span divergence_find_peer(const struct world *);
/* Prints each node's winning entry for the peer to standard error. */
void divergence_print(const struct world *, struct span peer_id);
