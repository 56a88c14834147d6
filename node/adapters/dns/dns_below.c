// SPDX-License-Identifier: Apache-2.0
/* dns_below.c - checks whether a DNS name has subdomains */
#include "node/adapters/dns/dns_below.h"

#include "base/ascii.h"
#include "node/cluster/view/view_names.h"

static bool is_below(struct span name, struct span above)
{
    size_t at = name.len - above.len;

    return name.len > above.len && name.data[at - 1] == '.' &&
           ascii_equal_nocase(span_of(name.data + at, above.len), above);
}

/* Returns true if a name in this index ends with `above`. The index contains only names that differ
 * from their canonical form, such as "Web"; the callers search the others separately. */
static bool has_spelling_below(const struct spellings *spellings, struct span above)
{
    const struct spelling_group *group;
    size_t at = 0;

    if (spellings == NULL || spellings->groups.count > DNS_LOOKS_MAX)
        return false;
    while ((group = spellings_next(spellings, &at)) != NULL)
        if (is_below(group->canonical, above))
            return true;
    return false;
}

static bool has_archetype_below(const struct view *view, struct span above)
{
    const struct view_archetype *archetype;
    size_t at = 0;

    if (view->by_archetype.count > DNS_LOOKS_MAX)
        return false;
    while ((archetype = view_archetype_next(view, &at)) != NULL)
        if (is_below(archetype->name, above))
            return true;
    return has_spelling_below(view_archetype_names(view), above);
}

static bool has_peer_below(const struct view *view, struct span above)
{
    struct peer_order_place place = {0, 0};
    const struct view_peer *peer;

    if (view->peers.count > DNS_LOOKS_MAX)
        return false;
    while ((peer = peer_order_next(&view->peers, &place)) != NULL)
        if (!peer->is_unlisted && is_below(view_peer_id(peer), above))
            return true;
    return has_spelling_below(view_peer_names(view), above);
}

static bool has_node_below(const struct view *view, struct span above)
{
    for (size_t i = 0; i < view->member_count; i++)
        if (view->members[i]->state < MEMBER_DEAD && is_below(view->members[i]->dns_name, above))
            return true;
    return false;
}

bool dns_has_below(const struct view *view, const struct dns_name *name)
{
    if (name->canonical.len == 0)
        return false;
    switch (name->kind) {
    case DNS_ARCHETYPE: return has_archetype_below(view, name->canonical);
    case DNS_PEER: return has_peer_below(view, name->canonical);
    case DNS_NODE: return has_node_below(view, name->canonical);
    default: return false;
    }
}
