// SPDX-License-Identifier: Apache-2.0
/* test_rounds.c - the order in which members are probed, and who observes whom, tested with only a
 * member table */
#include <criterion/criterion.h>

#include "base/prng.h"
#include "gossip/base/limits.h"
#include "gossip/membership/members.h"
#include "gossip/membership/rounds.h"

#define COUNT 20

struct table {
    struct life lives[COUNT];
    struct member all[COUNT];
    struct member *ring[COUNT];
    uint64_t tags[COUNT];
    struct members members;
    struct prng prng;
};

/* Fills the table with `count` ALIVE members. This node is the first of them. */
static void table_fill(struct table *table, size_t count)
{
    static const uint8_t seed[32] = {1};
    *table = (struct table){.members = {.ring = table->ring, .tags = table->tags, .count = count}};
    prng_seed(&table->prng, seed);
    for (size_t i = 0; i < count; i++) {
        table->tags[i] = table->lives[i].tag = (i + 1) * (UINT64_MAX / (COUNT + 1));
        table->all[i].life = &table->lives[i];
        table->ring[i] = &table->all[i];
    }
    table->members.self = table->ring[0];
    table->members.counts[MEMBER_ALIVE] = count;
}

static void table_set_state(struct table *table, size_t index, enum member_state state)
{
    table->members.counts[table->all[index].state]--;
    table->members.counts[state]++;
    table->all[index].state = (uint8_t)state;
}

Test(rounds, everybody_has_one_turn_and_each_round_an_order_of_its_own)
{
    struct table table;
    const struct member *orders[2][COUNT - 1];
    uint32_t round = 1;
    table_fill(&table, COUNT);
    for (uint32_t i = 0; i < 2; i++) {
        for (size_t k = 0; k < COUNT - 1; k++) {
            orders[i][k] = rounds_next(&table.members, &round, prng_below(&table.prng, COUNT));
            cr_assert_neq(orders[i][k], table.members.self);
            for (size_t before = 0; before < k; before++)
                cr_assert_neq(orders[i][k], orders[i][before]);
        }
        cr_assert_eq(round, i + 1);
    }
    cr_assert_neq(memcmp(orders[0], orders[1], sizeof orders[0]), 0);
}

Test(rounds, the_dead_and_those_that_are_being_probed_have_no_turn)
{
    struct table table;
    uint32_t round = 1;
    table_fill(&table, 4);
    table_set_state(&table, 1, MEMBER_DEAD);
    table.all[2].probes = 1;
    for (int i = 0; i < 3; i++)
        cr_assert_eq(rounds_next(&table.members, &round, 0), &table.all[3]);
    table_set_state(&table, 3, MEMBER_LEFT);
    cr_assert_null(rounds_next(&table.members, &round, 0));
}

Test(rounds, the_five_that_follow_on_the_ring_observe)
{
    struct table table;
    table_fill(&table, COUNT);
    for (size_t i = 1; i < COUNT; i++)
        cr_assert_eq(rounds_is_observer(&table.members, &table.all[i]),
                     i >= COUNT - OBSERVERS_COUNT, "%zu", i);
    const struct member *sixth = &table.all[COUNT - OBSERVERS_COUNT - 1];
    table_set_state(&table, COUNT - 1, MEMBER_DEAD);
    cr_assert(rounds_is_observer(&table.members, sixth), "the dead are skipped");
}

Test(rounds, everybody_observes_while_there_are_few)
{
    struct table table;
    table_fill(&table, 9);
    for (size_t i = 1; i < 9; i++)
        cr_assert(rounds_is_observer(&table.members, &table.all[i]));
}

Test(rounds, of_the_dead_the_one_that_waited_longest_is_next)
{
    struct table table;
    struct dossier dossiers[2] = {{.probed_ms = 900000}, {.probed_ms = 800000}};
    table_fill(&table, 4);
    cr_assert_null(rounds_next_old(&table.members, 1000000, &table.prng));
    table_set_state(&table, 1, MEMBER_DEAD);
    table_set_state(&table, 2, MEMBER_LEFT);
    table.all[1].dossier = &dossiers[0];
    table.all[2].dossier = &dossiers[1];
    cr_assert_eq(rounds_next_old(&table.members, 1000000, &table.prng), &table.all[2]);
    dossiers[1].probed_ms = 999999;
    cr_assert_null(rounds_next_old(&table.members, 1000000, &table.prng), "an eighth of 1,000 s");
    cr_assert_eq(rounds_next_old(&table.members, 1030000, &table.prng), &table.all[1]);
}
