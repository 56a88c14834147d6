// SPDX-License-Identifier: Apache-2.0
/* test_fallback.c - finding a member that reliably receives our packets */
#include "gossip/membership/fallback.h"

#include <criterion/criterion.h>

#include "base/prng.h"

/* Sends PINGs to a member that answers `percent` of them. Returns true if it then counts as a
 * member that reliably receives our packets. */
static bool is_found(uint32_t percent, uint32_t asks, bool is_dead, uint64_t seed)
{
    struct fallback fallback = {.member = 1};
    struct prng prng;
    uint8_t bytes[32] = {(uint8_t)seed, (uint8_t)(seed >> 8)};
    prng_seed(&prng, bytes);
    for (uint32_t i = 0; i < asks; i++) {
        uint32_t number = fallback_ask(&fallback);
        if (prng_below(&prng, 100) < percent)
            fallback_on_answer(&fallback, number, is_dead, 1);
    }
    return fallback_works(&fallback, 1);
}

Test(fallback, a_member_that_always_answers_is_found_soon)
{
    cr_assert_not(is_found(100, 5, false, 1));
    cr_assert(is_found(100, 6, false, 1));
    cr_assert_not(is_found(100, 13, true, 1));
    cr_assert(is_found(100, 14, true, 1));
}

Test(fallback, where_most_is_lost_hardly_anybody_is_found)
{
    uint32_t alive = 0, dead = 0;
    for (uint64_t seed = 0; seed < 1000; seed++) {
        alive += is_found(20, 30, false, seed);
        dead += is_found(20, 600, true, seed);
    }
    cr_assert_leq(alive, 10, "%u", alive);
    cr_assert_eq(dead, 0, "%u", dead);
}

Test(fallback, answers_may_be_slower_than_questions)
{
    struct fallback fallback = {.member = 1};
    for (uint32_t i = 0; i < 9; i++) {
        fallback_ask(&fallback);
        if (i >= 3)
            fallback_on_answer(&fallback, i - 3, false, 1);
    }
    cr_assert(fallback_works(&fallback, 1));
}

Test(fallback, whoever_is_silent_is_given_up_for_another)
{
    struct fallback fallback = {.member = 1, .chosen_ms = 5};
    cr_assert_not(fallback_must_change(&fallback, 5));
    cr_assert(fallback_must_change(&fallback, 6), "another has answered");
    for (int i = 0; i < 3; i++)
        fallback_ask(&fallback);
    cr_assert(fallback_must_change(&fallback, 5));
    fallback_on_answer(&fallback, 1, false, 1);
    cr_assert_not(fallback_must_change(&fallback, 6));
}
