// SPDX-License-Identifier: Apache-2.0
/* test_visitor.c - the formats of public tokens, which must be the same in every release */
#include "node/registry/api/visitor.h"

#include <criterion/criterion.h>

#include "node/system/net.h"
#include "tests/node/asking.h"

TestSuite(visitor, .init = stage_begin, .fini = stage_end);

Test(visitor, claims_of_a_published_token_are_read)
{
    static const char payload[] = "{\"iss\":\"aurora\",\"aud\":\"aurora\",\"sub\":\"page\",\"jti\":"
                                  "\"6b600d33ef6be78bf566678d\","
                                  "\"iat\":1798864947,\"exp\":1801456947,\"automatic\":false,"
                                  "\"public_scope\":\"public read register:browser/visitor-*\"}";
    struct claims claims;

    cr_assert(claims_read(span_of_text(payload), &claims));
    cr_assert(claims.is_public);
    cr_assert_str_eq(claims.scope, "public read register:browser/visitor-*");
}

/* The hashes were computed with Python's hashlib and PyNaCl, as docs/internals/protocol.md says. */
Test(visitor, derived_lease_tokens_match_the_protocol)
{
    static const char *const vectors[][2] = {
        {"198.51.100.1:1234", "61646472d325c85d0317a8e6ca861ee3"},
        {"[2001:db8:0:1::7]:1234", "616464720d601290b760b275c22ebd1b"},
    };
    const uint8_t key[SEAL_KEY_BYTES] = {1};
    struct seal_keyring ring;

    seal_keyring_init(&ring, "aurora");
    cr_assert_eq(seal_keyring_add(&ring, key), SEAL_OK);
    access_set_keys(stage->access, &ring, api_now_s(&stage->api));
    for (size_t i = 0; i < sizeof vectors / sizeof *vectors; i++) {
        uint8_t hash[LEASE_TOKEN_HASH_BYTES];
        char text[HEX_SIZE(LEASE_TOKEN_HASH_BYTES)];
        struct caller caller = {0};

        cr_assert(net_parse(vectors[i][0], 0, &caller.from));
        visitor_token_hash(&stage->api, &caller, span_of_text("visitor-a"), hash);
        hex_encode(hash, sizeof hash, text, sizeof text);
        cr_assert_str_eq(text, vectors[i][1]);
    }
}
