// SPDX-License-Identifier: Apache-2.0
/* test_command_tokens.c - a local user's commands share one access token */
#include "node/daemon/command_tokens.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "crypto/key.h"

#define START_S 1800000000
#define FOR_S   1000

static struct command_tokens tokens;
static struct access *keys;

/* Returns the claims of the token that this user gets. */
static struct claims token_of(const char *user, const char *scope, uint64_t after_s)
{
    uint64_t now_s = START_S + after_s;
    struct claims wanted = {.made_s = now_s, .ends_s = now_s + FOR_S}, got;
    snprintf(wanted.user, sizeof wanted.user, "%s", user);
    snprintf(wanted.scope, sizeof wanted.scope, "%s", scope);
    claims_new_id(wanted.ends_s, wanted.id);
    const char *token = command_tokens_get(&tokens, -1, keys, &wanted, now_s);
    cr_assert_not_null(token);
    cr_assert_null(access_check(keys, span_of_text(token), now_s, &got));
    return got;
}

Test(command_tokens, a_token_is_reused_only_while_it_fits)
{
    cr_assert(key_library_init());
    keys = access_new("test", ACCESS_ALL);
    access_set_keys(keys, &(struct seal_keyring){.count = 1}, START_S);
    struct claims first = token_of("ann", "send", 0);
    struct claims got = token_of("bob", "send", 0);
    cr_assert_str_neq(got.id, first.id, "each user has their own");
    got = token_of("ann", "send", FOR_S / 2);
    cr_assert_str_eq(got.id, first.id);
    struct claims second = token_of("ann", "send", FOR_S / 2 + 1);
    cr_assert_str_neq(second.id, first.id, "less than half of its lifetime is left");
    cr_assert(access_revoke(keys, second.id, START_S));
    got = token_of("ann", "send", FOR_S / 2 + 1);
    cr_assert_str_neq(got.id, second.id);
    got = token_of("ann", "read", FOR_S / 2 + 1);
    cr_assert_str_eq(got.scope, "read");
    access_free(keys);
}
