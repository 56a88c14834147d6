// SPDX-License-Identifier: Apache-2.0
/* test_accused.c - an accusation is logged only once, until the accused node's state changes */
#include "node/cluster/accused.h"

#include <criterion/criterion.h>

#include "gossip/base/limits.h"

#define SUBJECT 100u

static struct accused accused;

static void end(void)
{
    accused_free(&accused);
}

TestSuite(accused, .fini = end);

static bool is_told_by(uint64_t accuser, uint64_t incarnation)
{
    const struct gossip_event event = {
        .kind = GOSSIP_EVENT_ACCUSED,
        .accused = {.accuser = accuser, .subject = SUBJECT, .incarnation = incarnation}};

    return !accused_is_told(&accused, &event);
}

static void subject_is(enum member_state state)
{
    const struct gossip_event event = {.kind = GOSSIP_EVENT_MEMBER,
                                       .member = {.tag = SUBJECT, .state = state}};

    cr_assert_not(accused_is_told(&accused, &event), "what a member is, is always told");
}

Test(accused, an_accuser_that_repeats_itself_is_told_once)
{
    subject_is(MEMBER_SUSPECT);
    cr_assert(is_told_by(1, 0));
    cr_assert_not(is_told_by(1, 0));
    cr_assert(is_told_by(2, 0));
    subject_is(MEMBER_UNREACHABLE);
    cr_assert_not(is_told_by(1, 0));
    cr_assert_not(is_told_by(2, 0));
}

Test(accused, who_was_alive_since_may_be_accused_anew)
{
    cr_assert(is_told_by(1, 0));
    subject_is(MEMBER_ALIVE);
    cr_assert(is_told_by(1, 0));
    cr_assert(is_told_by(1, 1), "it has objected");
    cr_assert_not(is_told_by(1, 1));
}

Test(accused, more_accusers_than_anybody_counts_say_nothing_new)
{
    for (uint64_t accuser = 1; accuser <= ACCUSATIONS_MAX; accuser++)
        cr_assert(is_told_by(accuser, 0));
    cr_assert_not(is_told_by(ACCUSATIONS_MAX + 1, 0));
    cr_assert_not(is_told_by(ACCUSATIONS_MAX + 1, 0));
}
