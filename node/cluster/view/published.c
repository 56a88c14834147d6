// SPDX-License-Identifier: Apache-2.0
/* published.c - decides which peers are hidden from visitors */
#include "node/cluster/view/published.h"

#include "base/json_scan.h"
#include "gossip/lease/permit.h"
#include "gossip/records/view_digest.h"
#include "gossip/wire/health_data.h"
#include "gossip/wire/peer_health.h"
#include "node/cluster/view/view.h"
#include "node/system/unlisted.h"

void published_free(struct published *published)
{
    buffer_free(&published->names);
}

void public_share_change(struct public_share *share, const uint64_t digest[2], int change)
{
    if (change == 0)
        return;
    share->count += (size_t)change;
    (change < 0 ? view_digest_subtract : view_digest_add)(share->digest, digest);
}

/* --- The rule --- */

static bool is_ice_server(const struct peer_description *peer)
{
    for (size_t i = 0; i < peer->archetype_count; i++)
        if (permit_is_for_browsers(peer->archetypes[i]))
            return true;
    return false;
}

static bool is_site_server(const struct record *record)
{
    return is_ice_server(&record->peer) || published_is_declared_by(record);
}

/* Further archetypes are tags, which many services may share, so they publish nothing. A wildcard
 * does not match the site's own servers. */
static bool is_published(const struct view *view, const struct record *record)
{
    const struct peer_description *peer = &record->peer;
    bool (*matches)(struct span, struct span) =
        is_site_server(record) ? span_equal : permit_pattern_fits;
    struct span name = peer->archetype_count > 0 ? peer->archetypes[0] : peer->peer_id;

    for (struct span rest = buffer_span(&view->published.names); rest.len > 0;)
        if (matches(take_until(&rest, '|'), name))
            return true;
    return false;
}

bool published_hides(const struct view *view, const struct record *record)
{
    const struct peer_description *peer = &record->peer;

    if (is_unlisted(peer->archetypes, peer->archetype_count))
        return true;
    return !peer->is_visitor && (is_ice_server(peer) || record_is_service(record)) &&
           !is_published(view, record);
}

bool published_is_declared_by(const struct record *record)
{
    return record->peer.archetype_count > 0 &&
           span_equal(record->peer.archetypes[0], span_of_text(ARCHETYPE_SITE)) &&
           health_data_is_static(record);
}

bool published_is_site_server(const struct view_peer *peer)
{
    struct record record;

    statement_record_of(peer->record, &record);
    return is_site_server(&record);
}

/* --- Following the sites --- */

/* A static service's metadata has only strings, and no escapes. */
static void published_collect(const struct view *view, struct buffer *names)
{
    const struct view_archetype *sites = view_archetype_find(view, span_of_text(ARCHETYPE_SITE));
    struct peer_order_place place = {0, 0};
    const struct view_peer *peer;
    struct record record;

    buffer_init(names, SIZE_MAX / 2);
    while (sites != NULL && (peer = peer_order_next(&sites->peers, &place)) != NULL) {
        statement_record_of(peer->record, &record);
        struct span quoted = json_scan_member(record.peer.metadata, "publish");
        if (quoted.len > 2 && published_is_declared_by(&record)) {
            buffer_add(names, quoted.data + 1, quoted.len - 2);
            buffer_add(names, "|", 1);
        }
    }
}

static void peer_follow(struct view *view, struct view_peer *peer)
{
    struct record record;
    uint64_t digest[2];

    statement_record_of(peer->record, &record);
    if (peer->is_hidden == published_hides(view, &record))
        return;
    peer->is_hidden = !peer->is_hidden;
    int change = peer->is_hidden ? -1 : 1;
    view_digest_of(record.home, record.epoch, record.version, record.peer.peer_id, digest);
    public_share_change(&view->published.shown, digest, change);
    for (size_t i = 0; i < record.peer.archetype_count; i++)
        if (!archetype_is_repeated(&record.peer, i))
            public_share_change(&view_archetype_find(view, record.peer.archetypes[i])->shown,
                                digest, change);
    if (view->published.listener != NULL)
        view->published.listener(view->published.context, peer);
}

void published_update(struct view *view)
{
    struct published *published = &view->published;
    struct peer_order_place place = {0, 0};
    struct buffer before = published->names;
    struct view_peer *peer;

    if (!published->is_stale)
        return;
    published->is_stale = false;
    published_collect(view, &published->names);
    bool is_same = span_equal(buffer_span(&before), buffer_span(&published->names));
    buffer_free(&before);
    if (is_same)
        return;
    view_invalidate(view);
    while ((peer = peer_order_next(&view->peers, &place)) != NULL)
        if (!peer->is_visitor)
            peer_follow(view, peer);
}
