// SPDX-License-Identifier: Apache-2.0
/* test_api_legacy.c - the first release's routes, whose fields, times, errors and CORS headers must
 * never change */
#include "node/registry/api/api.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "node/registry/api/api_command.h"
#include "tests/node/asking.h"

TestSuite(api_legacy, .init = stage_begin, .fini = stage_end);

/* Returns true if the list contains exactly these peers, in this order. Each character of `ids` is
 * the first character of a peer's id. */
static bool lists(const char *target, const char *ids)
{
    json_t *answer = ask_json("GET", target, NULL), *peer;
    bool is_so = json_integer_value(json_object_get(answer, "count")) == (json_int_t)strlen(ids);
    size_t i;

    json_array_foreach(json_object_get(answer, "peers"), i, peer) {
        is_so = is_so && json_string_value(json_object_get(peer, "peer_id"))[0] == ids[i];
    }
    return is_so && i == strlen(ids);
}

Test(api_legacy, register_answers_exactly_this)
{
    cr_assert(answers("POST", "/register",
                      "{\"peer_id\":\"p\",\"address\":\"192.0.2.5\",\"port\":80,\"archetypes\":[],"
                      "\"metadata\":{}}",
                      200,
                      "\r\n\r\n{\"message\":\"Peer registered successfully\",\"peer_id\":\"p\","
                      "\"ttl_expires\":\"2026-11-22T12:05:00.123000\"}"));
}

Test(api_legacy, heartbeat_answers_exactly_this)
{
    stage_peer(stage, STAGE_OWN, "p", "", "{}");
    cr_assert(answers("POST", "/heartbeat", "{\"peer_id\":\"p\"}", 200,
                      "\r\n\r\n{\"message\":\"Heartbeat updated\",\"peer_id\":\"p\","
                      "\"timestamp\":\"" STAGE_WALL_ISO "\","
                      "\"ttl_expires\":\"2026-11-22T12:05:00.123000\"}"));
}

Test(api_legacy, an_unknown_peer_is_a_404_that_names_it)
{
    cr_assert(answers("POST", "/heartbeat", "{\"peer_id\":\"x\\\"y\"}", 404,
                      "\r\n\r\n{\"error\":\"unknown peer\",\"peer_id\":\"x\\\"y\"}"));
}

Test(api_legacy, a_fault_is_a_400_that_names_its_field)
{
    cr_assert(answers("POST", "/heartbeat", "{\"peer_id\":[]}", 400, "{\"error\":\"peer_id: "));
}

Test(api_legacy, discover_answers_exactly_this)
{
    stage_peer(stage, STAGE_OWN, "p", "pepino b", "{\"n\": 1.50}");
    cr_assert(answers("GET", "/discover", NULL, 200,
                      "\r\n\r\n{\"peers\":[{\"peer_id\":\"p\",\"address\":\"192.0.2.7\","
                      "\"port\":8080,\"archetypes\":[\"pepino\",\"b\"],"
                      "\"last_seen\":\"" STAGE_WALL_ISO "\",\"metadata\":{\"n\": 1.50}}],"
                      "\"count\":1,\"timestamp\":\"" STAGE_WALL_ISO "\","
                      "\"reputation_enabled\":false}"));
}

Test(api_legacy, a_peer_has_a_hint_when_that_is_asked_for)
{
    stage_peer(stage, STAGE_OWN, "p", "", "");
    stage_wait(stage, 6 * 3600000);
    cr_assert(answers("GET", "/discover?reputation=true", NULL, 200,
                      "\"metadata\":{},\"reputation_hint\":{\"score\":0.70,\"age_hours\":6.00,"
                      "\"is_new\":false,\"note\":\"new: it has not had any jobs yet\",\"jobs\":0,"
                      "\"answered\":0,\"usual_ms\":null,\"confidence\":0.10}}],"));
    cr_assert(
        answers("GET", "/discover?reputation=true", NULL, 200, ",\"reputation_enabled\":true}"));
}

Test(api_legacy, a_peer_has_a_health_when_that_is_asked_for)
{
    stage_peer(stage, STAGE_OWN, "p", "", "");
    cr_assert(answers("GET", "/discover?health=unknown", NULL, 200,
                      "\"metadata\":{},\"health\":\"unknown\"}],\"count\":1,"));
    cr_assert(answers("GET", "/discover?health=healthy", NULL, 200, "{\"peers\":[],\"count\":0,"));
}

Test(api_legacy, health_is_healthy_whatever_happens)
{
    stage_status(stage, false, false);
    cr_assert(answers("GET", "/health", NULL, 200, "\r\n\r\n{\"status\":\"healthy\"}"));
}

Test(api_legacy, before_the_first_sync_every_list_of_peers_is_a_503)
{
    stage_status(stage, false, false);
    cr_assert(answers("GET", "/discover", NULL, 503, "Retry-After: "));
    cr_assert(answers("GET", "/v1/peers", NULL, 503, "Retry-After: "));
    cr_assert(answers("GET", "/v1/peers/p", NULL, 503, "Retry-After: "));
    cr_assert(answers("GET", "/v1/status", NULL, 200, "\"synced\":false"));
    cr_assert(answers("GET", "/v1/members", NULL, 200, "\"members\":["));
    cr_assert(answers("GET", "/metrics", NULL, 200, "aurora_synced 0"));
}

Test(api_legacy, any_base_path_may_stand_in_front)
{
    static const char *const paths[] = {"/health",      "/dev/health", "/staging/health",
                                        "/prod/health", "//health",    "/dev//health",
                                        "/health/",     "/dev/health/"};

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        cr_assert(answers("GET", paths[i], NULL, 200, "healthy"), "%s", paths[i]);
    cr_assert(answers("GET", "/other/health", NULL, 404, "no such path"));
    cr_assert(answers("GET", "/development/health", NULL, 404, "no such path"));
    cr_assert(answers("GET", "/dev", NULL, 200, "<!doctype html>"), "the console");
    cr_assert(answers("GET", "/dev/v1", NULL, 200, "\"routes\""));
}

Test(api_legacy, preflight_is_answered_everywhere)
{
    static const char *const paths[] = {"/register", "/heartbeat",    "/discover", "/health",
                                        "/nowhere",  "/dev/discover", "/v1/peers", "/metrics"};

    stage_status(stage, false, false);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        char *answer = answer_to("OPTIONS", paths[i], NULL);

        cr_assert_eq(answer_status(answer), 200);
        cr_assert_not_null(strstr(answer, "Access-Control-Allow-Origin: *\r\n"));
        cr_assert_not_null(
            strstr(answer, "Access-Control-Allow-Methods: GET,POST,DELETE,OPTIONS\r\n"));
        cr_assert_not_null(
            strstr(answer, "Access-Control-Allow-Headers: Content-Type,X-Amz-Date,Authorization,"
                           "X-Api-Key,Accept,Last-Event-ID,If-None-Match,Cache-Control,*\r\n"));
        cr_assert_not_null(strstr(answer, "Content-Length: 0\r\n"));
        cr_assert_null(strstr(answer, "Private-Network"));
    }
}

Test(api_legacy, public_pages_may_reach_a_private_network)
{
    cr_assert(answers_to("Access-Control-Request-Private-Network: true\r\n", "OPTIONS",
                         "/dev/discover", NULL, 200,
                         "Access-Control-Allow-Private-Network: true\r\n"));
}

#define EVIL "Origin: https://evil.example\r\n"

Test(api_legacy, a_refused_page_can_read_which_line_to_add)
{
    stage->api.options.cors_origin = "";
    cr_assert(
        answers_to(EVIL, "GET", "/discover", NULL, 403, "`cors-origin = https://evil.example`"));
    cr_assert(answers_to(EVIL, "POST", "/register", "{}", 403,
                         "Access-Control-Allow-Origin: *\r\nVary: Origin\r\n"));
    cr_assert(answers_to("Origin: null\r\n", "GET", "/discover", NULL, 403, "local files"));
    cr_assert(answers_to("Origin: http://a,http://b\r\n", "GET", "/discover", NULL, 403,
                         "`cors-origin = ORIGIN`"));
    cr_assert(
        answers_to("Sec-Fetch-Site: cross-site\r\n", "GET", "/discover", NULL, 403, "address bar"));
    stage->api.options.cors_origin = "https://a.example";
    cr_assert(answers_to(EVIL, "GET", "/discover", NULL, 403, "append `,https://evil.example`"));
    cr_assert(
        answers_to(EVIL, "GET", "/discover", NULL, 403, "Origin: not-listed;see--cors-origin"));
}

/* A page that polls the node must always see the current state, so browsers must not use cached
 * responses without revalidating them. */
Test(api_legacy, no_cache_answers_for_the_node)
{
    static const struct {
        const char *method, *target, *says;
    } cases[] = {
        {"GET", "/discover", "no-cache"},
        {"GET", "/v1/peers", "no-cache"},
        {"GET", "/", "no-cache"},
        {"GET", "/v1/peers/p", "no-store"},
        {"GET", "/v1/status", "no-store"},
        {"GET", "/health", "no-store"},
        {"GET", "/nowhere", "no-store"},
        {"GET", "/discover?limit=x", "no-store"},
        {"POST", "/heartbeat", "no-store"},
        {"FOO", "/health", "no-store"},
        {"OPTIONS", "/discover", "no-store"},
    };
    char header[64];

    stage_peer(stage, STAGE_OWN, "p", "", "{}");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char *answer = answer_to(cases[i].method, cases[i].target, NULL);

        snprintf(header, sizeof header, "\r\nCache-Control: %s\r\n", cases[i].says);
        cr_assert_eq(count_of(answer, header), 1, "%s %s", cases[i].method, cases[i].target);
    }
}

Test(api_legacy, another_origin_can_be_configured)
{
    stage->api.options.cors_origin = "https://a.example";
    cr_assert(answers_to("Origin: https://a.example\r\n", "GET", "/discover", NULL, 200,
                         "Access-Control-Allow-Origin: https://a.example\r\nVary: Origin\r\n"));
}

Test(api_legacy, wrong_methods_are_told_the_right_ones)
{
    cr_assert(answers("GET", "/register", NULL, 405, "Allow: POST, OPTIONS\r\n"));
    cr_assert(answers("POST", "/discover", "{}", 405, "Allow: GET, HEAD, OPTIONS\r\n"));
    cr_assert(answers("PUT", "/v1/peers/p", "{}", 405, "Allow: GET, HEAD, DELETE, OPTIONS\r\n"));
    cr_assert(answers("DELETE", "/v1/peers", NULL, 405, "Allow: GET, HEAD, POST, OPTIONS\r\n"));
}

Test(api_legacy, filters)
{
    stage_peer(stage, STAGE_OTHER, "a", "x y", "{\"gpu\":true,\"name\":\"caf\\u00e9\",\"n\":8}");
    stage_peer(stage, STAGE_OTHER, "b", "x", "{\"gpu\":false}");
    stage_peer(stage, STAGE_OTHER, "c", "y", "");
    cr_assert(lists("/discover", "abc"));
    cr_assert(lists("/discover?archetype=x", "ab"));
    cr_assert(lists("/discover?archetype=x&archetype=y", "a"));
    cr_assert(lists("/discover?archetype=z", ""));
    cr_assert(lists("/discover?exclude=a&exclude=c", "b"));
    cr_assert(lists("/discover?meta.gpu=true", "a"));
    cr_assert(lists("/discover?meta.name=caf%C3%A9&meta.n=8", "a"));
    cr_assert(lists("/discover?meta.gpu=1", ""));
    cr_assert(lists("/discover?limit=2&whatever=1", "ab"));
}

Test(api_legacy, ten_thousand_peers_and_no_more_unless_asked)
{
    char id[32];

    for (int i = 0; i <= 10000; i++) {
        snprintf(id, sizeof id, "p%d", i);
        stage_peer(stage, STAGE_OTHER, id, "", "");
    }
    cr_assert(answers("GET", "/discover", NULL, 200, "\"count\":10000,"));
    cr_assert(answers("GET", "/discover", NULL, 200, "X-Aurora-Truncated: true\r\n"));
    cr_assert(answers("GET", "/discover?limit=20000", NULL, 200, "\"count\":10001,"));
    cr_assert_null(strstr(answer_to("GET", "/discover?limit=20000", NULL), "X-Aurora-Truncated: "));
}

Test(api_legacy, an_etag_holds_until_the_view_changes)
{
    stage_peer(stage, STAGE_OTHER, "p", "", "");
    const char *etag = etag_of("/discover");
    for (int i = 0; i < 3; i++) {
        cr_assert(etag_holds("/discover", etag));
        stage_wait(stage, 1500); /* only the timestamps change, which must not affect the ETag */
    }
    char *answer = answer_to_text("GET /discover HTTP/1.1\r\nHost: n1\r\nIf-None-Match: *\r\n\r\n");
    cr_assert_null(strstr(answer, "Content-Length"));
    cr_assert_str_eq(answer_body_text(answer), "");
    cr_assert_not(etag_holds("/discover?limit=5", etag));
    stage_peer(stage, STAGE_OTHER, "q", "", "");
    cr_assert_not(etag_holds("/discover", etag));
}

Test(api_legacy, an_etag_holds_while_others_of_another_archetype_change)
{
    stage_peer(stage, STAGE_OTHER, "p", "a b", "");
    const char *target = "/discover?archetype=a", *etag = etag_of(target);

    stage_peer(stage, STAGE_OTHER, "q", "b c", "");
    stage_wait(stage, 3000);
    cr_assert_str_eq(etag_of(target), etag);
    stage_peer(stage, STAGE_OTHER, "p", "b", "");
    cr_assert_str_neq(etag_of(target), etag);
    stage_peer(stage, STAGE_OTHER, "p", "a b", "{\"is\":\"new\"}");
    cr_assert_str_neq(etag_of(target), etag);
}

Test(api_legacy, answers_about_peers_carry_the_views_digest)
{
    stage_peer(stage, STAGE_OTHER, "p", "", "");
    char header[96];

    snprintf(header, sizeof header, "X-Aurora-View: %016llx%016llx\r\nX-Aurora-Converged: true\r\n",
             (unsigned long long)stage->api.view.digest[0],
             (unsigned long long)stage->api.view.digest[1]);
    cr_assert(answers("GET", "/discover", NULL, 200, header));
    cr_assert(answers("POST", "/heartbeat", "{\"peer_id\":\"p\"}", 200, header));
    cr_assert(answers("POST", "/heartbeat", "{\"peer_id\":\"q\"}", 404, header));
    stage_status(stage, true, false);
    cr_assert(answers("GET", "/discover", NULL, 200, "X-Aurora-Converged: false\r\n"));
}

Test(api_legacy, times_in_answers_lag_by_a_second_at_most)
{
    stage_peer(stage, STAGE_OTHER, "p", "", "");
    answer_to("GET", "/discover", NULL);
    answer_to("GET", "/discover", NULL); /* the second response is cached */
    stage_wait(stage, 1000);
    cr_assert(answers("GET", "/discover", NULL, 200, "\"last_seen\":\"2026-11-22T12:00:01.123000"));
    cr_assert(answers("GET", "/discover", NULL, 200, "\"timestamp\":\"2026-11-22T12:00:01.123000"));
}

Test(api_legacy, a_proxys_address_is_nobodys)
{
    static const char *const headers[] = {
        "X-Forwarded-For: 192.0.2.1\r\n", "forwarded: for=192.0.2.1\r\n",
        "X-Real-IP: 192.0.2.1\r\n", "Via: 1.1 a\r\nVia: 1.1 b\r\n"};
    static const char *const routes[] = {"/register", "/v1/peers"};

    for (size_t i = 0; i < 8; i++)
        cr_assert(answers_to(headers[i / 2], "POST", routes[i % 2],
                             "{\"peer_id\":\"p\",\"port\":1}", 400, "address: missing"));
}

Test(api_legacy, bodies_of_other_types_are_415_and_curls_default_is_not)
{
    static const struct {
        const char *header;
        int status;
    } cases[] = {
        {"Content-Type: application/json; charset=utf-8\r\n", 404},
        {"Content-Type: application/x-www-form-urlencoded\r\n", 404},
        {"Content-Type: text/plain\r\n", 404},
        {"Content-Type: application/vnd.x+json\r\n", 404},
        {"X-Nothing: 1\r\n", 404},
        {"Content-Type: multipart/form-data\r\n", 415},
        {"Content-Type: text/xml\r\n", 415},
        {"Content-Encoding: gzip\r\n", 415},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        cr_assert(answers_to(cases[i].header, "POST", "/heartbeat", "{\"peer_id\":\"p\"}",
                             cases[i].status, ""));
}

Test(api_legacy, every_result_of_the_core_has_its_status)
{
    static const struct {
        enum gossip_result result;
        int status;
        const char *words;
    } cases[] = {
        {RESULT_NOT_READY, 503, "Retry-After"},
        {RESULT_UNKNOWN_PEER, 404, "unknown peer"},
        {RESULT_TOO_LARGE, 413, "1,000 bytes"},
        {RESULT_QUOTA_HOME, 429, "Retry-After"},
        {RESULT_QUOTA_CLUSTER, 429, "Retry-After"},
        {RESULT_BUSY, 503, "Retry-After"},
        {RESULT_WRONG_TOKEN, 401, "Bearer"},
        {RESULT_TOKEN_NEEDED, 401, "WWW-Authenticate"},
        {RESULT_UNSIGNED_KEY, 403, "signature"},
        {RESULT_OLD_VERSION, 409, "peer_version"},
        {RESULT_UNREACHABLE, 503, "Retry-After"},
        {RESULT_LEAVING, 503, "Retry-After"},
        {RESULT_INVALID, 400, "address: "},
        {RESULT_AWAY, 503, "not connected"},
        {RESULT_LOST, 504, "may or may not have been delivered"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct http_conn *conn =
            conn_told("POST /register HTTP/1.1\r\nHost: n1\r\nContent-Length: 24\r\n\r\n"
                      "{\"peer_id\":\"p\",\"port\":1}");

        stage_reply(stage, cases[i].result, cases[i].result == RESULT_INVALID ? "address" : NULL);
        char *answer = answer_heard(conn);
        cr_assert_eq(answer_status(answer), cases[i].status, "%s",
                     gossip_result_name(cases[i].result));
        cr_assert_not_null(strstr(answer, cases[i].words), "%s", answer);
        stage_disconnect(conn);
    }
}

Test(api_legacy, error_names_the_limit_of_deletions)
{
    struct http_conn *conn =
        conn_told("POST /register HTTP/1.1\r\nHost: n1\r\nContent-Length: 24\r\n\r\n"
                  "{\"peer_id\":\"p\",\"port\":1}");

    stage_reply(stage, RESULT_QUOTA_CLUSTER, "deletions");
    char *answer = answer_heard(conn);
    cr_assert_eq(answer_status(answer), 429);
    cr_assert(strstr(answer, "\"quota: ") && strstr(answer, "2,000,000 remembered deletions"), "%s",
              answer);
    stage_disconnect(conn);
}

static void beat(struct http_conn *conn, char peer_id)
{
    char text[128];
    int len = snprintf(text, sizeof text,
                       "POST /heartbeat HTTP/1.1\r\nHost: n1\r\nContent-Length: 15\r\n\r\n"
                       "{\"peer_id\":\"%c\"}",
                       peer_id);

    http_conn_feed(conn, text, (size_t)len);
}

/* Enough connections to exceed the limit for one client's pending commands. */
#define FLOOD (WAITING_MAX / 2 / HTTP_EXCHANGES_MAX + 1)

/* Sends more heartbeats from one client than it may have pending. Returns its last connection. */
static struct http_conn *flood(void)
{
    struct http_conn *conn = NULL;

    for (size_t i = 0; i < FLOOD; i++) {
        conn = stage_connect_from(stage, 1);
        for (int j = 0; j < HTTP_EXCHANGES_MAX; j++)
            beat(conn, 'p');
    }
    return conn;
}

Test(api_legacy, a_client_with_too_many_commands_under_way_gets_a_503_and_others_do_not)
{
    struct http_conn *other = stage_connect_from(stage, 2);

    cr_assert(hears(flood(), 503, "Retry-After"));
    beat(other, 'q');
    cr_assert_str_eq(answer_heard(other), "", "it waits for its reply");
}

Test(api_legacy, a_heartbeat_does_not_wait_for_all_commands_of_another_client)
{
    struct http_conn *other = stage_connect_from(stage, 2);
    struct gossip_command *command;
    size_t before = 0;

    flood();
    beat(other, 'q');
    while ((command = stage_command(stage)) != NULL && command->to_home.peer_id.data[0] == 'p') {
        bridge_command_free(command);
        api_send_commands(&stage->api);
        before++;
    }
    cr_assert_not_null(command);
    cr_assert_leq(before, COMMANDS_SENT_MAX + 1);
    bridge_command_free(command);
}

/* Returns how many heartbeats for this peer reach the gossip core, which replies to none. */
static size_t unanswered_heartbeats(char peer)
{
    struct gossip_command *command;
    size_t count = 0;

    api_send_commands(&stage->api);
    while ((command = stage_command(stage)) != NULL) {
        count += command->to_home.peer_id.data[0] == peer;
        bridge_command_free(command);
        api_send_commands(&stage->api);
    }
    return count;
}

Test(api_legacy, unanswered_commands_slow_down_only_their_own_client)
{
    struct http_conn *other = stage_connect_from(stage, 2);

    flood();
    cr_assert_eq(unanswered_heartbeats('p'), COMMANDS_WINDOW + COMMANDS_EXCESS_PER_MS);
    beat(other, 'q');
    cr_assert_eq(unanswered_heartbeats('q'), 1U);
    stage_wait(stage, 1);
    cr_assert_eq(unanswered_heartbeats('p'), COMMANDS_EXCESS_PER_MS);
}

Test(api_legacy, replies_free_the_window_of_a_client)
{
    flood();
    for (size_t i = 0; i < WAITING_MAX / COMMANDS_SENT_MAX; i++) {
        stage_obey(stage);
        api_send_commands(&stage->api);
    }
    cr_assert_eq(stage->api.waiting.by_number.count, 0U);
}

static uint64_t client_of_registration(uint8_t client)
{
    struct http_conn *conn = stage_connect_from(stage, client);
    const char *request = "POST /register HTTP/1.1\r\nHost: n1\r\nContent-Length: 24\r\n\r\n"
                          "{\"peer_id\":\"p\",\"port\":1}";

    http_conn_feed(conn, request, strlen(request));
    struct gossip_command *command = stage_command(stage);
    cr_assert_not_null(command);
    uint64_t number = command->registration->client;
    bridge_command_free(command);
    return number;
}

/* The gossip core limits registrations per client, so each registration must carry a number that
 * identifies the client's address. */
Test(api_legacy, registrations_say_from_which_address_they_come)
{
    uint64_t first = client_of_registration(1);

    cr_assert_neq(first, 0);
    cr_assert_eq(client_of_registration(1), first);
    cr_assert_neq(client_of_registration(2), first);
}
