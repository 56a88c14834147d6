// SPDX-License-Identifier: Apache-2.0
/* check_lag.c - invariant I24: no node lags behind the log of a living home node for longer than
 * the bound
 *
 * The checker records the version of each log once a second and keeps one minute of them. From
 * these it computes how long the home has been ahead of each node. It compares only nodes without
 * faults, in a network with little loss. Overloaded nodes are included. */
#include "sim/checks/checks_impl.h"

#include <inttypes.h>

static uint64_t own_applied(const struct node *home)
{
    struct gossip_log_info log;

    return gossip_log_find(home->core, home->tag, home->epoch, &log) ? log.applied : 0;
}

/* Returns the entry for the log version that the home node had `ago_s` seconds ago. */
static uint64_t *past_of(struct checks *checks, size_t home, uint64_t ago_s)
{
    return &checks->pasts[home].applied[(checks->seconds - ago_s) % PAST_SECONDS];
}

/* Records the current version of a home node's log. Each new epoch of the home starts a new log at
 * version 0. */
static void past_add(struct world *world, size_t home)
{
    struct past *past = &world->checks->pasts[home];
    const struct node *node = &world->nodes[home];

    if (past->tag != node->tag || past->epoch != node->epoch)
        *past = (struct past){.tag = node->tag, .epoch = node->epoch};
    *past_of(world->checks, home, 0) = own_applied(node);
}

static uint64_t behind_s(struct checks *checks, size_t home, uint64_t applied)
{
    uint64_t seconds = 0;

    while (seconds<PAST_SECONDS && * past_of(checks, home, seconds)> applied)
        seconds++;
    return seconds;
}

static bool is_node_well(const struct world *world, size_t node, uint64_t since_us)
{
    return world_is_present(world, node) && !world_node_had_fault(world, node, since_us);
}

static bool is_alive_since(const struct world *world, size_t node, size_t other, uint64_t since_us)
{
    const struct seen_member *member =
        observe_member(&world->nodes[node].seen, world->nodes[other].number);

    return member->state == MEMBER_ALIVE && member->epoch == world->nodes[other].epoch &&
           member->since_us < since_us;
}

/* Returns true if the two nodes have seen each other as ALIVE for a while. A new node does not know
 * all members yet, and a node that declared the home node dead has dropped its log and must fetch
 * it again. */
static bool have_met(const struct world *world, size_t node, size_t home, uint64_t bound_us)
{
    uint64_t since_us = world->now_us > bound_us ? world->now_us - bound_us : 0;

    return is_alive_since(world, node, home, since_us) &&
           is_alive_since(world, home, node, since_us);
}

/* A node that has just started must copy all logs, not only their latest operations. */
static bool is_starting(const struct world *world, size_t node)
{
    uint64_t started_us = world->nodes[node].started_us;

    return started_us > 0 && world->now_us < started_us + BOUND_CATCH_UP_US;
}

/* Reports that a node lags behind a home node's log, but at most once a minute for each node. */
static void behind_failed(struct world *world, size_t node, size_t home, uint64_t late_s,
                          uint64_t applied)
{
    uint64_t *said_us = &world->checks->nodes[node].lag_said_us;

    if (*said_us != 0 && world->now_us - *said_us < PAST_SECONDS * BOUND_SECOND_US)
        return;
    *said_us = world->now_us;
    check_failed(world, node, I24,
                 "this node has lagged behind n%zu for at least %" PRIu64
                 " s: that node is at version %" PRIu64 ", this one at %" PRIu64,
                 home, late_s - 1, *past_of(world->checks, home, 0), applied);
}

static void readers_check(struct world *world, size_t home, uint64_t since_us, uint64_t bound_us)
{
    struct checks *checks = world->checks;
    const struct node *of = &world->nodes[home];

    for (size_t i = 0; i < world->options.nodes; i += checks->watch_every) {
        if (i == home || !is_node_well(world, i, since_us))
            continue;
        uint64_t known = check_log_applied(&checks->nodes[i], of->tag, of->epoch);
        uint64_t applied = known > 0 ? known - 1 : 0, late_s = behind_s(checks, home, applied);
        bool is_late = late_s > bound_us / BOUND_SECOND_US + 1;

        /* A node is excused if it has only recently met the home node. have_met is slow, so call it
         * only for nodes that lag behind. */
        if (is_late && (is_starting(world, i) || !have_met(world, i, home, bound_us)))
            continue;
        check_asked(world, I24);
        if (is_late)
            behind_failed(world, i, home, late_s, applied);
    }
}

void check_lag_second(struct world *world)
{
    uint64_t bound_us = bound_lag_us(world->options.nodes);
    uint64_t calm_us = bound_us + BOUND_RECOVER_US;
    uint64_t since_us = world->now_us > calm_us ? world->now_us - calm_us : 0;
    bool is_calm = calm_is_mild(world, since_us) && !calm_has_byzantine(world);

    for (size_t i = 0; i < world->options.nodes; i++) {
        if (world->nodes[i].core == NULL)
            continue;
        past_add(world, i);
        if (is_calm &&
            *past_of(world->checks, i, 0) > *past_of(world->checks, i, PAST_SECONDS - 1) &&
            is_node_well(world, i, since_us))
            readers_check(world, i, since_us, bound_us);
    }
}
