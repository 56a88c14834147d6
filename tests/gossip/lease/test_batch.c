// SPDX-License-Identifier: Apache-2.0
/* test_batch.c - when a home node sends its clients' operations to other nodes, and how many share
 * a batch */
#include <criterion/criterion.h>
#include <stdio.h>

#include "gossip/effects.h"
#include "gossip/membership/own.h"
#include "gossip/state.h"
#include "sim/cluster/cluster.h"
#include "tests/gossip/lone.h"

static struct cast *lone;

static void begin(void)
{
    lone = lone_new(NULL);
}

TestSuite(batch, .init = begin, .fini = cast_end);

static size_t pending(void)
{
    return lone->core->registry->own->applied - lone->core->leases->batch_from;
}

Test(batch, first_operation_after_quiet_leaves_at_once)
{
    lone_register_id(lone, "a", 60);
    cr_assert_eq(pending(), 0U);
    lone_run_for(lone, BATCH_QUIET_MS);
    lone_register_id(lone, "b", 60);
    cr_assert_eq(pending(), 0U);
}

static void ask(const char *peer_id)
{
    struct gossip_registration registration = lone_registration(peer_id, 60);
    gossip_register(lone->core, lone->now, ++lone->requests, &registration);
    cast_drain(lone);
}

/* Makes the cluster look busy: an earlier batch is still unacknowledged. */
static void use_half_of_window(void)
{
    struct flow *flow = &lone->core->spread->flow;
    for (flow_send(flow); !flow_is_half_used(flow);)
        flow_arrived(flow, flow_send(flow));
}

Test(batch, back_to_back_operations_wait_for_no_timer)
{
    char id[32];
    for (size_t i = 0; i < 20; i++) {
        snprintf(id, sizeof id, "peer-%zu", i);
        ask(id);
        cr_assert_eq(pending(), 0U);
        gossip_deregister(lone->core, lone->now, ++lone->requests, span_of_text(id), NULL);
        cast_drain(lone);
        cr_assert_eq(pending(), 0U);
        cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_REPLY), 2 * (i + 1));
    }
}

Test(batch, health_report_waits_for_no_timer)
{
    ask("a");
    struct gossip_command command = {.kind = GOSSIP_OBSERVE,
                                     .seen = {.peer_id = span_of_text("a"),
                                              .text = span_of_text("down"),
                                              .version = lone_record(lone, "a").version}};
    gossip_command(lone->core, lone->now, &(struct gossip_command *){&command}, 1);
    cr_assert_eq(lone->core->registry->own->applied, 2U);
    cr_assert_eq(pending(), 0U);
}

Test(batch, registrations_that_arrive_together_share_a_batch)
{
    struct gossip_registration both[] = {lone_registration("a", 60), lone_registration("b", 60)};
    struct gossip_command a = {.kind = GOSSIP_REGISTER, .request = 98, .registration = &both[0]};
    struct gossip_command b = {.kind = GOSSIP_REGISTER, .request = 99, .registration = &both[1]};
    ask("first");
    gossip_command(lone->core, lone->now, (struct gossip_command *[]){&a, &b}, 2);
    cr_assert_eq(pending(), 0U);
    cr_assert_eq(lone->core->stats.batches_made, 2U);
}

Test(batch, under_load_operations_leave_together_within_5_ms)
{
    char id[32];
    use_half_of_window();
    ask("first");
    for (int i = 0; i < 4; i++) {
        lone_run_for(lone, 1);
        snprintf(id, sizeof id, "peer-%d", i);
        ask(id);
        cr_assert_eq(pending(), (size_t)i + 1);
    }
    lone_run_for(lone, BATCH_DELAY_MS - 4);
    cr_assert_gt(pending(), 0U);
    lone_run_for(lone, 1);
    cr_assert_eq(pending(), 0U, "5 ms after the first of them, not after the last");
}

/* A client that was told "ok" may forget what it sent, so the operation must be on its way to other
 * nodes before the client gets its answer. */
Test(batch, reply_waits_until_its_operation_has_left)
{
    use_half_of_window();
    ask("first");
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_REPLY), 1U, "left at once");
    lone_run_for(lone, 1);
    ask("second");
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_PEER_UP), 2U);
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_REPLY), 1U);
    cr_assert_eq(lone_heartbeat(lone, "first", NULL).result, RESULT_OK, "made nothing: not late");
    cr_assert_gt(pending(), 0U);
    lone_run_for(lone, BATCH_DELAY_MS);
    cr_assert_eq(pending(), 0U);
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_REPLY), 3U);
}

/* A new epoch starts an empty log at version 1. Replies that are waiting for a version of the old
 * log must then be sent immediately, or they would wait until the new log is as long as the old
 * one. */
Test(batch, reply_does_not_wait_for_a_log_that_has_ended)
{
    use_half_of_window();
    ask("first");
    gossip_deregister(lone->core, lone->now, 99, span_of_text("first"), NULL);
    ask("second");
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_REPLY), 1U);
    own_raise_epoch(lone->core, lone->core->epoch + 1);
    effects_run(lone->core);
    cast_drain(lone);
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_REPLY), 3U);
}

/* Registers a peer of about 430 bytes, so that two of them fill a packet. */
static void ask_wide(int number)
{
    char id[32], metadata[256];
    snprintf(id, sizeof id, "wide-%d", number);
    snprintf(metadata, sizeof metadata, "{\"pad\":\"%0240d\"}", number);
    struct gossip_registration registration = lone_registration(id, 60);
    registration.peer.metadata = span_of_text(metadata);
    gossip_register(lone->core, lone->now, ++lone->requests, &registration);
    cast_drain(lone);
}

/* A full packet leaves immediately, without the 5 ms delay that collects operations. Otherwise 64
 * clients that each wait for their answer could not exceed 13,000 registrations a second. */
Test(batch, full_packet_leaves_and_its_operations_are_answered)
{
    use_half_of_window();
    lone_register_id(lone, "first", 60);
    lone_run_for(lone, 1);
    size_t replies = cast_event_count(lone, GOSSIP_EVENT_REPLY);
    for (int i = 1; i <= 2; i++) {
        ask_wide(i);
        cr_assert_eq(pending(), (size_t)i);
    }
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_REPLY), replies);
    ask_wide(3);
    cr_assert_eq(pending(), 1U, "the third did not fit");
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_REPLY), replies + 2);
    cr_assert_eq(cast_event(lone, GOSSIP_EVENT_REPLY)->reply.request, lone->requests - 1);
    lone_run_for(lone, BATCH_DELAY_MS);
    cr_assert_eq(pending(), 0U);
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_REPLY), replies + 3);
}

/* The actors acknowledge nothing, so only the first packets are sent. Clients whose operations are
 * still queued must wait, but not forever. */
Test(batch, what_the_others_do_not_take_waits_at_its_home)
{
    cast_end();
    lone = cast_new(NULL, 2, 2);
    for (int i = 0; i < 1000 && !lone->core->sync->is_first_done; i++)
        cast_run(lone, 10);
    cr_assert(lone->core->sync->is_first_done);
    cast_run(lone, 1000);
    cast_forget(lone);
    for (int i = 0; i < 100; i++)
        ask_wide(i);
    size_t left = pending();
    cr_assert_gt(left, 0U);
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_REPLY), 100 - left);
    cast_run(lone, 10000);
    cr_assert_eq(pending(), 0U);
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_REPLY), 100U);
}

Test(batch, delete_leaves_like_a_set)
{
    lone_register_id(lone, "a", 60);
    lone_run_for(lone, 1000);
    gossip_deregister(lone->core, lone->now, 99, span_of_text("a"), NULL);
    cr_assert_eq(pending(), 0U);
}

static bool everywhere_within(struct cluster *cluster, size_t count, uint64_t bound_ms)
{
    char last[32];
    snprintf(last, sizeof last, "peer-%zu", count - 1);
    cluster_wait_everywhere(cluster, peer_visible(last), bound_ms);
    return cluster_peers_visible(cluster, 0) == count && cluster_peers_visible(cluster, 1) == count;
}

static void register_many(struct cluster *cluster, size_t count)
{
    char id[32];
    for (size_t i = 0; i < count; i++) {
        snprintf(id, sizeof id, "peer-%zu", i);
        cluster_ask_register(cluster, 0, id, 300);
    }
}

/* Twenty registrations need several packets, but the home node can still push them all, so the
 * other nodes need not pull anything. */
Test(batch, burst_is_pushed_in_several_packets)
{
    struct cluster *cluster = cluster_new(&(struct cluster_options){.nodes = 2});
    cluster_boot(cluster);
    register_many(cluster, 20);
    cr_assert(everywhere_within(cluster, 20, 15));
    cr_assert_eq(cluster_status(cluster, 1).stats.pulls, 0U);
    cluster_free(cluster);
}

/* A home node may push only a limited number of packets. The other nodes pull the rest immediately,
 * without waiting for the next round of anti-entropy. */
Test(batch, burst_beyond_the_bound_is_pulled)
{
    struct cluster *cluster = cluster_new(&(struct cluster_options){.nodes = 2});
    cluster_boot(cluster);
    register_many(cluster, 500);
    cr_assert(everywhere_within(cluster, 500, 2000));
    cr_assert_leq(cluster_wait_everywhere(cluster, settled(), 5000), 5000U);
    cr_assert(cluster_check_settled(cluster));
    cluster_free(cluster);
}

static uint64_t payloads_in(struct cluster *cluster)
{
    return cluster_status(cluster, 1).stats.spread_payloads_in;
}

/* Receivers keep the packets that follow a lost one, so only the lost one is resent. */
Test(batch, a_lost_packet_costs_one_more)
{
    struct cluster *cluster = cluster_new(&(struct cluster_options){.nodes = 2, .loss = 0.1});
    cluster_boot(cluster);
    uint64_t before = payloads_in(cluster);
    register_many(cluster, 5000);
    cr_assert(everywhere_within(cluster, 5000, 2000));
    double copies = (double)(payloads_in(cluster) - before) /
                    (double)cluster_status(cluster, 0).stats.batches_made;
    cr_assert_leq(copies, 1.3, "%.2f", copies);
    cluster_free(cluster);
}

/* High latency is not congestion: the home node keeps sending while the first acknowledgements are
 * on their way. */
Test(batch, a_burst_reaches_a_far_continent_soon)
{
    struct cluster *cluster = cluster_new(&(struct cluster_options){.nodes = 2});
    cluster_boot(cluster);
    cluster_set_faults(cluster, &(struct network_faults){.latency_us = 100000});
    register_many(cluster, 5000);
    cr_assert(everywhere_within(cluster, 5000, 8000));
    cluster_free(cluster);
}
