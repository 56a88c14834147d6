// SPDX-License-Identifier: Apache-2.0
/* test_token_uses.c - which expired access tokens cause a warning, and stay listed */
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/registry/access/grant.h"
#include "node/registry/access/token_expiry.h"

#define SEED   155
#define DAY_S  UINT64_C(86400)
#define ENDS_S UINT64_C(1800000000)

/* `twin` has the node's key, but its own token list. `forger` has another key. */
static struct access *node, *twin, *forger;

static struct access *access_with_key(uint8_t key)
{
    struct access *access = access_new("c", ACCESS_ALL);
    struct seal_keyring ring;

    seal_keyring_init(&ring, "c");
    cr_assert_eq(seal_keyring_add(&ring, (const uint8_t[SEAL_KEY_BYTES]){key}), SEAL_OK);
    access_set_keys(access, &ring, 1);
    return access;
}

static void begin(void)
{
    cr_assert(key_library_init());
    node = access_with_key(1);
    twin = access_with_key(1);
    forger = access_with_key(2);
}

static void end(void)
{
    access_free(node);
    access_free(twin);
    access_free(forger);
}

TestSuite(token_uses, .init = begin, .fini = end);

struct token {
    char text[JWS_SIZE];
    struct claims claims;
};

static struct token token_of(struct access *issuer, uint64_t lifetime_s)
{
    struct token token = {
        .claims = {.scope = "read", .made_s = ENDS_S - lifetime_s, .ends_s = ENDS_S}};

    claims_new_id(ENDS_S, token.claims.id);
    cr_assert(access_grant(issuer, NULL, &token.claims, token.text));
    return token;
}

/* Presents an expired token to the node. Returns true if there is a warning afterwards. */
static bool warns(const struct token *token, uint64_t now_s)
{
    struct claims claims;

    cr_assert_str_eq(access_check(node, span_of_text(token->text), now_s, &claims), ACCESS_EXPIRED);
    token_expiry_note_expired(node, &claims, span_of_text(token->text), now_s);
    return token_expiry_ends(node, now_s).expired_s == ENDS_S;
}

Test(token_uses, forged_short_lived_and_revoked_tokens_cause_no_warning)
{
    struct token forged = token_of(forger, 30 * DAY_S), brief = token_of(node, DAY_S);
    struct token real = token_of(node, 30 * DAY_S);

    cr_assert(access_grant(forger, NULL, &real.claims, forged.text), "with a listed ID");
    cr_assert_not(warns(&forged, ENDS_S));
    cr_assert_not(warns(&brief, ENDS_S));
    cr_assert(warns(&real, ENDS_S));
    cr_assert(access_revoke(node, real.claims.id, ENDS_S));
    cr_assert_not(warns(&real, ENDS_S));
}

Test(token_uses, verifications_are_limited_but_a_listed_token_needs_none)
{
    struct token forged = token_of(forger, 30 * DAY_S), unlisted = token_of(twin, 30 * DAY_S);
    struct token listed = token_of(node, 30 * DAY_S);

    for (size_t i = 0; i < 20; i++)
        cr_assert_not(warns(&forged, ENDS_S));
    cr_assert_not(warns(&unlisted, ENDS_S));
    cr_assert(warns(&listed, ENDS_S));
    cr_assert(access_revoke(node, listed.claims.id, ENDS_S));
    cr_assert(warns(&unlisted, ENDS_S + 1));
}

Test(token_uses, warning_ends_a_day_after_the_last_use_or_a_week_after_the_expiry)
{
    struct token token = token_of(node, 30 * DAY_S);

    cr_assert(warns(&token, ENDS_S));
    cr_assert_eq(token_expiry_next_s(ENDS_S), 0);
    cr_assert_eq(token_expiry_ends(node, ENDS_S + DAY_S - 1).expired_s, ENDS_S);
    cr_assert_eq(token_expiry_ends(node, ENDS_S + DAY_S).expired_s, 0);
    cr_assert(warns(&token, ENDS_S + 7 * DAY_S - 1));
    cr_assert_not(warns(&token, ENDS_S + 7 * DAY_S));
    cr_assert_eq(token_expiry_ends(node, ENDS_S + DAY_S).expired_s, 0, "the clock was corrected");
}

Test(token_uses, expired_token_gives_up_its_slot_in_a_full_list)
{
    struct token_list list = {0};
    const struct revoked none = {0};
    char id[CLAIMS_ID_SIZE];

    for (size_t i = 0; i < LISTED_MAX; i++) {
        (void)snprintf(id, sizeof id, "%08" PRIx64 "%016zx", ENDS_S, i);
        token_list_add(&list, &none, id, "{\"made\":1,\"hash\":\"h\",\"can\":\"read\"}")->keys = 1;
    }
    token_list_expire(&list, ENDS_S - 1);
    cr_assert_eq(list.count, LISTED_MAX);
    token_list_expire(&list, ENDS_S);
    token_list_expire(&list, ENDS_S + 7 * DAY_S - 1);
    cr_assert_eq(list.count, LISTED_MAX - 1);
    token_list_expire(&list, ENDS_S + 7 * DAY_S);
    cr_assert_eq(list.count, 0);
    token_list_free(&list);
}

/* Reads lines for 64 tokens in random order, between truncated and damaged copies. */
Test(token_uses, merging_keeps_the_latest_use_of_each_token_and_skips_damaged_lines)
{
    uint64_t latest_s[64] = {0};
    char line[64], text[4096] = "";
    unsigned seed = SEED;
    struct buffer out;

    for (size_t round = 0; round < 5000; round++) {
        size_t token = (size_t)rand_r(&seed) % 64;
        uint64_t use_s = ENDS_S - (uint64_t)rand_r(&seed) % (2 * DAY_S);
        size_t len = (size_t)snprintf(line, sizeof line, "used %08" PRIx64 "%016zx %" PRIu64,
                                      ENDS_S, token, use_s);
        size_t at = (size_t)rand_r(&seed) % len;

        if (round % 3 == 0)
            line[at] = "\0\xff-X"[rand_r(&seed) % 4];
        else if (round % 3 == 1)
            len = at;
        else if (use_s + DAY_S > ENDS_S && use_s > latest_s[token])
            latest_s[token] = use_s;
        token_expiry_read(span_of(line, len), ENDS_S);
    }
    buffer_init_in(&out, text, sizeof text - 1);
    token_expiry_write(&out, ENDS_S);
    for (size_t token = 0; token < 64; token++) {
        (void)snprintf(line, sizeof line, "used %08" PRIx64 "%016zx %" PRIu64 "\n", ENDS_S, token,
                       latest_s[token]);
        cr_assert_not_null(strstr(text, line), "seed %d: %s", SEED, line);
    }
}
