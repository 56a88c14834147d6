// SPDX-License-Identifier: Apache-2.0
/* test_http_idle.c - choosing which idle connection to close when a new one needs room */
#include "node/http/http_idle.h"

#include <criterion/criterion.h>

#include "base/prng.h"

#define CLIENTS 20
#define CONNS   400

static struct idle_clients all;
static struct idle_client clients[CLIENTS];
static struct idle_conn conns[CONNS];

static void begin(void)
{
    idle_clients_init(&all);
    for (size_t i = 0; i < CLIENTS; i++)
        idle_client_init(&clients[i]);
}

TestSuite(http_idle, .init = begin);

static void rests(size_t conn, size_t client)
{
    static uint64_t now_ms;

    idle_begin(&all, &clients[client], &conns[conn], ++now_ms);
}

Test(http_idle, who_has_most_loses_the_one_that_is_idle_for_longest)
{
    cr_assert_null(idle_longest(&all));
    rests(0, 0);
    rests(1, 1);
    cr_assert_eq(idle_longest(&all), &conns[0]);
    rests(2, 1);
    cr_assert_eq(idle_longest(&all), &conns[1]);
    idle_end(&all, &conns[1]);
    idle_end(&all, &conns[1]);
    cr_assert_eq(idle_longest_of(&clients[1]), &conns[2]);
    cr_assert_eq(idle_longest(&all), &conns[0]);
    rests(1, 1);
    cr_assert_eq(idle_longest(&all), &conns[2], "the other one was in use since");
}

static size_t most(void)
{
    size_t count = 0;

    for (size_t i = 0; i < CLIENTS; i++)
        count = clients[i].count > count ? clients[i].count : count;
    return count;
}

Test(http_idle, nobody_loses_one_who_has_less_than_half_of_what_another_has)
{
    const uint8_t seed[32] = {7};
    struct prng dice;

    prng_seed(&dice, seed);
    for (int step = 0; step < 100000; step++) {
        size_t conn = prng_below(&dice, CONNS);

        if (conns[conn].client != NULL)
            idle_end(&all, &conns[conn]);
        else
            rests(conn, prng_below(&dice, 1 + prng_below(&dice, CLIENTS)));
        struct idle_conn *found = idle_longest(&all);
        cr_assert_eq(found == NULL, most() == 0, "step %d", step);
        if (found == NULL)
            continue;
        cr_assert_gt(2 * found->client->count, most(), "step %d", step);
        for (size_t i = 0; i < CONNS; i++)
            cr_assert(conns[i].client != found->client || conns[i].since_ms >= found->since_ms,
                      "step %d", step);
    }
}
