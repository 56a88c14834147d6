// SPDX-License-Identifier: Apache-2.0
/* view_lookup.c - finds a view's archetypes, and tracks which cached answers about them are valid
 *
 * The indexes that view.c maintains need these functions of view.h themselves. */
#include <assert.h>

#include "base/ascii.h"
#include "crypto/hash.h"
#include "node/cluster/view/view.h"
#include "node/system/unlisted.h"

uint64_t view_hash(const struct view *view, struct span text)
{
    return hash_short(text.data, text.len, view->hash_key);
}

struct view_archetype *view_archetype_find(const struct view *view, struct span name)
{
    uint64_t hash = view_hash(view, name);
    struct view_archetype *archetype;

    TABLE_FOREACH(archetype, &view->by_archetype, hash)
        if (span_equal(archetype->name, name))
            return archetype;
    return NULL;
}

const struct view_archetype *view_archetype_next(const struct view *view, size_t *at)
{
    while (*at < view->by_archetype.capacity) {
        const struct view_archetype *archetype = view->by_archetype.slots[(*at)++].item;

        if (archetype != NULL && !span_equal(archetype->name, span_of_text(ARCHETYPE_UNLISTED)))
            return archetype;
    }
    return NULL;
}

/* --- Detecting changes --- */

static unsigned view_part_of(const struct view *view, struct span name)
{
    uint8_t lower[PEER_ARCHETYPE_MAX_BYTES];

    if (name.len == 0 || name.len > sizeof lower) /* a canonical name can be longer */
        return view_hash(view, name) % VIEW_PARTS;
    for (size_t i = 0; i < name.len; i++)
        lower[i] = ascii_lower(name.data[i]);
    return view_hash(view, span_of(lower, name.len)) % VIEW_PARTS;
}

struct view_stamp view_stamp_of(const struct view *view, struct span archetype)
{
    unsigned part = archetype.len > 0 ? view_part_of(view, archetype) : VIEW_PARTS;

    return (struct view_stamp){part, view->generation};
}

bool view_is_unchanged(const struct view *view, struct view_stamp moment)
{
    assert(moment.part <= VIEW_PARTS);
    return view->changed[moment.part] <= moment.generation;
}

void view_invalidate(struct view *view)
{
    view->generation++;
    for (size_t i = 0; i <= VIEW_PARTS; i++)
        view->changed[i] = view->generation;
}
