// SPDX-License-Identifier: Apache-2.0
/* test_invitations.c - an invitation can be used once, within an hour */
#include "node/registry/access/invitations.h"

#include <criterion/criterion.h>
#include <string.h>

#include "crypto/key.h"

#define NOW_S 1000000u

static struct invitations *invitations;
static uint8_t secret[INVITATION_SECRET_BYTES], own[INVITATION_KEY_BYTES];
static uint8_t question[INVITATION_QUESTION_BYTES];
static uint8_t answer[INVITATION_ANSWER_MAX_BYTES];
static size_t len;

static void begin(void)
{
    cr_assert(key_library_init());
    invitations = invitations_new();
    cr_assert(invitations_open(invitations, span_of_text("keys"), NOW_S, secret));
    invitation_ask(secret, "eu", own, question);
}

static void end(void)
{
    invitations_free(invitations);
}

TestSuite(invitations, .init = begin, .fini = end);

static enum invitation_result accepted(uint64_t now_s)
{
    const struct span names[] = {span_of_text("eu"), span_of_text("eu-3")};

    return invitations_accept(invitations, question, names, 2, now_s, answer, &len);
}

/* Decrypts the answer to the last request to redeem an invitation, and checks its text. */
static void is_told(const char *expected)
{
    uint8_t text[32];
    size_t text_len;

    cr_assert(invitation_read(secret, own, question, answer, len, text, sizeof text, &text_len));
    cr_assert(span_equal(span_of(text, text_len), span_of_text(expected)), "%.*s", (int)text_len,
              (const char *)text);
}

Test(invitations, the_first_who_knows_the_secret_gets_the_text)
{
    cr_assert(invitations_are_open(invitations, NOW_S + INVITATION_FOR_S - 1));
    cr_assert_eq(accepted(NOW_S + INVITATION_FOR_S - 1), INVITATION_ACCEPTED);
    cr_assert_not(invitations_are_open(invitations, NOW_S));
    is_told("keys\neu-2");
}

Test(invitations, nodes_that_join_at_once_get_different_names)
{
    static const struct {
        uint64_t at_s;
        const char *told;
    } nodes[] = {{NOW_S, "keys\neu-2"},
                 {NOW_S + INVITATION_JOINING_S - 1, "keys\neu-4"},
                 {NOW_S + INVITATION_JOINING_S, "keys\neu-2"}}; /* reservation has expired */

    for (size_t i = 0; i < 3; i++) {
        cr_assert_eq(accepted(nodes[i].at_s), INVITATION_ACCEPTED);
        is_told(nodes[i].told);
        cr_assert(invitations_open(invitations, span_of_text("keys"), NOW_S, secret));
        invitation_ask(secret, "eu", own, question);
    }
}

Test(invitations, a_node_that_asks_for_no_name_gets_none)
{
    for (size_t i = 0; i < 2; i++) {
        invitation_ask(secret, "", own, question);
        cr_assert_eq(accepted(NOW_S), INVITATION_ACCEPTED);
        is_told("keys\n");
        cr_assert(invitations_open(invitations, span_of_text("keys"), NOW_S, secret));
    }
}

Test(invitations, nobody_gets_it_a_second_time)
{
    cr_assert_eq(accepted(NOW_S), INVITATION_ACCEPTED);
    cr_assert_eq(accepted(NOW_S), INVITATION_USED, "the same question, recorded");
    cr_assert_eq(len, 0);
    invitation_ask(secret, "eu", own, question);
    cr_assert_eq(accepted(NOW_S), INVITATION_USED);
    cr_assert_eq(accepted(NOW_S + INVITATION_FOR_S), INVITATION_UNKNOWN);
}

Test(invitations, they_end_after_an_hour)
{
    cr_assert_not(invitations_are_open(invitations, NOW_S + INVITATION_FOR_S));
    cr_assert_eq(accepted(NOW_S + INVITATION_FOR_S), INVITATION_UNKNOWN);
}

Test(invitations, a_changed_question_uses_up_nothing)
{
    question[3] ^= 1;
    cr_assert_eq(accepted(NOW_S), INVITATION_UNKNOWN);
    question[3] ^= 1;
    cr_assert_eq(accepted(NOW_S), INVITATION_ACCEPTED);
}

Test(invitations, only_some_are_open_at_a_time)
{
    uint8_t more[INVITATION_SECRET_BYTES];

    for (size_t i = 1; i < INVITATIONS_MAX; i++)
        cr_assert(invitations_open(invitations, span_of_text("keys"), NOW_S, more));
    cr_assert_not(invitations_open(invitations, span_of_text("keys"), NOW_S, more));
    cr_assert_eq(accepted(NOW_S), INVITATION_ACCEPTED, "the oldest is still good");
    cr_assert(invitations_open(invitations, span_of_text("keys"), NOW_S, more));
    cr_assert(invitations_open(invitations, span_of_text("keys"), NOW_S + INVITATION_FOR_S, more));
}
