// SPDX-License-Identifier: Apache-2.0
/* test_forward.c - a heartbeat sent to any node reaches the peer's home node, or the peer gets a
 * new home node */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "gossip/lease/command.h"
#include "gossip/records/entries.h"
#include "gossip/records/logs.h"
#include "gossip/state.h"
#include "tests/gossip/samples.h"
#include "tests/scenario/scene.h"

TestSuite(forward, .fini = scene_end);

static struct record record_at(struct cluster *cluster, size_t node, const char *peer_id)
{
    struct gossip_peer_info info;
    struct record record;
    cr_assert(gossip_peer_find(cluster_core(cluster, node), span_of_text(peer_id), &info));
    cr_assert(statement_read_record(blob_span(info.record), &record));
    return record;
}

static uint64_t adoptions(struct cluster *cluster)
{
    uint64_t sum = 0;
    for (size_t node = 0; node < cluster_nodes(cluster); node++)
        sum +=
            cluster_is_running(cluster, node) ? cluster_status(cluster, node).stats.adoptions : 0;
    return sum;
}

/* A heartbeat costs one packet to the peer's home node and one back. Each takes 1 ms here. Other
 * nodes are not involved. */
Test(forward, heartbeat_at_another_node_renews_at_the_home)
{
    struct cluster *cluster = scene_of(3, 1);
    cluster_register_ttl(cluster, 1, "a", 20);
    cr_assert(scene_settles(cluster, 30000));
    uint64_t seq = record_at(cluster, 0, "a").seq;
    for (int i = 0; i < 10; i++) {
        cluster_run_for(cluster, 15000);
        uint64_t since_us = cluster_now_us(cluster);
        cr_assert_eq(cluster_heartbeat(cluster, 0, "a"), RESULT_OK);
        cr_assert_leq(cluster_last_answer(cluster).at_us - since_us, 3000U);
        cr_assert_eq(cluster_last_answer(cluster).expires_in_ms, 20000U);
    }
    cr_assert_eq(record_at(cluster, 0, "a").seq, seq);
    cr_assert_eq(adoptions(cluster), 0U);
    cr_assert_eq(cluster_status(cluster, 0).stats.forwards, 10U);
}

Test(forward, load_balancer_alternating_heartbeats)
{
    struct cluster *cluster = scene_of(4, 1);
    const size_t nodes[] = {0, 1, 2, 3};
    cluster_register_ttl(cluster, 1, "a", 30);
    cr_assert(scene_settles(cluster, 30000));
    uint64_t version = record_at(cluster, 3, "a").version;
    cluster_client_start(cluster, "a", 10000, nodes, 4, true);
    cluster_run_for(cluster, 20 * 60 * 1000);
    cr_assert_gt(cluster_client_stats(cluster, "a").ok, 100U);
    cr_assert_eq(cluster_client_stats(cluster, "a").ok, cluster_client_stats(cluster, "a").sent);
    cr_assert_eq(adoptions(cluster), 0U);
    for (size_t node = 0; node < 4; node++) {
        cr_assert_eq(cluster_peer_home(cluster, node, "a"), 1U);
        cr_assert_eq(record_at(cluster, node, "a").version, version);
        cr_assert_eq(cluster_peer_downs(cluster, node, "a"), 0U);
    }
}

Test(forward, deregistration_at_another_node_is_seen_by_who_asked)
{
    struct cluster *cluster = scene_with_peer(3);
    cr_assert_eq(cluster_deregister(cluster, 0, "a"), RESULT_OK);
    cr_assert_not(cluster_sees_peer(cluster, 0, "a"), "whoever deletes reads its own write");
    cr_assert_leq(cluster_wait_everywhere(cluster, peer_hidden("a"), 20), 20U);
    cr_assert_eq(cluster_peer_down_reason(cluster, 2, "a"), PEER_DOWN_DEREGISTERED);
    cr_assert_eq(adoptions(cluster), 0U);
}

/* Each packet takes 1 ms here. With 30 nodes, the deletion passes through other nodes, and arrives
 * after the home node's answer. */
Test(forward, back_to_back_deregistrations_wait_for_no_timer)
{
    struct cluster *cluster = scene_of(30, 1);
    char id[16];
    for (size_t node = 1; node < 30; node++) {
        snprintf(id, sizeof id, "peer-%zu", node);
        cr_assert_eq(cluster_register(cluster, 0, id), RESULT_OK);
    }
    cr_assert(scene_settles(cluster, 30000));
    for (size_t node = 1; node < 30; node++) {
        snprintf(id, sizeof id, "peer-%zu", node);
        uint64_t since_us = cluster_now_us(cluster);
        cr_assert_eq(cluster_deregister(cluster, node, id), RESULT_OK);
        cr_assert_not(cluster_sees_peer(cluster, node, id));
        cr_assert_lt(cluster_last_answer(cluster).at_us - since_us, BATCH_DELAY_MS * 1000U);
    }
}

Test(forward, lone_node_reports_an_unknown_peer_at_once)
{
    struct cluster *cluster = scene_of(1, 1);
    uint64_t since_us = cluster_now_us(cluster);
    cr_assert_eq(cluster_heartbeat(cluster, 0, "nobody"), RESULT_UNKNOWN_PEER);
    cr_assert_eq(cluster_deregister(cluster, 0, "nobody"), RESULT_UNKNOWN_PEER);
    cr_assert_eq(cluster_last_answer(cluster).at_us, since_us);
}

/* Sends node 0 this result, as if node 1 had replied to the heartbeat that node 0 forwarded to
 * it. */
static void home_answers(struct cluster *cluster, uint64_t result, uint64_t seq)
{
    struct gossip *core = cluster_core(cluster, 0);
    struct wire_message message = {
        .type = WIRE_FORWARD_REPLY,
        .forward_reply =
            {
                .origin = core->tag,
                .target = cluster_tag(cluster, 1),
                .request = core->forwards->next_number - 1,
                .result = result,
                .seq = seq,
            },
    };
    core->now = cluster_time(cluster, 0);
    forward_on_reply(core, members_find(core, cluster_tag(cluster, 1)), &message);
    cluster_drain(cluster, 0);
}

Test(forward, unknown_from_the_home_is_never_an_adoption)
{
    struct cluster *cluster = scene_with_peer(3);
    uint64_t request = cluster_ask_heartbeat(cluster, 0, "a");
    home_answers(cluster, RESULT_UNKNOWN_PEER, 0);
    cluster_run_for(cluster, 5000);
    /* The node catches up before it believes that, and finds that the peer exists. */
    cr_assert(cluster_answer(cluster, request).is_done);
    cr_assert_eq(cluster_answer(cluster, request).result, RESULT_OK);
    cr_assert_eq(adoptions(cluster), 0U);
    cr_assert_eq(cluster_peer_home(cluster, 0, "a"), 1U);
}

/* Node 0 is redirected again and again. It follows only a few redirects, and the request ends when
 * it times out. */
Test(forward, homes_that_disagree_are_not_followed_for_ever)
{
    struct cluster *cluster = scene_with_peer(3);
    cluster_isolate(cluster, 0);
    uint64_t request = cluster_ask_heartbeat(cluster, 0, "a");
    for (int i = 0; i < 20; i++)
        home_answers(cluster, FORWARD_RESULT_MOVED, cluster_tag(cluster, 1));
    cr_assert_leq(cluster_core(cluster, 0)->forwards->next_number & 0xffff, 5U);
    cluster_run_for(cluster, 1200);
    cr_assert(cluster_answer(cluster, request).is_done);
    cr_assert_eq(cluster_answer(cluster, request).result, RESULT_OK);
}

/* Only the link between this node and the peer's home node is cut. Once the home node has not
 * answered for RELAY_REACHED_MS, the heartbeat must go through a relay, and no node may adopt the
 * peer. */
Test(forward, a_relay_is_found_before_anything_is_taken_over)
{
    struct cluster *cluster = scene_with_peer(5);
    cluster_cut(cluster, NODES(0), NODES(1));
    cluster_run_for(cluster, RELAY_REACHED_MS);
    uint64_t since_us = cluster_now_us(cluster);
    cr_assert_eq(cluster_heartbeat(cluster, 0, "a"), RESULT_OK);
    uint64_t took_us = cluster_last_answer(cluster).at_us - since_us;
    cr_assert_lt(took_us, FORWARD_TIMEOUT_MS / 2 * 1000U);
    cr_assert_eq(adoptions(cluster), 0U);
    cr_assert_eq(cluster_deregister(cluster, 0, "a"), RESULT_OK);
    cr_assert_leq(cluster_wait_everywhere(cluster, peer_hidden("a"), 1000), 1000U);
}

Test(forward, silent_home_is_taken_over_after_a_second)
{
    struct cluster *cluster = scene_with_peer(4);
    cluster_pause(cluster, 1);
    uint64_t since_us = cluster_now_us(cluster);
    cr_assert_eq(cluster_heartbeat(cluster, 0, "a"), RESULT_OK);
    uint64_t took_us = cluster_last_answer(cluster).at_us - since_us;
    cr_assert_geq(took_us, FORWARD_TIMEOUT_MS * 1000U - 1000U);
    cr_assert_leq(took_us, FORWARD_TIMEOUT_MS * 1000U + 5000U);
    cr_assert_leq(cluster_wait_at(cluster, 2, peer_home("a", 0), 100), 100U);
    cr_assert_eq(cluster_peer_downs(cluster, 2, "a"), 0U);
}

Test(forward, adoption_raises_seq)
{
    struct cluster *cluster = scene_with_peer(3);
    uint64_t seq = record_at(cluster, 0, "a").seq;
    cluster_set_clock(cluster, 0, -3600 * 1000); /* seq must rise even if the clock is slow */
    cluster_crash(cluster, 1);
    cr_assert_eq(cluster_heartbeat(cluster, 0, "a"), RESULT_OK);
    struct record record = record_at(cluster, 0, "a");
    cr_assert_eq(record.home, cluster_tag(cluster, 0));
    cr_assert_eq(record.seq, seq + 1);
    cr_assert_eq(adoptions(cluster), 1U);
}

/* A health-check result contains the address to check. If a node copied it when adopting a peer, a
 * malicious member could make others probe any address. */
Test(forward, what_another_home_has_seen_is_not_adopted)
{
    struct cluster *cluster = scene_of(3, 1);
    struct gossip_registration registration = cluster_registration("a", 60);
    registration.seen = span_of_text("n0 is to look there");
    cr_assert_eq(cluster_register_as(cluster, 1, &registration), RESULT_OK);
    cr_assert(scene_settles(cluster, 30000));
    struct record record = record_at(cluster, 0, "a");
    cr_assert(span_equal(statement_observed(&record), registration.seen));
    cluster_crash(cluster, 1);
    cr_assert_eq(cluster_heartbeat(cluster, 0, "a"), RESULT_OK);
    record = record_at(cluster, 0, "a");
    cr_assert_eq(record.home, cluster_tag(cluster, 0));
    cr_assert_eq(statement_observed(&record).len, 0U);
}

static void moved_between(size_t home, size_t adopter)
{
    struct cluster *cluster = scene_of(4, 1);
    cluster_register(cluster, home, "a");
    cr_assert(scene_settles(cluster, 30000));
    cluster_pause(cluster, home);
    cr_assert_eq(cluster_register(cluster, adopter, "a"), RESULT_OK);
    cluster_resume(cluster, home);
    cr_assert_leq(cluster_wait_everywhere(cluster, peer_home("a", adopter), 5000), 5000U);
    cr_assert_eq(cluster_core(cluster, home)->leases->count, 1U, "not at once");
    cr_assert_eq(cluster_heartbeat(cluster, home, "a"), RESULT_OK, "forwarded to the winner's");
    cr_assert_eq(cluster_peer_home(cluster, home, "a"), adopter);
    cluster_run_for(cluster, MOVED_DELAY_MS + 5000);
    cr_assert(scene_settles(cluster, 30000));
    cr_assert_eq(cluster_core(cluster, home)->leases->count, 0U);
    for (size_t node = 0; node < 4; node++) {
        cr_assert_eq(cluster_peer_home(cluster, node, "a"), adopter);
        cr_assert_eq(cluster_peer_downs(cluster, node, "a"), 0U);
    }
}

/* The peer has moved to a new home node. When the old one notices, it deletes its own record. That
 * must not hide the new record, whichever node has the higher tag. */
Test(forward, moved_delete_does_not_hide_the_winner)
{
    moved_between(1, 0);
    moved_between(0, 1);
}

/* Gives one node the last operation in another node's log, which it missed while it was cut off. */
static void hand_over_last(struct cluster *cluster, size_t from, size_t to)
{
    const struct log *log = cluster_core(cluster, from)->registry->own;
    struct gossip *core = cluster_core(cluster, to);
    uint8_t bytes[STATEMENT_MAX_BYTES];
    struct wire_writer list = {.data = bytes, .capacity = sizeof bytes};
    uint32_t count;
    bool is_last;
    struct wire_batch batch = {.home = log->home, .epoch = log->epoch, .v0 = log->applied - 1};
    batch.v1 = entries_read_range(log, batch.v0, SIZE_MAX, &list, &count, &is_last);
    batch.applied = log->applied;
    batch.statements = wire_list_of(&list, count);
    core->now = cluster_time(cluster, to);
    cr_assert_eq(log_on_batch(core, logs_find(core, log->home, log->epoch), &batch, NULL),
                 BATCH_APPLIED);
    cluster_drain(cluster, to);
}

/* The old home node's delete (reason: moved) may arrive before the new home's record. The heartbeat
 * then goes to the old home, and the client must not get a 404. */
Test(forward, moved_before_the_winner_came_is_no_404)
{
    struct cluster *cluster = scene_with_peer(3);
    cluster_isolate(cluster, 2);
    cr_assert_eq(cluster_register(cluster, 0, "a"), RESULT_OK);
    cluster_run_for(cluster, MOVED_DELAY_MS + 1000);
    cr_assert_eq(cluster_core(cluster, 1)->leases->count, 0U);
    hand_over_last(cluster, 1, 2);
    cr_assert_not(cluster_sees_peer(cluster, 2, "a"));
    cluster_heal(cluster);
    cr_assert_eq(cluster_heartbeat(cluster, 2, "a"), RESULT_OK);
    cr_assert_eq(adoptions(cluster), 0U);
    cr_assert_eq(cluster_deregister(cluster, 2, "a"), RESULT_OK);
    cr_assert_eq(cluster_heartbeat(cluster, 2, "a"), RESULT_UNKNOWN_PEER);
}

/* A peer moves to another home node, and back before the first home has deleted its record. That
 * record must then stay. */
Test(forward, record_that_wins_again_stays)
{
    struct cluster *cluster = scene_with_peer(3);
    cr_assert_eq(cluster_register(cluster, 0, "a"), RESULT_OK);
    cluster_run_for(cluster, MOVED_DELAY_MS / 2);
    cr_assert_eq(cluster_peer_home(cluster, 1, "a"), 0U);
    cr_assert_eq(cluster_register(cluster, 1, "a"), RESULT_OK);
    cluster_run_for(cluster, 2 * MOVED_DELAY_MS);
    cr_assert(scene_settles(cluster, 30000));
    cr_assert_eq(cluster_peer_home(cluster, 2, "a"), 1U);
    cr_assert_eq(cluster_core(cluster, 1)->leases->count, 1U);
    cr_assert_eq(cluster_core(cluster, 0)->leases->count, 0U);
    cr_assert_eq(cluster_peer_downs(cluster, 2, "a"), 0U);
}

Test(forward, n2_with_the_other_node_gone)
{
    struct cluster *cluster = scene_of(2, 1);
    cluster_register(cluster, 1, "a");
    cluster_register(cluster, 1, "b");
    cr_assert(scene_settles(cluster, 30000));
    cluster_crash(cluster, 1);
    cr_assert_eq(cluster_heartbeat(cluster, 0, "a"), RESULT_OK, "not yet known to be gone");
    cr_assert_leq(cluster_wait_at(cluster, 0, member_is(1, MEMBER_DEAD), 20000), 20000U);
    uint64_t since_us = cluster_now_us(cluster);
    cr_assert_eq(cluster_heartbeat(cluster, 0, "b"), RESULT_OK, "known: nobody is asked");
    cr_assert_eq(cluster_last_answer(cluster).at_us, since_us);
    cr_assert_eq(cluster_peer_downs(cluster, 0, "a"), 0U);
    cr_assert_eq(cluster_peer_downs(cluster, 0, "b"), 0U);
    cr_assert_eq(cluster_peer_home(cluster, 0, "b"), 0U);
}

/* Many clients only send heartbeats and never register again. So the records of a dead home node's
 * peers are hidden, but kept until a heartbeat arrives at another node. */
Test(forward, hidden_orphan_comes_back_by_a_heartbeat)
{
    struct cluster *cluster = scene_of(3, 1);
    cluster_register_ttl(cluster, 1, "a", 600);
    cr_assert(scene_settles(cluster, 30000));
    cluster_crash(cluster, 1);
    cluster_run_for(cluster, 600000 / 2 + 30000);
    cr_assert(cluster_holds_everywhere(cluster, peer_hidden("a")));
    cr_assert_eq(cluster_heartbeat(cluster, 2, "a"), RESULT_OK);
    cr_assert_leq(cluster_wait_everywhere(cluster, peer_home("a", 2), 1000), 1000U);
}

Test(forward, home_that_left_is_not_asked)
{
    struct cluster *cluster = scene_with_peer(3);
    cluster_leave(cluster, 1);
    cr_assert_leq(cluster_wait_everywhere(cluster, member_is(1, MEMBER_LEFT), 1000), 1000U);
    uint64_t since_us = cluster_now_us(cluster);
    cr_assert_eq(cluster_heartbeat(cluster, 0, "a"), RESULT_OK);
    cr_assert_eq(cluster_last_answer(cluster).at_us, since_us);
    cr_assert_eq(cluster_peer_downs(cluster, 2, "a"), 0U);
}

Test(forward, deregistration_of_an_orphan_ends_it_everywhere)
{
    struct cluster *cluster = scene_with_peer(3);
    cluster_crash(cluster, 1);
    cr_assert_leq(cluster_wait_everywhere(cluster, member_is(1, MEMBER_DEAD), 20000), 20000U);
    cr_assert_eq(cluster_deregister(cluster, 0, "a"), RESULT_OK);
    cr_assert_leq(cluster_wait_everywhere(cluster, peer_hidden("a"), 1000), 1000U);
}

/* --- Tokens --- */

static enum gossip_result ask(struct cluster *cluster, size_t node, const char *peer_id,
                              const uint8_t *token, bool is_deregistration)
{
    static uint64_t request = UINT64_C(1) << 60;
    struct gossip *core = cluster_core(cluster, node);
    struct gossip_time now = cluster_time(cluster, node);
    struct gossip_event event;
    enum gossip_result result = RESULTS;
    if (is_deregistration)
        gossip_deregister(core, now, ++request, span_of_text(peer_id), token);
    else
        gossip_heartbeat(core, now, ++request, span_of_text(peer_id), token);
    while (core->events.count > 0 && result == RESULTS) {
        event = core->events
                    .ring[(core->events.first + core->events.count - 1) % core->events.capacity];
        result = event.kind == GOSSIP_EVENT_REPLY ? event.reply.result : RESULT_BUSY;
    }
    cluster_drain(cluster, node);
    return result;
}

Test(forward, peer_is_not_unknown_while_a_log_has_holes)
{
    struct cluster *cluster = scene_with_peer(3);
    struct log *log =
        logs_find(cluster_core(cluster, 0), cluster_tag(cluster, 1), cluster_epoch(cluster, 1));
    log->holes_until = log->applied + 1;
    uint64_t request = cluster_ask_deregister(cluster, 0, "b");
    cluster_run_for(cluster, 100);
    cr_assert_not(cluster_answer(cluster, request).is_done);
    cr_assert_eq(cluster_register(cluster, 1, "b"), RESULT_OK);
    cluster_run_for(cluster, 100);
    cr_assert_not(cluster_sees_peer(cluster, 1, "b"));
}

/* Node 0 misses the registration at node 1, so it finds the record only by a lookup. */
Test(forward, permit_is_checked_after_a_lookup)
{
    static const struct {
        const char *archetype;
        bool has_token, overrides_token;
        enum gossip_result result;
    } cases[] = {
        {"web", false, false, RESULT_OK},          {"db", false, false, RESULT_FORBIDDEN},
        {"web", true, false, RESULT_TOKEN_NEEDED}, {"web", true, true, RESULT_OK},
        {"db", true, true, RESULT_FORBIDDEN},
    };
    static const char scope[] = "register:web";
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct cluster *cluster = scene_with_peer(3);
        struct gossip_registration registration = cluster_registration("b", 200);
        registration.peer.archetypes[0] = span_of_text(cases[i].archetype);
        registration.has_token = cases[i].has_token;
        registration.token_hash[0] = cases[i].has_token;
        cluster_cut_one_way(cluster, NODES(1, 2), NODES(0));
        cr_assert_eq(cluster_register_as(cluster, 1, &registration), RESULT_OK);
        cluster_run_for(cluster, 5);
        cluster_heal(cluster);
        cr_assert_not(cluster_sees_peer(cluster, 0, "b"));

        struct command command = {.kind = COMMAND_DEREGISTER,
                                  .peer_id = span_of_text("b"),
                                  .permit = {.scope = span_of(scope, sizeof scope),
                                             .action = WRITE_REMOVE,
                                             .overrides_token = cases[i].overrides_token}};
        uint64_t request = cluster_ask_home(cluster, 0, &command);
        cluster_run_for(cluster, 5000);
        cr_assert(cluster_answer(cluster, request).is_done);
        cr_assert_eq(cluster_answer(cluster, request).result, cases[i].result, "case %zu", i);
        for (size_t node = 0; node < 3; node++)
            cr_assert_eq(cluster_sees_peer(cluster, node, "b"), cases[i].result != RESULT_OK);
        scene_end();
    }
}

Test(forward, wrong_token_moves_no_orphan)
{
    static const uint8_t wrong[LEASE_TOKEN_HASH_BYTES] = {9};
    struct cluster *cluster = scene_of(3, 1);
    struct gossip_registration registration = cluster_registration("a", 300);
    registration.has_token = true;
    registration.token_hash[0] = 1;
    cluster_register_as(cluster, 1, &registration);
    cr_assert(scene_settles(cluster, 30000));
    cluster_crash(cluster, 1);
    cr_assert_leq(cluster_wait_everywhere(cluster, member_is(1, MEMBER_DEAD), 20000), 20000U);
    cr_assert_eq(ask(cluster, 0, "a", wrong, false), RESULT_WRONG_TOKEN);
    cr_assert_eq(ask(cluster, 0, "a", wrong, true), RESULT_WRONG_TOKEN);
    cr_assert_eq(ask(cluster, 0, "a", NULL, true), RESULT_TOKEN_NEEDED);
    cr_assert_eq(adoptions(cluster), 0U);
    cr_assert_eq(ask(cluster, 0, "a", registration.token_hash, false), RESULT_OK);
    cr_assert_eq(adoptions(cluster), 1U);
    cr_assert(record_at(cluster, 0, "a").has_token, "the adopter keeps the token");
    cr_assert_eq(ask(cluster, 0, "a", wrong, true), RESULT_WRONG_TOKEN);
}

/* --- Forged and replayed commands --- */

static struct blob *command_of(struct cluster *cluster, size_t signer, uint64_t number,
                               enum command_kind kind)
{
    struct gossip *core = cluster_core(cluster, signer);
    struct command command = {
        .origin = cluster_tag(cluster, 0),
        .target = cluster_tag(cluster, 1),
        .request = number,
        .kind = kind,
        .peer_id = span_of_text("a"),
        .target_epoch = cluster_epoch(cluster, 1),
    };
    return statement_of_command(&command, &core->config.identity, &core->scope);
}

static void deliver(struct cluster *cluster, struct blob *statement)
{
    struct gossip *home = cluster_core(cluster, 1);
    struct wire_message message = {.type = WIRE_FORWARD, .forward = {blob_span(statement)}};
    home->now = cluster_time(cluster, 1);
    command_on_message(home, members_find(home, cluster_tag(cluster, 0)), &message);
    cluster_drain(cluster, 1);
}

Test(forward, command_is_the_origins_own)
{
    struct cluster *cluster = scene_with_peer(3);
    struct blob *forged = command_of(cluster, 2, 1000, COMMAND_DEREGISTER);
    uint64_t before = cluster_core(cluster, 1)->stats.drops[DROP_BAD_SIGNATURE];
    deliver(cluster, forged);
    cr_assert_eq(cluster_core(cluster, 1)->stats.drops[DROP_BAD_SIGNATURE], before + 1);
    cr_assert(cluster_sees_peer(cluster, 1, "a"));
    blob_release(forged);
}

Test(forward, the_highest_number_is_one_like_others)
{
    struct cluster *cluster = scene_with_peer(3);
    const uint64_t numbers[] = {UINT64_MAX - 2, UINT64_MAX, UINT64_MAX - 1, UINT64_MAX};
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        struct blob *command = command_of(cluster, 0, numbers[i], COMMAND_DEREGISTER);
        deliver(cluster, command);
        blob_release(command);
        cr_assert_eq(cluster_sees_peer(cluster, 1, "a"), i == 3, "the last one is a repetition");
        cluster_register(cluster, 1, "a");
    }
}

/* After a thousand other commands, the stored reply is forgotten. Even then, a replayed command
 * must not run twice. */
Test(forward, replayed_command_is_carried_out_once)
{
    struct cluster *cluster = scene_with_peer(3);
    struct blob *command = command_of(cluster, 0, 7, COMMAND_DEREGISTER);
    deliver(cluster, command);
    cr_assert_not(cluster_sees_peer(cluster, 1, "a"));
    cluster_register(cluster, 1, "a");
    deliver(cluster, command);
    cr_assert(cluster_sees_peer(cluster, 1, "a"));
    for (uint64_t number = 10; number < 1500; number++) {
        struct blob *heartbeat = command_of(cluster, 0, number, COMMAND_HEARTBEAT);
        deliver(cluster, heartbeat);
        blob_release(heartbeat);
    }
    uint64_t before = cluster_core(cluster, 1)->stats.drops[DROP_REPLAYED];
    deliver(cluster, command);
    cr_assert_eq(cluster_core(cluster, 1)->stats.drops[DROP_REPLAYED], before + 1);
    struct blob *ancient = command_of(cluster, 0, UINT64_C(1) << 40, COMMAND_HEARTBEAT);
    deliver(cluster, ancient); /* moves the replay window far ahead */
    deliver(cluster, command);
    cr_assert_eq(cluster_core(cluster, 1)->stats.drops[DROP_REPLAYED], before + 2);
    cr_assert(cluster_sees_peer(cluster, 1, "a"));
    blob_release(ancient);
    blob_release(command);
}

/* Makes a command that the test replays after node 1 has restarted. `epoch` is the epoch of node 1
 * to which the command is addressed. */
static struct blob *recorded(struct cluster *cluster, uint64_t epoch)
{
    struct gossip *core = cluster_core(cluster, 0);
    struct command command = {.origin = cluster_tag(cluster, 0),
                              .target = cluster_tag(cluster, 1),
                              .request = 7,
                              .kind = COMMAND_DEREGISTER,
                              .peer_id = span_of_text("a"),
                              .target_epoch = epoch};
    cluster_crash(cluster, 1);
    cluster_restart(cluster, 1, DISK_LATEST);
    cr_assert_leq(cluster_wait_everywhere(cluster, settled(), 15000), 15000);
    return statement_of_command(&command, &core->config.identity, &core->scope);
}

Test(forward, command_for_the_homes_last_life_ends_nothing)
{
    struct cluster *cluster = scene_with_peer(3);
    struct blob *command = recorded(cluster, cluster_epoch(cluster, 1));
    deliver(cluster, command);
    cr_assert(cluster_sees_peer(cluster, 1, "a"));
    blob_release(command);
}

Test(forward, commands_survive_heavy_loss)
{
    struct cluster *cluster =
        scene_new(&(struct cluster_options){.nodes = 5, .loss = 0.2, .duplicate = 0.1});
    cluster_boot(cluster);
    cluster_register(cluster, 1, "a");
    cr_assert_leq(cluster_wait_everywhere(cluster, peer_visible("a"), 10000), 10000U);
    for (int i = 0; i < 200; i++) {
        cr_assert_eq(cluster_heartbeat(cluster, 0, "a"), RESULT_OK);
        cluster_run_for(cluster, 100);
    }
    cr_assert_eq(adoptions(cluster), 0U);
}

/* --- Self-certified peers --- */

Test(forward, self_certified_part_is_adopted_unchanged)
{
    struct cluster *cluster = scene_of(3, 1);
    const struct key_pair pair = sample_pair(42);
    char id[SAMPLE_PEER_ID_SIZE];
    struct gossip_registration registration = {.peer = sample_certified(&pair, id)};
    cr_assert_eq(cluster_register_as(cluster, 1, &registration), RESULT_OK);
    cr_assert(scene_settles(cluster, 30000));
    cluster_crash(cluster, 1);
    cr_assert_eq(cluster_heartbeat(cluster, 0, id), RESULT_OK);
    cr_assert_leq(cluster_wait_at(cluster, 2, peer_home(id, 0), 1000), 1000U);
    struct record record = record_at(cluster, 2, id);
    cr_assert(record.peer.is_signed);
    cr_assert_eq(record.peer.peer_version, 5U);
    cr_assert_arr_eq(record.peer.peer_signature, registration.peer.peer_signature, SIGN_BYTES);
    cr_assert(statement_peer_verify(&record.peer));
}
