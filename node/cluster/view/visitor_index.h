// SPDX-License-Identifier: Apache-2.0
/* visitor_index.h - the archetypes of visitors' peers, apart from those of the operator's
 *
 * Anybody can register a visitor's peer, with any archetype. Whatever routes traffic or judges a
 * service uses view_archetype_find, and so never meets one. Only selection.h merges both indexes,
 * for the lists that clients read. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "base/table.h"
#include "node/cluster/view/archetype_order.h"

struct peer_description;
struct view;

/* Of each struct view_archetype, only the name, the peers and the digest are used. */
struct visitor_index {
    struct table by_name;
    struct archetype_order by_size;
    size_t shared_count; /* number of archetypes that the operator's peers have too */
};

struct archetype_size {
    struct span name;
    size_t peer_count;
};

/* The index must be empty. */
void visitor_index_free(struct visitor_index *);
/* Adds (`change` is 1) or removes (-1) the peer with this slot number. */
void visitor_index_change(struct view *, const struct peer_description *, uint32_t reference,
                          int change, const uint64_t digest[2]);
/* Call this when one of the operator's archetypes appears (1) or disappears (-1). */
void visitor_index_on_archetype(struct view *, struct span name, int change);

struct view_archetype *visitor_index_find(const struct view *, struct span name);
/* Like view_archetype_next. */
const struct view_archetype *visitor_index_next(const struct view *, size_t *at);

/* These cover the archetypes of all peers, both visitors' and the operator's. */
size_t visitor_index_archetype_count(const struct view *);
/* Like archetype_order_largest, for at most SERVICE_ROWS_MAX archetypes. It may miss one that is
 * among the largest in neither index. */
size_t visitor_index_largest(const struct view *, struct archetype_size *out, size_t most);
