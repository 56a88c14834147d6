// SPDX-License-Identifier: Apache-2.0
/* test_mixture.c - detecting whether members of different releases can read each other's
 * messages */
#include "node/cluster/view/mixture.h"

#include <criterion/criterion.h>

static const struct alive first = {
    .protocol_version = 9, .oldest = 1, .release = {(const uint8_t *)"1.11.0", 6}};
static const struct alive second = {
    .protocol_version = 10, .oldest = 9, .release = {(const uint8_t *)"3.0.0", 5}};
static const struct alive second_again = {
    .protocol_version = 10, .oldest = 9, .release = {(const uint8_t *)"3.0.1", 5}};
/* A later release, whose messages the first one cannot read. */
static const struct alive third = {
    .protocol_version = 11, .oldest = 10, .release = {(const uint8_t *)"4.0.0", 5}};
static const struct alive unknown = {0};

static enum mixture_kind of(const struct alive *a, const struct alive *b, const struct alive *c)
{
    const struct alive *members[] = {a, b, c};
    struct mixture mixture = {0};

    for (size_t i = 0; i < 3; i++) {
        struct dialect dialect = dialect_of(members[i]);

        mixture_add(&mixture, MEMBER_ALIVE, &dialect);
    }
    return mixture.kind;
}

Test(mixture, members_of_one_release_are_none)
{
    cr_assert_eq(of(&first, &first, &first), MIXTURE_NONE);
    cr_assert_eq(of(&second, &second, &second), MIXTURE_NONE);
}

Test(mixture, another_release_is_one_whatever_it_speaks)
{
    cr_assert_eq(of(&second, &second, &second_again), MIXTURE_COMPATIBLE);
    cr_assert_eq(of(&first, &second, &first), MIXTURE_COMPATIBLE);
    cr_assert_eq(of(&second, &third, &second_again), MIXTURE_COMPATIBLE);
}

Test(mixture, one_that_cannot_read_another_makes_it_incompatible_in_any_order)
{
    cr_assert_eq(of(&first, &second, &third), MIXTURE_INCOMPATIBLE);
    cr_assert_eq(of(&third, &first, &third), MIXTURE_INCOMPATIBLE);
    cr_assert_eq(of(&second, &third, &first), MIXTURE_INCOMPATIBLE);
}

Test(mixture, a_member_of_which_nothing_is_known_does_not_count)
{
    cr_assert_eq(of(&unknown, &third, &unknown), MIXTURE_NONE);
    cr_assert_eq(of(&unknown, &unknown, &unknown), MIXTURE_NONE);
}

Test(mixture, a_member_counts_until_it_is_gone)
{
    struct dialect old = dialect_of(&first), new = dialect_of(&second);

    for (int state = MEMBER_ALIVE; state <= MEMBER_FORGOTTEN; state++) {
        struct mixture mixture = {0};

        mixture_add(&mixture, MEMBER_ALIVE, &new);
        mixture_add(&mixture, (enum member_state)state, &old);
        cr_assert_eq(mixture.kind, state < MEMBER_DEAD ? MIXTURE_COMPATIBLE : MIXTURE_NONE);
    }
}
