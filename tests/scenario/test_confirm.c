// SPDX-License-Identifier: Apache-2.0
/* test_confirm.c - write confirmation (gossip/lease/confirm.h) and true 404s (lookup.h) in
 * simulated clusters. A table of ports serves as the reference model. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "sim/base/random.h"
#include "tests/scenario/scene.h"

TestSuite(confirm, .fini = scene_end);

enum { PEERS = 6, TTL_S = 3600, DELAY_MAX_MS = 250, SETTLE_MS = 60000 };

/* What a single database would hold: each peer's port, or 0 if it is not registered. */
struct database {
    uint16_t ports[PEERS];
    uint16_t last_port;
    struct random random;
};

static const char *const ids[PEERS] = {"a", "b", "c", "d", "e", "f"};

static struct cluster *boot(struct cluster_options options, uint32_t wait)
{
    struct cluster *c = scene_boot(&options);

    cr_assert(scene_settles(c, SETTLE_MS));
    cluster_run_for(c, 10000); /* so that the nodes know their round-trip times */
    cluster_set_wait(c, wait);
    return c;
}

static unsigned port_at(struct cluster *c, size_t node, const char *id)
{
    struct gossip_peer_info info;
    bool is_listed =
        gossip_peer_find(cluster_core(c, node), span_of_text(id), &info) && info.visible;

    return is_listed ? peer_contact_of(blob_span(info.record)).port : 0;
}

/* Sends a random request to a random node, and checks the reply against the database. */
static void send_request(struct cluster *c, struct database *db)
{
    size_t node = random_below(&db->random, cluster_nodes(c));
    size_t peer = random_below(&db->random, PEERS);
    enum gossip_result expected = db->ports[peer] != 0 ? RESULT_OK : RESULT_UNKNOWN_PEER;
    struct gossip_registration registration = cluster_registration(ids[peer], TTL_S);

    switch (random_below(&db->random, 4)) {
    case 0: cr_assert_eq(cluster_heartbeat(c, node, ids[peer]), expected); break;
    case 1:
        cr_assert_eq(cluster_deregister(c, node, ids[peer]), expected);
        db->ports[peer] = 0;
        break;
    default:
        registration.peer.port = db->ports[peer] = ++db->last_port;
        cr_assert_eq(cluster_register_as(c, node, &registration), RESULT_OK);
    }
}

static size_t stale_reads(struct cluster *c, const struct database *db)
{
    size_t count = 0;

    for (size_t node = 0; node < cluster_nodes(c); node++)
        for (size_t peer = 0; peer < PEERS; peer++)
            count += port_at(c, node, ids[peer]) != db->ports[peer];
    return count;
}

static struct database database_new(const struct cluster *c)
{
    printf("seed %lu\n", (unsigned long)cluster_seed(c));
    return (struct database){.random = random_stream(cluster_seed(c), 'c')};
}

static uint64_t register_ms(struct cluster *c, size_t node, const char *id)
{
    uint64_t since_us = cluster_now_us(c);

    cr_assert_eq(cluster_register(c, node, id), RESULT_OK);
    return (cluster_last_answer(c).at_us - since_us) / 1000;
}

Test(confirm, every_node_shows_a_write_when_it_returns)
{
    for (size_t nodes = 2; nodes <= 7; nodes++) {
        struct cluster *c = boot(
            (struct cluster_options){.nodes = nodes, .seed = nodes, .jitter_ms = 3}, WAIT_NEARBY);
        struct database db = database_new(c);

        for (int i = 0; i < 300; i++) {
            send_request(c, &db);
            cr_assert_eq(stale_reads(c, &db), 0U, "%zu nodes, request %d", nodes, i);
        }
    }
}

/* This also shows that the model notices stale reads. */
Test(confirm, request_that_overtakes_its_registration_succeeds)
{
    struct cluster *c = boot((struct cluster_options){.latency_ms = 100}, WAIT_NONE);
    struct database db = database_new(c);

    for (size_t peer = 0; peer < PEERS; peer++) {
        cr_assert_eq(register_ms(c, peer % 3, ids[peer]), 0U);
        db.ports[peer] = 8080;
        cr_assert_gt(stale_reads(c, &db), 0U);
        if (peer % 2 == 0) {
            cr_assert_eq(cluster_heartbeat(c, (peer + 1) % 3, ids[peer]), RESULT_OK);
        } else {
            cr_assert_eq(cluster_deregister(c, (peer + 1) % 3, ids[peer]), RESULT_OK);
            db.ports[peer] = 0;
        }
        cr_assert(scene_settles(c, SETTLE_MS));
        cr_assert_eq(stale_reads(c, &db), 0U);
    }
    cr_assert_eq(cluster_heartbeat(c, 0, "nobody"), RESULT_UNKNOWN_PEER);
}

Test(confirm, write_survives_the_loss_of_the_home_nodes_disk)
{
    for (uint64_t seed = 1; seed <= scene_seeds(8); seed++) {
        struct cluster *c = boot((struct cluster_options){.seed = seed}, WAIT_NEARBY);
        struct database db = database_new(c);

        for (size_t round = 0; round < 6; round++) {
            for (int i = 0; i < 10; i++)
                send_request(c, &db);
            size_t node = random_below(&db.random, 3);
            cluster_crash(c, node);
            cluster_restart(c, node, DISK_KEY_ONLY);
            cr_assert_leq(cluster_wait_everywhere(c, all_alive(), SETTLE_MS), SETTLE_MS);
            cr_assert(scene_settles(c, SETTLE_MS));
            cr_assert_eq(stale_reads(c, &db), 0U, "seed %lu", (unsigned long)seed);
        }
    }
}

Test(confirm, frozen_node_delays_one_write)
{
    struct cluster *c = boot((struct cluster_options){0}, WAIT_NEARBY);

    cluster_pause(c, 2);
    cr_assert_leq(register_ms(c, 0, "a"), DELAY_MAX_MS);
    cr_assert_leq(register_ms(c, 0, "b"), 5U);
    cr_assert_eq(cluster_last_answer(c).confirmed, 1U);
    cluster_resume(c, 2);
    cluster_run_for(c, 3000);
    cr_assert_leq(register_ms(c, 0, "c"), 5U);
    cr_assert_eq(cluster_last_answer(c).confirmed, 2U);
}

Test(confirm, node_that_is_cut_off_accepts_writes_but_cannot_say_unknown)
{
    struct cluster *c = boot((struct cluster_options){0}, WAIT_NEARBY);

    cluster_isolate(c, 0);
    cr_assert_leq(register_ms(c, 0, "a"), DELAY_MAX_MS);
    cr_assert_eq(cluster_last_answer(c).confirmed, 0U);
    cr_assert_eq(register_ms(c, 0, "b"), 0U);
    cr_assert_eq(cluster_register(c, 1, "c"), RESULT_OK);
    cr_assert_eq(cluster_heartbeat(c, 0, "c"), RESULT_UNREACHABLE);
    cluster_run_for(c, 30000);
    cr_assert_eq(cluster_heartbeat(c, 0, "c"), RESULT_UNREACHABLE);
}

Test(confirm, survivor_of_crashes_can_say_unknown)
{
    struct cluster *c = boot((struct cluster_options){0}, WAIT_NEARBY);

    cluster_crash(c, 1);
    cluster_crash(c, 2);
    cr_assert_leq(cluster_wait_at(c, 0, cut_off(), SETTLE_MS), SETTLE_MS);
    cr_assert_eq(cluster_heartbeat(c, 0, "nobody"), RESULT_UNKNOWN_PEER);
}

/* Heartbeats may fail until node 0 has caught up, but must never find the peer unknown. */
static void expect_no_false_unknown(struct cluster *c, const char *id)
{
    enum gossip_result result = RESULT_UNREACHABLE;

    for (int i = 0; i < 1000 && result == RESULT_UNREACHABLE; i++) {
        result = cluster_heartbeat(c, 0, id);
        cluster_run_for(c, 10);
    }
    cr_assert_eq(result, RESULT_OK, "seed %lu: result %d", (unsigned long)cluster_seed(c), result);
    cr_assert(scene_settles(c, SETTLE_MS));
    cr_assert_eq(cluster_heartbeat(c, 0, "nobody"), RESULT_UNKNOWN_PEER);
}

Test(confirm, missed_write_of_a_crashed_node_is_not_unknown)
{
    for (uint64_t seed = 1; seed <= 24; seed++) {
        struct cluster *c = boot((struct cluster_options){.seed = seed}, WAIT_NEARBY);

        cluster_isolate(c, 0);
        cr_assert_eq(cluster_register(c, 2, "a"), RESULT_OK);
        cluster_run_for(c, seed * 500);
        cluster_crash(c, 2);
        if (seed % 3 == 0)
            cluster_restart(c, 2, DISK_KEY_ONLY);
        cluster_heal(c);
        expect_no_false_unknown(c, "a");
    }
}

Test(confirm, missed_write_of_an_unknown_node_is_not_unknown)
{
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct cluster *c = scene_new(&(struct cluster_options){.seed = seed});

        cluster_start(c, 0);
        cluster_start(c, 1);
        cluster_run_for(c, 10000);
        cluster_isolate(c, 0);
        cluster_start(c, 2);
        cluster_set_seed(c, 2, 1);
        cluster_run_for(c, 3000);
        cluster_set_wait(c, WAIT_NEARBY);
        cr_assert_eq(cluster_register(c, 2, "a"), RESULT_OK);
        cluster_crash(c, 2);
        cluster_heal(c);
        expect_no_false_unknown(c, "a");
    }
}

/* More logs are missing than fit into one message, or than a lookup waits for at once. */
Test(confirm, missed_writes_of_many_crashed_nodes_are_not_unknown)
{
    enum { NODE_COUNT = 70, REQUEST_COUNT = 2000 };
    struct cluster *c = boot((struct cluster_options){.nodes = NODE_COUNT}, WAIT_NEARBY);
    uint64_t requests[REQUEST_COUNT];
    char names[NODE_COUNT][8];

    cluster_set_wait(c, WAIT_NONE);
    for (size_t node = 4; node < NODE_COUNT; node++)
        cluster_leave(c, node);
    cluster_run_for(c, 10000);
    cluster_isolate(c, 0);
    for (size_t node = 4; node < NODE_COUNT; node++)
        cluster_restart(c, node, DISK_LATEST);
    cluster_run_for(c, 20000);
    for (size_t node = 4; node < NODE_COUNT; node++) {
        snprintf(names[node], sizeof names[node], "p%zu", node);
        cr_assert_eq(cluster_register_ttl(c, node, names[node], TTL_S), RESULT_OK);
    }
    cluster_run_for(c, 1000);
    for (size_t node = 4; node < NODE_COUNT; node++)
        cluster_leave(c, node);
    cluster_run_for(c, 3000);
    cluster_heal(c);
    for (size_t i = 0; i < REQUEST_COUNT; i++) {
        requests[i] = cluster_ask_heartbeat(c, 0, names[4 + i % (NODE_COUNT - 4)]);
        cluster_run_for(c, 5);
    }
    cluster_run_for(c, 5000);
    for (size_t i = 0; i < REQUEST_COUNT; i++)
        cr_assert_neq(cluster_answer(c, requests[i]).result, RESULT_UNKNOWN_PEER, "request %zu", i);
    for (size_t node = 4; node < NODE_COUNT; node++)
        cr_assert_eq(cluster_heartbeat(c, 0, names[node]), RESULT_OK);
    cr_assert_eq(cluster_heartbeat(c, 0, "nobody"), RESULT_UNKNOWN_PEER);
}

Test(confirm, distant_nodes_are_awaited_only_on_request)
{
    struct cluster *c = boot((struct cluster_options){.latency_ms = 80}, WAIT_NEARBY);

    cr_assert_eq(register_ms(c, 0, "a"), 0U);
    cluster_set_wait(c, WAIT_ALL);
    cr_assert_geq(register_ms(c, 0, "b"), 160U);
    cr_assert_eq(cluster_last_answer(c).confirmed, 2U);
    cr_assert(cluster_holds_everywhere(c, peer_visible("b")));
}

Test(confirm, large_cluster_asks_a_fixed_number_of_nodes)
{
    struct cluster *c = boot((struct cluster_options){.nodes = 40}, WAIT_NEARBY);

    cr_assert_leq(register_ms(c, 0, "a"), 50U);
    cr_assert_eq(cluster_last_answer(c).confirmed, 6U);
    cluster_set_wait(c, WAIT_ALL);
    cr_assert_leq(register_ms(c, 0, "b"), 50U);
    cr_assert_eq(cluster_last_answer(c).confirmed, 39U);
}

Test(confirm, unknown_ids_do_not_flood_the_cluster)
{
    struct cluster *c = boot((struct cluster_options){.nodes = 5}, WAIT_NEARBY);
    uint64_t before = cluster_status(c, 0).stats.packets_out, request = 0;

    for (int i = 0; i < 2000; i++) {
        char id[16];

        snprintf(id, sizeof id, "nobody-%d", i);
        request = cluster_ask_heartbeat(c, 0, id);
        cluster_run_for(c, (uint64_t)i % 2);
    }
    cluster_run_for(c, 100);
    cr_assert_eq(cluster_answer(c, request).result, RESULT_UNKNOWN_PEER);
    cr_assert_leq(cluster_status(c, 0).stats.packets_out - before, 300U);
}
