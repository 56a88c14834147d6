// SPDX-License-Identifier: Apache-2.0
/* test_token_expiry.c - which access tokens cause a warning, and for how long */
#include <criterion/criterion.h>

#include "node/registry/access/token_expiry.h"

#define DAY_S  UINT64_C(86400)
#define ENDS_S (1000 * DAY_S)

static bool warns(const struct claims *claims, enum token_use use, uint64_t left_s)
{
    token_expiry_note(claims, use, ENDS_S - left_s);
    return token_expiry_next_s(ENDS_S - left_s) == ENDS_S;
}

Test(token_expiry, warning_starts_in_the_last_quarter_and_at_most_two_weeks_ahead)
{
    const struct claims year = {.id = "a", .made_s = ENDS_S - 365 * DAY_S, .ends_s = ENDS_S};
    const struct claims month = {.id = "b", .made_s = ENDS_S - 28 * DAY_S, .ends_s = ENDS_S};

    cr_assert_not(warns(&year, TOKEN_OF_REQUEST, 14 * DAY_S + 1));
    cr_assert(warns(&year, TOKEN_OF_REQUEST, 14 * DAY_S));
    cr_assert_eq(token_expiry_next_s(ENDS_S - 14 * DAY_S + 599), ENDS_S);
    cr_assert_eq(token_expiry_next_s(ENDS_S - 14 * DAY_S + 600), 0);
    cr_assert_not(warns(&month, TOKEN_OF_CONNECTION, 7 * DAY_S + 1));
    cr_assert(warns(&month, TOKEN_OF_CONNECTION, 7 * DAY_S));
}

Test(token_expiry, tokens_that_are_meant_to_expire_cause_no_warning)
{
    const struct claims local = {
        .id = "a", .name = "mia on web-1", .made_s = ENDS_S - 2 * DAY_S, .ends_s = ENDS_S};
    const struct claims brief = {.id = "b", .made_s = ENDS_S - DAY_S, .ends_s = ENDS_S};

    cr_assert_not(warns(&local, TOKEN_OF_SERVICE, 60));
    cr_assert_not(warns(&brief, TOKEN_OF_CONNECTION, 60));
    cr_assert(warns(&brief, TOKEN_OF_SERVICE, 60));
}

Test(token_expiry, claim_decides_whether_a_token_is_automatic)
{
#define TOKEN(more) \
    "{\"scope\":\"read\",\"jti\":\"773594000000000000000000\",\"exp\":2000000000," more "}"
#define LOOKS_AUTOMATIC "\"sub\":\"api on host1\",\"iat\":1999827200"
    static const struct {
        const char *payload;
        bool is_automatic;
    } cases[] = {{TOKEN(LOOKS_AUTOMATIC), true},
                 {TOKEN(LOOKS_AUTOMATIC ",\"automatic\":false"), false},
                 {TOKEN(LOOKS_AUTOMATIC ",\"automatic\":\"true\""), false},
                 {TOKEN("\"sub\":\"api\""), false},
                 {TOKEN("\"automatic\":true"), true}};
    struct claims claims;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        cr_assert(claims_read(span_of_text(cases[i].payload), &claims));
        cr_assert_eq(token_expiry_is_automatic(&claims), cases[i].is_automatic, "case %zu", i);
    }
}
