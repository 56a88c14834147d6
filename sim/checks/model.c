// SPDX-License-Identifier: Apache-2.0
/* model.c - records what each node lists, and what follows from that */
#include "sim/checks/checks_impl.h"

#include "gossip/wire/peer_health.h"
#include "sim/base/memory.h"

static struct model_peer *model_peer_find(struct model *model, size_t number)
{
    const uint64_t *index = map_find(&model->peer_of, number, 0, 0);

    return index == NULL ? NULL : &model->peers[*index];
}

struct model_peer *model_peer_named(struct world *world, const char *peer_id)
{
    struct model *model = &world->checks->model;
    size_t number = intern_add(&world->peer_ids, span_of_text(peer_id));

    if (model_peer_find(model, number) == NULL) {
        model->peers = memory_grow(model->peers, &model->peer_capacity, model->peer_count,
                                   sizeof(*model->peers));
        struct model_peer *peer = &model->peers[model->peer_count];
        peer->number = number;
        peer->writes = memory_grow(NULL, &peer->write_capacity, 0, sizeof(*peer->writes));
        peer->replicas = memory_new(world->options.nodes, sizeof(*peer->replicas));
        *map_put(&model->peer_of, number, 0, 0) = model->peer_count++;
    }
    return model_peer_find(model, number);
}

void model_free(struct model *model)
{
    for (size_t i = 0; i < model->peer_count; i++) {
        free(model->peers[i].writes);
        free(model->peers[i].replicas);
    }
    free(model->peers);
    map_free(&model->peer_of);
    map_free(&model->request_of);
}

/* --- Values and their writes --- */

/* Returns the registrations that may have made this record. */
static struct write_set sources_of(const struct model_peer *peer, const struct record *record)
{
    struct write_set all = model_sources(peer, FIELD_REGISTRATION, record->peer.port);
    struct write_set dated = {{0}};

    WRITE_SET_FOREACH(i, all) {
        const struct model_write *write = &peer->writes[i];

        if (write->clock_min_us / 1000 <= record->registered_at_ms &&
            (write_set_has(peer->pending, i) ||
             record->registered_at_ms <= write->clock_max_us / 1000))
            write_set_add(&dated, write_set_of(i));
    }
    return write_set_is_empty(dated) ? all : dated;
}

void model_learn(const struct world *world, struct model_peer *peer, size_t node,
                 struct write_set one_of)
{
    struct model_replica *replica = &peer->replicas[node];
    struct model_knowledge *knows = &replica->knows;
    size_t first = write_set_next(one_of, 0);

    if (first == WRITES_MAX)
        return;
    const struct model_write *write = &peer->writes[first];
    for (enum field field = 0; field < FIELDS; field++) {
        struct write_set overridden = write->overrides[field];

        WRITE_SET_FOREACH(i, one_of) {
            overridden = write_set_common(overridden, peer->writes[i].overrides[field]);
        }
        if (!write_set_is_empty(write_set_without(overridden, knows->outdated[field])))
            knows->expires_us[field] = 0;
        write_set_add(&knows->outdated[field], overridden);
        if (field == FIELD_REGISTRATION)
            write_set_add(&replica->heard, write_set_common(overridden, peer->registrations));
    }
    if (write_set_next(one_of, first + 1) == WRITES_MAX)
        write_set_add(&replica->heard, one_of);
    if (write->request.kind != REQUEST_REPORT && write->sent_us > knows->written_us)
        knows->written_us = write->sent_us;
    model_extend(world, peer, node, knows);
}

/* --- Leases --- */

/* No reply shows the lease of a node that has adopted the peer for a report, but it must not end
 * before the one that it replaces. */
static void lease_end_read(const struct world *world, struct model_peer *peer, size_t node)
{
    size_t home = model_listed_home(world, peer, node);

    if (home != SIZE_MAX)
        peer->replicas[node].lease_end_us =
            peer->replicas[home].lease.renewed_us + bound_early_us(peer->ttl_us);
}

void model_extend(const struct world *world, struct model_peer *peer, size_t node,
                  struct model_knowledge *knows)
{
    const struct model_replica *replica = &peer->replicas[node];

    if (replica->listed[FIELD_REGISTRATION] == 0)
        return;
    lease_end_read(world, peer, node);
    for (enum field field = FIELD_HEALTH; field < FIELDS; field++)
        if (!model_is_outdated(peer, knows, field, replica->listed[field]))
            knows->expires_us[field] = replica->lease_end_us;
}

void model_renew(struct model_peer *peer, size_t node, const struct blob *blob, uint64_t at_us)
{
    struct model_lease *lease = &peer->replicas[node].lease;
    struct record record;

    statement_record_of(blob, &record);
    size_t write = write_set_next(sources_of(peer, &record), 0) % WRITES_MAX;
    bool is_same = lease->epoch == record.epoch && lease->version == record.version;
    *lease = (struct model_lease){
        write, record.epoch, record.version, is_same ? lease->began_us : at_us, at_us, false};
    if (at_us > peer->renewed_us)
        peer->renewed_us = at_us;
}

/* Continues the node's lease on the record that it now lists, which has the registration `write`.
 */
static void lease_follow(const struct world *world, struct model_peer *peer, size_t node,
                         size_t write)
{
    struct model_record record = peer->replicas[node].record;
    struct model_lease *lease = &peer->replicas[node].lease;

    if (!model_lease_runs(world, peer, lease))
        return;
    /* A report changes the record, but not its lease. */
    if (lease->write == write && record.home == world->nodes[node].tag &&
        record.epoch == lease->epoch)
        lease->version = record.version;
    /* A renewal of older content carries over once its node has the newer content. */
    if (lease->write < write && !world->checks->had_wrong_clock &&
        lease->renewed_us > peer->writes[write].sent_us + BOUND_SECOND_US)
        *lease =
            (struct model_lease){write, .began_us = world->now_us, .renewed_us = lease->renewed_us};
}

/* --- Events --- */

static void reports_forget(struct model_knowledge *knows)
{
    for (enum field field = FIELD_HEALTH; field < FIELDS; field++)
        knows->outdated[field] = (struct write_set){{0}};
}

static void on_listed(struct world *world, size_t node, struct model_peer *peer,
                      const struct blob *blob)
{
    struct model_replica *replica = &peer->replicas[node];
    struct record record;
    struct health health;

    statement_record_of(blob, &record);
    (void)health_read(&record, &health);
    struct model_record listed = {record.home, record.epoch, record.version};
    uint16_t values[FIELDS] = {record.peer.port, (uint16_t)health.report.state,
                               health.report.is_kept, health.report.is_in_maintenance,
                               record.peer.weight};
    if (world->trace.file != NULL)
        trace_say(&world->trace, world->now_us, node,
                  "model lists %.*s port=%u health=%u kept=%u maintenance=%u",
                  (int)record.peer.peer_id.len, (const char *)record.peer.peer_id.data, values[0],
                  values[1], values[2], values[3]);
    /* A starting node may list an old record before it has loaded the newer one. */
    if (node_set_has(&world->checks->model.has_converged, node))
        check_registry_listed(world, node, peer, record.peer.port);
    if (replica->listed[FIELD_REGISTRATION] == 0 &&
        exception_may_forget(world, peer, &replica->knows)) {
        replica->heard = (struct write_set){{0}};
        reports_forget(&replica->knows);
        reports_forget(&peer->saved);
    }
    if (replica->listed[FIELD_REGISTRATION] != record.peer.port)
        replica->since_us = world->now_us;
    for (enum field field = 0; field < FIELDS; field++)
        if (replica->listed[field] != values[field])
            replica->wrong_us[field] = 0;
    lease_end_read(world, peer, node);
    memcpy(replica->listed, values, sizeof(values));
    replica->record = listed;
    replica->is_deregistered = false;
    struct write_set sources = sources_of(peer, &record);
    replica->write = write_set_next(sources, 0) % WRITES_MAX;
    lease_follow(world, peer, node, replica->write);
    model_learn(world, peer, node, sources);
}

/* The event does not say which deregistration has arrived. */
static void on_deregistered(struct world *world, size_t node, struct model_peer *peer)
{
    struct model_knowledge *knows = &peer->replicas[node].knows;
    struct write_set possible = write_set_without(peer->deregistrations, peer->refused);

    if (!model_is_repetition_newest(peer, knows))
        possible = write_set_without(possible, knows->outdated[FIELD_REGISTRATION]);
    model_learn(world, peer, node, possible);
    peer->replicas[node].is_deregistered = true;
}

static void on_removed(struct world *world, size_t node, struct model_peer *peer,
                       enum peer_down_reason reason)
{
    struct model_replica *replica = &peer->replicas[node];

    check_registry_removed(world, node, peer, reason);
    memset(replica->listed, 0, sizeof(replica->listed));
    replica->since_us = world->now_us;
    /* Reports end with the peer. */
    reports_forget(&replica->knows);
    replica->heard = write_set_common(replica->heard, peer->registrations);
    if (reason == PEER_DOWN_DEREGISTERED && !peer->has_closed)
        on_deregistered(world, node, peer);
}

void model_event(struct world *world, size_t node, const struct gossip_event *event)
{
    struct model *model = &world->checks->model;
    struct model_peer *peer = NULL;

    if (model->peer_count == 0)
        return;
    switch (event->kind) {
    case GOSSIP_EVENT_REPLY: model_request_on_reply(world, node, &event->reply); break;
    case GOSSIP_EVENT_HEARTBEAT:
        peer = model_peer_find(model, world_peer_of(world, event->heartbeat.record));
        if (peer != NULL)
            model_renew(peer, node, event->heartbeat.record, world->now_us);
        break;
    case GOSSIP_EVENT_PEER_UP:
    case GOSSIP_EVENT_PEER_UPDATE:
    case GOSSIP_EVENT_PEER_DOWN:
        peer = model_peer_find(model, world_peer_of(world, event->peer.record));
        if (peer != NULL && event->kind == GOSSIP_EVENT_PEER_DOWN)
            on_removed(world, node, peer, event->peer.reason);
        else if (peer != NULL)
            on_listed(world, node, peer, event->peer.record);
        break;
    case GOSSIP_EVENT_STATUS:
        if (event->status->converged && !node_set_has(&model->has_converged, node)) {
            check_registry_first_claim(world, node);
            node_set_add(&model->has_converged, node);
        }
        break;
    default: break;
    }
}

void model_power_cut(struct world *world)
{
    struct model *model = &world->checks->model;

    for (size_t i = 0; i < model->peer_count; i++)
        if (exception_is_unsynced(world, &model->peers[i]))
            model->peers[i].saved = (struct model_knowledge){0};
}

void model_start(struct world *world, size_t node, enum disk disk)
{
    struct model *model = &world->checks->model;

    node_set_remove(&model->has_converged, node);
    for (size_t i = 0; i < model->peer_count; i++) {
        struct model_peer *peer = &model->peers[i];
        struct model_replica *replica = &peer->replicas[node];

        if (exception_is_disk_lost(world, node, disk))
            peer->saved = (struct model_knowledge){0};
        if (exception_is_lost(world, peer, node, disk))
            replica->knows = (struct model_knowledge){0};
        if (exception_is_lease_lost(world, peer, node, disk))
            replica->lease.write = 0;
        reports_forget(&replica->knows);
        replica->heard = (struct write_set){{0}};
        memset(replica->listed, 0, sizeof(replica->listed));
        if (exception_is_disk_lost(world, node, disk) || world->nodes[node].drive.lost_count > 0) {
            replica->lease.renewed_us = replica->lease.began_us;
            replica->lease.is_unsaved = true;
        }
    }
}
