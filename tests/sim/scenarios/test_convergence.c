// SPDX-License-Identifier: Apache-2.0
/* test_convergence.c - scripted faults that random runs rarely produce */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/scenario/scene.h"

TestSuite(convergence, .fini = scene_end);

enum { NODE_COUNT = 8, TTL_S = 20, RECOVERY_MS = 15000 };

static struct gossip_config tiny_pools(void)
{
    struct gossip_config config = {0};

    gossip_config_defaults(&config);
    config.pulls_max = config.gaps_max = config.hops_max = config.reorder_batches_max = 1;
    config.groups_elsewhere_max = config.origins_max = 1;
    return config;
}

static void expect_recovery(struct cluster *c)
{
    cluster_heal_all(c);
    cluster_run_for(c, RECOVERY_MS);
    cr_assert(cluster_check_settled(c));
}

/* Each side drops the other's peers. No log changes afterwards, so all digests are equal. */
Test(convergence, tiny_pools_repair_every_log_after_a_partition)
{
    struct gossip_config config = tiny_pools();
    char id[16];

    for (uint64_t seed = 1; seed <= scene_seeds(9); seed++) {
        struct cluster *c = scene_boot(&(struct cluster_options){
            .nodes = NODE_COUNT, .seed = seed, .latency_ms = 50, .config = &config});
        for (size_t i = 0; i < NODE_COUNT; i++) {
            snprintf(id, sizeof id, "p%zu", i);
            cr_assert_eq(cluster_register_ttl(c, i, id, TTL_S), RESULT_OK);
            cluster_client_start(c, id, 5000, &i, 1, false);
        }
        cr_assert(scene_settles(c, 5000));
        cluster_cut(c, NODES(0, 1, 2, 3, 4), NODES(5, 6, 7));
        cluster_run_for(c, 60000);
        cr_assert_eq(cluster_peers_visible(c, 7), 3);
        expect_recovery(c);
        cr_assert_eq(cluster_peers_visible(c, 7), NODE_COUNT);
    }
}

Test(convergence, tiny_pools_deliver_a_burst_over_a_lossy_network)
{
    struct gossip_config config = tiny_pools();
    struct cluster *c = scene_boot(&(struct cluster_options){
        .nodes = NODE_COUNT, .latency_ms = 20, .loss = 0.1, .reorder = 0.2, .config = &config});
    char id[16];

    for (size_t i = 0; i < 200; i++) {
        snprintf(id, sizeof id, "p%zu", i);
        cr_assert_eq(cluster_register_ttl(c, i % NODE_COUNT, id, 300), RESULT_OK);
        cluster_run_for(c, 2);
    }
    expect_recovery(c);
    cr_assert_eq(cluster_peers_visible(c, 0), 200);
}

/* While node 2 is away, node 0 replaces a lasting deletion with a short one, and forgets that. */
Test(convergence, deletion_that_its_home_has_forgotten_does_not_split_the_views)
{
    struct gossip_config config = {0};

    gossip_config_defaults(&config);
    config.delete_keep_min_ms = 15000;
    struct cluster *c = scene_boot(&(struct cluster_options){.nodes = 4, .config = &config});
    cluster_set_clock(c, 0, 600000);
    cr_assert_eq(cluster_register_ttl(c, 0, "p", 3600), RESULT_OK);
    cr_assert_eq(cluster_deregister(c, 0, "p"), RESULT_OK);
    cr_assert(scene_settles(c, 5000));
    cluster_isolate(c, 2);
    cr_assert_eq(cluster_register_ttl(c, 0, "p", 10), RESULT_OK);
    cluster_run_for(c, 120000);
    cr_assert_eq(cluster_register_ttl(c, 1, "p", 3600), RESULT_OK);
    expect_recovery(c);
}

/* --- A report that seems to change nothing --- */

static void register_as(struct cluster *c, const char *archetype)
{
    struct gossip_registration registration = cluster_registration("p", 300);

    registration.peer.archetypes[0] = span_of_text(archetype);
    cluster_ask_register_as(c, 0, &registration);
    cluster_run_for(c, 2);
}

static uint64_t report_maintenance(struct cluster *c, size_t node, bool is_on, struct permit permit)
{
    struct command command = {COMMAND_REPORT, .peer_id = span_of_text("p"), .permit = permit,
                              .change.maintenance = is_on ? MAINTENANCE_ON : MAINTENANCE_OFF};

    uint64_t request = cluster_ask_home(c, node, &command);
    cluster_run_for(c, 2);
    return request;
}

static const uint8_t scope[] = "register:web";
static const struct permit scoped = {.scope = {scope, sizeof scope}},
                           admin = {
                               .action = WRITE_REPORT, .is_admin = true, .overrides_token = true};

static struct cluster *peer_in_maintenance(void)
{
    struct cluster *c = scene_boot(&(struct cluster_options){.latency_ms = 20});

    register_as(c, "web");
    report_maintenance(c, 0, true, admin);
    cluster_run_for(c, 5000);
    return c;
}

Test(convergence, report_that_the_home_refuses_is_not_acknowledged)
{
    struct cluster *c = peer_in_maintenance();

    report_maintenance(c, 0, false, admin);
    register_as(c, "db");
    uint64_t request = report_maintenance(c, 1, true, scoped);
    cluster_run_for(c, 60000);
    cr_assert(cluster_check_settled(c));
    cr_assert_eq(cluster_answer(c, request).result, RESULT_FORBIDDEN);
}

Test(convergence, repeated_report_waits_only_if_another_node_can_refuse_it)
{
    struct cluster *c = peer_in_maintenance();
    struct permit limited[] = {admin, admin, admin};

    cr_assert(cluster_answer(c, report_maintenance(c, 0, true, scoped)).is_done);
    cr_assert(cluster_answer(c, report_maintenance(c, 1, true, admin)).is_done);
    limited[0].scope = scoped.scope;
    limited[1].is_admin = false;
    limited[2].overrides_token = false;
    for (size_t i = 0; i < 3; i++) {
        uint64_t request = report_maintenance(c, 1, true, limited[i]);
        cr_assert_not(cluster_answer(c, request).is_done, "permit %zu", i);
        cluster_run_for(c, 50);
        cr_assert(cluster_answer(c, request).is_done);
        cr_assert_eq(cluster_answer(c, request).result, RESULT_OK);
    }
}

/* --- Other full tables --- */

Test(convergence, tiny_pools_accept_commands_from_the_successor_of_a_forgotten_node)
{
    struct gossip_config config = tiny_pools();

    config.old_member_forget_ms = 60000;
    struct cluster *c = scene_boot(&(struct cluster_options){.config = &config});
    cr_assert_eq(cluster_register_ttl(c, 0, "p", 3600), RESULT_OK);
    cr_assert(scene_settles(c, 5000));
    cr_assert_eq(cluster_heartbeat(c, 1, "p"), RESULT_OK);
    cluster_leave(c, 1);
    cluster_run_for(c, 300000);
    cr_assert_eq(cluster_sees_member(c, 0, 1), MEMBER_FORGOTTEN);
    cr_assert_eq(cluster_heartbeat(c, 2, "p"), RESULT_OK);
    cr_assert_eq(cluster_peer_home(c, 2, "p"), 0);
}

Test(convergence, tiny_pools_deliver_to_groups_that_do_not_fit)
{
    struct gossip_config config = tiny_pools();
    struct cluster *c = scene_boot(&(struct cluster_options){.config = &config});

    cluster_ask_attend(c, 1, 1, 1);
    cluster_ask_attend(c, 2, 1, 1);
    cluster_run_for(c, 10000);
    cluster_ask_publish(c, 0, 1, 1, 8);
    cluster_run_for(c, 1000);
    cr_assert_eq(cluster_stats(c).published_here, 2);
}
