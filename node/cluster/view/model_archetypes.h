// SPDX-License-Identifier: Apache-2.0
/* model_archetypes.h - tells a worker's own archetypes from the names of its server's models
 *
 * `aurora serve --http` appends those names to its archetypes, and puts their number into the
 * metadata as "model_archetypes". Whoever names a model does not decide what the worker is for, so
 * the names do not count for permissions, and for jobs only if no worker has such an archetype. */
#pragma once

#include "gossip/wire/statement.h"
#include "node/cluster/view/view.h"

/* Returns how many of the record's first archetypes are its own. */
size_t model_archetypes_own_count(const struct record *);
bool model_archetypes_is_own(const struct view_peer *, struct span archetype);
/* Returns how many peers have this archetype only as a model. */
size_t model_archetypes_count_peers(const struct view_archetype *);
