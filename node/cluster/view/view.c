// SPDX-License-Identifier: Apache-2.0
/* view.c - the read model: current peers and members, indexed for queries */
#include "node/cluster/view/view.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "crypto/key.h"
#include "gossip/records/view_digest.h"
#include "gossip/wire/peer_health.h"
#include "node/cluster/view/fragment.h"
#include "node/cluster/view/health.h"
#include "node/cluster/view/loopback_address.h"
#include "node/cluster/view/own_archetypes.h"
#include "node/cluster/view/remembered.h"
#include "node/cluster/view/view_members.h"
#include "node/cluster/view/view_names.h"
#include "node/system/clock.h"
#include "node/system/unlisted.h"

char *view_digest_text(const struct view *view, char out[VIEW_DIGEST_SIZE])
{
    number_to_hex(view->digest[0], out);
    number_to_hex(view->digest[1], out + 2 * NUMBER_BYTES);
    return out;
}

/* --- Archetypes --- */

/* Invalidates cached answers about the archetype, and updates its place among the largest. */
static void archetype_changed(struct view *view, struct view_archetype *archetype)
{
    view->changed[archetype->part] = view->generation;
    if (!span_equal(archetype->name, span_of_text(ARCHETYPE_UNLISTED)))
        archetype_order_update(&view->archetypes, archetype);
}

/* Adds a peer to an index. Peers that were saved before a restart arrive all at once, so they are
 * only collected at first, and sorted together later. */
static void order_add(const struct view *view, struct peer_order *order, uint32_t reference)
{
    const struct view_peer *peer = cells_at(&view->cells, reference);

    if (peer->is_remembered)
        peer_order_gather(order, reference);
    else
        peer_order_add(order, reference);
}

size_t view_peer_count(const struct view *view)
{
    return view->peers.count - view->unlisted_count;
}

static struct view_archetype *archetype_open(struct view *view, struct span name)
{
    struct view_archetype *archetype = view_archetype_find(view, name);

    if (archetype != NULL)
        return archetype;
    archetype = mem_alloc(sizeof *archetype + name.len);
    memcpy(archetype + 1, name.data, name.len);
    archetype->name = span_of(archetype + 1, name.len);
    archetype->hash = view_hash(view, name);
    archetype->part = view_stamp_of(view, name).part;
    LIST_INSERT_HEAD(&view->by_part[archetype->part], archetype, same_part);
    archetype->peers.cells = &view->cells;
    view_names_add_archetype(view, archetype);
    table_add(&view->by_archetype, archetype->hash, archetype);
    visitor_index_on_archetype(view, name, 1);
    return archetype;
}

/* The counters of an archetype that include a peer. */
struct counted_as {
    struct view_home *home;
    struct peer_classes classes;
    unsigned category, weight;
    bool is_derived, is_tag, is_service, is_shown, is_irregular;
};

static void archetype_leave(struct view *view, struct span name, uint32_t reference,
                            struct counted_as as, const uint64_t digest[2])
{
    struct view_archetype *archetype = view_archetype_find(view, name);

    assert(archetype != NULL);
    view_digest_subtract(archetype->digest, digest);
    peer_order_remove(&archetype->peers, reference);
    if (!as.is_tag && archetype->instances != NULL)
        peer_order_remove(archetype->instances, reference);
    service_health_count(view, archetype, as.home, as.classes, -1);
    peer_bounds_count(&archetype->bounds, view, reference, as.weight, -1);
    archetype->categories[as.is_derived][as.category]--;
    archetype->service_count -= as.is_service;
    archetype->irregular_count -= as.is_irregular;

    public_share_change(&archetype->shown, digest, -as.is_shown);
    archetype_changed(view, archetype);
    if (archetype->peers.count > 0)
        return;
    view_names_remove_archetype(view, name);
    visitor_index_on_archetype(view, name, -1);
    table_remove(&view->by_archetype, archetype->hash, archetype);
    LIST_REMOVE(archetype, same_part);
    peer_order_free(&archetype->peers);
    if (archetype->instances != NULL)
        peer_order_free(archetype->instances);
    mem_free(archetype->instances);
    mem_free(archetype);
}

static void archetype_join(struct view *view, struct span name, uint32_t reference,
                           struct counted_as as, const uint64_t digest[2])
{
    struct view_archetype *archetype = archetype_open(view, name);

    view_digest_add(archetype->digest, digest);
    if (as.is_tag && archetype->instances == NULL) {
        archetype->instances = mem_alloc(sizeof *archetype->instances);
        *archetype->instances = peer_order_copy(&archetype->peers);
    }
    if (!as.is_tag && archetype->instances != NULL)
        order_add(view, archetype->instances, reference);
    order_add(view, &archetype->peers, reference);
    service_health_count(view, archetype, as.home, as.classes, 1);
    peer_bounds_count(&archetype->bounds, view, reference, as.weight, 1);
    archetype->categories[as.is_derived][as.category]++;
    archetype->service_count += as.is_service;
    archetype->irregular_count += as.is_irregular;

    public_share_change(&archetype->shown, digest, as.is_shown);
    archetype_changed(view, archetype);
}

/* --- Peers --- */

struct view_home *view_home_of(const struct view *view, const struct view_peer *peer)
{
    return cells_at(&view->home_cells, peer->home);
}

struct view_lease *view_lease_of(const struct view *view, const struct view_peer *peer)
{
    return peer->lease == 0 ? NULL : cells_at(&view->leases, peer->lease);
}

uint64_t view_peer_registered_ms(const struct view_peer *peer)
{
    return statement_order_of(blob_span(peer->record)).registered_at_ms;
}

bool view_peer_has(const struct view_peer *peer, struct span archetype)
{
    return statement_has_archetype(blob_span(peer->record), archetype);
}

/* Returns the peer's slot number in view.cells, or 0 if the view has no such peer. */
static uint32_t view_peer_reference(const struct view *view, uint64_t hash, struct span peer_id)
{
    uint32_t reference;
    size_t cursor = 0;

    while ((reference = refs_next(&view->by_id, hash, &cursor)) != 0)
        if (span_equal(view_peer_id(cells_at(&view->cells, reference)), peer_id))
            return reference;
    return 0;
}

struct view_peer *view_peer_find(const struct view *view, struct span peer_id)
{
    uint32_t reference = view_peer_reference(view, view_hash(view, peer_id), peer_id);

    return reference == 0 ? NULL : cells_at(&view->cells, reference);
}

bool view_is_home_of(const struct view *view, struct span peer_id)
{
    const struct view_peer *peer = view_peer_find(view, peer_id);

    return peer != NULL && view_home_of(view, peer)->tag == view->own_tag;
}

static void record_digest(const struct record *record, uint64_t out[2])
{
    view_digest_of(record->home, record->epoch, record->version, record->peer.peer_id, out);
}

static void archetypes_change(struct view *view, const struct record *record, uint32_t reference,
                              int change, const uint64_t digest[2])
{
    const struct peer_description *peer = &record->peer;
    const struct view_peer *listed = cells_at(&view->cells, reference);

    public_share_change(&view->published.shown, digest, listed->is_hidden ? 0 : change);
    peer_bounds_count(&view->bounds, view, reference, peer->weight, change);
    if (listed->is_visitor) {
        visitor_index_change(view, peer, reference, change, digest);
        return;
    }
    struct counted_as as = {.home = view_home_of(view, listed),
                            .classes = service_health_classes_of(record),
                            .weight = peer->weight,
                            .is_service = record_is_service(record),
                            .is_shown = !listed->is_hidden,
                            .is_irregular = listed->is_unhealthy || listed->is_pending ||
                                            listed->is_unconfirmed ||
                                            loopback_address_matches(peer->address),

                            .category = view->category_of != NULL ? view->category_of(record) : 0};
    size_t own_count = own_archetypes_count(record);

    as.classes.is_loopback = as.is_irregular && service_health_is_loopback_server(record);
    for (size_t i = 0; i < peer->archetype_count; i++) {
        as.is_derived = i >= own_count;
        as.is_tag = i > 0;
        if (!archetype_is_repeated(peer, i))
            (change > 0 ? archetype_join : archetype_leave)(view, peer->archetypes[i], reference,
                                                            as, digest);
    }
    view->published.is_stale |= published_is_declared_by(record);
}

static void peer_remove(struct view *view, uint64_t hash, uint32_t reference)
{
    struct view_peer *peer = cells_at(&view->cells, reference);
    struct view_home *home = view_home_of(view, peer);
    struct record record;
    uint64_t digest[2];
    statement_record_of(peer->record, &record);

    assert(home->peer_count > 0);
    record_digest(&record, digest);
    query_index_on_peer(view, peer, false);
    archetypes_change(view, &record, reference, -1, digest);

    if (peer->is_remembered) {
        view_digest_subtract(view->remembered, digest);
        view->remembered_count--;
    }
    peer_order_remove(&view->peers, reference);
    refs_remove(&view->by_id, hash, reference);
    view_names_remove_peer(view, record.peer.peer_id);
    fragment_drop(view, peer);
    if (--home->peer_count == 0)
        view_home_toggle_absence(view, home);
    home->unlisted_count -= peer->is_unlisted;
    view->unlisted_count -= peer->is_unlisted;
    view->unhealthy_count -= peer->is_unhealthy && !peer->is_unlisted;
    view_home_tidy(view, home);
    blob_release(peer->record);
    if (peer->lease != 0)
        cells_give(&view->leases, peer->lease);
    cells_give(&view->cells, reference);
}

/* Computes the time of the last heartbeat from the lease's expiry time. Returns the current time if
 * the lease has just been renewed. */
static int64_t lease_heartbeat_before(int64_t expires_ms, uint32_t ttl_s, int64_t now_ms)
{
    int64_t heartbeat_ms = expires_ms - ttl_s * 1000ll;

    return heartbeat_ms < now_ms ? heartbeat_ms : now_ms;
}

static_assert(2 * RECORDS_PER_HOME_MAX <= VIEW_SLOT_MAX(VIEW_LEASE_BITS),
              "view_peer.lease is wide enough for the core's leases and the remembered ones");
static_assert(MEMBERS_MAX * LOGS_PER_HOME_KEPT <= VIEW_SLOT_MAX(VIEW_HOME_BITS),
              "view_peer.home is wide enough");

static struct view_lease *view_lease_open(struct view *view, struct view_peer *peer)
{
    uint32_t reference;

    if (peer->lease != 0)
        return view_lease_of(view, peer);
    struct view_lease *lease = cells_take(&view->leases, &reference);
    assert(reference <= VIEW_SLOT_MAX(VIEW_LEASE_BITS));
    peer->lease = reference & VIEW_SLOT_MAX(VIEW_LEASE_BITS);
    return lease;
}

static void peer_add(struct view *view, uint64_t hash, const struct gossip_event *event,
                     const struct record *record, bool is_remembered, const uint64_t digest[2])
{
    uint32_t reference;
    struct view_peer *peer = cells_take(&view->cells, &reference);
    struct view_home *home = view_home_open(view, event->peer.home, event->peer.epoch);

    peer->record = blob_retain(event->peer.record);
    assert(home->reference <= VIEW_SLOT_MAX(VIEW_HOME_BITS));
    peer->home = home->reference & VIEW_SLOT_MAX(VIEW_HOME_BITS);
    peer->is_remembered = is_remembered;
    peer->is_unlisted = is_unlisted(record->peer.archetypes, record->peer.archetype_count);
    peer->is_visitor = record->peer.is_visitor;
    peer->is_hidden = published_hides(view, record);
    struct health health;
    (void)health_read(record, &health);
    peer->is_unhealthy = health_overall(&health) == HEALTH_UNHEALTHY;
    peer->is_pending = health_is_pending(&health);
    peer->is_unconfirmed = health.check == CHECK_PAUSED;
    if (home->peer_count++ == 0)
        view_home_toggle_absence(view, home);
    home->unlisted_count += peer->is_unlisted;
    if (!peer->is_unlisted && record->peer.ttl_s > home->ttl_max_s)
        home->ttl_max_s = record->peer.ttl_s;
    view->unlisted_count += peer->is_unlisted;
    view->unhealthy_count += peer->is_unhealthy && !peer->is_unlisted;
    if (event->peer.home == view->own_tag && event->peer.expires_in_ms > 0) {
        struct view_lease *lease = view_lease_open(view, peer);

        lease->expires_ms = (int64_t)(event->mono_ms + event->peer.expires_in_ms);
        lease->heartbeat_ms =
            lease_heartbeat_before(lease->expires_ms, record->peer.ttl_s, (int64_t)event->mono_ms);
    }
    refs_add(&view->by_id, hash, reference);
    view_names_add_peer(view, record->peer.peer_id);
    order_add(view, &view->peers, reference);
    archetypes_change(view, record, reference, 1, digest);
    query_index_on_peer(view, peer, true);
}

/* Updates the digest of all visible peers. The gossip core's digest does not cover peers that this
 * node has only loaded from disk, so their digest is added. */
static void digest_follow(struct view *view, const uint64_t of_core[2])
{
    memcpy(view->digest, of_core, sizeof view->digest);
    view_digest_add(view->digest, view->remembered);
}

void view_remember(struct view *view, const struct remembered_peer *peer)
{
    struct record record;

    if (!statement_read_record(blob_span(peer->record), &record))
        return;
    const struct gossip_event up = {
        .kind = GOSSIP_EVENT_PEER_UP,
        .mono_ms = (uint64_t)peer->heartbeat_ms,
        .peer = {.record = peer->record,
                 .home = record.home,
                 .epoch = record.epoch,
                 .version = record.version,
                 .expires_in_ms = record.peer.ttl_s * 1000ull},
    };
    uint64_t hash = view_hash(view, record.peer.peer_id);
    if (view_peer_reference(view, hash, record.peer.peer_id) != 0)
        return;
    view->changed[VIEW_PARTS] = ++view->generation;
    peer_add(view, hash, &up, &record, true, peer->digest);
    view->remembered_count++;
    view_digest_add(view->remembered, peer->digest);
    view_digest_add(view->digest, peer->digest);
    published_update(view);
}

/* When a partition heals, a node's new records can arrive before the news that it is alive. A peer
 * that moves to it must not lose its traffic in between (choice.c). */
static void home_on_move(struct view *view, const struct gossip_event *event, struct span peer_id)
{
    struct view_home *home = view_home_find(view, event->peer.home, event->peer.epoch);

    if (home == NULL || home->presence != HOME_GONE)
        return;
    const struct view_peer *peer = view_peer_find(view, peer_id);
    if (peer != NULL && !peer->is_unhealthy && !view_peer_is_unattended(view, peer))
        home->noticed_ms = (int64_t)event->mono_ms;
}

void view_apply_peer(struct view *view, const struct gossip_event *event,
                     const struct record *record)
{
    if (view->expects_takeover && event->kind == GOSSIP_EVENT_PEER_UPDATE)
        home_on_move(view, event, record->peer.peer_id);
    view->changed[VIEW_PARTS] = ++view->generation;
    uint64_t hash = view_hash(view, record->peer.peer_id);
    uint32_t known = view_peer_reference(view, hash, record->peer.peer_id);
    if (known != 0)
        peer_remove(view, hash, known);
    if (event->kind != GOSSIP_EVENT_PEER_DOWN && !(view->omits_visitors && record->peer.is_visitor))
        peer_add(view, hash, event, record, false, event->peer.digest);
    digest_follow(view, event->peer.view_digest);
    published_update(view);
}

static void on_peer(struct view *view, const struct gossip_event *event)
{
    struct record record;

    if (event->peer.record == NULL)
        return;
    statement_record_of(event->peer.record, &record);
    view_apply_peer(view, event, &record);
}

/* Updates the peer's lease. Ignores a heartbeat for a record that has been replaced by a newer one
 * from another home node. */
static void on_heartbeat(struct view *view, const struct gossip_event *event)
{
    const struct blob *record = event->heartbeat.record;
    if (record == NULL)
        return;
    struct view_peer *peer = view_peer_find(view, statement_peer_id_of(blob_span(record)));
    if (peer == NULL || peer->record != record)
        return;
    struct view_lease *lease = view_lease_open(view, peer);
    lease->heartbeat_ms = (int64_t)event->mono_ms;
    lease->expires_ms = (int64_t)(event->mono_ms + event->heartbeat.expires_in_ms);
}

bool view_peer_is_orphaned(const struct view *view, const struct view_peer *peer)
{
    return peer->lease == 0 && view_home_of(view, peer)->presence == HOME_GONE;
}

bool view_peer_is_unattended(const struct view *view, const struct view_peer *peer)
{
    return peer->is_unconfirmed || view_peer_is_orphaned(view, peer);
}

bool view_is_static_service(const struct view *view, struct span peer_id)
{
    const struct view_peer *peer = view_peer_find(view, peer_id);
    struct record record;
    struct health health;

    return peer != NULL && statement_read_record(blob_span(peer->record), &record) &&
           health_read(&record, &health) && health.is_static;
}

void view_set_clock(struct view *view, uint64_t mono_ms, uint64_t wall_ms)
{
    query_index_expire(view, mono_ms);
    if (clock_follow(&view->wall_ahead_ms, mono_ms, wall_ms))
        view_invalidate(view); /* cached answers contain outdated wall-clock times */
}

uint64_t view_wall_ms(const struct view *view, int64_t mono_ms)
{
    int64_t wall_ms = mono_ms + view->wall_ahead_ms;

    return wall_ms > 0 ? (uint64_t)wall_ms : 0;
}

uint64_t view_last_seen_us(const struct view *view, const struct view_peer *peer,
                           uint64_t now_wall_us)
{
    const struct view_home *home = view_home_of(view, peer);

    if (peer->lease != 0)
        return view_wall_ms(view, view_lease_of(view, peer)->heartbeat_ms) * 1000;
    return home->presence == HOME_PRESENT ? now_wall_us : view_wall_ms(view, home->since_ms) * 1000;
}

/* --- The whole view --- */

void view_init(struct view *view, uint64_t own_tag)
{
    *view = (struct view){.own_tag = own_tag, .generation = 1};
    view->cells.item_bytes = sizeof(struct view_peer);
    view->leases.item_bytes = sizeof(struct view_lease);
    view->home_cells.item_bytes = sizeof(struct view_home);
    view->peers.cells = &view->cells;
    view->fragments.pointers.item_bytes = sizeof(struct fragment *);
    TAILQ_INIT(&view->fragments.by_age);
    TAILQ_INIT(&view->indexes.by_use);
    service_health_init(&view->services);
    key_random(view->hash_key, sizeof view->hash_key);
}

void view_free(struct view *view)
{
    struct peer_order_place first = {0, 0};
    struct view_peer *peer;

    query_index_free_all(view);
    while ((peer = peer_order_next(&view->peers, &first)) != NULL) {
        uint64_t hash = view_hash(view, view_peer_id(peer));

        peer_remove(view, hash, view_peer_reference(view, hash, view_peer_id(peer)));
        first = (struct peer_order_place){0, 0};
    }
    service_health_free(view);
    visitor_index_free(&view->visitors);
    published_free(&view->published);
    view_names_free(view);
    view_members_free(view);
    peer_order_free(&view->peers);
    refs_free(&view->by_id);
    cells_free(&view->cells);
    cells_free(&view->leases);
    cells_free(&view->fragments.pointers);
    table_free(&view->by_archetype);
    archetype_order_free(&view->archetypes);
    *view = (struct view){0};
}

void view_apply(struct view *view, const struct gossip_event *event)
{
    switch (event->kind) {
    case GOSSIP_EVENT_PEER_UP:
    case GOSSIP_EVENT_PEER_UPDATE:
    case GOSSIP_EVENT_PEER_DOWN: on_peer(view, event); break;
    case GOSSIP_EVENT_HEARTBEAT: on_heartbeat(view, event); break;
    case GOSSIP_EVENT_MEMBER: view_on_member(view, event); break;
    case GOSSIP_EVENT_HOME: view_on_home(view, event); break;
    case GOSSIP_EVENT_LOG: view_on_log(view, event); break;
    case GOSSIP_EVENT_STATUS:
        view->status = *event->status;
        digest_follow(view, event->status->view_digest);
        for (size_t i = 0; i < view->home_count; i++)
            service_health_on_home(view, view->homes[i], (int64_t)event->mono_ms);
        break;
    default: break; /* other events do not affect the view */
    }
}
