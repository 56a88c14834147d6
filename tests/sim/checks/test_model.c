// SPDX-License-Identifier: Apache-2.0
/* test_model.c - the reference model reports wrong results, and excuses only the exceptions
 *
 * The cores behave correctly here. The tests send the model the events that a faulty core would. */
#include "sim/checks/checks_impl.h"
#include "sim/scenarios/storm_impl.h"

#include <criterion/criterion.h>
#include <criterion/redirect.h>
#include <stdio.h>

enum { TTL_S = 60, KEEP_S = 70, GRACE_S = 30, SPREAD_MS = 1000, SETTLE_MS = 18000 };

static struct cluster *cluster;
static struct world *world;
static struct blob *first_record;
static struct storm_peer printer = {.id = "printer"};

static uint64_t start_request(struct model_request request)
{
    if (request.kind == REQUEST_UPDATE)
        printer.port++;
    request.port = printer.port;
    request.ttl_s = TTL_S;
    return storm_peer_send(cluster, &printer, &request);
}

static void complete_request(struct model_request request)
{
    uint64_t number = start_request(request);

    do
        cluster_run_for(cluster, SPREAD_MS);
    while (!cluster_answer(cluster, number).is_done);
    cr_assert_eq(cluster_answer(cluster, number).result, RESULT_OK);
}

static void send_request(size_t node, enum request_kind kind)
{
    complete_request((struct model_request){kind, .node = node});
}

static void set_maintenance(size_t node, enum maintenance_change maintenance)
{
    complete_request((struct model_request){REQUEST_REPORT, node, .wait = WAIT_NEARBY,
                                            .change.maintenance = maintenance});
}

/* Tells the model that a request has succeeded, which no core has received. */
static void fake_success(struct model_request request)
{
    request.ttl_s = TTL_S;
    model_request(world, "printer", &request);
    model_request_on_reply(world, request.node,
                           &(struct gossip_reply){.request = world_request(world)});
}

static bool overrides(size_t write, size_t earlier)
{
    return write_set_has(world->checks->model.peers->writes[write].overrides[FIELD_REGISTRATION],
                         earlier);
}

static bool is_outdated_at(size_t node, size_t write)
{
    const struct model_replica *replica = &world->checks->model.peers->replicas[node];

    return write_set_has(replica->knows.outdated[FIELD_REGISTRATION], write);
}

/* Creates three nodes, and registers a peer on node 0. */
static void setup(void)
{
    struct gossip_config config;
    struct gossip_peer_info peer;

    gossip_config_defaults(&config);
    config.delete_keep_min_ms = KEEP_S * 1000;
    config.orphan_grace_ms = GRACE_S * 1000;
    cluster = cluster_new(&(struct cluster_options){.nodes = 3, .config = &config});
    world = cluster_world(cluster);
    printf("seed %lu\n", (unsigned long)cluster_seed(cluster));
    cluster_boot(cluster);
    cluster_run_for(cluster, SETTLE_MS);
    send_request(0, REQUEST_UPDATE);
    cr_assert(gossip_peer_find(cluster_core(cluster, 0), span_of_text("printer"), &peer));
    first_record = blob_new(blob_span(peer.record));
}

static void expect_failures(enum invariant which, uint64_t count)
{
    cr_assert_eq(world->broken[which], count, "I%d: %lu", (int)which,
                 (unsigned long)world->broken[which]);
    cr_assert_eq(cluster_failures(cluster), count);
    blob_release(first_record);
    cluster_free(cluster);
}

static void list_first_record(size_t node)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_PEER_UP, .peer.record = first_record};

    model_event(world, node, &event);
}

static void remove_peer(size_t node, enum peer_down_reason reason)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_PEER_DOWN,
                                 .peer = {.record = first_record, .reason = reason}};

    model_event(world, node, &event);
}

/* Makes the node's list lack the peer, without an event. */
static void lose_peer(size_t node, const char *peer_id)
{
    struct observer *seen = &world->nodes[node].seen;

    seen->peers[intern_find(&world->peer_ids, span_of_text(peer_id))].is_visible = false;
    seen->digest++;
}

TestSuite(model, .init = setup);

Test(model, correct_history_passes_every_check)
{
    send_request(1, REQUEST_HEARTBEAT);
    send_request(2, REQUEST_UPDATE);
    send_request(0, REQUEST_REPEAT);
    cluster_run_for(cluster, SETTLE_MS);
    send_request(1, REQUEST_DEREGISTER);
    cluster_run_for(cluster, SETTLE_MS);
    for (enum invariant i = I39; i <= I42; i++)
        cr_assert_gt(world->asked[i], 0, "I%d", (int)i);
    expect_failures(I39, 0);
}

Test(model, undone_update_is_reported)
{
    send_request(1, REQUEST_UPDATE);
    list_first_record(2);
    expect_failures(I39, 1);
}

Test(model, slow_clock_does_not_excuse_a_node_that_knew_the_earlier_write)
{
    cluster_set_clock(cluster, 1, -60000);
    send_request(1, REQUEST_UPDATE);
    list_first_record(2);
    expect_failures(I39, 1);
}

Test(model, concurrent_writes_are_ordered_by_clocks)
{
    cluster_isolate(cluster, 1);
    cluster_set_clock(cluster, 1, -60000);
    send_request(0, REQUEST_UPDATE);
    send_request(1, REQUEST_UPDATE);
    send_request(2, REQUEST_UPDATE);
    cr_assert_not(overrides(3, 2));
    cr_assert(overrides(4, 3));
    expect_failures(I39, 0);
}

Test(model, overlapping_writes_may_take_effect_in_either_order)
{
    start_request((struct model_request){REQUEST_UPDATE, 1, .wait = WAIT_ALL});
    cluster_run_for(cluster, 1);
    send_request(2, REQUEST_UPDATE);
    cr_assert_not(overrides(3, 2));
    cr_assert(overrides(3, 1));
    expect_failures(I39, 0);
}

Test(model, removal_is_attributed_to_the_deregistration_that_may_rank_lowest)
{
    cluster_isolate(cluster, 2);
    send_request(0, REQUEST_UPDATE);
    send_request(0, REQUEST_DEREGISTER);
    cluster_set_clock(cluster, 2, -60000);
    send_request(2, REQUEST_DEREGISTER);
    cr_assert(is_outdated_at(2, 1));
    cr_assert_not(is_outdated_at(2, 2));
    expect_failures(I40, 0);
}

Test(model, lost_maintenance_is_reported)
{
    set_maintenance(1, MAINTENANCE_ON);
    list_first_record(2);
    cluster_run_for(cluster, 6000);
    expect_failures(I39, 1);
}

Test(model, write_outside_its_scope_is_reported)
{
    while (model_is_in_scope(printer.port))
        send_request(0, REQUEST_UPDATE);
    fake_success((struct model_request){REQUEST_DEREGISTER, 1, .is_scoped = true});
    expect_failures(I39, 1);
}

Test(model, success_of_an_abandoned_request_is_reported)
{
    fake_success((struct model_request){REQUEST_DEREGISTER, 1, .is_abandoned = true});
    expect_failures(I39, 1);
}

Test(model, confirmed_write_that_no_node_shows_is_reported)
{
    cluster_run_for(cluster, SETTLE_MS);
    fake_success((struct model_request){REQUEST_REPORT, 1, .wait = WAIT_NEARBY,
                                        .change.state = HEALTH_UNHEALTHY});
    expect_failures(I39, 1);
}

Test(model, report_that_waited_at_a_frozen_home_node_does_not_undo_a_later_one)
{
    cluster_pause(cluster, 0);
    set_maintenance(1, MAINTENANCE_ON);
    set_maintenance(1, MAINTENANCE_OFF);
    cluster_resume(cluster, 0);
    cluster_run_for(cluster, 2 * SETTLE_MS);
    expect_failures(I39, 0);
}

Test(model, deregistration_is_remembered_while_the_former_home_node_is_unreachable)
{
    cluster_isolate(cluster, 0);
    cluster_run_for(cluster, SETTLE_MS);
    send_request(1, REQUEST_HEARTBEAT);
    send_request(1, REQUEST_DEREGISTER);
    for (int i = 0; i < 3 * KEEP_S; i++)
        send_request(0, REQUEST_HEARTBEAT);
    cluster_heal(cluster);
    cluster_run_for(cluster, TTL_S * 1000);
    expect_failures(I40, 0);
}

Test(model, new_node_gets_the_deregistration_of_a_forgotten_node)
{
    cluster_leave(cluster, 0);
    cluster_run_for(cluster, SPREAD_MS);
    send_request(1, REQUEST_DEREGISTER);
    cluster_leave(cluster, 1);
    cluster_run_for(cluster, 2 * SPREAD_MS);
    cr_assert(gossip_forget(cluster_core(cluster, 2), cluster_time(cluster, 2),
                            cluster_tag(cluster, 1), UINT64_MAX));
    cluster_drain(cluster, 2);
    cluster_restart(cluster, 1, DISK_NONE);
    cluster_join(cluster, 1, 2);
    cluster_run_for(cluster, 2 * SETTLE_MS);
    expect_failures(I42, 0);
}

Test(model, returning_peer_is_reported)
{
    send_request(1, REQUEST_DEREGISTER);
    cluster_run_for(cluster, KEEP_S * 1000);
    list_first_record(2);
    expect_failures(I40, 1);
}

Test(model, wrong_clock_excuses_only_the_restart_of_its_own_node)
{
    const struct model_peer *peer = world->checks->model.peers;

    cluster_set_clock(cluster, 2, 1000);
    cr_assert_not(exception_is_lease_lost(world, peer, 0, DISK_LATEST));
    cr_assert(exception_is_lease_lost(world, peer, 2, DISK_LATEST));
    send_request(1, REQUEST_DEREGISTER);
    cr_assert_not(exception_is_lost(world, peer, 1, DISK_LATEST));
    cr_assert(exception_is_lost(world, peer, 2, DISK_LATEST));
    expect_failures(I40, 0);
}

Test(model, deregistration_is_lost_only_with_the_disk)
{
    send_request(1, REQUEST_DEREGISTER);
    cluster_restart(cluster, 1, DISK_LATEST);
    cluster_restart(cluster, 2, DISK_KEY_ONLY);
    cr_assert(is_outdated_at(1, 1));
    cr_assert_not(is_outdated_at(2, 1));
    expect_failures(I40, 0);
}

Test(model, own_lease_is_lost_when_the_disk_is_replaced_by_a_copy)
{
    const struct model_peer *peer = world->checks->model.peers;

    send_request(0, REQUEST_UPDATE);
    cluster_start_copy(cluster, 1, 0);
    cr_assert_not(is_outdated_at(0, 1));
    cr_assert_eq(peer->replicas[0].lease.write, 0);
    expect_failures(I39, 0);
}

Test(model, early_expiry_is_reported)
{
    cluster_run_for(cluster, (TTL_S - 5) * 1000);
    send_request(1, REQUEST_HEARTBEAT);
    cluster_run_for(cluster, (TTL_S - 5) * 1000);
    remove_peer(2, PEER_DOWN_EXPIRED);
    expect_failures(I41, 1);
}

Test(model, orphan_may_be_hidden_only_after_the_grace_period)
{
    remove_peer(1, PEER_DOWN_ORPHAN_GRACE);
    cluster_run_for(cluster, GRACE_S * 1000);
    remove_peer(2, PEER_DOWN_ORPHAN_GRACE);
    expect_failures(I41, 1);
}

Test(model, converged_nodes_are_compared_while_one_is_down)
{
    cr_assert_eq(cluster_register(cluster, 0, "scanner"), RESULT_OK);
    cluster_crash(cluster, 2);
    cluster_run_for(cluster, SETTLE_MS);
    lose_peer(1, "scanner");
    cluster_run_for(cluster, 2000);
    expect_failures(I42, 1);
}

Test(model, cut_off_node_may_differ)
{
    cluster_isolate(cluster, 2);
    send_request(0, REQUEST_UPDATE);
    cr_assert_eq(cluster_register(cluster, 0, "scanner"), RESULT_OK);
    cluster_run_for(cluster, SETTLE_MS);
    expect_failures(I42, 0);
}

Test(model, starting_node_must_not_claim_convergence_with_an_empty_list)
{
    struct gossip_status status = {.converged = true};

    cluster_run_for(cluster, SETTLE_MS);
    cluster_restart(cluster, 2, DISK_NONE);
    model_event(world, 2, &(struct gossip_event){.kind = GOSSIP_EVENT_STATUS, .status = &status});
    expect_failures(I42, 1);
}

Test(model, unjudged_invariant_is_neither_checked_nor_violated)
{
    send_request(1, REQUEST_UPDATE);
    verdict_set_hazards(world, HAZARD_DISHONESTY);
    world->asked[I39] = 0;
    list_first_record(2);
    cr_assert_eq(world->asked[I39], 0);
    expect_failures(I39, 0);
}

Test(model, every_invariant_has_a_class)
{
    verdict_set_hazards(world, 0);
    for (enum invariant i = I_NONE; i < INVARIANTS; i++)
        cr_assert_not(world->checks->is_unjudged[i], "I%d", (int)i);
    expect_failures(I39, 0);
}

Test(model, different_views_name_the_peer_and_each_entry)
{
    char text[1000] = "";

    cr_redirect_stderr();
    cluster_isolate(cluster, 2);
    send_request(0, REQUEST_DEREGISTER);
    cr_assert_not(check_views_equal(world, true));
    fclose(stderr);
    cr_assert_gt(fread(text, 1, sizeof(text) - 1, cr_get_redirected_stderr()), 0);
    cr_assert(strstr(world->first_broken, "peer printer"));
    cr_assert(strstr(text, "printer on n0-n1: deletion, home=n0"), "%s", text);
    cr_assert(strstr(text, "printer on n2: listed record, home=n0"), "%s", text);
    expect_failures(I6, 1);
}
