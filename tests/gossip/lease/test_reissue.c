// SPDX-License-Identifier: Apache-2.0
/* test_reissue.c - which leases a home node restores after a restart */
#include <criterion/criterion.h>
#include <stdio.h>

#include "crypto/sign.h"
#include "tests/gossip/lone.h"
#include "tests/scenario/scene.h"

static void end(void)
{
    cast_end();
    scene_end();
}

TestSuite(reissue, .fini = end);

/* Makes a record that the core signed before its restart. */
static struct blob *earlier_record(const char *peer_id, uint32_t ttl_s, uint64_t epoch,
                                   uint64_t seq)
{
    struct gossip_config config;
    struct sign_scope scope;
    cast_config(&config);
    sign_scope_of(config.cluster, &scope);
    struct record record = {
        .home = node_tag(&config.identity.public),
        .epoch = epoch,
        .version = 77,
        .peer = lone_registration(peer_id, ttl_s).peer,
        .seq = seq,
        .registered_at_ms = seq,
    };
    struct blob *blob = statement_of_record(&record, &config.identity, &scope);
    cr_assert_not_null(blob);
    return blob;
}

static bool restore(struct cast *lone, struct blob *record, uint64_t heartbeat_wall_ms)
{
    bool is_taken = gossip_restore_lease(lone->core, record, heartbeat_wall_ms);
    blob_release(record);
    return is_taken;
}

/* Returns a restarted core with one lease, whose last heartbeat was `age_ms` before the restart. */
static struct cast *restarted(uint32_t ttl_s, uint64_t age_ms)
{
    struct cast *lone = cast_make(NULL);
    cr_assert(
        restore(lone, earlier_record("a", ttl_s, CAST_EPOCH - 1, 123456), CAST_WALL_MS - age_ms));
    return lone;
}

static void sync_first(struct cast *lone)
{
    for (int i = 0; i < 1000 && !lone->core->sync->is_first_done; i++)
        lone_run_for(lone, 1);
    cr_assert(lone->core->sync->is_first_done);
}

Test(reissue, keeps_the_seq_under_the_new_epoch)
{
    struct cast *lone = restarted(60, 1000);
    cr_assert_not(cast_sees(lone, "a"), "not before the first sync");
    sync_first(lone);
    struct record record = lone_record(lone, "a");
    cr_assert_eq(record.seq, 123456U);
    cr_assert_eq(record.epoch, (uint64_t)CAST_EPOCH);
    cr_assert_eq(record.version, 1U);
    cr_assert_eq(record.registered_at_ms, 123456U);
}

Test(reissue, runs_for_what_is_left_of_the_ttl)
{
    struct cast *lone = restarted(60, 10000);
    sync_first(lone);
    uint64_t since_ms = lone->now.wall_ms - CAST_WALL_MS;
    lone_run_for(lone, 50000 - since_ms - 1);
    cr_assert(cast_sees(lone, "a"));
    lone_run_for(lone, 1 + since_ms);
    cr_assert_not(cast_sees(lone, "a"));
}

Test(reissue, amnesty_is_a_third_of_the_ttl)
{
    struct cast *lone = restarted(600, 590000);
    sync_first(lone);
    lone_run_for(lone, 199998);
    cr_assert(cast_sees(lone, "a"));
    lone_run_for(lone, 2);
    cr_assert_not(cast_sees(lone, "a"));
}

/* Restored leases get some extra time. If that counted as a heartbeat, a node that keeps restarting
 * would list dead peers forever. */
Test(reissue, amnesty_does_not_count_as_a_heartbeat)
{
    struct cast *lone = restarted(600, 590000);
    sync_first(lone);
    cr_assert_eq(lease_at(lone->core, 0)->heartbeat_ms, CAST_MONO_MS - 590000);
}

/* The last heartbeat came before the record's epoch, so an earlier restart has signed it. */
Test(reissue, amnesty_is_given_once)
{
    struct gossip_config config;
    cast_config(&config);
    config.epoch = CAST_WALL_MS / 1000;
    struct cast *lone = cast_make(&config);
    cr_assert(restore(lone, earlier_record("a", 600, config.epoch - 5, 5), CAST_WALL_MS - 590000));
    sync_first(lone);
    lone_run_for(lone, CAST_WALL_MS + 9999 - lone->now.wall_ms);
    cr_assert(cast_sees(lone, "a"));
    lone_run_for(lone, 2);
    cr_assert_not(cast_sees(lone, "a"));
}

/* A client may have renewed its lease until a TTL and the unsynced time after the saved heartbeat.
 */
Test(reissue, power_cut_ends_no_lease_early)
{
    static const uint64_t ages_s[] = {10, 59, 61, 90, 120, 150}, left_s[] = {60, 60, 60, 60, 30, 0};
    struct gossip_config config;
    cast_config(&config);
    config.unsynced_ms = 30000;
    config.running_wall_ms = CAST_WALL_MS;
    for (size_t i = 0; i < sizeof ages_s / sizeof *ages_s; i++) {
        struct cast *lone = cast_make(&config);
        cr_assert(restore(lone, earlier_record("a", 60, CAST_EPOCH - 1, 5),
                          CAST_WALL_MS - ages_s[i] * 1000));
        sync_first(lone);
        if (left_s[i] > 0) {
            lone_run_for(lone, CAST_WALL_MS + left_s[i] * 1000 - 1 - lone->now.wall_ms);
            cr_assert(cast_sees(lone, "a"), "case %zu", i);
            lone_run_for(lone, 2);
        }
        cr_assert_not(cast_sees(lone, "a"), "case %zu", i);
    }
}

/* The clock is often corrected just after a machine has started. That must not end any lease. */
Test(reissue, wall_clock_that_is_set_before_the_first_sync_changes_nothing)
{
    struct cast *lone = restarted(60, 10000);
    lone->now.wall_ms += 3600 * 1000;
    sync_first(lone);
    cr_assert(cast_sees(lone, "a"));
}

Test(reissue, what_ran_out_meanwhile_stays_out)
{
    struct cast *lone = restarted(60, 60000);
    sync_first(lone);
    cr_assert_not(cast_sees(lone, "a"));
    cr_assert_eq(lone_heartbeat(lone, "a", NULL).result, RESULT_UNKNOWN_PEER);
}

Test(reissue, takes_only_records_of_its_own_earlier_lives)
{
    struct cast *lone = cast_make(NULL);
    cr_assert_not(restore(lone, earlier_record("a", 60, CAST_EPOCH, 5), CAST_WALL_MS));
    struct blob *forged = earlier_record("a", 60, CAST_EPOCH - 1, 5);
    forged->bytes[forged->len - 3] ^= 1;
    cr_assert_not(restore(lone, forged, CAST_WALL_MS));
    sync_first(lone);
    cr_assert_not(cast_sees(lone, "a"));
}

/* Verifying a signature takes 40 microseconds, and a full home node has 200,000 leases. So only one
 * signature is checked for each earlier epoch. */
Test(reissue, one_signature_stands_for_a_whole_life)
{
    struct cast *lone = cast_make(NULL);
    uint64_t before = lone->core->stats.signatures_verified;
    char id[32];
    for (int i = 0; i < 100; i++) {
        snprintf(id, sizeof id, "peer-%d", i);
        cr_assert(restore(lone, earlier_record(id, 60, CAST_EPOCH - 1 - (unsigned)i % 2, 5),
                          CAST_WALL_MS));
    }
    cr_assert_eq(lone->core->stats.signatures_verified - before, 2U, "of two lives");
}

Test(reissue, of_two_snapshots_of_a_peer_the_later_act_counts)
{
    struct cast *lone = cast_make(NULL);
    for (uint64_t seq = 5; seq >= 4; seq--) {
        cr_assert(restore(lone, earlier_record("a", 60, CAST_EPOCH - 1, seq), CAST_WALL_MS));
    }
    sync_first(lone);
    cr_assert_eq(lone_record(lone, "a").seq, 5U);
    cr_assert_eq(lone->core->registry->own->applied, 1U);
}

static size_t visible(const struct cast *lone)
{
    return lone->core->registry->visible_count;
}

static struct cast *restarted_with(int peers)
{
    struct cast *lone = cast_make(NULL);
    char id[32];
    for (int i = 0; i < peers; i++) {
        snprintf(id, sizeof id, "peer-%d", i);
        cr_assert(restore(lone, earlier_record(id, 60, CAST_EPOCH - 1, 5), CAST_WALL_MS));
    }
    return lone;
}

/* Signing 1,000 records takes about 30 ms. If a large home node signed all of its records in one
 * step, it would not answer probes for seconds. */
Test(reissue, goes_in_steps_and_a_heartbeat_jumps_the_queue)
{
    struct cast *lone = restarted_with(1000);
    sync_first(lone);
    cr_assert_lt(visible(lone), 200U);
    cr_assert_not(cast_sees(lone, "peer-0"));
    cr_assert_eq(lone_heartbeat(lone, "peer-0", NULL).result, RESULT_OK);
    cr_assert_eq(lone_register_id(lone, "new", 60).result, RESULT_OK);
    lone_run_for(lone, 200);
    cr_assert_eq(visible(lone), 1001U);
    cr_assert_eq(lone->core->registry->own->live_count, 1001U);
    cr_assert_eq(lone->core->registry->own->applied, 1001U, "each once");
}

/* Restored leases wait in a queue to be signed again. A heartbeat takes its lease out of the queue
 * early, and another lease fills the gap. None of them may be skipped. */
Test(reissue, whoever_waits_is_found_whatever_order_heartbeats_come_in)
{
    struct cast *lone = restarted_with(300);
    char id[32];
    sync_first(lone);
    for (int i = 0; i < 300; i++) {
        snprintf(id, sizeof id, "peer-%d", i * 7 % 300);
        cr_assert_eq(lone_heartbeat(lone, id, NULL).result, RESULT_OK, "%s", id);
    }
    cr_assert_eq(visible(lone), 300U);
    cr_assert_eq(lone->core->registry->own->applied, 300U, "each once");
}

static bool is_converged(struct gossip *core)
{
    struct gossip_status status;
    gossip_status_now(core, &status);
    return status.converged;
}

Test(reissue, lone_home_has_converged_when_all_are_taken_over)
{
    struct cast *lone = restarted_with(500);
    sync_first(lone);
    for (int i = 0; i < 1000 && !is_converged(lone->core); i++)
        lone_run_for(lone, 1);
    cr_assert(is_converged(lone->core));
    cr_assert_eq(visible(lone), 500U);
}

/* --- Restarts in a cluster --- */

static void wait_dead(struct cluster *cluster, size_t node)
{
    cr_assert_leq(cluster_wait_everywhere(cluster, member_is(node, MEMBER_DEAD), 20000), 20000U);
}

static struct gossip_peer_info peer_at(struct cluster *cluster, size_t node, const char *peer_id)
{
    struct gossip_peer_info info;
    cr_assert(gossip_peer_find(cluster_core(cluster, node), span_of_text(peer_id), &info));
    return info;
}

static uint64_t seq_at(struct cluster *cluster, size_t node, const char *peer_id)
{
    return statement_order_of(blob_span(peer_at(cluster, node, peer_id).record)).seq;
}

Test(reissue, restarted_home_keeps_its_peers_without_a_blink)
{
    struct cluster *cluster = scene_with_peer(3);
    uint64_t seq = seq_at(cluster, 0, "a");
    cluster_crash(cluster, 1);
    cluster_run_for(cluster, 1000);
    cluster_restart(cluster, 1, DISK_LATEST);
    cluster_run_for(cluster, 5000);
    cr_assert(scene_settles(cluster, 30000));
    cr_assert_eq(cluster_peer_ups(cluster, 0, "a"), 1U);
    cr_assert_eq(cluster_peer_downs(cluster, 0, "a"), 0U);
    cr_assert_eq(cluster_peer_home(cluster, 0, "a"), 1U);
    cr_assert_eq(seq_at(cluster, 0, "a"), seq, "a re-issue is no act of the client's");
    cr_assert_eq(cluster_heartbeat(cluster, 2, "a"), RESULT_OK);
    cr_assert_eq(cluster_status(cluster, 2).stats.adoptions, 0U);
    cr_assert_eq(cluster_status(cluster, 1).stats.adoptions, 0U);
}

/* The deadline passes during each downtime, while the other nodes list the peer as an orphan. */
Test(reissue, second_restart_does_not_extend_a_lease_that_ends_during_it)
{
    struct cluster *cluster = scene_of(3, 1);
    cr_assert_eq(cluster_register_ttl(cluster, 1, "a", 60), RESULT_OK);
    for (int restart = 0; restart < 2; restart++) {
        cluster_run_for(cluster, restart == 0 ? 55000 : 45000);
        cr_assert(cluster_sees_peer(cluster, 0, "a"), "before restart %d", restart);
        cluster_crash(cluster, 1);
        cluster_run_for(cluster, restart == 0 ? 8000 : 20000);
        cluster_restart(cluster, 1, DISK_LATEST);
    }
    cluster_run_for(cluster, 10000);
    for (size_t node = 0; node < 3; node++)
        cr_assert_not(cluster_sees_peer(cluster, node, "a"), "node %zu", node);
}

static void register_many(struct cluster *cluster, size_t node, int count)
{
    char id[32];
    for (int i = 0; i < count; i++) {
        snprintf(id, sizeof id, "peer-%zu-%d", node, i);
        cr_assert_eq(cluster_register(cluster, node, id), RESULT_OK);
    }
}

/* After a power cut, no node has the other nodes' peers, and each home node needs several steps to
 * reissue its own. Until then, the cluster must not count as converged. */
Test(reissue, restarted_cluster_is_not_converged_before_all_peers_are_back)
{
    struct cluster *cluster = scene_of(3, 1);
    for (size_t node = 0; node < 3; node++)
        register_many(cluster, node, 300);
    cr_assert(scene_settles(cluster, 30000));
    cluster_crash_all(cluster);
    for (size_t node = 0; node < 3; node++)
        cluster_restart(cluster, node, DISK_LATEST);
    for (int ms = 0; ms < 10000; ms++) {
        cluster_run_for(cluster, 1);
        for (size_t node = 0; node < 3; node++)
            cr_assert(!is_converged(cluster_core(cluster, node)) ||
                          cluster_peers_visible(cluster, node) == 900,
                      "node %zu after %d ms", node, ms);
    }
    cr_assert(cluster_holds_everywhere(cluster, converged()));
}

/* While a restarted home node signs its records again, the other nodes still have the old ones. So
 * they must stay converged, and list all peers the whole time. */
Test(reissue, restart_of_one_home_leaves_the_others_converged)
{
    struct cluster *cluster = scene_of(3, 1);
    register_many(cluster, 1, 300);
    cr_assert(scene_settles(cluster, 30000));
    cluster_run_for(cluster, 2000);
    cluster_crash(cluster, 1);
    cluster_run_for(cluster, 500);
    cluster_restart(cluster, 1, DISK_LATEST);
    for (int ms = 0; ms < 5000; ms++) {
        cluster_run_for(cluster, 1);
        cr_assert(is_converged(cluster_core(cluster, 0)), "after %d ms", ms);
        cr_assert_eq(cluster_peers_visible(cluster, 0), 300U);
    }
    cr_assert(cluster_holds_everywhere(cluster, converged()));
}

/* While a home node was down, another node adopted its peer. That node's record has a higher seq,
 * so the returning home must not take the peer back. */
Test(reissue, returning_home_against_an_adopter)
{
    struct cluster *cluster = scene_with_peer(3);
    cluster_crash(cluster, 1);
    wait_dead(cluster, 1);
    cr_assert_eq(cluster_heartbeat(cluster, 0, "a"), RESULT_OK);
    cr_assert_leq(cluster_wait_at(cluster, 2, peer_home("a", 0), 1000), 1000U);
    cluster_restart(cluster, 1, DISK_LATEST);
    cluster_run_for(cluster, 20000);
    cr_assert(scene_settles(cluster, 30000));
    for (size_t node = 0; node < 3; node++)
        cr_assert_eq(cluster_peer_home(cluster, node, "a"), 0U);
    cr_assert_eq(cluster_peer_downs(cluster, 2, "a"), 0U);
    cr_assert_eq(cluster_core(cluster, 1)->leases->count, 1U, "only as a standby");
    cr_assert_eq(cluster_heartbeat(cluster, 1, "a"), RESULT_OK);
    cr_assert_eq(cluster_peer_home(cluster, 1, "a"), 0U, "forwarded, not taken back");
}

Test(reissue, returning_home_does_not_reissue_what_was_deleted)
{
    struct cluster *cluster = scene_with_peer(3);
    cluster_crash(cluster, 1);
    wait_dead(cluster, 1);
    cr_assert_eq(cluster_deregister(cluster, 0, "a"), RESULT_OK);
    cr_assert_leq(cluster_wait_everywhere(cluster, peer_hidden("a"), 1000), 1000U);
    cluster_restart(cluster, 1, DISK_LATEST);
    cluster_run_for(cluster, 20000);
    cr_assert(scene_settles(cluster, 30000));
    for (size_t node = 0; node < 3; node++)
        cr_assert_not(cluster_sees_peer(cluster, node, "a"));
    cr_assert_eq(cluster_core(cluster, 1)->registry->own->applied, 0U, "nothing was re-issued");
    cr_assert_eq(cluster_heartbeat(cluster, 1, "a"), RESULT_UNKNOWN_PEER);
}

/* The home node restarts from a snapshot older than the deletion, but the other nodes remember the
 * deletion. */
Test(reissue, old_snapshot_does_not_bring_back_the_deregistered)
{
    struct cluster *cluster = scene_of(3, 1);
    cluster_register(cluster, 1, "a");
    cluster_copy_disk(cluster, 1);
    cr_assert_eq(cluster_deregister(cluster, 1, "a"), RESULT_OK);
    cluster_crash(cluster, 1); /* the other nodes have already received the deletion */
    cluster_run_for(cluster, 1000);
    cluster_restart(cluster, 1, DISK_OLD);
    cluster_run_for(cluster, 10000);
    cr_assert(scene_settles(cluster, 30000));
    for (size_t node = 0; node < 3; node++)
        cr_assert_not(cluster_sees_peer(cluster, node, "a"));
}

/* The home node restarts alone from an old snapshot, so no other node can report the deletion to
 * it, and it lists the deleted peer again. When it rejoins, the others no longer compare the log of
 * its previous epoch, but the peer must still disappear. */
Test(reissue, what_was_deregistered_ends_when_a_lone_home_meets_the_others)
{
    struct cluster *cluster = scene_of(3, 1);
    cluster_register(cluster, 1, "a");
    cluster_register(cluster, 1, "b");
    cr_assert(scene_settles(cluster, 30000));
    cluster_copy_disk(cluster, 1);
    cr_assert_eq(cluster_deregister(cluster, 1, "a"), RESULT_OK);
    cluster_run_for(cluster, 100);
    cluster_crash(cluster, 1);
    cluster_isolate(cluster, 1);
    cluster_restart(cluster, 1, DISK_OLD);
    cluster_run_for(cluster, ORPHAN_GRACE_MS + 10000);
    cr_assert(cluster_sees_peer(cluster, 1, "a"), "it cannot know");
    cluster_heal(cluster);
    cr_assert(scene_settles(cluster, 30000));
    for (size_t node = 0; node < 3; node++) {
        cr_assert_not(cluster_sees_peer(cluster, node, "a"));
        cr_assert(cluster_sees_peer(cluster, node, "b"));
    }
    cr_assert_eq(cluster_peer_ups(cluster, 0, "a"), 1U, "nor was it listed for a moment");
}

/* The restarted home node has lost its snapshot. When a heartbeat arrives, it finds the peer in the
 * log of its previous epoch, which the other nodes still have. */
Test(reissue, home_without_its_snapshot_restores_from_its_own_old_log)
{
    struct cluster *cluster = scene_with_peer(3);
    uint64_t seq = seq_at(cluster, 0, "a");
    cluster_crash(cluster, 1);
    cluster_run_for(cluster, 1000);
    cluster_restart(cluster, 1, DISK_KEY_ONLY);
    cr_assert_leq(cluster_wait_everywhere(cluster, all_alive(), 20000), 20000U);
    cr_assert_eq(cluster_heartbeat(cluster, 2, "a"), RESULT_OK);
    cr_assert(scene_settles(cluster, 30000));
    for (size_t node = 0; node < 3; node++)
        cr_assert_eq(cluster_peer_home(cluster, node, "a"), 1U);
    cr_assert_eq(seq_at(cluster, 0, "a"), seq);
    cr_assert_eq(cluster_core(cluster, 1)->leases->count, 1U);
    cr_assert_eq(cluster_peer_downs(cluster, 0, "a"), 0U);
}

/* A restarted home node announces its renewed records in one message, and the other nodes pull
 * them. Pushing each record would flood the cluster at every restart. */
Test(reissue, bulk_is_pulled_and_not_pushed)
{
    struct cluster *cluster = scene_of(3, 1);
    register_many(cluster, 1, 60);
    cr_assert(scene_settles(cluster, 30000));
    cluster_crash(cluster, 1);
    cluster_run_for(cluster, 1000);
    cluster_restart(cluster, 1, DISK_LATEST);
    cr_assert_leq(cluster_wait_at(cluster, 1, peer_visible("peer-1-7"), 10000), 10000U);
    while (peer_at(cluster, 1, "peer-1-7").epoch != cluster_epoch(cluster, 1))
        cluster_run_for(cluster, 1);
    cluster_run_for(cluster, 10); /* a pushed record would arrive within 2 ms */
    cr_assert_neq(peer_at(cluster, 0, "peer-1-7").epoch, cluster_epoch(cluster, 1));
    cluster_run_for(cluster, 10000);
    cr_assert(scene_settles(cluster, 30000));
    cr_assert_eq(peer_at(cluster, 0, "peer-1-7").epoch, cluster_epoch(cluster, 1));
    cr_assert_eq(cluster_peers_visible(cluster, 0), 60U);
}

Test(reissue, lease_that_still_waits_is_listed_once)
{
    struct cast *lone = restarted(60, 1000);
    cr_assert(gossip_lease_at(lone->core, 0) != NULL && gossip_lease_at(lone->core, 1) == NULL);
    sync_first(lone);
    cr_assert(gossip_lease_at(lone->core, 0) != NULL && gossip_lease_at(lone->core, 1) == NULL);
}

/* The node restarted alone with a wrong clock. When it rejoins, the cluster remembers a higher
 * epoch, so the node raises its own. Leases made in the meantime must continue in the new log. */
Test(reissue, leases_outlive_a_raised_epoch)
{
    struct cluster *cluster = scene_of(3, 1);
    cluster_run_for(cluster, 2000);
    uint64_t remembered = cluster_epoch(cluster, 1);
    cluster_crash(cluster, 1);
    wait_dead(cluster, 1);
    cluster_set_clock(cluster, 1, -86400 * 1000);
    cluster_isolate(cluster, 1);
    cluster_restart(cluster, 1, DISK_KEY_ONLY);
    cluster_run_for(cluster, 2 * JOIN_ALONE_MS);
    cr_assert_lt(cluster_core(cluster, 1)->epoch, remembered);
    cr_assert_eq(cluster_register(cluster, 1, "a"), RESULT_OK);
    cr_assert_eq(cluster_register(cluster, 1, "b"), RESULT_OK);
    cr_assert_eq(cluster_deregister(cluster, 1, "b"), RESULT_OK);
    cluster_heal(cluster);
    cr_assert_leq(cluster_wait_everywhere(cluster, peer_home("a", 1), 60000), 60000U);
    cr_assert_gt(cluster_core(cluster, 1)->epoch, remembered);
    cr_assert(scene_settles(cluster, 30000));
    cr_assert_eq(cluster_peer_downs(cluster, 1, "a"), 0U);
    cr_assert_eq(cluster_heartbeat(cluster, 0, "a"), RESULT_OK);
    cr_assert_eq(
        cluster_core(cluster, 0)->stats.adoptions + cluster_core(cluster, 1)->stats.adoptions, 0U);
    cr_assert_eq(cluster_core(cluster, 1)->leases->count, 1U);
    cr_assert_not(cluster_sees_peer(cluster, 2, "b"));
}

/* Another process with our key may make us raise our epoch twice. Our leases must follow each
 * time. */
Test(reissue, leases_follow_an_epoch_that_is_raised_twice)
{
    struct cast *cast = lone_new(NULL);
    lone_register_id(cast, "a", 300);
    own_raise_epoch(cast->core, cast->core->epoch + 1);
    own_raise_epoch(cast->core, cast->core->epoch + 1);
    cast_drain(cast);
    cr_assert(cast_sees(cast, "a"));
    cr_assert_eq(lone_record(cast, "a").epoch, cast->core->epoch);
}
