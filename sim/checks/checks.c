// SPDX-License-Identifier: Apache-2.0
/* checks.c - passes packets, events, node starts and stops, and the clock on to the checkers */
#include "sim/checks/checks_impl.h"

#include "sim/base/memory.h"

#include <assert.h>

/* Some checks are expensive in large worlds. Up to CHECKS_NODES_ALL nodes, they cover every node;
 * above that, about CHECKS_NODES_SAMPLE nodes. */
enum { CHECKS_NODES_ALL = 256, CHECKS_NODES_SAMPLE = 64 };

/* --- Creating and freeing --- */

struct checks *checks_new(const struct world *world)
{
    struct checks *checks = memory_new(1, sizeof(*checks));
    size_t nodes = world->options.nodes;

    checks->nodes = memory_new(nodes, sizeof(*checks->nodes));
    checks->pasts = memory_new(nodes, sizeof(*checks->pasts));
    checks->watch_every = nodes <= CHECKS_NODES_ALL ? 1 : nodes / CHECKS_NODES_SAMPLE;
    sign_scope_of(world->cluster, &checks->scope);
    sign_scope_of(world->foreign_cluster, &checks->foreign_scope);
    return checks;
}

/* Clears what the checkers know about the node's previous epoch. */
static void forget_life(struct node_checks *node)
{
    free(node->logs);
    free(node->log_at);
    map_free(&node->log_of);
    free(node->heard_us);
    map_free(&node->dropped);
    map_free(&node->deleted);
    map_free(&node->accusers);
    free(node->heard);
    *node = (struct node_checks){0};
}

void checks_free(struct checks *checks)
{
    check_later_free(checks);
    map_free(&checks->lives);
    map_free(&checks->identity_of);
    map_free(&checks->verified);
    map_free(&checks->said);
    map_free(&checks->parted);
    map_free(&checks->ended);
    map_free(&checks->requests);
    map_free(&checks->named);
    map_free(&checks->sent_to);
    map_free(&checks->came_from);
    map_free(&checks->proved);
    map_free(&checks->proved_to_some);
    map_free(&checks->asked_at);
    map_free(&checks->asked_of);
    map_free(&checks->challenges);
    free(checks->made);
    free(checks->suspects);
    free(checks->crashes);
    free(checks->clients);
    free(checks->identities);
    map_free(&checks->run_of);
    free(checks->runs);
    free(checks->ends);
    free(checks->ended_now);
    free(checks->pasts);
    map_free(&checks->letter_of);
    map_free(&checks->letter_taken);
    free(checks->letters);
    check_group_free(checks);
    map_free(&checks->job_of);
    free(checks->jobs);
    model_free(&checks->model);
    free(checks->nodes);
    free(checks);
}

/* --- Passing on --- */

void checks_on_lie(struct world *world, size_t node)
{
    const uint64_t *index = map_find(&world->checks->identity_of, world->nodes[node].tag, 0, 0);

    world->nodes[node].is_byzantine = true;
    if (index != NULL)
        world->checks->identities[*index - 1].was_byzantine = true;
}

void checks_on_packet_out(struct world *world, size_t node, const struct addr *to,
                          const uint8_t *bytes, size_t len)
{
    check_packet_out(world, node, bytes, len);
    check_egress_packet(world, node, len);
    check_address_out(world, node, to, len);
}

void checks_on_event(struct world *world, size_t node, const struct gossip_event *event)
{
    check_life_event(world, node, event);
    check_death_event(world, node, event);
    check_lease_event(world, node, event);
    check_client_event(world, node, event);
    model_event(world, node, event);
    check_letter_event(world, node, event);
    check_group_event(world, node, event);
    if (!checks_watch(world, node))
        return;
    check_log_event(world, node, event);
    check_record_event(world, node, event);
}

void checks_on_start(struct world *world, size_t node, enum disk disk)
{
    assert(world->nodes[node].core == NULL);
    forget_life(&world->checks->nodes[node]);
    identity_add(world, &world->nodes[node].identity.public, world_is_foreign(world, node), false);
    check_crash_start(world);
    model_start(world, node, disk);
}

void checks_on_stop(struct world *world, size_t node)
{
    check_crash_stop(world, node);
    model_request_on_stop(world, node);
    check_egress_stop(world, node);
    check_memory_stop(world, node);
    check_later_stop(world, node);
    forget_life(&world->checks->nodes[node]);
}

void checks_on_second(struct world *world)
{
    world->checks->seconds++;
    for (size_t i = 0; i < world->options.nodes; i += world->checks->watch_every)
        if (world->nodes[i].core != NULL)
            check_log_second(world, i);
    check_ends_second(world);
    check_death_second(world);
    check_crash_second(world);
    check_client_second(world);
    check_registry_second(world);
    check_egress_second(world);
    check_memory_second(world);
    check_address_second(world);
    check_settle_second(world);
    check_drain_second(world);
    check_later_second(world);
    check_lag_second(world);
    check_letter_second(world);
    check_group_second(world);
    check_job_second(world);
}

void checks_on_command(struct world *world, uint64_t request, enum check_command command,
                       struct span peer_id, uint32_t ttl_s)
{
    check_client_command(world, request, command, peer_id, ttl_s);
    check_later_command(world, command, peer_id);
}

void checks_on_heal(struct world *world)
{
    check_settle_heal(world);
}

void checks_on_clock(struct world *world, size_t node)
{
    node_set_add(&world->checks->model.had_wrong_clock, node);
    world->checks->had_wrong_clock = true;
}
