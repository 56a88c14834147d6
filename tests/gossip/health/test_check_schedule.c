// SPDX-License-Identifier: Apache-2.0
/* test_check_schedule.c - health checks that get no response do not delay those of other clients */
#include "gossip/health/check_schedule.h"

#include <criterion/criterion.h>

#define PLACES 8
#define CHECKS 1000 /* number of checks per client */

static struct check_schedule turns;
static struct check_entry checks[3][CHECKS];
static uint64_t now_ms;

static void turns_begin(void)
{
    static const uint8_t key[HASH_SHORT_KEY_BYTES];

    now_ms = 1000000;
    check_schedule_init(&turns, PLACES, key);
}

static void turns_end(void)
{
    for (size_t client = 0; client < 3; client++)
        for (size_t i = 0; i < CHECKS; i++)
            if (checks[client][i].client != NULL)
                check_schedule_remove(&turns, &checks[client][i]);
    check_schedule_free(&turns);
}

TestSuite(check_schedule, .init = turns_begin, .fini = turns_end);

/* Adds a client all of whose checks are due. */
static void client_comes(uint8_t client)
{
    const struct addr addr = {.family = ADDR_IPV4, .ip = {192, 0, 2, client}, .port = 80};

    for (size_t i = 0; i < CHECKS; i++) {
        check_schedule_add(&turns, &checks[client][i], &addr);
        check_schedule_wait(&turns, &checks[client][i]);
    }
}

/* Starts all checks that may start now. Returns how many of them belong to this client. */
static size_t begin_all(uint8_t client)
{
    struct check_entry *turn;
    size_t count = 0;
    uint64_t again_ms;

    while ((turn = check_schedule_next(&turns, now_ms, &again_ms)) != NULL)
        count += turn >= checks[client] && turn < checks[client] + CHECKS;
    return count;
}

Test(check_schedule, a_silent_client_leaves_places_to_those_who_come)
{
    client_comes(0);
    cr_assert_eq(begin_all(0), PLACES / 2);
    client_comes(1);
    cr_assert_geq(begin_all(1), 1);
    client_comes(2);
    cr_assert_geq(begin_all(2), 1);
}

Test(check_schedule, hung_checks_leave_places_to_the_same_clients_others)
{
    const struct addr addr = {.family = ADDR_IPV4, .ip = {192, 0, 2, 0}};

    for (size_t i = 0; i < CHECKS; i++) {
        checks[0][i].lane = LANE_HUNG;
        check_schedule_add(&turns, &checks[0][i], &addr);
        check_schedule_wait(&turns, &checks[0][i]);
    }
    cr_assert_eq(begin_all(0), PLACES / 2);
    check_schedule_add(&turns, &checks[1][0], &addr);
    check_schedule_wait(&turns, &checks[1][0]);
    cr_assert_eq(begin_all(1), 1);
}

Test(check_schedule, clients_take_turns)
{
    uint64_t again_ms;

    client_comes(0);
    client_comes(1);
    for (int round = 0; round < 4; round++)
        for (size_t client = 0; client < 2; client++) {
            struct check_entry *turn = check_schedule_next(&turns, now_ms, &again_ms);

            cr_assert(turn >= checks[client] && turn < checks[client] + CHECKS);
            check_schedule_done(&turns, turn);
        }
}

/* The number of checks per second is limited. Otherwise checks that fail immediately would be
 * repeated without a pause, and use all CPU time. */
Test(check_schedule, a_client_begins_so_many_in_a_time)
{
    size_t count = 0;
    uint64_t again_ms;
    struct check_entry *turn;

    client_comes(0);
    for (uint64_t begun_ms = now_ms; now_ms < begun_ms + 10 * CHECKS_PACE_MS; now_ms = again_ms) {
        while ((turn = check_schedule_next(&turns, now_ms, &again_ms)) != NULL) {
            check_schedule_done(&turns, turn);
            count++;
        }
        cr_assert(again_ms > now_ms && again_ms <= now_ms + CHECKS_PACE_MS);
    }
    cr_assert_eq(count, 10 * CHECKS_IN_A_PACE);
}

Test(check_schedule, a_check_that_leaves_gives_back_what_it_has)
{
    uint64_t again_ms;

    client_comes(0);
    struct check_entry *turn = check_schedule_next(&turns, now_ms, &again_ms);
    cr_assert(turn->has_place && turns.taken == 1);
    check_schedule_remove(&turns, turn);
    cr_assert_eq(turns.taken, 0);
    for (size_t i = 0; i < CHECKS; i++)
        if (checks[0][i].client != NULL)
            check_schedule_remove(&turns, &checks[0][i]);
    cr_assert_null(check_schedule_next(&turns, now_ms, &again_ms));
    cr_assert_eq(again_ms, UINT64_MAX);
}
