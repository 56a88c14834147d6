// SPDX-License-Identifier: Apache-2.0
/* test_claims.c - the claims in access tokens, and the rights that they grant */
#include "gossip/lease/permit.h"
#include "node/registry/access/claims.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "crypto/key.h"

static struct claims claims_with(const char *scope)
{
    struct claims claims = {
        .cluster = "c", .name = "a \"b\"", .made_s = 1900000000, .ends_s = 2000000000};

    cr_assert(key_library_init());
    claims_new_id(claims.ends_s, claims.id);
    claims_new_nonce(claims.nonce);
    snprintf(claims.scope, sizeof claims.scope, "%s", scope);
    return claims;
}

static bool may(const char *scope, const char *archetype, const char *peer_id)
{
    struct claims claims = claims_with(scope);

    return permit_can_register(claims.scope, span_of_text(archetype), span_of_text(peer_id));
}

Test(claims, come_back_as_they_were)
{
    struct claims claims = claims_with("read register:a*"), read;
    char room[1024];
    struct buffer text;

    buffer_init_in(&text, room, sizeof room);
    claims_write(&claims, &text);
    cr_assert(claims_read(buffer_span(&text), &read));
    cr_assert_eq(memcmp(&claims, &read, sizeof read), 0);
}

Test(claims, of_other_tokens_are_none)
{
    static const char *const others[] = {
        "",
        "{}",
        "[]",
        "{\"scope\":\"read\"}",
        "{\"scope\":\"read\",\"jti\":\"773594000000000000000000\"}",
        "{\"scope\":\"read\",\"jti\":\"773594000000000000000000\",\"exp\":1}",
        "{\"scope\":7,\"jti\":\"773594000000000000000000\",\"exp\":2000000000}",
        "{\"scope\":\"\",\"jti\":\"773594000000000000000000\",\"exp\":2000000000}",
    };
    struct claims claims;

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        cr_assert_not(claims_read(span_of_text(others[i]), &claims), "%s", others[i]);
    cr_assert(claims_read(
        span_of_text("{\"scope\":\"read\",\"jti\":\"773594000000000000000000\",\"exp\":2000000000,"
                     "\"later\":[1]}"),
        &claims));
}

Test(claims, an_id_has_one_spelling)
{
    uint64_t ends_s;

    cr_assert(claims_id_read(span_of_text("77359400abcdef0000000000"), &ends_s));
    cr_assert_eq(ends_s, 2000000000);
    cr_assert_not(claims_id_read(span_of_text("77359400ABCDEF0000000000"), &ends_s));
    cr_assert_not(claims_id_read(span_of_text("77359400abcdef000000000"), &ends_s));
}

Test(claims, rights_are_whole_words)
{
    struct claims some = claims_with("  read register:a*  send"), admin = claims_with("admin");

    cr_assert(claims_can(&some, "read") && claims_can(&some, "send"));
    cr_assert(claims_can(&some, "register") && !claims_can(&some, "admin"));
    cr_assert(claims_can(&admin, "read") && claims_can(&admin, "register"));
    struct claims odd = claims_with("reader register: sending");
    cr_assert_not(claims_can(&odd, "read") || claims_can(&odd, "register") ||
                  claims_can(&odd, "send"));
}

Test(claims, patterns_take_what_they_look_like)
{
    cr_assert(may("register", "x", "y") && may("admin", "x", "y") && !may("read", "x", "y"));
    cr_assert(may("register:agent*", "agent", "y") && may("register:agent*", "agent-7", "y"));
    cr_assert(!may("register:agent*", "an agent", "y") && !may("register:agent", "agents", "y"));
    cr_assert(may("register:*/p-*", "", "p-1") && !may("register:*/p-*", "x", "q"));
    cr_assert(may("register:a*b*c", "a-b-b-c", "") && !may("register:a*b*c", "a-c-b", ""));
    cr_assert(may("register:a register:b", "b", "") && !may("register:a register:b", "c", ""));
    cr_assert(may("register:***", "", "") && !may("register:a/", "a", "x"));
}

Test(claims, a_name_may_be_taken_with_any_archetype_that_the_pattern_allows)
{
    const struct claims agent = claims_with("register:agent/kai"), admin = claims_with("admin");
    const struct span any = {NULL, 0}, kai = span_of_text("kai");

    cr_assert(permit_can_register(agent.scope, any, kai) &&
              permit_can_register(admin.scope, any, kai));
    cr_assert_not(permit_can_register(agent.scope, any, span_of_text("mia")));
}

Test(claims, who_registers_servers_for_browsers_may_name_them)
{
    static const char *const servers[] = {"turn", "stun"};
    static const char *const others[] = {"register", "register:*", "register:t*", "register:*/p",
                                         "register:st* register read send"};

    for (size_t i = 0; i < 2; i++) {
        for (size_t j = 0; j < sizeof others / sizeof others[0]; j++)
            cr_assert_not(may(others[j], servers[i], "p"), "%s: %s", others[j], servers[i]);
        cr_assert(may("admin", servers[i], "p"));
        cr_assert(may("read register:turn register:stun", servers[i], "p"));
    }
    cr_assert(may("register:turn/relay-*", "turn", "relay-1"));
    cr_assert_not(may("register:turn/relay-*", "turn", "p") || may("register:turn", "stun", "p"));
    cr_assert(may("register", "turns", "p") && may("register:*", "turner", "p"), "no other ones");
}

Test(claims, a_word_that_is_no_right_is_found)
{
    size_t len;

    cr_assert_null(claims_wrong_right("read register register:x/y* send admin", &len));
    const char *wrong = claims_wrong_right("read fly admin", &len);
    cr_assert(len == 3 && memcmp(wrong, "fly", 3) == 0);
}

Test(claims, an_offline_peer_needs_a_permission_that_names_its_id)
{
    static const struct {
        const char *scope;
        bool may;
    } cases[] = {{"send", true},        {"send:*", true},         {"send:*/k*", true},
                 {"send:x/kai", true},  {"send:agent", false},    {"send:agent/k*", false},
                 {"send:*/mia", false}, {"register:*/kai", false}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct claims claims = claims_with(cases[i].scope);

        cr_assert_eq(claims_can_send_to_absent(&claims, span_of_text("kai")), cases[i].may, "%s",
                     cases[i].scope);
    }
}

/* Nodes recognise a listed token by the text of its entry, so all releases must write the same. */
Test(claims, send_patterns_are_listed_in_the_order_of_release_1_3)
{
    char text[CLAIMS_RIGHTS_SIZE];

    cr_assert_eq(claims_rights("register:a send:b read", SIZE_MAX, text), 3U);
    cr_assert_str_eq(text, "send:b read register:a");
}
