// SPDX-License-Identifier: Apache-2.0
/* cluster_wait.c - runs a cluster until a condition holds */
#include "sim/cluster/cluster.h"

#include "sim/checks/check.h"
#include "sim/cluster/cluster_impl.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { LOOK_EVERY_US = 5000, TOLD_MAX = 5 };

/* A condition being waited for. Each check starts with the node that failed last, because it is the
 * most likely to fail again. */
struct wait {
    struct condition condition;
    size_t first, count; /* range of the nodes to check */
    size_t node;         /* node that failed the last check */
    size_t other;        /* the member that `node` did not see as ALIVE */
};

/* Returns true if only events can change the condition. For other conditions, the cores must be
 * queried periodically. */
static bool is_about_events(enum condition_kind kind)
{
    return kind != CONDITION_VIEWS_EQUAL && kind != CONDITION_LOGS_PROVED &&
           kind != CONDITION_SETTLED;
}

static bool peer_is(const struct cluster *cluster, size_t node, const struct condition *condition)
{
    bool is_visible = cluster_sees_peer(cluster, node, condition->peer_id);

    if (condition->kind == CONDITION_PEER_HIDDEN)
        return !is_visible;
    return is_visible && (condition->kind == CONDITION_PEER_VISIBLE ||
                          cluster_peer_home(cluster, node, condition->peer_id) == condition->node);
}

/* Returns true if the condition compares the views of all nodes. Such a condition is checked once
 * for the whole cluster, because checking it per node would take quadratic time. */
static bool is_about_views(enum condition_kind kind)
{
    return kind == CONDITION_VIEWS_EQUAL || kind == CONDITION_SETTLED;
}

/* Returns false if the world has two clusters and this node is in the one that knows neither the
 * peer nor the member in question. */
static bool is_node_asked(const struct cluster *cluster, size_t node,
                          const struct condition *condition)
{
    switch (condition->kind) {
    case CONDITION_PEER_VISIBLE: return !world_is_foreign(cluster->world, node);
    case CONDITION_PEER_HOME:
    case CONDITION_MEMBER_STATE:
    case CONDITION_MEMBER_NOT: return world_is_same_cluster(cluster->world, node, condition->node);
    default: return true;
    }
}

/* Checks the part of the condition that depends only on this node. */
static bool holds_at(struct cluster *cluster, size_t node, const struct condition *condition,
                     size_t *hint)
{
    const struct observer *seen = &cluster->world->nodes[node].seen;

    switch (condition->kind) {
    case CONDITION_PEER_VISIBLE:
    case CONDITION_PEER_HIDDEN:
    case CONDITION_PEER_HOME: return peer_is(cluster, node, condition);
    case CONDITION_MEMBER_STATE:
    case CONDITION_MEMBER_NOT:
        return node == condition->node ||
               (cluster_sees_member(cluster, node, condition->node) == condition->state) ==
                   (condition->kind == CONDITION_MEMBER_STATE);
    case CONDITION_ALL_ALIVE:
        return seen->is_synced && check_all_alive(cluster->world, node, hint, false);
    case CONDITION_CONVERGED: return seen->is_converged;
    case CONDITION_CUT_OFF: return seen->is_cut_off;
    case CONDITION_VIEWS_EQUAL: return true;
    case CONDITION_LOGS_PROVED: return check_logs_proved(cluster->world, node, false);
    case CONDITION_SETTLED:
        return check_all_alive(cluster->world, node, hint, false) &&
               check_logs_proved(cluster->world, node, false);
    }
    return false;
}

static bool wait_holds(struct cluster *cluster, struct wait *wait)
{
    for (size_t i = 0; i < wait->count; i++) {
        size_t node = wait->node;

        if (!world_is_present(cluster->world, node)) {
            if (wait->count == 1)
                return false; /* the condition is only about this node, which is down or paused */
        } else if ((wait->count == 1 || is_node_asked(cluster, node, &wait->condition)) &&
                   !holds_at(cluster, node, &wait->condition, &wait->other)) {
            return false;
        }
        wait->node = node + 1 < wait->first + wait->count ? node + 1 : wait->first;
    }
    return !is_about_views(wait->condition.kind) || check_views_equal(cluster->world, false);
}

static const char *condition_name(enum condition_kind kind)
{
    static const char *const names[] = {
        [CONDITION_PEER_VISIBLE] = "a peer is visible",
        [CONDITION_PEER_HIDDEN] = "a peer is hidden",
        [CONDITION_PEER_HOME] = "a peer has moved to another home node",
        [CONDITION_MEMBER_STATE] = "a member has reached the expected state",
        [CONDITION_MEMBER_NOT] = "a member has left its previous state",
        [CONDITION_ALL_ALIVE] = "every node sees all others as alive",
        [CONDITION_CONVERGED] = "every node reports that it has converged",
        [CONDITION_VIEWS_EQUAL] = "all views are equal",
        [CONDITION_LOGS_PROVED] = "all logs are verified",
        [CONDITION_CUT_OFF] = "a node is isolated",
        [CONDITION_SETTLED] = "the cluster has settled",
    };

    return names[kind];
}

/* Prints which nodes do not meet the condition. This does not count as a failure, because the
 * caller decides what a timeout means. */
static void wait_explain(struct cluster *cluster, const struct wait *wait)
{
    struct world *world = cluster->world;
    uint64_t failures = world->failures, asked = world->asked[I6], broken[INVARIANTS];
    bool is_first = failures == 0;
    enum condition_kind kind = wait->condition.kind;

    world->is_explaining = true;
    memcpy(broken, world->broken, sizeof(broken));
    fprintf(stderr,
            "seed %" PRIu64 ", %" PRIu64 ".%03" PRIu64 " s: timed out waiting until %s%s%s:\n",
            world->options.seed, world->now_us / 1000000, world->now_us / 1000 % 1000,
            condition_name(kind), wait->condition.peer_id ? ", " : "",
            wait->condition.peer_id ? wait->condition.peer_id : "");
    if (is_about_views(kind))
        check_views_equal(world, true);
    for (size_t i = wait->first; i < wait->first + wait->count; i++) {
        if (!world_is_present(world, i) || !is_node_asked(cluster, i, &wait->condition) ||
            holds_at(cluster, i, &wait->condition, NULL))
            continue;
        bool is_told = (kind == CONDITION_ALL_ALIVE || kind == CONDITION_SETTLED) &&
                       !check_all_alive(world, i, NULL, true);
        is_told |= (kind == CONDITION_LOGS_PROVED || kind == CONDITION_SETTLED) &&
                   !check_logs_proved(world, i, true);
        if (!is_told)
            check_failed(world, i, I_NONE,
                         "the condition does not hold on this node (synced %d, isolated %d, sees "
                         "n%zu as %s)",
                         world->nodes[i].seen.is_synced, world->nodes[i].seen.is_cut_off,
                         wait->condition.node,
                         member_state_name(cluster_sees_member(cluster, i, wait->condition.node)));
        if (world->failures - failures >= TOLD_MAX)
            break;
    }
    world->failures = failures;
    world->asked[I6] = asked;
    memcpy(world->broken, broken, sizeof(broken));
    world->is_explaining = false;
    if (is_first)
        world->first_broken[0] = '\0';
}

static uint64_t wait_run(struct cluster *cluster, struct wait *wait, uint64_t bound_ms)
{
    struct world *world = cluster->world;
    uint64_t began_us = world->now_us, limit_us = began_us + bound_ms * 1000;
    uint64_t look_us = 0, events_seen = UINT64_MAX;
    bool is_about_events_only = is_about_events(wait->condition.kind);

    for (;;) {
        bool must_look =
            is_about_events_only ? world->events_seen != events_seen : world->now_us >= look_us;
        if (must_look) {
            events_seen = world->events_seen;
            look_us = world->now_us + LOOK_EVERY_US;
            if (wait_holds(cluster, wait))
                return (world->now_us - began_us + 999) / 1000;
        }
        if (!cluster_step(cluster, limit_us))
            break;
    }
    if (wait_holds(cluster, wait))
        return bound_ms;
    wait_explain(cluster, wait);
    return CLUSTER_NEVER;
}

uint64_t cluster_wait_everywhere(struct cluster *cluster, struct condition condition,
                                 uint64_t bound_ms)
{
    struct wait wait = {condition, 0, cluster_nodes(cluster), 0, 0};

    return wait_run(cluster, &wait, bound_ms);
}

uint64_t cluster_wait_at(struct cluster *cluster, size_t node, struct condition condition,
                         uint64_t bound_ms)
{
    struct wait wait = {condition, node, 1, node, 0};

    return wait_run(cluster, &wait, bound_ms);
}

bool cluster_holds_everywhere(struct cluster *cluster, struct condition condition)
{
    struct wait wait = {condition, 0, cluster_nodes(cluster), 0, 0};

    return wait_holds(cluster, &wait);
}

bool cluster_holds_at(struct cluster *cluster, size_t node, struct condition condition)
{
    return holds_at(cluster, node, &condition, NULL) &&
           (!is_about_views(condition.kind) || check_views_equal(cluster->world, false));
}
