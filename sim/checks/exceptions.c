// SPDX-License-Identifier: Apache-2.0
/* exceptions.c - what an available system cannot promise: the only exceptions to I39 to I42 */
#include "sim/checks/checks_impl.h"

/* Two writes whose nodes did not know of each other's are ordered by the nodes' clocks. Returns
 * true if `write` may therefore win against `over`, or simply is not older. */
bool exception_may_win(const struct model_peer *peer, size_t write, size_t over)
{
    return write >= over || peer->writes[write].stamp_max_us >= peer->writes[over].stamp_min_us;
}

/* If the newest content expires while only an older copy is renewed, the peer is removed. So a
 * lease protects the peer only if its write, `leased`, is certain to be the newest. A registration
 * that is repeated at another node is a new write. */
bool exception_may_expire(const struct model_peer *peer, size_t leased)
{
    return leased != peer->write_count || exception_may_win(peer, leased - 1, leased);
}

/* A write that only one node has is lost with that node's disk, and so is a heartbeat. Returns true
 * if a restarting node no longer has its write. A node saves deregistrations and its own leases,
 * which expire by the wall clock; everything else survives only as long as some running node has
 * it. */
bool exception_is_lost(const struct world *world, const struct model_peer *peer, size_t node,
                       enum disk disk)
{
    const struct model_replica *replica = &peer->replicas[node];

    return disk != DISK_LATEST || node_set_has(&world->checks->model.had_wrong_clock, node) ||
           (peer->writes[replica->write].kind != REQUEST_DEREGISTER &&
            replica->write != replica->lease.write);
}

/* Returns true if a restarting node cannot restore its leases, even from other nodes: it has a new
 * key, or a wrong clock may make them look expired. Only the wall clock shows how long a node was
 * down. Its own clock dates a saved lease, and any node's may date a record from the cluster. */
bool exception_is_lease_lost(const struct world *world, size_t node, enum disk disk)
{
    if (disk == DISK_LATEST)
        return node_set_has(&world->checks->model.had_wrong_clock, node);
    return disk == DISK_NONE || world->checks->had_wrong_clock;
}

/* Returns true if `node` must have learned from the record's home node that it is outdated. */
static bool is_known_outdated(const struct world *world, size_t node, const struct model_peer *peer,
                              struct model_record record)
{
    size_t home = world_node_of_tag(world, record.home);

    if (home == SIZE_MAX || world->nodes[home].tag != record.home ||
        world->nodes[home].epoch != record.epoch)
        return false;
    const struct model_replica *replica = &peer->replicas[home];
    return !exception_may_win(peer, record.write, replica->write) &&
           replica->since_us > world->nodes[home].started_us &&
           replica->since_us + BOUND_CATCH_UP_US <= world->now_us &&
           !exception_is_cut_off(world, node, home) && !exception_is_cut_off(world, home, node);
}

/* A deregistration or an expiry is remembered for max(delete_keep, TTL). Returns true if `node` may
 * list an older record after that, because the record's home node has missed `write` or is out of
 * reach. No limit would be long enough: a health check can renew that lease for ever, and its node
 * cannot tell a deregistered peer from one that nobody has touched. */
bool exception_is_forgotten(const struct world *world, size_t node, const struct model_peer *peer,
                            size_t write, struct model_record record)
{
    const struct model_write *made = &peer->writes[write];
    uint64_t keep_us = world->config.delete_keep_min_ms * UINT64_C(1000);

    if (keep_us < peer->ttl_us)
        keep_us = peer->ttl_us;
    return world->now_us >= made->sent_us + bound_early_us(keep_us) &&
           !calm_is_everywhere(world, made->sent_us, SIZE_MAX) &&
           !is_known_outdated(world, node, peer, record);
}

/* Nodes forget a deletion at different times. If a wrong clock has dated it in the future, a later
 * registration at a node that has forgotten it loses on the nodes that have not. */
bool exception_is_remembered_longer(const struct world *world, size_t node, size_t number)
{
    struct gossip_peer_info peer;

    return world->checks->had_wrong_clock &&
           gossip_peer_find(world->nodes[node].core, intern_name(&world->peer_ids, number),
                            &peer) &&
           statement_kind_of(blob_span(peer.record)) == STATEMENT_DELETION;
}

/* A peer whose home node is gone is hidden after the grace period, unless it sends a heartbeat. To
 * a node that is cut off, the home node may have been gone since before the last renewal. */
bool exception_may_hide(const struct world *world, const struct model_peer *peer,
                        const struct model_lease *lease)
{
    uint64_t grace_us = world->config.orphan_grace_ms * UINT64_C(1000);
    uint64_t since_us = lease->renewed_us > BOUND_CALM_US ? lease->renewed_us - BOUND_CALM_US : 0;

    return !model_lease_runs(world, peer, lease) ||
           world->now_us >= lease->renewed_us + bound_early_us(grace_us) ||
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
 * node `from` for long enough to have caught up. A malicious node can withhold anything. */
bool exception_is_cut_off(const struct world *world, size_t node, size_t from)
{
    const struct node *it = &world->nodes[node];
    uint64_t since_us = world->now_us - BOUND_CATCH_UP_US;

    return it->core == NULL || it->is_byzantine || world->nodes[from].is_byzantine ||
           world->now_us < it->started_us + BOUND_CATCH_UP_US || !calm_is_mild(world, since_us) ||
           world_node_had_fault(world, node, since_us) ||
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

/* Returns true if the peer has moved on from `home` to a node from which `node` is cut off. It is
 * then an orphan to `node`, until `home` has received the new record too and taken the peer back.
 */
bool exception_is_new_home_gone(const struct world *world, size_t node,
                                const struct model_peer *peer, size_t home)
{
    for (size_t i = 0; i < world->options.nodes; i++)
        if (peer->replicas[i].lease.began_us > peer->replicas[home].lease.began_us &&
            exception_is_cut_off(world, i, node))
            return true;
    return false;
}

/* A malicious node can adopt a peer, and withhold that record from the peer's real home node, which
 * then cannot take the peer back. Returns true if such a record wins on `node`. Once it is a hidden
 * orphan, the peer is missing there until the record expires. */
bool exception_is_held_by_liar(const struct world *world, size_t node, size_t number)
{
    struct gossip_peer_info peer;

    return gossip_peer_find(world->nodes[node].core, intern_name(&world->peer_ids, number),
                            &peer) &&
           statement_kind_of(blob_span(peer.record)) != STATEMENT_DELETION &&
           identity_is_byzantine(world, peer.home);
}

/* Each node counts the grace period from when it lost contact with the home node. Returns true if
 * `node` may therefore have hidden a peer that `other` lists: it is cut off from a running home
 * node, or has received as much as `other` from one that is gone. */
bool exception_is_hidden_sooner(const struct world *world, size_t node, size_t other, size_t number)
{
    const struct seen_peer *seen = observe_peer(&world->nodes[other].seen, number);
    size_t home = world_node_of_tag(world, seen->home);
    struct gossip_log_info here, there;

    if (identity_is_byzantine(world, seen->home)) /* it can send each node a different log */
        return true;
    if (home != SIZE_MAX && world->nodes[home].core != NULL &&
        world->nodes[home].tag == seen->home && world->nodes[home].epoch == seen->epoch)
        return exception_is_cut_off(world, home, node);
    return gossip_log_find(world->nodes[node].core, seen->home, seen->epoch, &here) &&
           gossip_log_find(world->nodes[other].core, seen->home, seen->epoch, &there) &&
           here.applied == there.applied && here.presence == HOME_GONE;
}
