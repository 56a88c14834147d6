// SPDX-License-Identifier: Apache-2.0
/* own_archetypes.h - tells a peer's own archetypes from derived ones
 *
 * A peer may append archetypes that somebody else has named, as `aurora serve --http` does with its
 * server's models, and put their number into its metadata. These derived archetypes never count for
 * permissions, so the registry must know them even without add-ons. */
#pragma once

#include "gossip/wire/statement.h"
#include "node/cluster/view/view.h"

/* Returns how many of the record's first archetypes are its own. */
size_t own_archetypes_count(const struct record *);
bool own_archetypes_include(const struct view_peer *, struct span archetype);
/* Returns how many peers have this archetype only as a derived one. */
size_t own_archetypes_derived_peers(const struct view_archetype *);
