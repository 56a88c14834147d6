// SPDX-License-Identifier: Apache-2.0
/* exceptions.c - what an available system cannot promise: the only exceptions to I39 to I42
 *
 * Each section is one sentence of the list in docs/reference/consistency.md. */
#include "sim/checks/checks_impl.h"

/* --- 1. If two nodes change the same field of a peer before either has received the other's
 * change, their clocks decide, and a token does not prevent it. --- */

/* Returns the earlier writes that may therefore win against this one. */
struct write_set exception_clocks_decide(const struct model_peer *peer, size_t write)
{
    struct write_set ahead = {{0}};

    for (size_t i = 1; i < write; i++)
        if (peer->writes[i].stamp_max_us >= peer->writes[write].clock_min_us)
            write_set_add(&ahead, write_set_of(i));
    return write_set_without(ahead, peer->writes[write].follows);
}

/* --- 2. A node that cannot reach the others responds from what it has, and hides their peers after
 * the grace period unless they send it heartbeats. --- */

/* Returns true if the grace period may have passed since the lease's last renewal. */
bool exception_may_be_orphaned(const struct world *world, const struct model_lease *lease)
{
    return world->now_us >=
           lease->renewed_us + bound_early_us(world->config.orphan_grace_ms * UINT64_C(1000));
}

/* A peer whose home node is gone is hidden after the grace period, unless it sends a heartbeat. To
 * a node that is cut off, the home node may have been gone since before the last renewal. */
bool exception_may_hide(const struct world *world, const struct model_peer *peer,
                        const struct model_lease *lease)
{
    uint64_t since_us = lease->renewed_us > BOUND_CALM_US ? lease->renewed_us - BOUND_CALM_US : 0;

    return !model_lease_runs(world, peer, lease) || exception_may_be_orphaned(world, lease) ||
           !calm_is_everywhere(world, since_us, SIZE_MAX);
}

static bool has_seen_alive(const struct world *world, size_t node, size_t other, uint64_t since_us)
{
    const struct seen_member *member =
        observe_member(&world->nodes[node].seen, world->nodes[other].number);

    return node == other || (member->state == MEMBER_ALIVE && member->since_us <= since_us &&
                             member->epoch == world->nodes[other].epoch);
}

/* A node that is cut off serves what it has. Returns false only if it has been in contact with the
 * node `from` for long enough to have caught up. */
bool exception_is_cut_off(const struct world *world, size_t node, size_t from)
{
    const struct node *it = &world->nodes[node];
    uint64_t since_us = world->now_us - BOUND_CATCH_UP_US;

    return it->core == NULL || world->now_us < it->started_us + BOUND_CATCH_UP_US ||
           !calm_is_mild(world, since_us) || world_node_had_fault(world, node, since_us) ||
           !has_seen_alive(world, node, from, since_us) ||
           !has_seen_alive(world, from, node, since_us);
}

/* Returns true if `node` may remove a peer whose lease is running on `home`. Besides hiding an
 * orphan, a node that is cut off may discard an interrupted copy of the home node's log. */
bool exception_may_remove(const struct world *world, size_t node, const struct model_peer *peer,
                          size_t home, enum peer_down_reason reason)
{
    if (reason == PEER_DOWN_ORPHAN_GRACE)
        return exception_may_hide(world, peer, &peer->replicas[home].lease);
    return reason == PEER_DOWN_SWEPT && exception_is_cut_off(world, node, home);
}

static bool has_deregistration(const struct world *world, size_t node, size_t number)
{
    struct gossip_peer_info peer;
    struct deletion deletion;

    return gossip_peer_find(world->nodes[node].core, intern_name(&world->peer_ids, number),
                            &peer) &&
           statement_read_deletion(blob_span(peer.record), &deletion) &&
           deletion.reason == DELETE_DEREGISTERED;
}

/* Each node counts the grace period from when it lost contact with the home node. Returns true if
 * `node` may therefore have hidden a peer that `other` lists: it is cut off from a running home
 * node, or has received as much as `other` from one that is gone. */
bool exception_is_hidden_sooner(const struct world *world, size_t node, size_t other, size_t number)
{
    const struct seen_peer *seen = observe_peer(&world->nodes[other].seen, number);
    size_t home = world_node_of_tag(world, seen->home);
    struct gossip_log_info here, there;

    if (home != SIZE_MAX && world->nodes[home].core != NULL &&
        world->nodes[home].tag == seen->home && world->nodes[home].epoch == seen->epoch)
        return exception_is_cut_off(world, home, node);
    return !has_deregistration(world, node, number) &&
           gossip_log_find(world->nodes[node].core, seen->home, seen->epoch, &here) &&
           gossip_log_find(world->nodes[other].core, seen->home, seen->epoch, &there) &&
           here.applied == there.applied && here.presence == HOME_GONE;
}

/* To a node that does not list the peer, a registration is that of a new peer. */
bool exception_may_start_afresh(const struct model_write *write)
{
    return write->found.home == 0;
}

/* --- 3. A request that got no response may still take effect. --- */

/* The model assumes that of each write until it is refused. Returns true if it remains possible
 * after that, because the node may have forwarded the request and got no response itself. */
bool exception_may_take_effect(const struct world *world, const struct model_write *write)
{
    return !model_is_registration(write->request.kind) && world->now_us > write->sent_us;
}

/* --- 4. A deregistration is remembered only for a limited time. --- */

/* A deregistration or an expiry is remembered for max(delete_keep, TTL). */
bool exception_may_forget(const struct world *world, const struct model_peer *peer,
                          const struct model_knowledge *knows)
{
    uint64_t keep_us = world->config.delete_keep_min_ms * UINT64_C(1000);

    if (keep_us < peer->ttl_us)
        keep_us = peer->ttl_us;
    return world->now_us >= knows->written_us + bound_early_us(keep_us);
}

/* --- 5. If all nodes stop at once, the last second of heartbeats can be lost (after a power cut,
 * also of writes), and the wall clock decides what has expired. ---
 *
 * These functions limit only what a restarting node must have by itself. What any running node has
 * is still required of all. */

/* Returns true if the node may start without something that it had saved. */
bool exception_is_disk_lost(const struct world *world, size_t node, enum disk disk)
{
    return disk != DISK_LATEST || node_set_has(&world->checks->model.had_wrong_clock, node);
}

/* Returns true if a power cut may lose an acknowledged write: it is recent, and another
 * node is down too, or cannot save it. */
bool exception_is_unsynced(const struct world *world, const struct model_peer *peer)
{
    bool is_shared = false;

    for (size_t i = 0; i < world->options.nodes; i++) {
        const struct node *node = &world->nodes[i];

        is_shared |=
            node->core == NULL || node->started_us > peer->written_us || model_has_disk_fault(node);
    }
    return is_shared && world->now_us < peer->written_us + BOUND_SECOND_US;
}

/* Returns true if the node may no longer have its newest write. It must keep deregistrations and
 * its own leases. */
bool exception_is_lost(const struct world *world, const struct model_peer *peer, size_t node,
                       enum disk disk)
{
    const struct model_replica *replica = &peer->replicas[node];

    return exception_is_disk_lost(world, node, disk) || world->nodes[node].drive.lost_count > 0 ||
           (!replica->is_deregistered && replica->record.home != world->nodes[node].tag);
}

/* Returns true if the node cannot restore its lease: it has a new key, or a wrong clock makes the
 * lease look expired and no running node lists it. The node's own clock dates a saved lease, and
 * any node's may date a record from the cluster. */
bool exception_is_lease_lost(const struct world *world, const struct model_peer *peer, size_t node,
                             enum disk disk)
{
    if (disk != DISK_LATEST)
        return disk == DISK_NONE || world->checks->had_wrong_clock;
    for (size_t i = 0; i < world->options.nodes; i++)
        if (world->nodes[i].core != NULL && model_listed_home(world, peer, i) == node)
            return false;
    return node_set_has(&world->checks->model.had_wrong_clock, node);
}

/* --- 6. An update that expires on one side of a partition also removes the older record that the
 * other side has renewed. --- */

/* A lease therefore protects the peer only if its registration, `leased`, is certain to be the
 * newest. A registration that is repeated at another node is a new write. */
bool exception_may_expire(const struct model_peer *peer, size_t leased)
{
    struct write_set rivals = write_set_without(peer->registrations, peer->renewals);

    WRITE_SET_FOREACH(i, peer->renewals) {
        if (peer->writes[i].request.node != peer->writes[leased].request.node)
            write_set_add(&rivals, write_set_of(i));
    }
    write_set_add(&rivals, peer->deregistrations);
    write_set_add(&rivals, peer->closes);
    rivals = write_set_without(rivals, peer->refused);
    rivals = write_set_without(rivals, peer->writes[leased].overrides[FIELD_REGISTRATION]);
    return !write_set_is_empty(write_set_without(rivals, write_set_of(leased)));
}

/* A report is an update too, and may end with the last lease that has it. */
bool exception_has_expired(const struct world *world, const struct model_knowledge *knows,
                           enum field field)
{
    return world->now_us >= knows->expires_us[field];
}
