// SPDX-License-Identifier: Apache-2.0
/* test_large_records.c - records that exceed a packet reach every node, within their quota */
#include "gossip/state.h"
#include "tests/scenario/scene.h"

#include <criterion/criterion.h>
#include <stdio.h>

TestSuite(large_records, .fini = scene_end);

enum { PEERS = 100, LARGE = PEER_METADATA_MAX_BYTES, SMALL = PEER_METADATA_SMALL_BYTES };

static struct gossip_registration *sized(size_t number, size_t bytes)
{
    static struct gossip_registration registration;
    static char id[24], text[LARGE + 1];

    snprintf(id, sizeof id, "p%zu", number);
    memset(text, '{', bytes);
    text[bytes - 1] = '}';
    registration = cluster_registration(id, 3600);
    registration.peer.metadata = span_of(text, bytes);
    return &registration;
}

/* Expects the nodes to agree in time, without much more traffic than `copies` of the peers take. */
static void expect_replicated(struct cluster *c, const char *step, size_t copies)
{
    uint64_t before = cluster_stats(c).bytes_out;

    cluster_run_for(c, 10);
    cr_expect(scene_settles(c, 90000), "%s", step);
    for (size_t i = 0; i < cluster_nodes(c); i++)
        cr_expect_eq(cluster_peers_visible(c, i), (size_t)PEERS, "%s, node %zu", step, i);
    double overhead =
        (double)(cluster_stats(c).bytes_out - before) / (PEERS * LARGE / 2.0 * (double)copies);
    /* A burst fills the queue of a slow link for seconds, so other nodes send copies as well. */
    cr_expect_lt(overhead, cluster_faults(c).bandwidth_bytes_per_s > 0 ? 7 : 3,
                 "%s takes %.1f times its size", step, overhead);
}

Test(large_records, replicate_over_lossy_slow_and_long_links)
{
    static const struct cluster_options networks[] = {
        {.nodes = 6},
        {.nodes = 6, .loss = 0.2},
        {.nodes = 6, .latency_ms = 60, .loss = 0.02},
        {.nodes = 6, .bandwidth_bytes_per_s = 125000},
    };

    for (size_t n = 0; n < sizeof networks / sizeof *networks; n++) {
        struct cluster *c = scene_boot(&networks[n]);

        cluster_run_for(c, 5000);
        for (size_t i = 0; i < PEERS; i++)
            cluster_ask_register_as(c, 1, sized(i, i % 2 == 0 ? LARGE : 2));
        expect_replicated(c, "the broadcast", 5);
        cluster_crash(c, 5);
        cluster_restart(c, 5, DISK_KEY_ONLY);
        expect_replicated(c, "a late join", 1);
        /* Once a deletion is forgotten, the log can only be copied as a whole, in order. */
        cluster_register(c, 1, "gone");
        cluster_deregister(c, 1, "gone");
        cluster_run_for(c, 2 * DELETE_KEEP_MIN_MS);
        cluster_crash(c, 5);
        cluster_restart(c, 5, DISK_KEY_ONLY);
        expect_replicated(c, "a reset", 1);
    }
}

Test(large_records, full_quota_refuses_only_growth)
{
    struct cluster *c = scene_of(2, 1);
    size_t *held = &cluster_core(c, 0)->registry->large_current_bytes;

    cr_assert_eq(cluster_register_as(c, 1, sized(0, LARGE + 1)), RESULT_INVALID);
    cr_assert_eq(cluster_register_as(c, 1, sized(0, LARGE - 1)), RESULT_OK);
    cr_assert(scene_settles(c, 5000));
    *held += LARGE_RECORDS_MAX_BYTES - LARGE;
    cr_assert_eq(cluster_register_as(c, 0, sized(1, SMALL + 1)), RESULT_QUOTA_LARGE);
    cr_assert_eq(cluster_register_as(c, 0, sized(1, SMALL)), RESULT_OK);
    cr_assert_eq(cluster_register_as(c, 0, sized(0, LARGE)), RESULT_QUOTA_LARGE);
    cr_assert_eq(cluster_register_as(c, 0, sized(0, LARGE - 2)), RESULT_OK);
    cr_assert_eq(cluster_deregister(c, 0, "p0"), RESULT_OK);
    cluster_run_for(c, 10000);
    cr_assert_eq(cluster_register_as(c, 0, sized(1, LARGE)), RESULT_OK);
}

Test(large_records, adopted_peer_counts_once)
{
    struct cluster *c = scene_of(3, 1);
    struct registry *registry = cluster_core(c, 0)->registry;

    registry->large_current_bytes += LARGE_RECORDS_MAX_BYTES - 5 * LARGE / 2; /* room for two */
    cr_assert_eq(cluster_register_as(c, 1, sized(0, LARGE)), RESULT_OK);
    cr_assert(scene_settles(c, 5000));
    cluster_crash(c, 1);
    cluster_run_for(c, 20000);
    cr_assert_eq(cluster_heartbeat(c, 0, "p0"), RESULT_OK);
    cr_assert_gt(registry->large_bytes, (size_t)2 * LARGE);
    cr_assert_eq(cluster_register_as(c, 0, sized(1, LARGE)), RESULT_OK);
    cr_assert_eq(cluster_register_as(c, 0, sized(2, LARGE)), RESULT_QUOTA_LARGE);
    cr_assert_eq(cluster_deregister(c, 0, "p0"), RESULT_OK);
    registry->large_bytes += LARGE_COPIES_MAX_BYTES;
    cr_assert_eq(cluster_register_as(c, 0, sized(2, LARGE)), RESULT_QUOTA_LARGE);
    registry->large_bytes -= LARGE_COPIES_MAX_BYTES;
    cr_assert_eq(cluster_register_as(c, 0, sized(2, LARGE)), RESULT_OK);
}
