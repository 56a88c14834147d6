// SPDX-License-Identifier: Apache-2.0
/* check_reply.c - invariants I11, I39 and I41: each reply to a client is true */
#include "sim/checks/checks_impl.h"

static void check_unknown(struct world *world, size_t node, const struct model_peer *peer)
{
    size_t home = model_listed_home(world, peer, node);

    if (home != SIZE_MAX && check_registry_is_live_at(world, peer, home) &&
        !exception_is_cut_off(world, node, home) && !exception_is_cut_off(world, home, node))
        check_registry_failed(world, node, I41, peer->number,
                              "was reported as unknown before the end of its lease on", home);
}

void check_reply_heartbeat(struct world *world, size_t node, const struct model_peer *peer,
                           uint64_t sent_us, enum gossip_result result)
{
    if (result == RESULT_UNKNOWN_PEER)
        check_unknown(world, node, peer);
    if (result == RESULT_OK && peer->renewed_us < sent_us)
        check_registry_failed(world, node, I41, peer->number,
                              "was not renewed by a heartbeat acknowledged by", node);
}

/* Returns true if the write may have found a record that its permit covers, or none. */
static bool may_be_permitted(const struct model_peer *peer, size_t number)
{
    const struct model_write *write = &peer->writes[number];
    struct write_set current = write_set_without(peer->registrations, write->outdated);

    WRITE_SET_FOREACH(i, write_set_without(current, peer->refused)) {
        if (i != number && model_is_in_scope(peer->writes[i].request.port))
            return true;
    }
    /* A node that has removed the peer may forward the request to a home node that has not. */
    return write->found.home == 0 &&
           (model_is_registration(write->request.kind) || write->is_in_scope_at_home);
}

/* Returns true if the write met neither a fault nor another write. */
static bool is_write_undisturbed(const struct world *world, const struct model_peer *peer,
                                 size_t number)
{
    if (!peer->writes[number].is_alone || number != peer->write_count ||
        world->checks->had_wrong_clock || world->options.processor > 0 ||
        world_had_fault(world, peer->writes[number].request.node, peer->writes[number].sent_us))
        return false;
    for (size_t i = 0; i < world->options.nodes - world->options.foreign; i++)
        if (exception_is_cut_off(world, i, peer->writes[number].request.node))
            return false;
    return true;
}

/* A confirmed write shows at once, on its own node and on those that have confirmed it. */
static void check_shown(struct world *world, const struct model_peer *peer,
                        const struct model_write *write, uint32_t confirmed)
{
    struct model_knowledge knows = {0};
    size_t showing = 0;

    memcpy(knows.outdated, write->overrides, sizeof(knows.outdated));
    for (size_t i = 0; i < world->options.nodes - world->options.foreign; i++) {
        const uint16_t *listed = peer->replicas[i].listed;
        bool shows = true;

        for (enum field field = 0; field < FIELDS && listed[FIELD_REGISTRATION] != 0; field++)
            shows &= !model_is_outdated(peer, &knows, field, listed[field]);
        showing += shows;
    }
    if (showing <= confirmed)
        check_registry_failed(world, write->request.node, I39, peer->number,
                              "is outdated on a node that has confirmed a write to",
                              write->request.node);
}

/* Some clients repeat a request as their heartbeat, and each new record costs every node a
 * signature check. A registration at another node moves the peer, and so needs one. */
static void check_unchanged(struct world *world, const struct model_peer *peer,
                            const struct model_write *write)
{
    size_t node = write->request.node;
    const struct network_faults *faults = &world->network.faults;

    if (!write->is_unchanged || world->checks->model.had_disk_fault || faults->latency_sigma > 0 ||
        faults->jitter_us > 0 || !calm_is_everywhere(world, 0, SIZE_MAX) ||
        world->checks->identity_count > world->running ||
        (write->request.kind != REQUEST_REPORT && write->found.home != world->nodes[node].tag))
        return;
    if (!model_is_same_record(write->found, peer->replicas[node].record))
        check_registry_failed(world, node, I11, peer->number,
                              "got a new record from an unchanged request to", node);
}

void check_reply_write(struct world *world, const struct model_peer *peer, size_t number,
                       const struct gossip_reply *reply)
{
    const struct model_write *write = &peer->writes[number];
    size_t node = write->request.node;

    if (reply->result == RESULT_UNKNOWN_PEER)
        check_unknown(world, node, peer);
    if (reply->result != RESULT_OK)
        return;
    if (write->request.is_abandoned)
        check_registry_failed(world, node, I39, peer->number,
                              "was changed by a request that was abandoned at the frozen", node);
    if (write->request.is_scoped && !may_be_permitted(peer, number))
        check_registry_failed(world, node, I39, peer->number,
                              "was changed without permission through", node);
    if (!is_write_undisturbed(world, peer, number))
        return;
    if (write->request.wait != WAIT_NONE)
        check_shown(world, peer, write, reply->confirmed);
    check_unchanged(world, peer, write);
}
