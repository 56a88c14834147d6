// SPDX-License-Identifier: Apache-2.0
/* service_health.c - the health of each service: its peers by health, and those that it has lost */
#include "node/cluster/view/service_health.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/json_scan.h"
#include "base/mem.h"
#include "node/cluster/view/loopback_address.h"
#include "node/cluster/view/view.h"
#include "node/system/unlisted.h"

/* By this long after a node's death, others have taken over the checks that pass. */
#define ORPHAN_FAILING_MS 4000
/* Beyond this many services, all counters start again at 0. Prometheus allows for that. */
#define LOSS_TOTALS_MAX 16384

/* The peers of one home node and archetype that change their class together. Isolation changes all
 * home nodes at once, and decoding their records would stall lookups. */
struct home_share {
    struct view_archetype *archetype;
    int count;
    struct peer_classes classes;
};

void service_health_init(struct service_health *services)
{
    services->shares.item_bytes = sizeof(struct home_share);
    for (size_t i = 0; i < SERVICE_UP; i++)
        TAILQ_INIT(&services->by_status[i]);
    TAILQ_INIT(&services->losses);
}

static void loss_totals_reset(struct table *totals)
{
    for (size_t i = 0; i < totals->capacity; i++)
        mem_free(totals->slots[i].item);
    table_free(totals);
}

void service_health_free(struct view *view)
{
    loss_totals_reset(&view->services.loss_totals);
    table_free(&view->services.losses_by_name);
    cells_free(&view->services.shares);
}

/* --- Lost peers --- */

struct service_losses *service_health_losses(const struct view *view, struct span name)
{
    uint64_t hash = view_hash(view, name);
    struct service_losses *losses;

    TABLE_FOREACH(losses, &view->services.losses_by_name, hash)
        if (span_equal(losses->name, name))
            break;
    return losses;
}

static void lost_peer_add(struct view *view, struct span name, struct lost_peer peer)
{
    struct service_losses *losses = service_health_losses(view, name);

    if (losses == NULL) {
        losses = mem_alloc(sizeof *losses + name.len);
        losses->name = span_of(memcpy(losses + 1, name.data, name.len), name.len);
        TAILQ_INSERT_HEAD(&view->services.losses, losses, by_age);
        table_add(&view->services.losses_by_name, view_hash(view, name), losses);
    }
    size_t at = losses->count++;
    losses->peers = mem_resize(losses->peers, losses->count * sizeof peer);
    for (; at > 0 && losses->peers[at - 1].wall_ms > peer.wall_ms; at--)
        losses->peers[at] = losses->peers[at - 1];
    losses->peers[at] = peer;
}

static void lost_peer_remove(struct view *view, struct span name, struct lost_peer peer)
{
    struct service_losses *losses = service_health_losses(view, name);
    size_t at = 0;

    assert(losses != NULL);
    while (losses->peers[at].loss.record != peer.loss.record)
        at++;
    losses->count--;
    memmove(losses->peers + at, losses->peers + at + 1, (losses->count - at) * sizeof peer);
    if (losses->count > 0)
        return;
    TAILQ_REMOVE(&view->services.losses, losses, by_age);
    table_remove(&view->services.losses_by_name, view_hash(view, name), losses);
    mem_free(losses->peers);
    mem_free(losses);
}

void service_health_count_loss(struct view *view, struct lost_peer peer, unsigned bits,
                               bool is_added)
{
    struct record record;

    statement_record_of(peer.loss.record, &record);
    for (size_t i = 0; i < record.peer.archetype_count; i++)
        if ((bits >> i & 1) != 0)
            (is_added ? lost_peer_add : lost_peer_remove)(view, record.peer.archetypes[i], peer);
}

void service_health_add_to_loss_total(struct view *view, struct span name)
{
    struct table *totals = &view->services.loss_totals;
    uint64_t *total = table_next(totals, view_hash(view, name), &(size_t){0});

    if (total == NULL) {
        if (totals->count == LOSS_TOTALS_MAX)
            loss_totals_reset(totals);
        total = mem_alloc(sizeof *total);
        table_add(totals, view_hash(view, name), total);
    }
    ++*total;
}

uint64_t service_health_loss_total(const struct view *view, struct span name)
{
    const uint64_t *total =
        table_next(&view->services.loss_totals, view_hash(view, name), &(size_t){0});

    return total != NULL ? *total : 0;
}

size_t service_health_active_count(const struct view *view, struct span name)
{
    const struct view_archetype *service = view_archetype_find(view, name);

    return service != NULL ? service->peers.count - service->counts[PEERS_MAINTENANCE] : 0;
}

bool service_health_has_failures(const struct view *view)
{
    return !TAILQ_EMPTY(&view->services.losses) || view->services.down_count > 0 ||
           !TAILQ_EMPTY(&view->services.by_status[SERVICE_DEGRADED]);
}

bool service_health_take_spare(struct view *view, const struct record *record)
{
    struct view_archetype *service = view_archetype_find(view, record->peer.archetypes[0]);
    const struct view_peer *peer = view_peer_find_operators(view, record->peer.peer_id);

    /* The last peer has no replacement, whatever has arrived earlier. */
    if (service == NULL || service->spares == 0 || service->peers.count == 1 || peer == NULL ||
        service_health_classes_of(record).of[view_home_of(view, peer)->orphan_class] !=
            PEERS_FAILING)
        return false;
    service->spares--;
    return true;
}

/* --- Counts --- */

struct peer_classes service_health_classes_of(const struct record *record)
{
    static const enum peer_class classes[HEALTH_STATES] = {[HEALTH_UNKNOWN] = PEERS_UNKNOWN,
                                                           [HEALTH_HEALTHY] = PEERS_HEALTHY,
                                                           [HEALTH_UNHEALTHY] = PEERS_FAILING};
    struct health health;

    if (!health_read(record, &health))
        return (struct peer_classes){.of = {PEERS_UNKNOWN, PEERS_UNKNOWN, PEERS_UNKNOWN}};
    if (health.report.is_in_maintenance)
        return (struct peer_classes){
            .of = {PEERS_MAINTENANCE, PEERS_MAINTENANCE, PEERS_MAINTENANCE}};
    uint8_t attended = (uint8_t)classes[health_overall(&health)];
    uint8_t unattended = attended == PEERS_HEALTHY ? PEERS_UNKNOWN : attended;
    uint8_t abandoned = health.at.family != ADDR_NONE ? PEERS_FAILING : unattended;
    /* A node that only stores the record knows nothing about the peer. */
    if (health.check == CHECK_PAUSED)
        return (struct peer_classes){.of = {abandoned, abandoned, abandoned}};
    return (struct peer_classes){
        .of = {
            [PEERS_HEALTHY] = attended, [PEERS_UNKNOWN] = unattended, [PEERS_FAILING] = abandoned}};
}

/* Clients reach a worker, and a peer without a port, through its node. */
bool service_health_is_loopback_server(const struct record *record)
{
    const struct peer_description *peer = &record->peer;

    return peer->port != 0 && loopback_address_matches(peer->address) &&
           (peer->metadata.len == 0 || json_scan_member(peer->metadata, "jobs").len == 0);
}

/* Neither a node's orderly stop nor our own isolation says anything about its services. */
static enum peer_class service_health_orphan_class(const struct view *view,
                                                   const struct view_home *home, int64_t now_ms)
{
    const struct view_member *member = home->member;

    if (home->presence != HOME_GONE)
        return PEERS_HEALTHY;
    bool is_dead =
        member != NULL && (member->state == MEMBER_DEAD || member->state == MEMBER_UNREACHABLE);
    return is_dead && !view->status.cut_off && now_ms >= home->noticed_ms + ORPHAN_FAILING_MS
               ? PEERS_FAILING
               : PEERS_UNKNOWN;
}

/* An archetype without peers is "up", so that it is not linked when it is created or freed. */
static enum service_status archetype_status(const struct view_archetype *archetype)
{
    const uint32_t *counts = archetype->counts;
    bool has_good_peer = counts[PEERS_HEALTHY] + counts[PEERS_UNKNOWN] > 0;

    if (counts[PEERS_FAILING] > 0)
        return has_good_peer ? SERVICE_DEGRADED : SERVICE_DOWN;
    return counts[PEERS_MAINTENANCE] > 0 && !has_good_peer ? SERVICE_MAINTENANCE : SERVICE_UP;
}

static void class_count(struct view *view, struct view_archetype *archetype,
                        struct peer_classes classes, enum peer_class orphan_class, int change)
{
    struct service_health *services = &view->services;
    enum peer_class class = classes.of[orphan_class];

    enum service_status before = archetype_status(archetype);
    archetype->counts[class] += (uint32_t)change;
    if (classes.is_loopback && (class == PEERS_HEALTHY || class == PEERS_UNKNOWN))
        archetype->loopback_count += (uint32_t)change;
    /* An update subtracts a peer and then adds it, so only the second step shows a recovery. */
    if (change > 0 && archetype->spares > archetype->counts[PEERS_FAILING])
        archetype->spares = archetype->counts[PEERS_FAILING];
    enum service_status after = archetype_status(archetype);
    if (before == after)
        return;
    if (before != SERVICE_UP)
        TAILQ_REMOVE(&services->by_status[before], archetype, same_status);
    if (after != SERVICE_UP)
        TAILQ_INSERT_TAIL(&services->by_status[after], archetype, same_status);
    services->down_count -= before == SERVICE_DOWN;
    services->down_count += after == SERVICE_DOWN;
}

void service_health_count(struct view *view, struct view_archetype *archetype,
                          struct view_home *home, struct peer_classes classes, int change)
{
    struct home_share *share;

    if (is_unlisted(&archetype->name, 1))
        return;
    class_count(view, archetype, classes, home->orphan_class, change);
    if (classes.of[PEERS_HEALTHY] == classes.of[PEERS_FAILING])
        return;
    TABLE_FOREACH(share, &home->shares, archetype->hash)
        if (share->archetype == archetype && memcmp(&share->classes, &classes, sizeof classes) == 0)
            break;
    if (share == NULL) {
        share = cells_new(&view->services.shares);
        *share = (struct home_share){.archetype = archetype, .classes = classes};
        table_add(&home->shares, archetype->hash, share);
    }
    share->count += change;
    if (share->count == 0) {
        table_remove(&home->shares, archetype->hash, share);
        cells_drop(&view->services.shares, share);
    }
}

void service_health_on_home(struct view *view, struct view_home *home, int64_t now_ms)
{
    enum peer_class before = home->orphan_class;

    home->orphan_class = service_health_orphan_class(view, home, now_ms);
    for (size_t i = 0; home->orphan_class != before && i < home->shares.capacity; i++) {
        const struct home_share *share = home->shares.slots[i].item;

        if (share == NULL)
            continue;
        class_count(view, share->archetype, share->classes, before, -share->count);
        class_count(view, share->archetype, share->classes, home->orphan_class, share->count);
    }
}

/* --- The list --- */

static const uint32_t no_peers[PEER_CLASSES];

static struct service_row row_of_losses(const struct view *view,
                                        const struct service_losses *losses)
{
    const struct view_archetype *rest = view_archetype_find(view, losses->name);
    const uint32_t *counts = rest != NULL ? rest->counts : no_peers;
    bool has_good_peer = counts[PEERS_HEALTHY] + counts[PEERS_UNKNOWN] > 0;

    return (struct service_row){losses->name, has_good_peer ? SERVICE_DEGRADED : SERVICE_DOWN,
                                counts, losses};
}

struct service_row service_health_row(const struct view *view, struct span name)
{
    const struct service_losses *losses = service_health_losses(view, name);
    const struct view_archetype *service = view_archetype_find(view, name);

    if (losses != NULL)
        return row_of_losses(view, losses);
    return service != NULL
               ? (struct service_row){name, archetype_status(service), service->counts, NULL}
               : (struct service_row){name, SERVICE_ABSENT, no_peers, NULL};
}

bool service_health_is_empty(const struct service_row *row)
{
    return row->counts == no_peers && row->losses == NULL;
}

size_t service_health_total(const struct view *view)
{
    size_t total = view->archetypes.count;
    const struct service_losses *losses;

    TAILQ_FOREACH(losses, &view->services.losses, by_age)
        total += view_archetype_find(view, losses->name) == NULL;
    return total;
}

size_t service_health_down_count(const struct view *view)
{
    size_t count = view->services.down_count;
    const struct service_losses *losses;

    TAILQ_FOREACH(losses, &view->services.losses, by_age)
        count += service_health_active_count(view, losses->name) == 0;
    return count;
}

static int row_compare(const void *one, const void *other)
{
    const struct service_row *a = one, *b = other;

    return a->status != b->status ? (int)a->status - (int)b->status
                                  : span_compare(a->name, b->name);
}

/* Appends the services that have this status. Returns the new count. */
static size_t rows_append(const struct view *view, enum service_status status,
                          struct service_row *out, size_t count, size_t max)
{
    for (const struct view_archetype *each = TAILQ_FIRST(&view->services.by_status[status]);
         each != NULL && count < max; each = TAILQ_NEXT(each, same_status))
        if (service_health_losses(view, each->name) == NULL)
            out[count++] = (struct service_row){each->name, status, each->counts, NULL};
    for (const struct service_losses *each = TAILQ_FIRST(&view->services.losses);
         each != NULL && count < max; each = TAILQ_NEXT(each, by_age)) {
        out[count] = row_of_losses(view, each);
        count += out[count].status == status;
    }
    return count;
}

size_t service_health_list(const struct view *view, struct service_row *out, size_t max)
{
    const struct view_archetype *largest[SERVICE_ROWS_MAX];

    assert(max <= SERVICE_ROWS_MAX);
    size_t count = rows_append(view, SERVICE_DOWN, out, 0, max);
    count = rows_append(view, SERVICE_DEGRADED, out, count, max);
    count = rows_append(view, SERVICE_MAINTENANCE, out, count, max);
    size_t largest_count = archetype_order_largest(&view->archetypes, largest, max);
    for (size_t i = 0; i < largest_count && count < max; i++)
        if (archetype_status(largest[i]) == SERVICE_UP &&
            service_health_losses(view, largest[i]->name) == NULL)
            out[count++] =
                (struct service_row){largest[i]->name, SERVICE_UP, largest[i]->counts, NULL};
    qsort(out, count, sizeof *out, row_compare);
    return count;
}

const char *service_health_class_name(enum peer_class class)
{
    static const char *const names[] = {"healthy", "unknown", "failing", "maintenance"};

    return names[class];
}

const char *service_health_status_name(enum service_status status)
{
    static const char *const names[] = {"down", "degraded", "maintenance", "up", "absent"};

    return names[status];
}
