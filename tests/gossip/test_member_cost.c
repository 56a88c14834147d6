// SPDX-License-Identifier: Apache-2.0
/* test_member_cost.c - the core's work when one member changes does not grow with the cluster */
#include <criterion/criterion.h>

#include "crypto/number.h"
#include "gossip/effects.h"
#include "tests/gossip/cast.h"
#include "tests/support/instructions.h"

TestSuite(member_cost, .fini = cast_end);

#define MANY 500

/* The core has the next protocol version, as during a rolling upgrade. */
static void older_member_add(struct cast *cast, uint64_t number)
{
    struct alive alive = sample_alive(&cast->actors[0].pair);
    number_to_bytes(number, alive.id.bytes);
    members_insert(cast->core,
                   life_read(statement_of_alive(&alive, &cast->actors[0].pair, &cast->scope)));
    effects_run(cast->core);
}

static size_t death_cost(struct cast *cast, uint64_t tag)
{
    struct gossip *g = cast->core;
    cast_drain(cast);
    instructions_begin();
    member_set_state(g, members_find(g, tag), MEMBER_DEAD, (int64_t)g->now.mono_ms);
    effects_run(g);
    (void)versions_now(g);
    return instructions_end();
}

Test(member_cost, a_death_visits_neither_all_members_nor_all_streams)
{
    if (!instructions_can_count())
        cr_skip_test("instructions cannot be counted in this build");
    struct gossip_config config;
    cast_config(&config);
    config.protocol_version++;
    struct cast *cast = cast_new(&config, 1, 1);
    gossip_set_group(cast->core, cast->now, 1, &(struct gossip_group_size){.members = 1});
    cr_assert_gt(cast->core->groups->version, 0, "a subscription opens a stream to each member");
    for (uint64_t tag = 1; tag <= 3; tag++)
        older_member_add(cast, tag);
    cast_run(cast, GROUPS_JOIN_MS + 1);
    (void)death_cost(cast, 1); /* the first call also resolves symbols */
    size_t few = death_cost(cast, 2);
    for (uint64_t tag = 4; tag <= MANY; tag++)
        older_member_add(cast, tag);
    size_t many = death_cost(cast, 3);
    cr_assert_lt(many, few + 4 * (size_t)MANY, "%zu instructions grew to %zu", few, many);
}
