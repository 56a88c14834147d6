// SPDX-License-Identifier: Apache-2.0
/* model_request.c - records what clients requested and were told, and orders their writes */
#include "sim/checks/checks_impl.h"

#include "sim/base/memory.h"

/* What model.request_of has about a request. A heartbeat has no write. */
enum request_detail { DETAIL_PEER, DETAIL_WRITE, DETAIL_SENT_US };

/* --- The order of writes --- */

/* Widens the range of times that the node may give to a pending write. */
static void clock_read(const struct world *world, struct model_peer *peer, size_t number)
{
    struct model_write *write = &peer->writes[number];
    struct gossip_time now = world_time(world, write->request.node);
    uint64_t clock_us = now.wall_ms * 1000 + now.wall_rest_us;

    if (clock_us > write->clock_max_us)
        write->clock_max_us = clock_us;
    if (clock_us > peer->stamp_max_us)
        peer->stamp_max_us = clock_us;
    if (clock_us >= write->clock_min_us)
        return;
    write->clock_min_us = clock_us;
    struct write_set undecided = exception_clocks_decide(peer, number);
    for (enum field field = 0; field < FIELDS; field++)
        write->overrides[field] = write_set_without(write->overrides[field], undecided);
}

static void write_end(const struct world *world, struct model_peer *peer, size_t number)
{
    WRITE_SET_FOREACH(i, peer->pending) {
        clock_read(world, peer, i);
        peer->stamp_max_us++;
    }
    peer->writes[number].stamp_max_us = peer->stamp_max_us;
    peer->pending = write_set_without(peer->pending, write_set_of(number));
    peer->written_us = world->now_us;
    for (size_t i = 0; i < world->options.nodes; i++)
        world->checks->model.had_disk_fault |= model_has_disk_fault(&world->nodes[i]);
}

static void for_pending(struct world *world, size_t node,
                        void (*visit)(const struct world *, struct model_peer *, size_t))
{
    struct model *model = &world->checks->model;

    for (size_t i = 0; i < model->peer_count; i++) {
        WRITE_SET_FOREACH(number, model->peers[i].pending) {
            if (model->peers[i].writes[number].request.node == node)
                visit(world, &model->peers[i], number);
        }
    }
}

void model_request_on_clock(struct world *world, size_t node)
{
    for_pending(world, node, clock_read);
}

void model_request_on_stop(struct world *world, size_t node)
{
    for_pending(world, node, write_end);
}

/* --- What each request writes --- */

/* Records that the newest write may set the field. */
static void field_may_set(struct model_peer *peer, enum field field, uint16_t value)
{
    if (field != FIELD_REGISTRATION)
        write_set_add(&peer->setting[field][value], write_set_of(peer->write_count));
}

/* Records that the newest write sets the field, unless it is refused. */
static void field_set(struct model_peer *peer, enum field field, uint16_t value,
                      struct write_set earlier)
{
    struct model_write *write = &peer->writes[peer->write_count];

    field_may_set(peer, field, value);
    write->overrides[field] = earlier;
    write->is_unchanged &= peer->replicas[write->request.node].listed[field] == value;
}

static bool has_expired_everywhere(const struct world *world, const struct model_peer *peer)
{
    for (size_t i = 0; i < world->options.nodes - world->options.foreign; i++) {
        const struct seen_peer *seen = observe_peer(&world->nodes[i].seen, peer->number);

        if (seen->is_visible || seen->downs == 0 || seen->down_reason != PEER_DOWN_EXPIRED)
            return false;
    }
    return true;
}

static void registration_add(const struct world *world, struct model_peer *peer,
                             struct write_set earlier)
{
    struct model_write *write = &peer->writes[peer->write_count];

    write_set_add(&peer->registrations, write_set_of(peer->write_count));
    field_set(peer, FIELD_REGISTRATION, write->request.port, earlier);
    bool is_same = write->is_unchanged;
    field_set(peer, FIELD_HEALTH, HEALTH_UNKNOWN, earlier);
    if (peer->replicas[write->request.node].listed[FIELD_KEPT]) /* the listed health stays */
        write->is_unchanged = is_same;
    for (enum field field = FIELD_KEPT; field < FIELDS; field++)
        if (field == FIELD_KEPT && has_expired_everywhere(world, peer))
            field_set(peer, field, false, earlier);
        else if (exception_may_start_afresh(write))
            field_may_set(peer, field, false);
}

static void report_add(struct model_peer *peer, struct write_set earlier)
{
    const struct model_write *write = &peer->writes[peer->write_count];
    const struct health_change *change = &write->request.change;

    /* A report has no effect if it is about a registration that has been deregistered. */
    earlier = write_set_without(earlier, write_set_without(peer->deregistrations, write->outdated));
    if (change->state != HEALTH_UNKNOWN)
        field_set(peer, FIELD_HEALTH, (uint16_t)change->state, earlier);
    if (change->state == HEALTH_HEALTHY || change->is_kept)
        field_set(peer, FIELD_KEPT, change->is_kept, earlier);
    if (change->maintenance != MAINTENANCE_UNCHANGED)
        field_set(peer, FIELD_MAINTENANCE, change->maintenance == MAINTENANCE_ON, earlier);
    if (change->weight != 0)
        field_set(peer, FIELD_WEIGHT, change->weight % WEIGHT_REGISTERED, earlier);
}

static void fields_add(const struct world *world, struct model_peer *peer, enum request_kind kind)
{
    struct write_set earlier = {{0}};

    for (size_t i = 1; i < peer->write_count; i++)
        write_set_add(&earlier, write_set_of(i));
    earlier = write_set_without(earlier, peer->pending);
    earlier = write_set_without(earlier, exception_clocks_decide(peer, peer->write_count));
    if (model_is_registration(kind)) {
        registration_add(world, peer, earlier);
    } else if (kind == REQUEST_REPORT) {
        report_add(peer, earlier);
    } else if (kind == REQUEST_DEREGISTER) {
        write_set_add(&peer->deregistrations, write_set_of(peer->write_count));
        bool has_exit = peer->writes[peer->write_count].request.change.reason.len > 0;
        for (enum field field = 0; field < (has_exit ? FIELD_MAINTENANCE : FIELDS); field++)
            field_set(peer, field, 0, earlier);
    } else {
        write_set_add(&peer->closes, write_set_of(peer->write_count));
        for (enum field field = 0; field < FIELDS; field++)
            field_may_set(peer, field, 0);
    }
}

static bool is_in_scope_at_home(const struct world *world, const struct model_peer *peer)
{
    for (size_t i = 0; i < world->options.nodes; i++)
        if (world->nodes[i].core != NULL && peer->replicas[i].record.home == world->nodes[i].tag &&
            model_is_in_scope(peer->replicas[i].listed[FIELD_REGISTRATION]))
            return true;
    return false;
}

static size_t write_add(struct world *world, struct model_peer *peer,
                        const struct model_request *request)
{
    struct model_replica *replica = &peer->replicas[request->node];
    bool is_listed = replica->listed[FIELD_REGISTRATION] != 0;
    size_t number = ++peer->write_count;

    assert(number < WRITES_MAX);
    if (!is_listed && exception_may_forget(world, peer, &replica->knows))
        replica->heard = (struct write_set){{0}};
    peer->writes = memory_grow(peer->writes, &peer->write_capacity, number, sizeof(*peer->writes));
    peer->writes[number] = (struct model_write){
        .request = *request,
        .sent_us = world->now_us,
        .clock_min_us = UINT64_MAX,
        .follows = replica->heard,
        .outdated = replica->knows.outdated[FIELD_REGISTRATION],
        .found = is_listed ? replica->record : (struct model_record){0},
        .is_unchanged = is_listed,
        .is_in_scope_at_home = is_in_scope_at_home(world, peer),
        .is_alone = write_set_is_empty(peer->pending) &&
                    peer->written_us + bound_visible_us(world->options.nodes) < world->now_us};
    clock_read(world, peer, number);
    fields_add(world, peer, request->kind);
    write_set_add(&peer->pending, write_set_of(number));
    if (request->is_abandoned)
        write_set_add(&peer->refused, write_set_of(number));
    if (world->trace.file != NULL)
        trace_say(
            &world->trace, world->now_us, request->node,
            "model write %zu of %.*s kind=%d port=%u health=%d keep=%d maintenance=%d wait=%d",
            number, (int)intern_name(&world->peer_ids, peer->number).len,
            (const char *)intern_name(&world->peer_ids, peer->number).data, (int)request->kind,
            request->port, (int)request->change.state, request->change.is_kept,
            (int)request->change.maintenance, (int)request->wait);
    return number;
}

void model_request(struct world *world, const char *peer_id, const struct model_request *request)
{
    struct model *model = &world->checks->model;
    struct model_peer *peer = model_peer_named(world, peer_id);
    uint64_t id = world->requests + 1;

    peer->ttl_us = request->ttl_s * BOUND_SECOND_US;
    peer->has_closed |= request->kind == REQUEST_CLOSE || request->kind == REQUEST_CLOSE_OLD;
    if (request->kind == REQUEST_CLOSE_OLD) {
        /* Closing the old connection gives up all leases that the new one has not renewed. */
        for (size_t i = 0; i < world->options.nodes; i++)
            if (peer->replicas[i].lease.renewed_us < peer->renewed_us)
                peer->replicas[i].lease.write = 0;
        return;
    }
    *map_put(&model->request_of, id, DETAIL_PEER, 0) = (uint64_t)(peer - model->peers);
    if (request->kind == REQUEST_HEARTBEAT)
        *map_put(&model->request_of, id, DETAIL_SENT_US, 0) = world->now_us;
    else
        *map_put(&model->request_of, id, DETAIL_WRITE, 0) = write_add(world, peer, request);
}

/* --- Replies --- */

/* Returns true if the node lists all values that the write sets. */
static bool is_shown(const struct model_peer *peer, size_t number, size_t node)
{
    const struct model_replica *replica = &peer->replicas[node];
    const struct model_write *write = &peer->writes[number];

    if (write->request.kind == REQUEST_DEREGISTER)
        return false; /* the removal itself shows that the node has a deregistration */
    if (model_is_registration(write->request.kind))
        return replica->listed[FIELD_REGISTRATION] == write->request.port;
    for (enum field field = FIELD_HEALTH; field < FIELDS; field++)
        if (!write_set_is_empty(write->overrides[field]) &&
            !write_set_has(peer->setting[field][replica->listed[field]], number))
            return false;
    return replica->listed[FIELD_REGISTRATION] != 0;
}

static void lease_grant(const struct world *world, struct model_peer *peer, size_t number,
                        const struct blob *blob)
{
    const struct model_write *write = &peer->writes[number];
    size_t node = write->request.node;
    struct model_replica *replica = &peer->replicas[node];
    struct record record;

    if (blob == NULL || !statement_read_record(blob_span(blob), &record))
        return;
    struct model_record granted = {record.home, record.epoch, record.version};
    if (record.home != world->nodes[node].tag || !model_is_same_record(granted, replica->record))
        return;
    if (model_is_same_record(granted, write->found))
        write_set_add(&peer->renewals, write_set_of(number));
    else if (replica->lease.renewed_us <= write->sent_us)
        model_renew(peer, node, blob, write->sent_us);
}

static void save(const struct world *world, struct model_peer *peer,
                 const struct model_write *write)
{
    for (enum field field = 0; field < FIELDS; field++) {
        write_set_add(&peer->saved.outdated[field], write->overrides[field]);
        if (!write_set_is_empty(write->overrides[field]))
            peer->saved.expires_us[field] = 0;
    }
    if (write->request.kind != REQUEST_REPORT && write->sent_us > peer->saved.written_us)
        peer->saved.written_us = write->sent_us;
    if (model_is_registration(write->request.kind) &&
        !write_set_has(peer->renewals, (size_t)(write - peer->writes)))
        peer->saved.registration = (size_t)(write - peer->writes);
    model_extend(world, peer, write->request.node, &peer->saved);
}

static void on_acknowledged(struct world *world, struct model_peer *peer, size_t number,
                            const struct gossip_reply *reply)
{
    const struct model_write *write = &peer->writes[number];
    size_t node = write->request.node, nodes = world->options.nodes - world->options.foreign;
    struct model_record record = peer->replicas[node].record;
    bool is_everywhere = reply->confirmed + 1 >= nodes;

    if (model_is_registration(write->request.kind))
        lease_grant(world, peer, number, reply->record);
    for (size_t i = 0; i < nodes; i++)
        if ((i == node || is_everywhere) && world->nodes[i].started_us < write->sent_us &&
            model_is_same_record(peer->replicas[i].record, record) && is_shown(peer, number, i))
            model_learn(world, peer, i, write_set_of(number));
    if (write->request.wait != WAIT_NONE)
        save(world, peer, write);
}

void model_request_on_reply(struct world *world, size_t node, const struct gossip_reply *reply)
{
    struct model *model = &world->checks->model;
    const uint64_t *index = map_find(&model->request_of, reply->request, DETAIL_PEER, 0);
    const uint64_t *sent_us = map_find(&model->request_of, reply->request, DETAIL_SENT_US, 0);

    if (index == NULL)
        return;
    struct model_peer *peer = &model->peers[*index];
    if (sent_us != NULL) {
        check_reply_heartbeat(world, node, peer, *sent_us, reply->result);
        return;
    }
    size_t number = (size_t)*map_find(&model->request_of, reply->request, DETAIL_WRITE, 0);
    if (world->trace.file != NULL)
        trace_say(&world->trace, world->now_us, node, "model reply %zu of %.*s %s confirmed=%u",
                  number, (int)intern_name(&world->peer_ids, peer->number).len,
                  (const char *)intern_name(&world->peer_ids, peer->number).data,
                  gossip_result_name(reply->result), reply->confirmed);
    write_end(world, peer, number);
    if (write_set_has(peer->closes, number))
        return;
    if (reply->result == RESULT_OK)
        on_acknowledged(world, peer, number, reply);
    else if (reply->result != RESULT_NOT_SAVED &&
             !exception_may_take_effect(world, &peer->writes[number]))
        write_set_add(&peer->refused, write_set_of(number));
    check_reply_write(world, peer, number, reply);
}
