// SPDX-License-Identifier: Apache-2.0
/* scenario_operators.c - operators: invariants I43 and I44, about decisions and outages
 *
 * Each machine has one instance, as under `aurora run --id`. Operators make decisions, and then an
 * instance, a node or a machine goes down and returns. The steps do not overlap, so each has
 * exactly one correct result. The scenario `writes` covers those that do. */
#include <stdio.h>

#include "sim/base/memory.h"
#include "sim/checks/check.h"
#include "sim/scenarios/grid.h"

enum { ROUNDS = 12, INSTANCE_TTL_S = 15, SPREAD_S = 3, LOSS_S = 60, RETURN_S = 20 };

enum ending { END_STOP, END_DELETE, END_CRASH, END_KILL, END_FREEZE, END_HOST, END_NODE, ENDINGS };

struct instance {
    char id[32], address[32];
    size_t node; /* the one that it is connected to, which may be on another machine */
    bool is_running;
    bool is_in_maintenance;
    uint16_t weight; /* the operator's, or 0 */
};

struct site {
    struct cluster *cluster;
    struct world *world;
    struct random random;
    struct instance *instances; /* indexed by machine */
    size_t count;
};

static void instance_send(struct site *site, const struct instance *instance, size_t node,
                          struct command command)
{
    command.peer_id = span_of_text(instance->id);
    cluster_ask_home(site->cluster, node, &command);
}

static void instance_register(struct site *site, const struct instance *instance)
{
    struct gossip_registration registration = cluster_registration(instance->id, INSTANCE_TTL_S);

    registration.peer.address = span_of_text(instance->address);
    registration.peer.is_supervised = true;
    registration.conn_set = 1;
    cluster_ask_register_as(site->cluster, instance->node, &registration);
}

/* Lets time pass, while the running instances keep themselves registered. */
static void site_run(struct site *site, unsigned seconds)
{
    for (; seconds > 0; seconds--) {
        for (const struct instance *it = site->instances; it < site->instances + site->count;
             it++) {
            if (!it->is_running || !cluster_is_running(site->cluster, it->node))
                continue;
            if (cluster_sees_peer(site->cluster, it->node, it->id))
                instance_send(site, it, it->node,
                              (struct command){.kind = COMMAND_HEARTBEAT, .conn_set = 1});
            else
                instance_register(site, it);
        }
        cluster_run_for(site->cluster, 1000);
    }
}

/* --- Checks --- */

static bool shows_decisions(struct site *site, size_t node, size_t machine)
{
    const struct instance *it = &site->instances[machine];
    struct gossip_peer_info peer;
    struct record record;
    struct health health;

    if (!gossip_peer_find(cluster_core(site->cluster, node), span_of_text(it->id), &peer) ||
        !peer.visible)
        return false;
    statement_record_of(peer.record, &record);
    (void)health_read(&record, &health);
    return record.peer.weight == it->weight &&
           health.report.is_in_maintenance ==
               (it->is_in_maintenance || site->world->nodes[machine].is_in_maintenance);
}

static void decisions_check(struct site *site)
{
    check_asked(site->world, I43);
    for (size_t node = 0; node < site->count; node++)
        for (size_t machine = 0; machine < site->count; machine++)
            if (!shows_decisions(site, node, machine))
                check_failed(site->world, node, I43,
                             "%s is not listed with the maintenance and weight that were decided",
                             site->instances[machine].id);
}

static void outage_check(struct site *site, size_t machine, enum ending ending)
{
    const struct instance *it = &site->instances[machine];
    size_t number = intern_add(&site->world->peer_ids, span_of_text(it->id));
    bool is_planned = ending == END_STOP || ending == END_DELETE || it->is_in_maintenance ||
                      site->world->nodes[machine].is_in_maintenance;

    check_asked(site->world, I44);
    for (size_t node = 0; node < site->count; node++) {
        const struct seen_peer *seen = observe_peer(&site->world->nodes[node].seen, number);

        if (cluster_is_running(site->cluster, node) &&
            (seen->is_visible || seen->is_lost == is_planned))
            check_failed(site->world, node, I44, "the end of %s does not show as %s", it->id,
                         is_planned ? "planned" : "an outage");
    }
}

/* --- Steps --- */

static void operator_decide(struct site *site, size_t machine)
{
    struct instance *it = &site->instances[machine];
    struct command command = {.kind = COMMAND_REPORT};
    bool is_on = random_chance(&site->random, 0.3);

    switch (random_below(&site->random, 3)) {
    case 0:
        it->is_in_maintenance = is_on;
        command.change.maintenance = is_on ? MAINTENANCE_ON : MAINTENANCE_OFF;
        break;
    case 1:
        it->weight = (uint16_t)random_below(&site->random, 4);
        command.change.weight = it->weight != 0 ? it->weight : WEIGHT_REGISTERED;
        break;
    default:
        site->world->nodes[machine].is_in_maintenance = is_on;
        gossip_set_maintenance(cluster_core(site->cluster, machine),
                               cluster_time(site->cluster, machine),
                               &(struct machine_maintenance){.is_on = is_on});
        cluster_drain(site->cluster, machine);
        return;
    }
    instance_send(site, it, random_below(&site->random, site->count), command);
}

static void instance_end(struct site *site, size_t machine, enum ending ending)
{
    static const char *const exits[] = {[END_STOP] = LOSS_STOPPED,
                                        [END_DELETE] = "",
                                        [END_CRASH] = "exited with status 1",
                                        [END_KILL] = "was killed"};
    struct instance *it = &site->instances[machine];

    it->is_running = ending == END_NODE;
    if (ending == END_NODE)
        cluster_leave(site->cluster, it->node);
    else if (ending == END_HOST)
        cluster_power_cut(site->cluster, machine);
    else if (ending == END_KILL)
        instance_send(site, it, it->node,
                      (struct command){.kind = COMMAND_HEARTBEAT,
                                       .conn_set = 1,
                                       .is_farewell = true,
                                       .change.reason = span_of_text(exits[ending])});
    else if (ending != END_FREEZE)
        instance_send(site, it, random_below(&site->random, site->count),
                      (struct command){.kind = COMMAND_DEREGISTER,
                                       .change.reason = span_of_text(exits[ending])});
    site_run(site, ending <= END_KILL ? SPREAD_S : LOSS_S);
    if (ending != END_NODE)
        outage_check(site, machine, ending);
    if (ending == END_DELETE) {
        it->is_in_maintenance = false;
        it->weight = 0;
    }
}

static void site_round(struct site *site)
{
    size_t machine = random_below(&site->random, site->count);
    struct instance *it = &site->instances[machine];

    for (int i = 0; i < 2; i++) {
        operator_decide(site, machine);
        site_run(site, SPREAD_S);
        decisions_check(site);
    }
    instance_end(site, machine, (enum ending)random_below(&site->random, ENDINGS));
    if (random_chance(&site->random, 0.25))
        cluster_crash_all(site->cluster);
    for (size_t node = 0; node < site->count; node++)
        if (!cluster_is_running(site->cluster, node))
            cluster_start(site->cluster, node);
    it->node =
        random_chance(&site->random, 0.7) ? machine : random_below(&site->random, site->count);
    it->is_running = true;
    site_run(site, RETURN_S);
    decisions_check(site);
}

static void operators_live(struct cell *cell, struct cluster *cluster)
{
    struct site site = {cluster, cluster_world(cluster), random_stream(cluster_seed(cluster), 'O'),
                        memory_new(cluster_nodes(cluster), sizeof(struct instance)),
                        cluster_nodes(cluster)};

    for (size_t i = 0; i < site.count; i++) {
        struct instance *it = &site.instances[i];
        struct addr at = cluster_addr(cluster, i);

        *it = (struct instance){.node = i, .is_running = true};
        snprintf(it->id, sizeof(it->id), "instance-%zu", i);
        snprintf(it->address, sizeof(it->address), "%d.%d.%d.%d", at.ip[0], at.ip[1], at.ip[2],
                 at.ip[3]);
    }
    site_run(&site, SPREAD_S);
    for (int round = 0; round < ROUNDS; round++)
        site_round(&site);
    cell->out->value[0] = ROUNDS;
    free(site.instances);
}

const struct scenario scenario_operators = {
    .name = "operators",
    .what = "maintenance and weights must outlast restarts, and only unplanned losses are outages",
    .anchor = "in Consul, maintenance survives a restart of the agent",
    .nodes = 4,
    .nodes_least = 3,
    .duration_s = 700,
    .ends_itself = true,
    .takes = TAKES({SET_REPETITIONS, 5}),
    .values = 1,
    .live = operators_live,
    .sheet = "Services, nodes and machines restart",
    .columns = "world|restarts",
    .figures = FIGURES({"restarts", grid_sum, 0, NULL, 0}),
};
