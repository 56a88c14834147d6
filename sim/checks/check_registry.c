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

enum { COMPARE_EVERY_S = 2 };

static const struct seen_peer *listing(const struct world *world, size_t node, size_t number)
{
    return observe_peer(&world->nodes[node].seen, number);
}

static void peer_failed(struct world *world, size_t node, enum invariant which, size_t number,
                        const char *what, size_t other)
{
    struct span id = intern_name(&world->peer_ids, number);

    check_failed(world, node, which, "peer %.*s %s n%zu", (int)id.len, (const char *)id.data, what,
                 other);
}

static enum invariant invariant_of(const struct model_peer *peer, size_t write)
{
    return peer->writes[write].kind == REQUEST_DEREGISTER ? I40 : I39;
}

/* Checks that `node`, which lists `write`, is not behind what the node `witness` has. */
static void must_not_be_older(struct world *world, size_t node, const struct model_peer *peer,
                              size_t write, size_t witness)
{
    size_t newest = peer->replicas[witness].write;
    bool is_deregistered = invariant_of(peer, newest) == I40;
    bool is_repeated = !is_deregistered && peer->writes[write].port == peer->writes[newest].port;

    if (!is_repeated && !exception_may_win(peer, write, newest))
        peer_failed(world, node, invariant_of(peer, newest), peer->number,
                    is_deregistered ? "is listed although its deregistration had reached"
                                    : "has old content although an update had reached",
                    witness);
}

/* --- Each change of a node's list --- */

/* Returns the node with the running lease whose record `node` lists, or SIZE_MAX. */
static size_t listed_home(const struct world *world, size_t node, const struct model_peer *peer)
{
    const struct seen_peer *seen = listing(world, node, peer->number);
    size_t home = seen->is_visible ? world_node_of_tag(world, seen->home) : SIZE_MAX;

    if (home == SIZE_MAX)
        return SIZE_MAX;
    const struct model_lease *lease = &peer->replicas[home].lease;
    bool is_listed = lease->epoch == seen->epoch && lease->version == seen->version;
    return is_listed && model_lease_runs(world, peer, lease) ? home : SIZE_MAX;
}

void check_registry_listed(struct world *world, size_t node, const struct model_peer *peer,
                           struct model_record record)
{
    size_t home = listed_home(world, node, peer);

    check_asked(world, invariant_of(peer, peer->replicas[node].write));
    if (!exception_is_forgotten(world, node, peer, peer->replicas[node].write, record) ||
        (home != SIZE_MAX && !exception_is_cut_off(world, home, node)))
        must_not_be_older(world, node, peer, record.write, node);
}

void check_registry_removed(struct world *world, size_t node, const struct model_peer *peer,
                            enum peer_down_reason reason)
{
    size_t home = listed_home(world, node, peer);

    check_asked(world, I41);
    if (home == SIZE_MAX)
        return;
    const struct model_lease *lease = &peer->replicas[home].lease;
    if (!exception_may_expire(peer, lease->write) &&
        !exception_may_remove(world, node, peer, home, reason))
        peer_failed(world, node, I41, peer->number, "was removed before the end of its lease on",
                    home);
}

void check_registry_renewal(struct world *world, size_t node, const struct model_peer *peer)
{
    if (peer->renewed_us < peer->sent_us)
        peer_failed(world, node, I41, peer->number,
                    "was not renewed by a heartbeat acknowledged by", node);
}

/* --- Nodes that are in contact and claim to be converged --- */

struct group {
    size_t *nodes, count;
};

static bool is_old(const struct world *world, uint64_t at_us)
{
    return at_us + BOUND_CATCH_UP_US <= world->now_us;
}

/* Returns true if the home node's lease obliges nodes in contact with it to list the peer. */
static bool is_live_at(const struct world *world, const struct model_peer *peer, size_t home)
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
        const struct model_replica *replica = &peer->replicas[group->nodes[i]];

        if (replica->write == lease->write && replica->since_us < world->nodes[home].started_us &&
            listing(world, group->nodes[i], peer->number)->home == world->nodes[home].tag)
            return true;
    }
    return !lease->is_unsaved;
}

static void compare_with_model(struct world *world, const struct group *group,
                               const struct model_peer *peer)
{
    size_t witness = SIZE_MAX, home = SIZE_MAX, newest = 0;

    for (size_t i = 0; i < group->count; i++) {
        size_t node = group->nodes[i];
        const struct model_replica *replica = &peer->replicas[node];

        if (replica->write > newest && is_old(world, replica->since_us)) {
            newest = replica->write;
            witness = node;
        }
        if (is_live_at(world, peer, node) && can_restore(world, group, peer, node))
            home = node;
    }
    if (witness == SIZE_MAX)
        return;
    check_asked(world, invariant_of(peer, newest));
    for (size_t i = 0; i < group->count; i++) {
        size_t node = group->nodes[i];
        const struct seen_peer *seen = listing(world, node, peer->number);
        struct model_record record = {peer->replicas[node].write, seen->home, seen->epoch};

        if (seen->is_visible &&
            (home != SIZE_MAX || !exception_is_forgotten(world, node, peer, newest, record)))
            must_not_be_older(world, node, peer, record.write, witness);
        if (!seen->is_visible && home != SIZE_MAX &&
            !exception_is_held_by_liar(world, node, peer->number) &&
            (is_old(world, seen->since_us) || !exception_is_new_home_gone(world, node, peer, home)))
            peer_failed(world, node, I41, peer->number, "is missing before the end of its lease on",
                        home);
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
        if (!exception_is_hidden_sooner(world, lacking, here->is_visible ? node : other, i) &&
            !exception_is_remembered_longer(world, lacking, i))
            peer_failed(world, node, I42, i,
                        here->is_visible ? "is listed here, but not on the converged node"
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
    for (size_t i = 0; i < model->peer_count; i++)
        compare_with_model(world, &group, &model->peers[i]);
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
    const struct disk_image *disk = &world->nodes[node].disk;
    struct alive alive;

    for (size_t i = 0; i < disk->alive_count; i++)
        if (statement_read_alive(blob_span(disk->alives[i]), &alive) &&
            node_tag(&alive.id) == world->nodes[other].tag)
            return true;
    return other != node && other < world->options.seeds;
}

/* Returns a node that the starting node should have received the peer from, or SIZE_MAX. If a node
 * that is no longer waiting lacks the peer too, the starting node may have synced from that one. */
static size_t source_of(const struct world *world, size_t node, const struct model_peer *peer)
{
    size_t source = SIZE_MAX;
    bool is_live = false;

    for (size_t i = 0; i < world->options.nodes - world->options.foreign; i++) {
        const struct model_replica *replica = &peer->replicas[i];
        const struct seen_peer *seen = listing(world, i, peer->number);
        bool is_ready = world->nodes[i].core != NULL && !is_waiting(world, i);
        bool is_saved = is_live_at(world, peer, i) && !replica->lease.is_unsaved;

        if (is_ready && !(seen->is_visible && seen->since_us < world->nodes[node].started_us))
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
            peer_failed(world, node, I42, peer->number,
                        "is missing on a starting node that claims to be converged, but exists on",
                        source);
    }
}
