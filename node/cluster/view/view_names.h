// SPDX-License-Identifier: Apache-2.0
/* view_names.h - finds archetypes, peers, nodes and zones by their canonical names, for DNS
 *
 * Only the DNS thread's view has this index. HTTP threads look up exact names, so they avoid the
 * cost of maintaining it. */
#pragma once

#include "node/cluster/view/name_counts.h"
#include "node/cluster/view/spellings.h"
#include "node/cluster/view/view.h"

struct view_names {
    struct spellings archetypes, peers;
    /* These tables cover the members that are neither dead nor have left. */
    struct table nodes;         /* struct view_member, indexed by the hash of its dns_name */
    struct table node_suffixes; /* see name_counts.h */
    /* These cover all members, because a peer keeps its zone while its node is down. */
    struct table origins; /* struct view_member, indexed by the hash of its placement_origin */
    struct table zones, zone_suffixes; /* see name_counts.h */
};

/* Creates the index. Call this before adding peers to the view. view_free frees the index. */
void view_names_begin(struct view *);
void view_names_free(struct view *);
/* Adds the next queued name to the index (spellings.h). Returns false if the queue is empty. */
bool view_names_map(struct view *);

/* Keep the index up to date. view.c calls these functions when it adds or removes an archetype or a
 * peer. */
void view_names_add_archetype(struct view *, struct view_archetype *);
void view_names_remove_archetype(struct view *, struct span name);
void view_names_add_peer(struct view *, struct span peer_id);
void view_names_remove_peer(struct view *, struct span peer_id);
/* Adds a member (`change` is 1), or removes it (-1). */
void view_names_change_member(struct view *, struct view_member *, int change);

/* Returns the canonical name of the peer's zone, which may be empty. */
struct span view_peer_zone(const struct view *, const struct view_peer *);
/* Writes up to `most` archetypes with this canonical name to `out`, and returns how many exist.
 * They are all in the same part (VIEW_PARTS), so one view_stamp is enough to tell whether a cached
 * answer about them is still valid. */
size_t view_archetypes_like(const struct view *, struct span canonical,
                            const struct view_archetype **out, size_t most);
/* Returns true if the ids of several peers have this canonical form. */
bool view_peer_is_ambiguous(const struct view *, struct span canonical);
/* Returns the peer with this id. If there is none, returns a peer whose id has this canonical form,
 * or NULL. */
struct view_peer *view_peer_like(const struct view *, struct span peer_id, struct span canonical);
