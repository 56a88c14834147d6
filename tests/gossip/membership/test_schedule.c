// SPDX-License-Identifier: Apache-2.0
/* test_schedule.c - the probe schedule: every member is probed once per interval. If a member's
 * PING does not arrive on schedule, the node that expected it probes that member. */
#include <criterion/criterion.h>

#include "gossip/membership/schedule.h"
#include "tests/gossip/cast.h"

TestSuite(schedule, .fini = cast_end);

#define ACTORS 9

static struct cast *make(void)
{
    struct cast *cast = cast_new(NULL, ACTORS, ACTORS);
    for (size_t i = 0; i < ACTORS; i++)
        cast_member(cast, i)->knows_our_life = true;
    cast->core->join->checks = 0;
    cast_answer_all(cast, true);
    return cast;
}

/* Returns true if the actor must probe the core now, according to docs/internals/protocol.md,
 * section 10.1. */
static bool must_ask_us(const struct cast *cast, const struct actor *actor)
{
    const struct members *members = cast->core->members;
    uint64_t turn = cast->now.wall_ms / 1000;
    size_t place = members_index(members, actor->tag) + 1 + turn % (members->count - 1);
    return cast->now.wall_ms % 1000 == actor->tag % 1000 &&
           members->ring[place % members->count] == members->self;
}

/* Runs the cluster with synchronized clocks. If `do_ask` is set, the actors send their scheduled
 * PINGs. Returns how many PINGs the core sent. */
static size_t live(struct cast *cast, uint64_t ms, bool do_ask)
{
    cast_forget(cast);
    for (uint64_t i = 0; i < ms; i++) {
        struct wire_message ping = {.type = WIRE_PING, .probe = {.random = 1}};
        ping.probe.members_digest = cast->core->members->digest;
        cast_run(cast, 1);
        for (size_t actor = 0; do_ask && actor < ACTORS; actor++)
            if (must_ask_us(cast, &cast->actors[actor]))
                cr_assert_eq(cast_say(cast, actor, &ping), DROP_NONE);
    }
    return cast_count(cast, WIRE_PING);
}

Test(schedule, who_is_asked_asks_no_more_than_its_turns)
{
    struct cast *cast = make();
    live(cast, 1500, true);
    size_t asked = live(cast, 30000, true);
    cr_assert(asked >= 29 && asked <= 31, "%zu", asked);
}

/* A scheduled PING has not arrived. Either packets to us are getting lost, or the member that
 * should have sent it has died. So we probe that member once. */
Test(schedule, who_is_not_asked_in_time_asks_that_member_once)
{
    struct cast *cast = make();
    live(cast, 10000, true);
    size_t asked = live(cast, 10000, false);
    cr_assert(asked >= 10 && asked <= 12, "%zu", asked);
    cr_assert_gt(asked, live(cast, 10000, false), "silence for longer is no news");
}

Test(schedule, members_whose_clocks_differ_are_not_asked_more)
{
    struct cast *cast = make();
    cast_run(cast, 10000);
    cast_forget(cast);
    cast_run(cast, 30000);
    cr_assert_leq(cast_count(cast, WIRE_PING), 31);
}
