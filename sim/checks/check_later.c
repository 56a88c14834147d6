// SPDX-License-Identifier: Apache-2.0
/* check_later.c - clusters in which some nodes run a later release
 *
 * Nodes must keep data that they cannot read (invariants I19, I20, I22) and report that they cannot
 * read it (invariant I21). No node may write a new format before all members can read it (invariant
 * I23). The nodes of the later release report what they write. In scenarios, other clients must not
 * use the peer_ids of these statements, or the checks would report false errors. */
#include "sim/checks/checks_impl.h"

#include "sim/base/memory.h"

#include <inttypes.h>

/* --- What nodes of the later release wrote --- */

static struct later_peer *later_peer(struct world *world, size_t peer)
{
    struct checks *checks = world->checks;

    checks->later =
        memory_grow(checks->later, &checks->later_capacity, peer, sizeof(*checks->later));
    return &checks->later[peer];
}

static void later_peer_forget(struct later_peer *peer)
{
    blob_release(peer->unread);
    blob_release(peer->tailed);
    *peer = (struct later_peer){0};
}

void check_later_free(struct checks *checks)
{
    for (size_t i = 0; i < checks->later_capacity; i++)
        later_peer_forget(&checks->later[i]);
    free(checks->later);
}

void check_later_wrote(struct world *world, size_t node, struct blob *statement)
{
    struct span bytes = blob_span(statement);
    struct later_peer *peer =
        later_peer(world, intern_add(&world->peer_ids, statement_order_of(bytes).peer_id));

    later_peer_forget(peer);
    peer->home = node;
    peer->wrote_us = world->now_us;
    if (statement_kind_of(bytes) == STATEMENT_LATER_OPERATION)
        peer->unread = blob_retain(statement);
    if (statement_kind_of(bytes) == STATEMENT_RECORD)
        peer->tailed = blob_retain(statement);
}

/* Stops expecting a later release's statement about a peer once a client registers or deregisters
 * that peer. */
void check_later_command(struct world *world, enum check_command command, struct span peer_id)
{
    size_t peer = intern_find(&world->peer_ids, peer_id);

    if (command != CHECK_HEARTBEAT && peer < world->checks->later_capacity)
        later_peer_forget(&world->checks->later[peer]);
}

void check_later_stop(struct world *world, size_t node)
{
    for (size_t i = 0; i < world->checks->later_capacity; i++) {
        struct later_peer *peer = &world->checks->later[i];

        if (peer->home == node && peer->gone_us == 0)
            peer->gone_us = world->now_us;
    }
}

/* --- Who holds the unknown operations --- */

static bool own_life(const struct world *world, size_t node, struct alive *alive)
{
    struct gossip_member_info self;

    return world->nodes[node].core != NULL &&
           gossip_member_find(world->nodes[node].core, world->nodes[node].tag, &self) &&
           statement_read_alive(blob_span(self.alive), alive);
}

static bool is_on_its_way(const struct world *world, const struct later_peer *peer)
{
    return world->now_us < peer->wrote_us + bound_visible_us(world->options.nodes);
}

/* Returns true if the home node is still in the epoch in which it wrote the operation. A home that
 * starts from an old disk may reuse an epoch without knowing the operation. */
static bool is_home_current(const struct world *world, const struct later_peer *peer)
{
    struct later_operation operation;
    struct alive alive;

    return peer->unread != NULL && peer->gone_us == 0 &&
           statement_read_later_operation(blob_span(peer->unread), &operation) &&
           operation.home == world->nodes[peer->home].tag && own_life(world, peer->home, &alive) &&
           alive.epoch == operation.epoch;
}

/* Returns true if all nodes must still hold the peer's unreadable operation although its home node
 * has stopped. Nodes that had the operation must keep it for its ttl; to be safe, the check
 * requires only half of that. */
static bool is_left_behind(const struct world *world, const struct later_peer *peer)
{
    return peer->unread != NULL && peer->was_everywhere && peer->gone_us != 0 &&
           world->nodes[peer->home].core == NULL &&
           world->now_us - peer->gone_us <
               statement_order_of(blob_span(peer->unread)).ttl_s * BOUND_SECOND_US / 2;
}

static bool is_reader_asked(const struct world *world, size_t node, size_t home)
{
    return world_is_present(world, node) && world_is_same_cluster(world, node, home);
}

/* Returns true if the node has exactly this statement, byte for byte. */
static bool node_holds(const struct world *world, size_t node, size_t peer,
                       const struct blob *statement)
{
    struct gossip_peer_info info;

    return gossip_peer_find(world->nodes[node].core, intern_name(&world->peer_ids, peer), &info) &&
           info.record != NULL && span_equal(blob_span(info.record), blob_span(statement));
}

static void look_for_unread(struct world *world, size_t number, struct later_peer *peer)
{
    struct span id = intern_name(&world->peer_ids, number);
    bool is_everywhere = true;

    if (is_on_its_way(world, peer) ||
        (!is_home_current(world, peer) && !is_left_behind(world, peer)))
        return;
    check_asked(world, I20);
    for (size_t i = 0; i < world->options.nodes; i++) {
        if (!is_reader_asked(world, i, peer->home) || node_holds(world, i, number, peer->unread))
            continue;
        is_everywhere = false;
        check_failed(world, i, I20,
                     "the operation that n%zu wrote for %.*s is missing or altered on this node",
                     peer->home, (int)id.len, (const char *)id.data);
    }
    peer->was_everywhere = is_everywhere;
}

/* --- Invariant I19: known records are not lost behind unknown ones --- */

static bool has_unread(const struct world *world, size_t home)
{
    for (size_t i = 0; i < world->checks->later_capacity; i++)
        if (world->checks->later[i].home == home &&
            is_home_current(world, &world->checks->later[i]))
            return true;
    return false;
}

static void look_behind(struct world *world, size_t home, size_t number)
{
    const struct seen_peer *told = observe_peer(&world->nodes[home].seen, number);
    struct span id = intern_name(&world->peer_ids, number);

    if (!told->is_visible || told->home != world->nodes[home].tag)
        return;
    for (size_t i = 0; i < world->options.nodes; i++) {
        const struct seen_peer *seen = observe_peer(&world->nodes[i].seen, number);

        if (is_reader_asked(world, i, home) &&
            (!seen->is_visible || seen->home != told->home || seen->version != told->version))
            check_failed(
                world, i, I19,
                "peer %.*s was lost; its home node n%zu also wrote operations in an unknown format",
                (int)id.len, (const char *)id.data, home);
    }
}

/* --- Invariant I21: the status names the version that a node needs --- */

/* Returns the protocol version that this node would need to read everything that live home nodes of
 * its cluster write, or 0 if it can already read all of it. */
static uint64_t version_needed(const struct world *world, size_t node, bool is_any_unread)
{
    uint64_t reads = world->config.protocol_version + world->nodes[node].is_later;
    uint64_t needed = is_any_unread ? world->config.protocol_version + 1 : 0;
    struct alive alive;

    for (size_t i = 0; i < world->options.nodes; i++)
        if (world_is_same_cluster(world, i, node) && own_life(world, i, &alive) &&
            alive.oldest > needed)
            needed = alive.oldest;
    return needed > reads ? needed : 0;
}

/* Returns true if the node has had time to catch up and to report unreadable data. The time
 * includes the delay of refutations, because a node that was declared dead repeatedly cannot
 * converge before its refutation. */
static bool is_reader_calm(const struct world *world, size_t node)
{
    uint64_t calm_us = BOUND_READMIT_US + BOUND_CATCH_UP_US;

    return world->now_us > world->nodes[node].started_us + calm_us &&
           !world_had_fault(world, node, world->now_us - calm_us);
}

/* Returns true if some nodes may not have noticed unreadable operations yet, because the home node
 * that wrote them did so only a moment ago or has just stopped. */
static bool is_any_doubtful(const struct world *world)
{
    uint64_t detect_us = bound_detect_us(&world->config, world->options.nodes);

    for (size_t i = 0; i < world->checks->later_capacity; i++) {
        const struct later_peer *peer = &world->checks->later[i];

        if (peer->unread != NULL &&
            (is_on_its_way(world, peer) ||
             (peer->gone_us != 0 && world->now_us < peer->gone_us + detect_us)))
            return true;
    }
    return false;
}

static void look_at_status(struct world *world, size_t node, bool is_any_unread)
{
    uint64_t needed = version_needed(world, node, is_any_unread);
    struct gossip_status status;

    check_asked(world, I21);
    gossip_status_now(world->nodes[node].core, &status);
    if (status.version_needed != needed)
        check_failed(world, node, I21,
                     "the node reports that it needs version %" PRIu64
                     ", but it needs version %" PRIu64,
                     status.version_needed, needed);
    if (status.converged && needed != 0)
        check_failed(world, node, I21,
                     "the node reports that it has converged, although it needs version %" PRIu64,
                     needed);
    if (!status.converged && needed == 0 && is_reader_calm(world, node))
        check_failed(
            world, node, I21,
            "the node has not converged, although it understands every record format in use");
}

/* --- Invariant I22: unknown elements of a record survive --- */

/* Returns true if the node's record (`info`) still has the extra elements that a later release
 * added to `expected`, or if the record is older than `expected`. */
static bool has_tail(const struct gossip_peer_info *info, const struct blob *expected)
{
    struct record record, tailed;

    if (!statement_read_record(blob_span(info->record), &record) ||
        !statement_read_record(blob_span(expected), &tailed) || record.seq < tailed.seq)
        return true;
    return record.tail_count == tailed.tail_count && span_equal(record.tail, tailed.tail);
}

static void look_for_tail(struct world *world, size_t number, const struct later_peer *peer)
{
    struct span id = intern_name(&world->peer_ids, number);

    for (size_t i = 0; i < world->options.nodes && peer->tailed != NULL; i++) {
        struct gossip_peer_info info;

        if (!is_reader_asked(world, i, peer->home) ||
            !gossip_peer_find(world->nodes[i].core, id, &info) || !info.visible)
            continue;
        check_asked(world, I22);
        if (!has_tail(&info, peer->tailed))
            check_failed(world, i, I22,
                         "the record of %.*s lost the fields that a newer version added",
                         (int)id.len, (const char *)id.data);
    }
}

/* --- Checks on demand --- */

void check_later(struct world *world)
{
    struct checks *checks = world->checks;
    bool is_any_later = false, is_any_unread = false;

    for (size_t i = 0; i < world->options.nodes; i++) {
        bool is_newer = world_is_present(world, i) && has_unread(world, i);

        is_any_later |= world->nodes[i].is_later;
        is_any_unread |= is_newer;
        if (is_newer)
            check_asked(world, I19);
        for (size_t peer = 0; is_newer && peer < world->peer_ids.count; peer++)
            look_behind(world, i, peer);
    }
    if (!is_any_later)
        return;
    for (size_t i = 0; i < checks->later_capacity; i++) {
        look_for_unread(world, i, &checks->later[i]);
        look_for_tail(world, i, &checks->later[i]);
    }
    for (size_t i = 0; i < world->options.nodes && !is_any_doubtful(world); i++)
        if (world_is_present(world, i) && !world_is_foreign(world, i))
            look_at_status(world, i, is_any_unread);
}

/* --- Invariant I23: no format before all members can read it --- */

/* Returns the lowest protocol version among all members in this node's list, dead or alive. */
static uint64_t read_by_all(const struct world *world, size_t node)
{
    const struct gossip *core = world->nodes[node].core;
    uint64_t lowest = UINT64_MAX;
    struct gossip_member_info member;
    struct alive alive;

    for (size_t i = 0; gossip_member_at(core, i, &member); i++)
        if (member.state != MEMBER_FORGOTTEN &&
            statement_read_alive(blob_span(member.alive), &alive) &&
            alive.protocol_version < lowest)
            lowest = alive.protocol_version;
    return lowest;
}

void check_later_form(struct world *world, size_t node, uint64_t version)
{
    check_asked(world, I23);
    if (read_by_all(world, node) < version)
        check_failed(world, node, I23,
                     "the node wrote format version %" PRIu64 ", which another member cannot read",
                     version);
}

void check_later_second(struct world *world)
{
    struct alive alive;

    for (size_t i = 0; i < world->options.nodes; i++) {
        struct node_checks *checks = &world->checks->nodes[i];

        if (!world->nodes[i].is_later || !own_life(world, i, &alive))
            continue;
        if (alive.oldest <= read_by_all(world, i) || world->now_us < checks->excused_us ||
            checks->older_since_us == 0)
            checks->older_since_us = world->now_us;
        else if (world->now_us > checks->older_since_us + BOUND_NEW_EPOCH_US)
            check_failed(world, i, I23,
                         "the node has not started a new epoch, although another member cannot "
                         "read version %" PRIu64,
                         alive.oldest);
    }
}
