// SPDX-License-Identifier: Apache-2.0
/* test_letters.c - letters (messages between peers) while nodes crash, pause and restart
 *
 * scene_end() fails the test if a letter arrived twice, changed or out of order, or if its sender
 * was not told the true outcome in time (invariants I25 to I28). */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/scenario/scene.h"

TestSuite(letters, .fini = scene_end);

enum { NODES_COUNT = 6, PEERS = 12, STEPS = 3000 };

static void name_of(char out[16], size_t peer)
{
    snprintf(out, 16, "p%zu", peer);
}

static void settle_at(struct cluster *c, size_t peer, size_t node)
{
    char id[16];

    name_of(id, peer);
    cluster_ask_register(c, node, id, 300);
    cluster_connect(c, node, id);
}

/* Crashes or pauses the next node in turn, and moves some of the peers to other nodes. */
static void hurt_one(struct cluster *c, size_t turn)
{
    size_t node = 1 + turn % (NODES_COUNT - 1);

    if (turn % 2 == 0)
        cluster_restart(c, node, DISK_LATEST);
    else
        cluster_stall(c, node, 700);
    for (size_t peer = turn % 3; peer < PEERS; peer += 3)
        settle_at(c, peer, 0);
}

static void write_one(struct cluster *c, size_t step)
{
    size_t node = step % NODES_COUNT, from = step % PEERS;
    char id[16], to[16];

    name_of(id, from);
    name_of(to, (from + 1 + step / PEERS % 3) % PEERS);
    if (world_is_present(cluster_world(c), node))
        cluster_ask_send(c, node, id, to, step % 7 == 0 ? 20000 : 300);
}

/* Runs a cluster whose peers send each other letters (messages) while nodes fail. */
static void live(uint64_t seed)
{
    struct cluster *c = scene_new(&(struct cluster_options){.nodes = NODES_COUNT,
                                                            .seed = seed,
                                                            .loss = 0.1,
                                                            .duplicate = 0.1,
                                                            .reorder = 0.1,
                                                            .jitter_ms = 5});
    cluster_boot(c);
    for (size_t i = 0; i < PEERS; i++)
        settle_at(c, i, i % NODES_COUNT);
    for (size_t step = 0; step < STEPS; step++) {
        write_one(c, step);
        if (step % 100 == 99)
            hurt_one(c, step / 100);
        if (step % 37 == 0 && world_is_present(cluster_world(c), step / 37 % NODES_COUNT))
            settle_at(c, step % PEERS, step / 37 % NODES_COUNT);
        cluster_run_for(c, 10);
    }
    cluster_run_for(c, 12000);
    cr_assert_gt(cluster_world(c)->asked[I26], STEPS / 2);
    cr_assert_eq(cluster_world(c)->failures, 0);
}

Test(letters, homes_that_crash_and_stall_deliver_nothing_twice_or_late)
{
    for (uint64_t seed = 1; seed <= scene_seeds(6); seed++)
        live(seed);
}

/* The home node of a letter's receiver has crashed. Nobody knows whether it delivered the first
 * letter (message), so that one is reported as lost. The second one was never sent to that node, so
 * it can be delivered once the receiver has a new home node. */
Test(letters, a_home_is_given_up_when_it_is_gone_and_others_go_on)
{
    struct cluster *c = scene_of(4, 1);
    settle_at(c, 1, 1);
    settle_at(c, 2, 2);
    cluster_run_for(c, 1000);
    cluster_crash(c, 1);
    uint64_t lost = cluster_ask_send(c, 0, "p2", "p1", 100);
    uint64_t next = cluster_ask_send(c, 0, "p2", "p1", 100);
    uint64_t other = cluster_ask_send(c, 0, "p1", "p2", 100);
    cluster_run_for(c, 10);
    cr_assert_eq(cluster_answer(c, other).result, RESULT_OK);
    cr_assert(cluster_answer(c, other).is_done);
    settle_at(c, 1, 3);
    cluster_run_for(c, 1500);
    cr_assert_eq(cluster_answer(c, lost).result, RESULT_LOST);
    cr_assert_neq(cluster_answer(c, next).taken_us, 0U, "it had not been sent there");
}

/* If each letter (message) waited for the answer to the previous one, sending all of them would
 * take 20 s, and the last ones would expire. */
Test(letters, many_from_one_peer_to_another_do_not_wait_for_each_answer)
{
    struct cluster *c = scene_boot(&(struct cluster_options){.nodes = 2, .latency_ms = 40});
    uint64_t requests[LETTERS_PER_PEER_MAX];

    settle_at(c, 1, 1);
    cluster_run_for(c, 1000);
    for (size_t i = 0; i < LETTERS_PER_PEER_MAX; i++)
        requests[i] = cluster_ask_send(c, 0, "p0", "p1", 1000);
    cluster_run_for(c, 1000);
    for (size_t i = 0; i < LETTERS_PER_PEER_MAX; i++)
        cr_assert_eq(cluster_answer(c, requests[i]).result, RESULT_OK);
}

Test(letters, a_letter_of_a_mebibyte_arrives)
{
    struct cluster *c = scene_boot(&(struct cluster_options){.nodes = 2, .loss = 0.05});

    settle_at(c, 1, 1);
    cluster_run_for(c, 1000);
    uint64_t request = cluster_ask_send(c, 0, "p0", "p1", LETTER_MAX_BYTES);
    cluster_run_for(c, 4000);
    cr_assert(cluster_answer(c, request).is_done);
    cr_assert_eq(cluster_answer(c, request).result, RESULT_OK);
}
