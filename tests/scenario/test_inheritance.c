// SPDX-License-Identifier: Apache-2.0
/* test_inheritance.c - services that use the same ID in turn each keep their own decisions */
#include <criterion/criterion.h>

#include "gossip/wire/peer_health.h"
#include "sim/base/random.h"
#include "tests/scenario/scene.h"

TestSuite(inheritance, .fini = scene_end);

enum { NODES = 3, TTL_S = 10, SPREAD_MS = 1000, RESTART_MS = 8000, TURNS = 20 };

/* The model: what has been decided for a service. It registers with any number of its names. */
struct tenant {
    const char *names[2];
    bool is_in_maintenance;
    uint16_t weight;
};

static struct cluster *c;
static struct random dice;

static void send_anywhere(struct command command)
{
    command.peer_id = span_of_text("p");
    cluster_ask_home(c, random_below(&dice, NODES), &command);
    cluster_run_for(c, SPREAD_MS);
}

static void tenant_start(const struct tenant *tenant)
{
    struct gossip_registration registration = cluster_registration("p", TTL_S);
    struct gossip_peer_info peer;
    struct record record;
    struct health health;

    registration.peer.archetype_count = 0;
    if (tenant->names[1] != NULL && random_chance(&dice, 0.5))
        registration.peer.archetypes[registration.peer.archetype_count++] =
            span_of_text(tenant->names[1]);
    if (tenant->names[0] != NULL)
        registration.peer.archetypes[registration.peer.archetype_count++] =
            span_of_text(tenant->names[0]);
    cr_assert_eq(cluster_register_as(c, random_below(&dice, NODES), &registration), RESULT_OK);
    cluster_run_for(c, SPREAD_MS);
    for (size_t node = 0; node < NODES; node++) {
        cr_assert(gossip_peer_find(cluster_core(c, node), span_of_text("p"), &peer));
        statement_record_of(peer.record, &record);
        (void)health_read(&record, &health);
        cr_assert(health.report.is_in_maintenance == tenant->is_in_maintenance &&
                      record.peer.weight == tenant->weight,
                  "seed %lu: node %zu has other decisions at %lu s", (unsigned long)cluster_seed(c),
                  node, (unsigned long)(cluster_now_us(c) / 1000000));
    }
}

static void tenant_decide(struct tenant *tenant)
{
    tenant->is_in_maintenance = random_chance(&dice, 0.5);
    tenant->weight = (uint16_t)random_below(&dice, 3);
    send_anywhere((struct command){
        .kind = COMMAND_REPORT,
        .change = {.maintenance = tenant->is_in_maintenance ? MAINTENANCE_ON : MAINTENANCE_OFF,
                   .weight = tenant->weight != 0 ? tenant->weight : WEIGHT_REGISTERED}});
}

static void tenant_end(struct tenant *tenant)
{
    uint64_t how = random_below(&dice, 4);

    if (how == 0)
        cluster_run_for(c, TTL_S * UINT64_C(1000));
    else
        send_anywhere((struct command){.kind = COMMAND_DEREGISTER,
                                       .change.reason = span_of_text(how == 1 ? "" : "stopped")});
    if (how == 1)
        *tenant = (struct tenant){.names = {tenant->names[0], tenant->names[1]}};
}

/* Each history is shorter than the ten minutes for which decisions last. */
Test(inheritance, each_service_gets_its_own_decisions_and_no_others)
{
    for (uint64_t seed = 1; seed <= 10; seed++) {
        struct tenant tenants[] = {
            {.names = {"db", "primary"}}, {.names = {"web"}}, {.names = {NULL}}};

        c = scene_of(NODES, seed);
        dice = random_stream(cluster_seed(c), 'I');
        for (int turn = 0; turn < TURNS; turn++) {
            struct tenant *tenant = &tenants[random_below(&dice, 3)];

            tenant_start(tenant);
            if (random_chance(&dice, 0.6))
                tenant_decide(tenant);
            tenant_end(tenant);
            if (random_chance(&dice, 0.15)) {
                cluster_run_for(c, 2 * (uint64_t)SPREAD_MS);
                cluster_crash_all(c);
                cluster_start_all(c);
                cluster_run_for(c, RESTART_MS);
            }
        }
        scene_end();
    }
}

/* --- The ten minutes --- */

enum { MINUTE_MS = 60000, LONG_TTL_S = 1200 };

static const struct tenant db_decided = {{"db"}, true, 2}, db_fresh = {.names = {"db"}};

static void db_register(size_t node)
{
    struct gossip_registration registration = cluster_registration("p", LONG_TTL_S);

    registration.peer.archetype_count = 1;
    registration.peer.archetypes[0] = span_of_text("db");
    cr_assert_eq(cluster_register_as(c, node, &registration), RESULT_OK);
    cluster_run_for(c, SPREAD_MS);
}

/* Registers a peer whose deletion will last for twenty minutes, and makes both decisions. */
static void long_lease_begin(void)
{
    c = scene_of(NODES, 1);
    dice = random_stream(cluster_seed(c), 'I');
    db_register(0);
    send_anywhere((struct command){.kind = COMMAND_REPORT,
                                   .change = {.maintenance = MAINTENANCE_ON, .weight = 2}});
}

static void stop(void)
{
    send_anywhere(
        (struct command){.kind = COMMAND_DEREGISTER, .change.reason = span_of_text("stopped")});
}

static void wait_minutes(uint64_t minutes)
{
    cluster_run_for(c, minutes * MINUTE_MS);
}

static void other_service_visits(void)
{
    tenant_start(&(struct tenant){.names = {"web"}});
    stop();
}

static void all_restart(void)
{
    cluster_crash_all(c);
    cluster_start_all(c);
}

Test(inheritance, decisions_last_for_ten_minutes_from_the_deregistration)
{
    void (*const meanwhile[])(void) = {NULL, other_service_visits, all_restart};

    for (size_t i = 0; i < 6; i++) {
        bool is_late = i % 2 == 1;

        long_lease_begin();
        wait_minutes(2);
        stop();
        wait_minutes(5);
        if (meanwhile[i / 2] != NULL)
            meanwhile[i / 2]();
        wait_minutes(is_late ? 5 : 4);
        tenant_start(is_late ? &db_fresh : &db_decided);
    }
}

Test(inheritance, inherited_decisions_do_not_lapse)
{
    long_lease_begin();
    stop();
    db_register(1); /* not at node 0, whose log must keep the deletion */
    wait_minutes(11);
    db_register(2);
    tenant_start(&db_decided);
}

Test(inheritance, decisions_last_as_long_as_an_expiry)
{
    for (int is_displaced = 0; is_displaced < 2; is_displaced++) {
        long_lease_begin();
        wait_minutes(21);
        if (is_displaced)
            other_service_visits();
        wait_minutes(12);
        tenant_start(&db_decided);
    }
}

Test(inheritance, lapsed_decisions_do_not_reach_a_peer_whose_node_learns_of_them_later)
{
    long_lease_begin();
    stop();
    wait_minutes(11);
    cluster_crash(c, 2);
    cluster_isolate(c, 2);
    cluster_restart(c, 2, DISK_KEY_ONLY);
    wait_minutes(1);
    db_register(2);
    cluster_heal(c);
    wait_minutes(2);
    tenant_start(&db_fresh);
}
