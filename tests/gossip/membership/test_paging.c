// SPDX-License-Identifier: Apache-2.0
/* test_paging.c - merging the pages of a member list, which may arrive in any order */
#include <criterion/criterion.h>

#include "gossip/membership/paging.h"

#define OWN 100

static struct paging begin(void)
{
    return (struct paging){.own = OWN, .next_after = OWN};
}

Test(paging, the_list_ends_at_our_own_place)
{
    struct paging paging = begin();
    cr_assert_eq(paging_take(&paging, OWN, 200), PAGING_WAITS);
    cr_assert_eq(paging_take(&paging, 200, UINT64_MAX), PAGING_ASKS, "from the ring's beginning");
    cr_assert_eq(paging.next_after, 0);
    cr_assert_eq(paging_take(&paging, 0, 50), PAGING_WAITS);
    cr_assert_eq(paging_take(&paging, 50, OWN), PAGING_ENDS);
}

Test(paging, a_page_that_comes_too_soon_waits_for_the_one_before)
{
    struct paging paging = begin();
    cr_assert_eq(paging_take(&paging, 300, 400), PAGING_WAITS);
    cr_assert_eq(paging_take(&paging, 200, 300), PAGING_WAITS);
    cr_assert_eq(paging.next_after, OWN);
    cr_assert_eq(paging_take(&paging, OWN, 200), PAGING_WAITS);
    cr_assert_eq(paging.next_after, 400);
    cr_assert_eq(paging.ahead_count, 0);
}

Test(paging, what_is_known_or_turned_round_is_no_page)
{
    struct paging paging = begin();
    cr_assert_eq(paging_take(&paging, OWN, 200), PAGING_WAITS);
    cr_assert_eq(paging_take(&paging, OWN, 200), PAGING_STRAY);
    cr_assert_eq(paging_take(&paging, 300, 300), PAGING_STRAY);
    cr_assert_eq(paging.pages, 1);
}

Test(paging, a_page_may_overlap_the_previous_one)
{
    struct paging paging = begin();
    cr_assert_eq(paging_take(&paging, OWN, 150), PAGING_WAITS);
    cr_assert_eq(paging_take(&paging, OWN, 200), PAGING_WAITS);
    cr_assert_eq(paging.next_after, 200);
}

Test(paging, a_repeated_page_from_the_end_of_the_ring_is_not_taken_for_an_early_one)
{
    struct paging paging = begin();
    cr_assert_eq(paging_take(&paging, OWN, UINT64_MAX), PAGING_ASKS);
    cr_assert_eq(paging_take(&paging, OWN, UINT64_MAX), PAGING_STRAY);
    cr_assert_eq(paging.ahead_count, 0);
}

Test(paging, after_a_full_answer_somebody_else_is_asked)
{
    struct paging paging = begin();
    for (uint64_t i = 0; i < ROSTER_PAGES; i++)
        cr_assert_eq(paging_take(&paging, OWN + i, OWN + i + 1),
                     i + 1 < ROSTER_PAGES ? PAGING_WAITS : PAGING_CHANGES);
}
