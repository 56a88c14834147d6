// SPDX-License-Identifier: Apache-2.0
/* test_tickets.c - a peer without a node's check lives by its lease ticket while its node is away
 */
#include <criterion/criterion.h>

#include "sim/checks/checks_impl.h"
#include "tests/scenario/scene.h"

TestSuite(tickets, .fini = scene_end);

enum { TTL_S = 15, NODE_COUNT = 4, WITNESS = 3 };

static struct cluster *c;
static struct ticket ticket;
static struct ticket_message captured; /* the last request that was sent */

static struct record listed_record(void)
{
    struct gossip_peer_info info;
    struct record record;

    cr_assert(gossip_peer_find(cluster_core(c, WITNESS), ticket.peer_id, &info) && info.visible);
    statement_record_of(info.record, &record);
    return record;
}

static enum health_state listed_health(void)
{
    struct record record = listed_record();

    return health_of_record(&record);
}

/* Bypasses the registry's model, which knows nothing of the writes that tickets cause. */
static void send_command(size_t node, struct gossip_command command)
{
    gossip_command(cluster_core(c, node), world_time(cluster_world(c), node),
                   &(struct gossip_command *){&command}, 1);
    cluster_drain(c, node);
    cluster_run_for(c, 100);
}

static void register_at(size_t node)
{
    struct gossip_registration registration = cluster_registration("db", TTL_S);

    registration.peer.is_supervised = registration.has_token = registration.has_shown = true;
    send_command(node,
                 (struct gossip_command){.kind = GOSSIP_REGISTER, .registration = &registration});
}

static void boot(void)
{
    c = scene_of(NODE_COUNT, 1);
    cr_assert(scene_settles(c, 5000));
    cluster_run_for(c, 2000);
    register_at(0);
    ticket =
        (struct ticket){.peer_id = span_of_text("db"), .issuer = gossip_tag(cluster_core(c, 0))};
    ticket.registered_at_ms = listed_record().registered_at_ms;
}

static struct ticket_message deliver(size_t node, struct ticket_message message)
{
    captured = message;
    cr_assert(gossip_ticket(cluster_core(c, node), world_time(cluster_world(c), node), &ticket,
                            &message));
    cluster_drain(c, node);
    cluster_run_for(c, 50);
    return message;
}

/* Invariant I29 learns of these requests only, and so also detects a replay that has an effect. */
static enum ticket_kind exchange(size_t node, enum ticket_kind kind)
{
    check_client_command(cluster_world(c), world_request(cluster_world(c)),
                         kind == TICKET_EXIT || ticket.is_void ? CHECK_DEREGISTER : CHECK_HEARTBEAT,
                         ticket.peer_id, TTL_S);
    struct ticket_message request = {.kind = kind, .text = "why"},
                          response = deliver(node, request);

    request.challenge = response.challenge;
    return response.kind == TICKET_CHALLENGE ? deliver(node, request).kind : response.kind;
}

static void keep_for(size_t seconds)
{
    for (size_t i = 0; i < seconds; i++) {
        if (cluster_is_running(c, 1 + i % WITNESS))
            (void)exchange(1 + i % WITNESS, TICKET_ALIVE);
        cluster_run_for(c, 900);
    }
}

static void boot_and_crash(void)
{
    boot();
    cluster_crash(c, 0);
    keep_for(10);
}

Test(tickets, peer_follows_its_results_for_as_long_as_they_arrive)
{
    void (*const faults[])(struct cluster *, size_t) = {cluster_crash, cluster_leave, cluster_pause,
                                                        cluster_isolate};

    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        boot();
        cr_assert_eq(exchange(1, TICKET_UNHEALTHY), TICKET_UNUSED);
        faults[i](c, 0);
        keep_for(60);
        for (size_t node = 1; node < NODE_COUNT; node++) {
            cr_assert_eq(exchange(node, TICKET_UNHEALTHY), TICKET_RENEWED);
            cr_assert_eq(listed_health(), HEALTH_UNHEALTHY);
            cr_assert_eq(exchange(node, TICKET_HEALTHY), TICKET_RENEWED);
            cr_assert_eq(listed_health(), HEALTH_HEALTHY);
        }
        cluster_crash(c, 1);
        cluster_crash(c, 2);
        keep_for(60);
        cr_assert_eq(cluster_peer_downs(c, WITNESS, "db"), 0, "fault %zu", i);
        cluster_run_for(c, UINT64_C(2000) * TTL_S);
        cr_assert_not(cluster_sees_peer(c, WITNESS, "db"), "fault %zu", i);
    }
}

Test(tickets, replay_neither_changes_nor_keeps_a_peer)
{
    boot_and_crash();
    (void)exchange(1, TICKET_HEALTHY);
    struct ticket_message healthy = captured;
    (void)exchange(2, TICKET_UNHEALTHY);
    for (size_t node = 1; node < NODE_COUNT; node++)
        cr_assert_eq(deliver(node, healthy).kind, TICKET_CHALLENGE);
    cr_assert_eq(listed_health(), HEALTH_UNHEALTHY);
    keep_for(20);
    for (size_t i = 0; i < (size_t)(TTL_S + 3) * 20; i++)
        (void)deliver(1 + i % WITNESS, captured);
    cr_assert_not(cluster_sees_peer(c, WITNESS, "db"));
}

Test(tickets, exit_ends_only_the_registration_that_it_was_issued_for)
{
    boot();
    register_at(1);
    (void)exchange(2, TICKET_EXIT);
    ticket.registered_at_ms = listed_record().registered_at_ms;
    (void)exchange(2, TICKET_EXIT);
    cr_assert_eq(exchange(WITNESS, TICKET_EXIT), TICKET_GONE);
}

Test(tickets, void_ticket_removes_its_own_peer_only)
{
    boot_and_crash();
    ticket.is_void = true;
    for (int is_foreign = 1; is_foreign >= 0; is_foreign--) {
        ticket.token_hash[0] = (uint8_t)is_foreign;
        cr_assert_eq(exchange(1, TICKET_ALIVE), TICKET_GONE);
        cr_assert_eq(cluster_sees_peer(c, WITNESS, "db"), is_foreign);
    }
}

Test(tickets, healthy_result_does_not_end_an_operators_report)
{
    boot_and_crash();
    send_command(1, (struct gossip_command){
                        .kind = GOSSIP_TELL_HOME,
                        .to_home = {COMMAND_REPORT, ticket.peer_id, .has_token = true,
                                    .change = {.state = HEALTH_UNHEALTHY, .is_kept = true}}});
    cr_assert_eq(exchange(2, TICKET_HEALTHY), TICKET_RENEWED);
    cr_assert_eq(listed_health(), HEALTH_UNHEALTHY);
}
