// SPDX-License-Identifier: Apache-2.0
/* verdict.h - decides which invariants a run judges
 *
 * The decision is made from the settings, before the run starts. An invariant that is not judged
 * counts neither as checked nor as violated. Scripted scenarios and tests judge all invariants. */
#pragma once

#include <stdbool.h>

#include "sim/world/invariant.h"

struct world;

/* What the settings of a run allow to happen, as a bit set. */
enum hazard {
    HAZARD_DISHONESTY = 1 << 0,     /* a member is malicious, or two nodes have the same key */
    HAZARD_LONG_ABSENCE = 1 << 1,   /* a node is out of contact until a deletion is forgotten */
    HAZARD_SEVERE_FAULTS = 1 << 2,  /* faults overlap, or are not ordinary ones */
    HAZARD_POOR_RESOURCES = 1 << 3, /* the network is slow or lossy, or CPU time is limited */
};

enum verdict_class {
    VERDICT_ABSOLUTE,
    VERDICT_CLIENTS,
    VERDICT_BOUNDED,
    VERDICT_RECOVERY,
    VERDICT_CLASSES
};

void verdict_set_hazards(struct world *, unsigned hazards);
/* For the checker of an invariant that has parts in two classes. */
bool verdict_judges_class(const struct world *, enum verdict_class);
