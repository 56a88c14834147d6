// SPDX-License-Identifier: Apache-2.0
/* test_spread.c - news spreads along a tree of members: it reaches every member once, lost packets
 * are resent, and dead relays are avoided */
#include <criterion/criterion.h>
#include <stdio.h>

#include "gossip/spread/spread.h"
#include "tests/gossip/stage.h"
#include "tests/scenario/scene.h"

static void end(void)
{
    cast_end();
    scene_end();
}

TestSuite(spread, .fini = end);

/* Returns a cluster without latency, whose start-up traffic has ended. */
static struct cluster *calm(size_t nodes)
{
    struct cluster *c = scene_boot(&(struct cluster_options){.nodes = nodes, .latency_ms = -1});
    cluster_run_for(c, 5000);
    return c;
}

Test(spread, a_record_reaches_everybody_at_once_and_once)
{
    struct cluster *c = calm(8);
    struct gossip_stats before = cluster_stats(c);
    cr_assert_eq(cluster_register(c, 3, "once"), RESULT_OK);
    cr_assert_leq(cluster_wait_everywhere(c, peer_visible("once"), 1), 1);
    cluster_run_for(c, 50);
    struct gossip_stats after = cluster_stats(c);
    cr_assert_eq(after.spread_payloads_in - before.spread_payloads_in, 7, "one for each other");
    cr_assert_eq(after.spread_resent, before.spread_resent);
}

Test(spread, a_lost_hop_is_resent)
{
    struct cluster *c = calm(2);
    cluster_isolate(c, 0);
    cr_assert_eq(cluster_register(c, 0, "late"), RESULT_OK);
    cluster_run_for(c, 2);
    cluster_heal(c);
    cr_assert_not(cluster_sees_peer(c, 1, "late"));
    cluster_run_for(c, 100);
    cr_assert(cluster_sees_peer(c, 1, "late"), "the hop was sent once more");
    cr_assert_geq(cluster_stats(c).spread_resent, 1);
}

/* In an overloaded network, resends must not add much traffic. */
Test(spread, resends_are_a_share_of_what_is_sent)
{
    struct cluster *c = calm(2);
    cluster_isolate(c, 0);
    struct gossip_stats before = cluster_status(c, 0).stats;
    for (int i = 0; i < 150; i++) {
        char peer[32];
        snprintf(peer, sizeof peer, "peer-%d", i);
        cr_assert_eq(cluster_register(c, 0, peer), RESULT_OK);
        cluster_run_for(c, BATCH_QUIET_MS + 1); /* so that the next batch is sent immediately */
    }
    cluster_run_for(c, 1000);
    struct gossip_stats after = cluster_status(c, 0).stats;
    uint64_t sent = after.spread_sent - before.spread_sent;
    uint64_t again = after.spread_resent - before.spread_resent;
    cr_assert_geq(sent, 150U);
    cr_assert_gt(again, sent);
    cr_assert_leq(again, RESENDS_PER_HOP * sent + RESENDS_SAVED_MAX);
    cr_assert_gt(after.drops[DROP_LIMIT], before.drops[DROP_LIMIT]);
}

/* A node that refutes a suspicion may have a bad link, so its ALIVE is resent more often than other
 * news. */
Test(spread, ones_own_life_is_told_thirty_times)
{
    struct cluster *c = calm(2);
    cluster_isolate(c, 0);
    uint64_t before = cluster_stats(c).spread_resent;
    own_refute(cluster_core(c, 0), 0);
    effects_run(cluster_core(c, 0));
    cluster_drain(c, 0);
    cluster_run_for(c, 800);
    cr_assert_eq(cluster_stats(c).spread_resent - before, 29);
}

/* A node has just died, and nobody has noticed yet. So the broadcast tree may still use it as a
 * relay. */
Test(spread, a_dead_relay_does_not_keep_its_arc_from_the_news)
{
    struct cluster *c = calm(8);
    cluster_isolate(c, 5);
    for (int i = 0; i < 20; i++) {
        char peer[32];
        snprintf(peer, sizeof peer, "peer-%d", i);
        cr_assert_eq(cluster_register(c, 0, peer), RESULT_OK);
        cluster_run_for(c, 80);
        for (size_t k = 0; k < 8; k++)
            cr_assert(k == 5 || cluster_sees_peer(c, k, peer), "%s at n%zu", peer, k);
    }
}

/* The network is split in half. Each half accuses the members of the other, which cannot receive
 * these accusations. So they must not be resent often. */
Test(spread, a_cluster_in_halves_hardly_repeats_what_the_other_half_cannot_hear)
{
    struct cluster *c = calm(48);
    struct gossip_stats before = cluster_stats(c);
    cluster_cut(c, NODES_RANGE(0, 24), NODES_RANGE(24, 48));
    cluster_run_for(c, 10000);
    struct gossip_stats after = cluster_stats(c);
    uint64_t sent = after.spread_sent - before.spread_sent;
    uint64_t again = after.spread_resent - before.spread_resent;
    cr_assert_eq(cluster_sees_member(c, 0, 47), MEMBER_DEAD);
    cr_assert_leq(again, sent);
}

Test(spread, anti_entropy_repairs_what_the_tree_lost)
{
    struct cluster *c = calm(3);
    cluster_isolate(c, 0);
    cr_assert_eq(cluster_register(c, 0, "hidden"), RESULT_OK);
    cluster_run_for(c, 1500); /* time for every hop to use up its attempts */
    cluster_heal(c);
    cr_assert_not(cluster_sees_peer(c, 1, "hidden"));
    cr_assert_leq(cluster_wait_everywhere(c, peer_visible("hidden"), 3000), 3000);
}

/* A node may be asked more than once to pass news on to the same part of the ring: by a resend,
 * through another relay, or in a loop. It must do so only once. */
Test(spread, an_arc_that_comes_twice_is_served_once)
{
    struct cast *stage = stage_new(true);
    uint8_t bytes[STATEMENT_MAX_BYTES];
    struct wire_writer list = {bytes, 0, sizeof bytes, false};
    wire_put_bin(&list, blob_span(cast_member(stage, 1)->life->statement));
    struct wire_message news = {.type = WIRE_SPREAD_NEWS,
                                .spread = {.token = 1,
                                           .arc_low = stage->actors[0].tag,
                                           .arc_high = stage->actors[0].tag - 1,
                                           .statements = wire_list_of(&list, 1)}};
    cast_forget(stage);
    cr_assert_eq(cast_say(stage, 0, &news), DROP_NONE);
    size_t served = cast_count(stage, WIRE_SPREAD_NEWS);
    cr_assert_gt(served, 0U);
    news.spread.token = 2;
    cr_assert_eq(cast_say(stage, 0, &news), DROP_NONE);
    cr_assert_eq(cast_count(stage, WIRE_SPREAD_NEWS), served);
    cr_assert_eq(cast_count(stage, WIRE_HOP_ACKS), 2U, "but acknowledged each time");
}

/* Makes actor 1 send a copy of the batch (v0, v1] of actor 0's log, to be spread to the whole ring.
 * `flip` damages the first signature in it. */
static void spread_copy(struct cast *stage, uint64_t v0, uint64_t v1, uint64_t token, uint8_t flip)
{
    struct stage_list list;
    struct wire_message message = {.type = WIRE_SPREAD_BATCH,
                                   .spread = {.token = token, .arc_low = 1, .arc_high = 1}};
    stage_list_records(stage, &list, 0, v0, v1);
    list.bytes[STATEMENT_SIGNATURE_BYTES / 2] ^= flip;
    message.spread.batch = stage_batch(stage, 0, v0, v1, v1, &list);
    cr_assert_eq(cast_say(stage, 1, &message), DROP_NONE);
}

Test(spread, an_unsigned_batch_is_not_relayed)
{
    struct cast *stage = stage_new(true);
    stage_fill(stage, 0, 0, 1);
    cast_forget(stage);
    spread_copy(stage, 0, 1, 7, 1);
    cr_assert_eq(cast_count(stage, WIRE_SPREAD_BATCH), 0, "its bytes are not those that are here");
    uint64_t verified = stage->core->stats.signatures_verified;
    spread_copy(stage, 0, 1, 8, 0);
    cr_assert_gt(cast_count(stage, WIRE_SPREAD_BATCH), 0, "this arc was not served yet");
    cr_assert_eq(stage->core->stats.signatures_verified, verified, "and these are");
}

Test(spread, a_batch_that_waits_for_its_turn_is_verified_once)
{
    struct cast *stage = stage_new(true);
    uint64_t before = stage->core->stats.signatures_verified;
    cast_forget(stage);
    spread_copy(stage, 1, 3, 7, 0);
    cr_assert_eq(stage->core->stats.signatures_verified, before + 2);
    cr_assert_gt(cast_count(stage, WIRE_SPREAD_BATCH), 0U, "early, and passed on");
    spread_copy(stage, 0, 1, 8, 0);
    cr_assert_eq(stage_log(stage, 0)->applied, 3);
    cr_assert_eq(stage->core->stats.signatures_verified, before + 3);
}

/* The sender used the shortest encodings to fit these statements into one packet. The core's own
 * packet would be too large, so it must not pass them on. */
Test(spread, what_does_not_fit_the_next_packet_is_not_passed_on)
{
    struct cast *stage = stage_new(true);
    struct stage_list list;
    stage_list_begin(&list);
    stage_list_add(&list, cast_longer(stage, 0, cast_alive(stage, 0, STAGE_EPOCH, 2), 1000));
    stage_list_add(&list, cast_longer(stage, 1, cast_left(stage, 1, STAGE_EPOCH, 1), 115));
    struct wire_message message = {
        .type = WIRE_SPREAD_NEWS,
        .spread = {.token = 1,
                   .arc_low = 1,
                   .arc_high = 1,
                   .statements = wire_list_of(&list.writer, list.count)}};
    cr_assert_eq(cast_say(stage, 0, &message), DROP_NONE);
    cr_assert_eq(cast_state(stage, 1), MEMBER_LEFT, "it is true all the same");
    cr_assert_eq(cast_count(stage, WIRE_SPREAD_NEWS), 0);
    cr_assert_gt(stage->core->stats.drops[DROP_LIMIT], 0);
}

/* --- Members that are catching up --- */

/* Leaves out version 1 of actor 0's log, and fills the buffer with the following ones. Returns the
 * last version that was sent. */
static uint64_t fill_reorder_buffer(struct cast *stage)
{
    for (uint64_t v0 = 1; v0 <= REORDER_BATCHES_MAX; v0++)
        spread_copy(stage, v0, v0 + 1, v0, 0);
    cast_forget(stage);
    return REORDER_BATCHES_MAX + 1;
}

Test(spread, batch_without_room_is_not_acknowledged)
{
    struct cast *stage = stage_new(true);
    uint64_t last = fill_reorder_buffer(stage);
    spread_copy(stage, last, last + 1, last, 0);
    cr_assert_eq(cast_count(stage, WIRE_HOP_ACKS), 0);
}

Test(spread, batch_without_room_is_acknowledged_during_a_bulk_pull)
{
    struct cast *stage = stage_new(true);
    stage_announce(stage, 0, 0, 10000);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    uint64_t last = fill_reorder_buffer(stage);
    spread_copy(stage, last, last + 1, last, 1);
    cr_assert_eq(cast_count(stage, WIRE_SPREAD_BATCH), 0, "a forged batch is still not forwarded");
    spread_copy(stage, last, last + 1, last, 0);
    cr_assert_eq(cast_count(stage, WIRE_HOP_ACKS), 1);
}

Test(spread, starting_node_does_not_verify_a_batch_that_it_neither_keeps_nor_forwards)
{
    struct cast *stage = stage_new(false);
    uint64_t last = fill_reorder_buffer(stage), tag = stage->core->tag;
    uint64_t verified = stage->core->stats.signatures_verified;
    struct stage_list list;
    struct wire_message message = {.type = WIRE_SPREAD_BATCH,
                                   .spread = {.token = last, .arc_low = tag, .arc_high = tag + 1}};
    stage_list_records(stage, &list, 0, last, last + 1);
    message.spread.batch = stage_batch(stage, 0, last, last + 1, last + 1, &list);
    cr_assert_eq(cast_say(stage, 1, &message), DROP_NONE);
    cr_assert_eq(cast_count(stage, WIRE_HOP_ACKS), 1);
    cr_assert_eq(stage->core->stats.signatures_verified, verified);
    cr_assert_eq(log_target(stage_log(stage, 0)), last + 1, "the pull must fetch it");
}

static struct cast *one_member(void)
{
    struct cast *cast = cast_new(NULL, 1, 1);
    link_of(cast->core, cast_member(cast, 0))->is_verified = true;
    cast_answer_all(cast, true);
    return cast;
}

static void spread_own_batch(struct cast *cast, uint64_t v0)
{
    struct stage_list list;
    stage_list_records(cast, &list, 0, v0, v0 + 1);
    struct wire_batch batch = stage_batch(cast, 0, v0, v0 + 1, v0 + 1, &list);
    batch.home = cast->core->tag;
    spread_batch(cast->core, &batch);
    cast_drain(cast);
}

/* Returns true if flow control stops the core's batches while the member acknowledges none. */
static bool is_paced(struct cast *cast)
{
    for (int i = 0; i < FLOW_BATCHES_MAX && spread_has_room(cast->core); i++)
        spread_own_batch(cast, cast->core->stats.batches_made);
    return !spread_has_room(cast->core);
}

Test(spread, member_that_reissues_its_leases_does_not_pace_writes)
{
    struct cast *cast = one_member();
    cast_member(cast, 0)->life->whole_at = WHOLE_LATER;
    cr_assert_not(is_paced(cast));
    cast_member(cast, 0)->life->whole_at = 1;
    cr_assert(is_paced(cast));
}

Test(spread, member_that_declines_a_confirmation_does_not_pace_writes_for_a_second)
{
    struct cast *cast = one_member();
    cast_say(cast, 0, &(struct wire_message){.type = WIRE_CONFIRMED, .confirmed.request = 1});
    cr_assert_not(is_paced(cast));
    cast_run(cast, CATCHING_UP_MS);
    cr_assert(is_paced(cast));
}

static bool is_paced_after_pull(uint64_t window_bytes)
{
    struct cast *cast = one_member();
    cast_run(cast, 2000); /* only a member that has answered a probe gets a bulk pull served */
    stage_fill(cast, 0, 0, 1);
    cast_say(cast, 0,
             &(struct wire_message){.type = WIRE_PULL,
                                    .pull = {.request = 1,
                                             .home = cast->actors[0].tag,
                                             .epoch = STAGE_EPOCH,
                                             .window_bytes = window_bytes}});
    cr_assert_eq(cast_count(cast, WIRE_RANGE), 1);
    return is_paced(cast);
}

Test(spread, member_in_a_bulk_pull_does_not_pace_writes)
{
    cr_assert(is_paced_after_pull(SMALL_WINDOW_BYTES));
    cr_assert_not(is_paced_after_pull(BULK_WINDOW_BYTES));
}

Test(spread, lost_batch_is_resent_in_time_after_an_overload)
{
    struct cast *cast = one_member();
    link_of(cast->core, cast_member(cast, 0))->rtt_us = 2000000;
    spread_own_batch(cast, 0);
    cast_run(cast, HOP_TIMEOUT_MAX_MS + 1);
    cr_assert_geq(cast_count(cast, WIRE_SPREAD_BATCH), 2);
}
