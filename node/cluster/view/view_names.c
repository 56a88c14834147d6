// SPDX-License-Identifier: Apache-2.0
/* view_names.c - finds archetypes, peers, nodes and zones by their canonical names, for DNS */
#include "node/cluster/view/view_names.h"

#include <assert.h>

#include "base/mem.h"

static const struct spellings *view_archetype_names(const struct view *view)
{
    return view->names == NULL ? NULL : &view->names->archetypes;
}

static const struct spellings *view_peer_names(const struct view *view)
{
    return view->names == NULL ? NULL : &view->names->peers;
}

void view_names_begin(struct view *view)
{
    assert(view->peers.count == 0 && view->names == NULL);
    view->names = mem_alloc(sizeof *view->names);
    spellings_init(&view->names->archetypes, view->hash_key);
    spellings_init(&view->names->peers, view->hash_key);
    for (size_t i = 0; i < view->member_count; i++)
        view_names_change_member(view, view->members[i], 1);
}

void view_names_free(struct view *view)
{
    if (view->names == NULL)
        return;
    spellings_free(&view->names->archetypes);
    spellings_free(&view->names->peers);
    for (size_t i = 0; i < view->member_count; i++)
        view_names_change_member(view, view->members[i], -1);
    table_free(&view->names->nodes);
    table_free(&view->names->node_suffixes);
    table_free(&view->names->origins);
    table_free(&view->names->zones);
    table_free(&view->names->zone_suffixes);
    mem_free(view->names);
    view->names = NULL;
}

/* Assigns the archetype to a part (VIEW_PARTS), which determines the cached answers that a change
 * invalidates. Archetypes with the same canonical name share a part, because a DNS answer covers
 * all of them. */
static void archetype_part_set(const struct view *view, struct view_archetype *archetype,
                               const struct spelling *spelling)
{
    if (spelling != NULL && spelling->group != NULL)
        archetype->part = view_hash(view, spelling->group->canonical) % VIEW_PARTS;
}

bool view_names_map(struct view *view)
{
    const struct spelling *mapped;

    if (spellings_map(&view->names->archetypes, &mapped)) {
        if (mapped == NULL)
            return true;
        struct view_archetype *archetype = view_archetype_find(view, mapped->name);
        archetype_part_set(view, archetype, mapped);
        view->changed[archetype->part] = view->changed[VIEW_PARTS] = ++view->generation;
        return true;
    }
    if (!spellings_map(&view->names->peers, &mapped))
        return false;
    if (mapped != NULL)
        view->changed[VIEW_PARTS] = ++view->generation;
    return true;
}

void view_names_add_archetype(struct view *view, struct view_archetype *archetype)
{
    if (view->names != NULL)
        archetype_part_set(view, archetype,
                           spellings_add(&view->names->archetypes, archetype->name));
}

void view_names_remove_archetype(struct view *view, struct span name)
{
    if (view->names != NULL)
        spellings_remove(&view->names->archetypes, name);
}

void view_names_add_peer(struct view *view, struct span peer_id)
{
    if (view->names != NULL)
        (void)spellings_add(&view->names->peers, peer_id);
}

void view_names_remove_peer(struct view *view, struct span peer_id)
{
    if (view->names != NULL)
        spellings_remove(&view->names->peers, peer_id);
}

static uint64_t origin_hash(const struct view *view, uint32_t origin)
{
    return view_hash(view, span_of(&origin, sizeof origin));
}

void view_names_change_member(struct view *view, struct view_member *member, int change)
{
    if (view->names == NULL || member == NULL || member->statement == NULL)
        return;
    uint64_t origin = origin_hash(view, placement_origin(member->tag));
    if (change > 0)
        table_add(&view->names->origins, origin, member);
    else
        table_remove(&view->names->origins, origin, member);
    name_counts_change(&view->names->zones, view->hash_key, member->dns_zone, change);
    name_counts_change_suffixes(&view->names->zone_suffixes, view->hash_key, member->dns_zone,
                                change);
    if (member->state >= MEMBER_DEAD)
        return;
    if (change > 0)
        table_add(&view->names->nodes, view_hash(view, member->dns_name), member);
    else
        table_remove(&view->names->nodes, view_hash(view, member->dns_name), member);
    name_counts_change_suffixes(&view->names->node_suffixes, view->hash_key, member->dns_name,
                                change);
}

/* A peer has the zone of the node in its placement while that node is known, and otherwise that of
 * its home node. So it keeps its zone when another node takes over its check or its lease. */
struct span view_peer_zone(const struct view *view, const struct view_peer *peer)
{
    const struct view_member *member = view_home_of(view, peer)->member, *original = NULL;
    struct record record;

    if (member != NULL && view->names->zones.count == 1)
        return member->dns_zone; /* the usual case needs no decoding */
    statement_record_of(peer->record, &record);
    uint32_t origin = record.peer.placement.origin;
    if (origin != 0 && origin != placement_origin(record.home))
        original = table_next(&view->names->origins, origin_hash(view, origin), &(size_t){0});
    if (original != NULL)
        return original->dns_zone;
    return member != NULL ? member->dns_zone : span_of(NULL, 0);
}

/* Returns the first name in the index `all` with this canonical form, or NULL. `all` may be
 * NULL. */
static const struct spelling *first_like(const struct spellings *all, struct span canonical)
{
    const struct spelling_group *group = all == NULL ? NULL : spellings_find(all, canonical);

    return group == NULL ? NULL : TAILQ_FIRST(&group->spellings);
}

size_t view_archetypes_like(const struct view *view, struct span canonical,
                            const struct view_archetype **out, size_t most)
{
    const struct spelling *like = first_like(view_archetype_names(view), canonical);
    const struct view_archetype *same = view_archetype_find(view, canonical);
    size_t count = 0;

    /* Skip an archetype in another part (VIEW_PARTS), because its changes would not invalidate the
     * cached answer. */
    if (same != NULL && same->part == view_hash(view, canonical) % VIEW_PARTS && count++ < most)
        out[0] = same;
    for (; like != NULL; like = TAILQ_NEXT(like, next), count++)
        if (count < most)
            out[count] = view_archetype_find(view, like->name);
    return count;
}

bool view_peer_is_ambiguous(const struct view *view, struct span canonical)
{
    const struct spelling *like = first_like(view_peer_names(view), canonical);

    return like != NULL &&
           (TAILQ_NEXT(like, next) != NULL || view_peer_find(view, canonical) != NULL);
}

struct view_peer *view_peer_like(const struct view *view, struct span peer_id,
                                 struct span canonical)
{
    struct view_peer *peer = view_peer_find(view, peer_id);

    if (peer == NULL)
        peer = view_peer_find(view, canonical);
    if (peer != NULL)
        return peer;
    const struct spelling *like = first_like(view_peer_names(view), canonical);
    return like == NULL ? NULL : view_peer_find(view, like->name);
}
