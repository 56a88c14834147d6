// SPDX-License-Identifier: Apache-2.0
/* test_ice.c - GET /v1/ice: the STUN and TURN servers for browsers, with credentials */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "node/system/net.h"
#include "tests/node/asking.h"

TestSuite(ice, .init = stage_begin, .fini = stage_end);

#define HEARS(words)    cr_assert(answers("GET", "/v1/ice", NULL, 200, words))
#define HEARS_NOT(word) cr_assert_null(strstr(answer_to("GET", "/v1/ice", NULL), word))

static void listen_at(const char *text)
{
    cr_assert(net_parse(text, 3478, &stage->api.options.stun[stage->api.options.stun_count++]));
}

static void registered(const char *archetype, const char *address, unsigned port)
{
    static unsigned number;
    char body[256];

    snprintf(body, sizeof body,
             "{\"peer_id\":\"p%03u\",\"address\":\"%s\",\"port\":%u,\"archetypes\":[\"%s\"]}",
             number++, address, port, archetype);
    cr_assert(answers("POST", "/register", body, 200, "Peer registered"));
}

Test(ice, a_node_names_its_own_stun_server_first)
{
    registered("stun", "192.0.2.8", 3478);
    listen_at("192.0.2.1");
    listen_at("2001:db8::1");
    HEARS("{\"ice_servers\":[{\"urls\":[\"stun:192.0.2.1:3478\"]},"
          "{\"urls\":[\"stun:[2001:db8::1]:3478\"]},{\"urls\":[\"stun:192.0.2.8:3478\"]}],");
    HEARS("\r\nCache-Control: no-store\r\n");
}

/* A node with --stun also registers its STUN server as a peer, so the server must not be listed
 * twice. */
Test(ice, a_stun_server_that_is_a_peer_too_is_named_once)
{
    listen_at("192.0.2.1");
    registered("stun", "192.0.2.1", 3478);
    cr_assert_eq(count_of(answer_to("GET", "/v1/ice", NULL), "stun:"), 1);
}

Test(ice, peers_with_the_same_url_take_one_place)
{
    turn_secret_set(&stage->turn_secret, "north");
    for (unsigned i = 0; i < ICE_TURN_MAX; i++) {
        registered("stun", "192.0.2.8", 3478);
        registered("turn", i % 2 ? "relay.example.net" : "Relay.example.net", 3479);
    }
    registered("stun", "192.0.2.9", 3478);
    registered("turn", "192.0.2.9", 3479);
    cr_assert_eq(count_of(answer_to("GET", "/v1/ice", NULL), "\"stun:"), 2);
    cr_assert_eq(count_of(answer_to("GET", "/v1/ice", NULL), "\"credential\":"), 2);
}

Test(ice, the_stun_server_of_a_node_that_is_gone_is_not_named)
{
    stage_peer(stage, STAGE_OTHER, "stun-of-n2", "stun", "");
    HEARS("\"stun:192.0.2.7:8080\"");
    stage_home(stage, STAGE_OTHER, HOME_GONE, stage->wall_ms);
    HEARS("\"ice_servers\":[]");
}

Test(ice, without_a_secret_turn_servers_are_left_out_and_the_answer_says_why)
{
    registered("turn", "192.0.2.9", 3478);
    HEARS("{\"ice_servers\":[],\"no_turn_because\":\"this node has no --turn-secret-file\"}");
}

/* The password must be the base64 form of HMAC-SHA1(secret, username). Here the secret is
 * "north". */
Test(ice, a_turn_server_comes_with_credentials_that_end)
{
    turn_secret_set(&stage->turn_secret, "north");
    HEARS("\"no_turn_because\":\"no peer with the archetype turn");
    registered("turn", "192.0.2.9", 3478);
    HEARS("[{\"urls\":[\"turn:192.0.2.9:3478\",\"turn:192.0.2.9:3478?transport=tcp\"],"
          "\"username\":\"1795392000:fffffffff69bcc39\","
          "\"credential\":\"d9wjAXSw8fiqZQ0BWjrjENm/Q+g=\"}],"
          "\"expires_in\":43200}");
}

static void turn_user_of(uint8_t client, char name[64])
{
    static const char request[] = "GET /v1/ice HTTP/1.1\r\nHost: n1\r\n\r\n";
    struct http_conn *conn = stage_connect_from(stage, client);

    http_conn_feed(conn, request, sizeof request - 1);
    const char *answer = answer_heard(conn), *at = strstr(answer, "\"username\":");
    cr_assert_not_null(at, "%s", answer);
    snprintf(name, 64, "%.*s", (int)strcspn(at, ","), at);
}

/* The part of the username after the colon must be different for each client, because coturn's
 * option `user-quota` counts users by that part. */
Test(ice, each_client_is_a_turn_user_of_its_own)
{
    turn_secret_set(&stage->turn_secret, "north");
    registered("turn", "192.0.2.9", 3478);
    char one[64], other[64], again[64];

    turn_user_of(1, one);
    turn_user_of(2, other);
    turn_user_of(1, again);
    cr_assert_str_neq(one, other);
    cr_assert_str_eq(one, again);
}

/* Invalid URLs must be left out, because a browser would reject the whole list. */
Test(ice, what_a_browser_would_refuse_is_left_out)
{
    turn_secret_set(&stage->turn_secret, "north");
    registered("turn", "fe80::1%eth0", 3478);
    registered("turn", "t\xc3\xbcrn.example.net", 3478);
    registered("turn", "192.0.2.9", 0);
    HEARS("\"ice_servers\":[]");
    registered("turn", "2001:db8::9", 3478);
    registered("turn", "relay-1.example.net", 3478);
    HEARS("\"turn:[2001:db8::9]:3478\"");
    HEARS("\"turn:relay-1.example.net:3478\"");
}

Test(ice, a_browser_is_told_no_more_servers_than_it_tries)
{
    turn_secret_set(&stage->turn_secret, "north");
    for (unsigned i = 0; i < 2 * ICE_TURN_MAX; i++) {
        registered("stun", "192.0.2.8", 1000 + i);
        registered("turn", "192.0.2.9", 1000 + i);
    }
    cr_assert_eq(count_of(answer_to("GET", "/v1/ice", NULL), "\"stun:"), ICE_STUN_MAX);
    cr_assert_eq(count_of(answer_to("GET", "/v1/ice", NULL), "\"credential\":"), ICE_TURN_MAX);
}

Test(ice, a_node_that_knows_nobody_yet_says_so)
{
    stage_status(stage, false, false);
    cr_assert(answers("GET", "/v1/ice", NULL, 503, "first sync"));
}
