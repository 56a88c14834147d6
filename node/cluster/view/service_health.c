// SPDX-License-Identifier: Apache-2.0
/* service_health.c - the health of each service: its peers by health, and recent outages */
#include "node/cluster/view/service_health.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "node/cluster/view/view.h"
#include "node/system/unlisted.h"

/* By this long after a node's death, others have taken over the checks that pass. */
#define ORPHAN_FAILING_MS 4000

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
    TAILQ_INIT(&services->outages);
}

/* --- Outages --- */

static void outage_free(struct view *view, struct outage *outage)
{
    TAILQ_REMOVE(&view->services.outages, outage, by_age);
    table_remove(&view->services.outages_by_name, view_hash(view, outage->name), outage);
    peer_loss_release(outage->loss);
    mem_free(outage);
}

static struct outage *outage_find(const struct view *view, struct span name, uint64_t hash)
{
    struct outage *outage;

    TABLE_FOREACH(outage, &view->services.outages_by_name, hash)
        if (span_equal(outage->name, name))
            break;
    return outage;
}

static void outage_end(struct view *view, struct span name, uint64_t hash)
{
    struct outage *outage = outage_find(view, name, hash);

    if (outage != NULL)
        outage_free(view, outage);
}

static void outage_begin(struct view *view, struct peer_loss loss, struct span name,
                         int64_t since_ms)
{
    struct outage *outage = mem_alloc(sizeof *outage);

    if (view->services.outages_by_name.count == OUTAGES_MAX)
        outage_free(view, TAILQ_FIRST(&view->services.outages));
    *outage = (struct outage){.loss = peer_loss_retain(loss), .name = name, .since_ms = since_ms};
    TAILQ_INSERT_TAIL(&view->services.outages, outage, by_age);
    table_add(&view->services.outages_by_name, view_hash(view, name), outage);
}

void service_health_on_removal(struct view *view, struct peer_loss loss, int64_t removed_ms,
                               bool is_replay)
{
    struct record record;

    statement_record_of(loss.record, &record);
    bool is_lost = loss_is_unplanned(&record, loss.reason, loss.failure);
    for (size_t i = 0; i < record.peer.archetype_count; i++) {
        struct span name = record.peer.archetypes[i];
        const struct view_archetype *rest = view_archetype_find(view, name);
        bool is_last = rest == NULL || rest->counts[PEERS_MAINTENANCE] == rest->peers.count;

        if (is_replay && rest != NULL) /* its peers may be newer than the removal */
            continue;
        outage_end(view, name, view_hash(view, name));
        if (is_lost && is_last && !is_unlisted(&name, 1))
            outage_begin(view, loss, name, removed_ms);
    }
}

void service_health_on_time(struct view *view, int64_t now_ms)
{
    struct outage *next;

    for (struct outage *oldest = TAILQ_FIRST(&view->services.outages);
         oldest != NULL && oldest->since_ms + OUTAGE_KEEP_MS <= now_ms; oldest = next) {
        next = TAILQ_NEXT(oldest, by_age);
        outage_free(view, oldest);
    }
}

void service_health_free(struct view *view)
{
    service_health_on_time(view, INT64_MAX);
    table_free(&view->services.outages_by_name);
    cells_free(&view->services.shares);
}

/* --- Counts --- */

struct peer_classes service_health_classes_of(const struct record *record)
{
    static const enum peer_class classes[HEALTH_STATES] = {[HEALTH_UNKNOWN] = PEERS_UNKNOWN,
                                                           [HEALTH_HEALTHY] = PEERS_HEALTHY,
                                                           [HEALTH_UNHEALTHY] = PEERS_FAILING};
    struct health health;

    if (!health_read(record, &health))
        return (struct peer_classes){{PEERS_UNKNOWN, PEERS_UNKNOWN, PEERS_UNKNOWN}};
    if (health.report.is_in_maintenance)
        return (struct peer_classes){{PEERS_MAINTENANCE, PEERS_MAINTENANCE, PEERS_MAINTENANCE}};
    uint8_t attended = (uint8_t)classes[health_overall(&health)];
    uint8_t unattended = attended == PEERS_HEALTHY ? PEERS_UNKNOWN : attended;
    return (struct peer_classes){{
        [PEERS_HEALTHY] = health.check == CHECK_PAUSED ? unattended : attended,
        [PEERS_UNKNOWN] = unattended,
        [PEERS_FAILING] = health.at.family != ADDR_NONE ? PEERS_FAILING : unattended,
    }};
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

static void class_count(struct view *view, struct view_archetype *archetype, enum peer_class class,
                        int change)
{
    struct service_health *services = &view->services;

    enum service_status before = archetype_status(archetype);
    archetype->counts[class] += (uint32_t)change;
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
    if (change > 0 && classes.of[PEERS_HEALTHY] != PEERS_MAINTENANCE)
        outage_end(view, archetype->name, archetype->hash);
    class_count(view, archetype, classes.of[home->orphan_class], change);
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
        class_count(view, share->archetype, share->classes.of[home->orphan_class], share->count);
        class_count(view, share->archetype, share->classes.of[before], -share->count);
    }
}

/* --- The list --- */

size_t service_health_total(const struct view *view)
{
    size_t total = view->archetypes.count;
    const struct outage *outage;

    TAILQ_FOREACH(outage, &view->services.outages, by_age)
        total += view_archetype_find(view, outage->name) == NULL;
    return total;
}

size_t service_health_down_count(const struct view *view)
{
    return view->services.down_count + view->services.outages_by_name.count;
}

static int row_compare(const void *one, const void *other)
{
    const struct service_row *a = one, *b = other;

    return a->status != b->status ? (int)a->status - (int)b->status
                                  : span_compare(a->name, b->name);
}

/* Appends the services that have peers and this status. Returns the new count. */
static size_t rows_append(const struct view *view, enum service_status status,
                          struct service_row *out, size_t count, size_t max)
{
    for (const struct view_archetype *each = TAILQ_FIRST(&view->services.by_status[status]);
         each != NULL && count < max; each = TAILQ_NEXT(each, same_status))
        if (outage_find(view, each->name, each->hash) == NULL)
            out[count++] = (struct service_row){each->name, status, each->counts, NULL};
    return count;
}

size_t service_health_list(const struct view *view, struct service_row *out, size_t max)
{
    static const uint32_t no_peers[PEER_CLASSES];
    const struct view_archetype *largest[SERVICE_ROWS_MAX];

    assert(max <= SERVICE_ROWS_MAX);
    size_t count = rows_append(view, SERVICE_DOWN, out, 0, max);
    /* Newest first, so that old outages cannot hide a new one. */
    for (const struct outage *outage = TAILQ_LAST(&view->services.outages, outage_queue);
         outage != NULL && count < max; outage = TAILQ_PREV(outage, outage_queue, by_age)) {
        const struct view_archetype *rest = view_archetype_find(view, outage->name);

        out[count++] = (struct service_row){outage->name, SERVICE_DOWN,
                                            rest != NULL ? rest->counts : no_peers, outage};
    }
    count = rows_append(view, SERVICE_DEGRADED, out, count, max);
    count = rows_append(view, SERVICE_MAINTENANCE, out, count, max);
    size_t largest_count = archetype_order_largest(&view->archetypes, largest, max);
    for (size_t i = 0; i < largest_count && count < max; i++)
        if (archetype_status(largest[i]) == SERVICE_UP)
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
    static const char *const names[] = {"down", "degraded", "maintenance", "up"};

    return names[status];
}
