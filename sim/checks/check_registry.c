// SPDX-License-Identifier: Apache-2.0
/* check_registry.c - invariants I39 to I42: nodes list what their clients were told
 *
 * I39: the last acknowledged write wins. I40: a deregistered peer stays gone. I41: a lease never
 * ends before its TTL. I42: nodes that claim to be converged list the same peers.
 *
 * Under any fault, a node must not go back on what it has. Nodes that are in contact must also have
 * what any of them has. */
#include "sim/checks/checks_impl.h"

#include "sim/base/memory.h"

#include <stdio.h>

enum { COMPARE_EVERY_S = 2 };

static const struct seen_peer *listing(const struct world *world, size_t node, size_t number)
{
    return observe_peer(&world->nodes[node].seen, number);
}

void check_registry_failed(struct world *world, size_t node, enum invariant which, size_t number,
                           const char *what, size_t other)
{
    struct span id = intern_name(&world->peer_ids, number);

    check_failed(world, node, which, "peer %.*s %s n%zu", (int)id.len, (const char *)id.data, what,
                 other);
}

/* Returns I40 if a deregistration may be the newest known write, and otherwise I39. */
static enum invariant invariant_of(const struct model_peer *peer,
                                   const struct model_knowledge *knows)
{
    WRITE_SET_FOREACH(i, peer->deregistrations) {
        if (peer->writes[i].sent_us == knows->written_us)
            return I40;
    }
    return I39;
}

/* Reports that `node` lists a value that is outdated at `witness`. SIZE_MAX stands for the disks of
 * all nodes. */
static void value_failed(struct world *world, size_t node, const struct model_peer *peer,
                         enum field field, size_t witness)
{
    static const char *const names[FIELDS] = {"registration", "health", "kept report",
                                              "maintenance", "weight"};
    const struct model_knowledge *knows =
        witness == SIZE_MAX ? &peer->saved : &peer->replicas[witness].knows;
    enum invariant which = field == FIELD_REGISTRATION ? invariant_of(peer, knows) : I39;
    struct span id = intern_name(&world->peer_ids, peer->number);
    char where[32] = "been saved";

    if (witness != SIZE_MAX)
        snprintf(where, sizeof(where), "reached n%zu", witness);
    check_failed(world, node, which, "peer %.*s has its old %s although a %s had %s", (int)id.len,
                 (const char *)id.data, names[field],
                 which == I40 ? "deregistration" : "newer write", where);
}

/* --- Each change of a node's list --- */

void check_registry_listed(struct world *world, size_t node, struct model_peer *peer, uint16_t port)
{
    struct model_knowledge *knows = &peer->replicas[node].knows;

    check_asked(world, peer->replicas[node].is_deregistered ? I40 : I39);
    if (!model_is_outdated(peer, knows, FIELD_REGISTRATION, port) ||
        model_is_repetition_newest(peer, knows))
        return;
    value_failed(world, node, peer, FIELD_REGISTRATION, node);
    *knows = peer->saved = (struct model_knowledge){0};
}

void check_registry_removed(struct world *world, size_t node, const struct model_peer *peer,
                            enum peer_down_reason reason)
{
    size_t home = model_listed_home(world, peer, node);

    check_asked(world, I41);
    if (home == SIZE_MAX)
        return;
    const struct model_lease *lease = &peer->replicas[home].lease;
    if (!exception_may_expire(peer, lease->write) &&
        !exception_may_remove(world, node, peer, home, reason))
        check_registry_failed(world, node, I41, peer->number,
                              "was removed before the end of its lease on", home);
}

/* --- Nodes that are in contact and claim to be converged --- */

struct group {
    size_t *nodes, count;
    struct node_set members;
    bool is_complete; /* all nodes belong to it */
};

static bool is_old(const struct world *world, uint64_t at_us)
{
    return at_us + BOUND_CATCH_UP_US <= world->now_us;
}

bool check_registry_is_live_at(const struct world *world, const struct model_peer *peer,
                               size_t home)
{
    const struct model_lease *lease = &peer->replicas[home].lease;

    return model_lease_runs(world, peer, lease) && is_old(world, lease->began_us) &&
           !exception_may_expire(peer, lease->write);
}

/* Returns true if the home node has saved its lease, or if a node has listed it since before the
 * home node started. */
static bool can_restore(const struct world *world, const struct group *group,
                        const struct model_peer *peer, size_t home)
{
    const struct model_lease *lease = &peer->replicas[home].lease;

    for (size_t i = 0; lease->is_unsaved && i < group->count; i++) {
        const struct seen_peer *seen = listing(world, group->nodes[i], peer->number);

        if (peer->replicas[group->nodes[i]].write == lease->write &&
            seen->changed_us < world->nodes[home].started_us &&
            seen->home == world->nodes[home].tag)
            return true;
    }
    return !lease->is_unsaved;
}

static void compare_leases(struct world *world, const struct group *group,
                           const struct model_peer *peer)
{
    size_t home = SIZE_MAX;

    for (size_t i = 0; i < group->count; i++)
        if (check_registry_is_live_at(world, peer, group->nodes[i]) &&
            can_restore(world, group, peer, group->nodes[i]))
            home = group->nodes[i];
    for (size_t i = 0; home != SIZE_MAX && i < group->count; i++) {
        size_t node = group->nodes[i];

        if (!listing(world, node, peer->number)->is_visible)
            check_registry_failed(world, node, I41, peer->number,
                                  "is missing before the end of its lease on", home);
    }
}

/* After any crash, a registration that was acknowledged as saved must be listed again. */
static void compare_saved(struct world *world, const struct group *group,
                          const struct model_peer *peer)
{
    struct model_lease lease = {.write = peer->saved.registration};
    size_t home = peer->writes[lease.write].request.node;

    lease.renewed_us = peer->writes[lease.write].sent_us;
    if (!group->is_complete || peer->has_closed || !is_old(world, lease.renewed_us) ||
        !model_lease_runs(world, peer, &lease) || exception_may_expire(peer, lease.write) ||
        exception_may_be_orphaned(world, &lease))
        return;
    for (size_t i = 0; i < group->count; i++)
        if (!listing(world, group->nodes[i], peer->number)->is_visible)
            check_registry_failed(world, group->nodes[i], I41, peer->number,
                                  "is missing although it was saved through", home);
}

/* Reports a value that has been outdated for longer than the newer one needs to arrive. That takes
 * longer if the node that wrote it may be gone. */
static void compare_value(struct world *world, const struct group *group, struct model_peer *peer,
                          size_t node, enum field field)
{
    uint64_t *wrong_us = &peer->replicas[node].wrong_us[field];
    uint64_t limit_us =
        group->is_complete ? bound_visible_us(world->options.nodes) : BOUND_CATCH_UP_US;

    for (size_t i = 0; i < group->count + group->is_complete; i++) {
        size_t witness = i < group->count ? group->nodes[i] : SIZE_MAX;
        const struct model_knowledge *knows =
            witness == SIZE_MAX ? &peer->saved : &peer->replicas[witness].knows;

        if (!model_is_outdated(peer, knows, field, peer->replicas[node].listed[field]))
            continue;
        if (*wrong_us == 0)
            *wrong_us = world->now_us;
        if (world->now_us >= *wrong_us + limit_us)
            value_failed(world, node, peer, field, witness);
        return;
    }
    *wrong_us = 0;
}

static void knowledge_add(struct model_knowledge *sum, const struct model_knowledge *knows)
{
    for (enum field field = 0; field < FIELDS; field++)
        write_set_add(&sum->outdated[field], knows->outdated[field]);
}

static void knowledge_expire(const struct world *world, struct model_knowledge *knows)
{
    for (enum field field = FIELD_HEALTH; field < FIELDS; field++)
        if (exception_has_expired(world, knows, field))
            knows->outdated[field] = (struct write_set){{0}};
}

static void compare_values(struct world *world, const struct group *group, struct model_peer *peer)
{
    /* Most values are outdated nowhere, which the sum shows without a comparison of each pair. */
    struct model_knowledge sum = peer->saved;

    for (size_t i = 0; i < world->options.nodes; i += world->checks->watch_every) {
        model_extend(world, peer, i, &peer->replicas[i].knows);
        knowledge_expire(world, &peer->replicas[i].knows);
        knowledge_add(&sum, &peer->replicas[i].knows);
    }
    if (group->is_complete)
        model_extend(world, peer, group->nodes[0], &peer->saved);
    knowledge_expire(world, &peer->saved);
    for (size_t i = 0; i < world->options.nodes; i += world->checks->watch_every) {
        struct model_replica *replica = &peer->replicas[i];
        bool is_compared = node_set_has(&group->members, i);

        if (is_compared)
            check_asked(world, replica->is_deregistered ? I40 : I39);
        for (enum field field = 0; field < FIELDS; field++)
            if (is_compared && replica->listed[FIELD_REGISTRATION] != 0 &&
                model_is_outdated(peer, &sum, field, replica->listed[field]))
                compare_value(world, group, peer, i, field);
            else
                replica->wrong_us[field] = 0;
    }
}

static bool is_stable(const struct world *world, const struct seen_peer *seen)
{
    return seen->ups == 0 || is_old(world, seen->since_us);
}

static void compare_lists(struct world *world, size_t node, size_t other)
{
    check_asked(world, I42);
    if (world->nodes[node].seen.digest == world->nodes[other].seen.digest)
        return;
    for (size_t i = 0; i < world->peer_ids.count; i++) {
        const struct seen_peer *here = listing(world, node, i), *there = listing(world, other, i);

        if (here->is_visible == there->is_visible || !is_stable(world, here) ||
            !is_stable(world, there))
            continue;
        size_t lacking = here->is_visible ? other : node;
        if (!exception_is_hidden_sooner(world, lacking, here->is_visible ? node : other, i))
            check_registry_failed(world, node, I42, i,
                                  here->is_visible
                                      ? "is listed here, but not on the converged node"
                                      : "is not listed here, but is on the converged node",
                                  other);
    }
}

void check_registry_second(struct world *world)
{
    const struct model *model = &world->checks->model;

    if (model->peer_count == 0 || world->checks->seconds % COMPARE_EVERY_S != 0)
        return;
    struct group group = {.nodes = memory_new(world->options.nodes, sizeof(*group.nodes))};
    for (size_t i = 0; i < world->options.nodes; i += world->checks->watch_every)
        if (world->nodes[i].seen.is_converged && !world_is_foreign(world, i) &&
            !exception_is_cut_off(world, i, group.count > 0 ? group.nodes[0] : i))
            group.nodes[group.count++] = i;
    for (size_t i = 0; i < group.count; i++)
        node_set_add(&group.members, group.nodes[i]);
    group.is_complete = group.count == world->options.nodes - world->options.foreign;
    for (size_t i = 0; i < model->peer_count; i++) {
        compare_leases(world, &group, &model->peers[i]);
        compare_saved(world, &group, &model->peers[i]);
        compare_values(world, &group, &model->peers[i]);
    }
    for (size_t i = 1; i < group.count; i++)
        compare_lists(world, group.nodes[i], group.nodes[0]);
    free(group.nodes);
}

/* --- Starting nodes --- */

static bool is_waiting(const struct world *world, size_t node)
{
    uint64_t wait_us = bound_early_us(world->config.join_alone_ms * UINT64_C(1000));

    return world->now_us < world->nodes[node].started_us + wait_us &&
           !node_set_has(&world->checks->model.has_converged, node);
}

/* Returns true if `other` is one of the node's seeds, or a member that it has saved. */
static bool knows_of(const struct world *world, size_t node, size_t other)
{
    return model_has_saved_member(world, node, other) ||
           (other != node && other < world->options.seeds);
}

static bool lists_newest(const struct model_peer *peer, size_t node)
{
    const struct model_replica *replica = &peer->replicas[node];

    return replica->listed[FIELD_REGISTRATION] != 0 && !exception_may_expire(peer, replica->write);
}

/* Returns a node that the starting node should have received the peer from, or SIZE_MAX. If a node
 * that is no longer waiting lacks the peer too, the starting node may have synced from that one. */
static size_t source_of(const struct world *world, size_t node, const struct model_peer *peer)
{
    size_t source = SIZE_MAX;
    bool is_live = false;

    for (size_t i = 0; i < world->options.nodes - world->options.foreign; i++) {
        const struct model_replica *replica = &peer->replicas[i];
        bool is_ready = world->nodes[i].core != NULL && !is_waiting(world, i);
        bool is_saved = check_registry_is_live_at(world, peer, i) && !replica->lease.is_unsaved;

        if (is_ready &&
            !(lists_newest(peer, i) && replica->since_us < world->nodes[node].started_us))
            return SIZE_MAX;
        is_live |= is_saved && !exception_may_hide(world, peer, &replica->lease);
        if ((is_ready || is_saved) && knows_of(world, node, i))
            source = i;
    }
    return is_live ? source : SIZE_MAX;
}

void check_registry_first_claim(struct world *world, size_t node)
{
    const struct model *model = &world->checks->model;

    if (!is_waiting(world, node) || world_is_foreign(world, node))
        return;
    check_asked(world, I42);
    for (size_t i = 0; i < model->peer_count; i++) {
        const struct model_peer *peer = &model->peers[i];
        bool is_listed = listing(world, node, peer->number)->is_visible;
        size_t source = is_listed ? SIZE_MAX : source_of(world, node, peer);

        if (source != SIZE_MAX)
            check_registry_failed(
                world, node, I42, peer->number,
                "is missing on a starting node that claims to be converged, but exists on", source);
    }
}
