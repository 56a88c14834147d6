// SPDX-License-Identifier: Apache-2.0
/* test_letters.c - identifying the sender and receiver of a letter (a message between peers) */
#include "gossip/letters/letters.h"

#include <criterion/criterion.h>

static bool is_same_pair(uint64_t origin_a, const char *from_a, const char *to_a, uint64_t origin_b,
                         const char *from_b, const char *to_b)
{
    struct hash a, b;
    letters_pair_of(origin_a, span_of_text(from_a), span_of_text(to_a), &a);
    letters_pair_of(origin_b, span_of_text(from_b), span_of_text(to_b), &b);
    return hash_equal(&a, &b);
}

Test(letters, a_pair_is_one_sender_one_receiver_and_one_node)
{
    cr_assert(is_same_pair(1, "a", "b", 1, "a", "b"));
    cr_assert_not(is_same_pair(1, "a", "b", 2, "a", "b"));
    cr_assert_not(is_same_pair(1, "a", "b", 1, "b", "a"));
    cr_assert_not(is_same_pair(1, "a", "bc", 1, "ab", "c"));
}
