// SPDX-License-Identifier: Apache-2.0
/* routing.c - gives each of Traefik's names one definition, since Traefik drops a name with two */
#include "addons/consul/node/routing.h"

#include "addons/consul/node/neighbours.h"
#include "addons/consul/node/outcome.h"
#include "addons/consul/node/overlap.h"
#include "addons/consul/node/stack.h"
#include "base/json_scan.h"
#include "base/mem.h"
#include "node/cluster/view/health.h"
#include "node/system/clock.h"
#include "node/system/time_text.h"

struct routing_change {
    struct routing_change *next;
    struct span peer_id;
    uint8_t room[];
};

/* --- Following the containers --- */

static struct container *container_new(const struct view *view, const struct view_peer *peer)
{
    struct record record;
    struct health health;

    statement_record_of(peer->record, &record);
    struct labels *labels = record.peer.port != 0 ? labels_read_with_names(&record.peer) : NULL;
    if (labels == NULL || !labels->is_routed) {
        mem_free(labels);
        return NULL;
    }
    struct container *container = mem_alloc(sizeof *container + record.peer.archetypes[0].len);
    uint8_t *room = container->room;
    struct span created = json_scan_member(record.peer.metadata, "created");
    (void)health_read(&record, &health);
    health.report.is_in_maintenance = false; /* taking a host out of service must change no rule */
    *container = (struct container){.record = blob_retain(peer->record),
                                    .peer_id = record.peer.peer_id,
                                    .service = record.peer.archetypes[0],
                                    .labels = labels,
                                    .requests = replica_read_requests(labels),
                                    .digest = labels_digest(labels),
                                    .is_unhealthy = health_overall(&health) == HEALTH_UNHEALTHY};
    span_take(&container->service, &room);
    container->part = view_stamp_of(view, container->service).part;
    container->reference_count = 1;
    container->queued_stage = ROUTING_STAGES;
    container->router_count = guard_plan(labels, &container->routers);
    container->routers =
        mem_resize(container->routers, container->router_count * sizeof(struct guard_router) + 1);
    for (size_t i = 0; i < container->router_count; i++)
        container->routers[i].shape = overlap_shape(&container->routers[i]);
    container->stack = fnv64_add(FNV64_START, labels->compose_project) ^
                       (record.peer.placement.is_local ? record.peer.placement.origin
                                                       : placement_origin(record.home));
    /* `aurora containers` uses its own host's node, though not always over loopback. */
    container->is_in_docker = json_scan_member(record.peer.metadata, "container_id").len > 0 &&
                              (record.peer.placement.origin != 0 ? record.peer.placement.origin
                                                                 : placement_origin(record.home)) ==
                                  placement_origin(view->own_tag);
    container->is_unhealthy |= health_is_pending(&health);
    for (const struct label *one = labels->all; one < labels->all + labels->count; one++) {
        container->has_shared |= one->kind == LABEL_SHARED;
        container->names_router |= one->kind == LABEL_ROUTER && !one->is_implicit;
    }
    if (created.len > 2 && created.len < sizeof container->created && created.data[0] == '"')
        memcpy(container->created, created.data + 1, created.len - 2);
    else
        time_text_iso(record.registered_at_ms * 1000, container->created);
    return container;
}

static struct container *container_find(const struct routing *routing, const struct view *view,
                                        struct span peer_id)
{
    uint64_t hash = view_hash(view, peer_id);
    struct container *container;

    TABLE_FOREACH(container, &routing->by_id, hash)
        if (span_equal(container->peer_id, peer_id))
            break;
    return container;
}

void container_release(struct container *container)
{
    if (--container->reference_count > 0)
        return;
    blob_release(container->record);
    mem_free(container->labels);
    mem_free(container->requests.hashes);
    mem_free(container->routers);
    mem_free(container->missing_middleware);
    mem_free(container);
}

/* Returns true if the two records differ in nothing that routing reads. */
static bool container_is_same(const struct container *a, const struct container *b)
{
    const struct labels *left = a->labels, *right = b->labels;
    bool is_same = span_equal(a->service, b->service) && strcmp(a->created, b->created) == 0 &&
                   a->is_unhealthy == b->is_unhealthy && a->is_in_docker == b->is_in_docker &&
                   a->stack == b->stack && left->count == right->count &&
                   span_equal(left->container, right->container) &&
                   span_equal(left->compose_project, right->compose_project) &&
                   span_equal(left->compose_middlewares, right->compose_middlewares) &&
                   span_equal(left->compose_service, right->compose_service);

    for (size_t i = 0; is_same && i < left->count; i++)
        is_same = span_equal(left->all[i].key, right->all[i].key) &&
                  span_equal(left->all[i].value, right->all[i].value) &&
                  left->all[i].is_implicit == right->all[i].is_implicit;
    return is_same;
}

static void container_retire(struct routing *routing, struct container *container)
{
    container->is_gone = true;
    facts_schedule(routing->facts, container, ROUTING_CLAIM);
}

/* Replaces the peer's container with what the view has now. */
static void routing_read_peer(struct routing *routing, const struct view *view, struct span peer_id)
{
    const struct view_peer *peer = view_peer_find_operators(view, peer_id);
    struct container *old = container_find(routing, view, peer_id);
    struct container *new = peer != NULL && !peer->is_unlisted ? container_new(view, peer) : NULL;

    if (old != NULL && new != NULL && container_is_same(old, new)) {
        blob_release(old->record);
        old->record = blob_retain(new->record);
        old->peer_id = new->peer_id;
        container_release(new);
        return;
    }
    if (old != NULL) {
        table_remove(&routing->by_id, view_hash(view, peer_id), old);
        container_retire(routing, old);
    }
    if (new == NULL)
        return;
    new->serial = ++routing->last_serial;
    new->logged_conflict = old != NULL ? old->logged_conflict : 0;
    new->logged_unguarded = old != NULL ? old->logged_unguarded : 0;
    if (old != NULL && old->digest == new->digest)
        new->compared_digest = old->compared_digest;
    table_add(&routing->by_id, view_hash(view, peer_id), new);
    facts_schedule(routing->facts, new, ROUTING_CLAIM);
}

static bool routing_may_concern(const struct view *view, struct span peer_id)
{
    const struct view_peer *peer = view_peer_find_operators(view, peer_id);
    struct record record;

    if (peer == NULL)
        return false;
    statement_record_of(peer->record, &record);
    return record.peer.port != 0 && json_scan_member(record.peer.metadata, "labels").len > 0;
}

/* Only notes the ID, because a host's death changes thousands of peers at once. */
void routing_on_peer(struct routing *routing, const struct view *view, struct span peer_id)
{
    uint64_t hash = view_hash(view, peer_id);
    struct routing_change *change;

    if (routing->facts == NULL)
        return;
    TABLE_FOREACH(change, &routing->changes_by_id, hash)
        if (span_equal(change->peer_id, peer_id))
            break;
    if (change == NULL && container_find(routing, view, peer_id) == NULL &&
        !routing_may_concern(view, peer_id))
        return;
    routing->generation++;
    if (change != NULL)
        return;
    change = mem_alloc(sizeof *change + peer_id.len);
    *change = (struct routing_change){.next = routing->changes, .peer_id = peer_id};
    span_take(&change->peer_id, &(uint8_t *){change->room});
    routing->changes = change;
    table_add(&routing->changes_by_id, hash, change);
}

/* --- Resolving --- */

static void routing_run(void *context, struct container *container, enum routing_stage stage)
{
    static void (*const stages[ROUTING_FREE])(struct routing *, struct container *) = {
        [ROUTING_CLAIM] = claim_names,          [ROUTING_GROUP] = claim_join_group,
        [ROUTING_NAMES] = stack_publish_names,  [ROUTING_LINK] = stack_link_services,
        [ROUTING_LABELS] = outcome_mark_labels, [ROUTING_INDEX] = neighbours_join,
        [ROUTING_OVERLAP] = neighbours_compare, [ROUTING_TIES] = neighbours_find_ties,
        [ROUTING_VERDICT] = outcome_judge,      [ROUTING_OUTCOME] = outcome_note,
    };

    if (stage == ROUTING_INDEX)
        neighbours_leave(context, container);
    if (stage == ROUTING_FREE)
        container_release(container);
    else if (!container->is_gone)
        stages[stage](context, container);
}

/* Reads one more peer of the first load, or of the round's changes. Returns false at the end. */
static bool routing_read_next(struct routing *routing, const struct view *view)
{
    struct routing_change *change = routing->round_changes;
    struct blob *last = routing->last_loaded;

    if (change != NULL) {
        routing->round_changes = change->next;
        table_remove(&routing->changes_by_id, view_hash(view, change->peer_id), change);
        routing_read_peer(routing, view, change->peer_id);
        mem_free(change);
        return true;
    }
    if (routing->has_all_peers)
        return false;
    struct peer_order_place place = peer_order_after(
        &view->peers, last != NULL ? statement_peer_id_of(blob_span(last)) : span_of(NULL, 0));
    const struct view_peer *peer = peer_order_next(&view->peers, &place);
    if (peer != NULL)
        routing_read_peer(routing, view, view_peer_id(peer));
    routing->last_loaded = peer != NULL ? blob_retain(peer->record) : NULL;
    blob_release(last);
    routing->has_all_peers = peer == NULL;
    return true;
}

/* Later changes wait for the next round, so a round ends however fast they arrive. */
bool routing_resolve(struct routing *routing, const struct view *view, uint64_t generation,
                     uint64_t until_us)
{
    if (routing->facts == NULL) {
        routing->facts = facts_new();
        routing->sidecars = mem_alloc(sizeof *routing->sidecars);
        routing->is_resolving = true;
    }
    while (routing->is_resolving || routing->resolved_generation < generation) {
        if (!routing->is_resolving) {
            routing->round_changes = routing->changes;
            routing->changes = NULL;
            routing->round_generation = routing->generation;
        }
        routing->work_count++;
        routing->is_resolving =
            routing_read_next(routing, view) || facts_step(routing->facts, routing_run, routing);
        if (!routing->is_resolving) {
            routing->resolved_generation = routing->round_generation;
            routing->is_loaded = true;
        } else if (clock_mono_us() >= until_us) {
            return false;
        }
    }
    return true;
}

static void routing_free_changes(struct routing_change *change)
{
    for (struct routing_change *next; change != NULL; change = next) {
        next = change->next;
        mem_free(change);
    }
}

void routing_free(struct routing *routing)
{
    if (routing->facts == NULL)
        return;
    routing->is_loaded = false;
    for (size_t i = 0; i < routing->by_id.capacity; i++)
        if (routing->by_id.slots[i].item != NULL)
            container_retire(routing, routing->by_id.slots[i].item);
    while (facts_step(routing->facts, routing_run, routing))
        continue;
    facts_free(routing->facts);
    routing_free_changes(routing->changes);
    routing_free_changes(routing->round_changes);
    table_free(&routing->changes_by_id);
    table_free(&routing->by_id);
    table_free(&routing->routers);
    mem_free(routing->sidecars->all);
    mem_free(routing->sidecars);
    blob_release(routing->last_loaded);
}

bool routing_is_unchanged(const struct routing *routing, unsigned part, uint64_t generation)
{
    return routing->changed[part] <= generation && routing->all_changed <= generation;
}

/* A peer that has changed since the last round keeps its labels, unless its service is another. */
struct container *routing_of_peer(const struct routing *routing, const struct view *view,
                                  const struct peer_description *peer)
{
    const struct container *container = container_find(routing, view, peer->peer_id);

    return container != NULL && !container->is_refused &&
                   span_equal(container->service, peer->archetypes[0])
               ? container->definer
               : NULL;
}
