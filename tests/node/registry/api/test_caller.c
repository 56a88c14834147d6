// SPDX-License-Identifier: Apache-2.0
/* test_caller.c - access tokens: rejected requests, and limits that apply before a token is
 * checked */
#include "node/registry/api/caller.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "addons/jobs/node/work.h"
#include "addons/messaging/node/groups/local_groups.h"
#include "node/daemon/app/routes.h"
#include "node/registry/access/grant.h"
#include "tests/node/asking.h"

#define REALM "WWW-Authenticate: Bearer realm=\"aurora\""

/* Starts a node that requires a token for all routes, and limits requests per client. */
static void begin(void)
{
    const uint8_t key[SEAL_KEY_BYTES] = {1};
    struct seal_keyring ring;

    stage_begin();
    access_free(stage->access);
    stage->access = stage->api.options.access = access_new("aurora", ACCESS_ALL);
    seal_keyring_init(&ring, "aurora");
    cr_assert_eq(seal_keyring_add(&ring, key), SEAL_OK);
    access_set_keys(stage->access, &ring, api_now_s(&stage->api));
}

TestSuite(caller, .init = begin, .fini = stage_end);

/* Returns a header line with a new token that has these rights. The line starts with `words`. */
static const char *shown(const char *words, const char *rights, uint64_t for_s)
{
    static char header[JWS_SIZE + 64];
    char request[128], token[JWS_SIZE], error[ERROR_MAX_BYTES];
    struct claims claims;

    snprintf(request, sizeof request, "{\"can\":[%s],\"for_seconds\":%lu}", rights, for_s);
    cr_assert(grant_read(span_of_text(request), api_now_s(&stage->api), &claims, error), "%s",
              error);
    cr_assert(access_grant(stage->access, NULL, &claims, token));
    snprintf(header, sizeof header, "%s%s\r\n", words, token);
    return header;
}

Test(caller, who_is_refused_hears_what_oauth_clients_understand)
{
    const char *peer = "{\"peer_id\":\"p\",\"port\":1}";
    const char *good = shown("Authorization: Bearer ", "\"read\",\"register:a*\"", 60);

    cr_assert(answers("GET", "/discover", NULL, 401, REALM "\r\n"));
    cr_assert(
        answers_to("Authorization: Basic YTpi\r\n", "GET", "/discover", NULL, 401, REALM "\r\n"));
    cr_assert(answers_to("X-Api-Key: rubbish\r\n", "GET", "/discover", NULL, 401,
                         REALM ", error=\"invalid_token\"\r\n"));
    cr_assert(answers_to(good, "GET", "/discover", NULL, 200, ""));
    cr_assert(answers_to(good, "GET", "/v1/tokens", NULL, 403,
                         REALM ", error=\"insufficient_scope\", scope=\"admin\"\r\n"));
    cr_assert(answers_to(good, "POST", "/register", peer, 403,
                         REALM ", error=\"insufficient_scope\", scope=\"register\"\r\n"));
    good = shown("Authorization: Bearer ", "\"read\"", 1);
    stage_wait(stage, 1000);
    cr_assert(answers_to(good, "GET", "/discover", NULL, 401, "error=\"invalid_token\"\r\n"));
    cr_assert(answers_to(good, "GET", "/discover", NULL, 401,
                         "Access-Control-Expose-Headers: WWW-Authenticate\r\n"));
}

Test(caller, a_websocket_is_refused_as_any_request)
{
    cr_assert(hears(conn_upgraded("/v1/connect", ""), 401, REALM "\r\n"));
    cr_assert(hears(conn_upgraded("/v1/connect?access_token=a.b.c", ""), 401, "invalid_token"));
    cr_assert(hears(conn_upgraded("/v1/connect", shown("Authorization: Bearer ", "\"send\"", 60)),
                    101, ""));
}

Test(caller, blanks_around_a_token_are_no_part_of_it)
{
    cr_assert(answers_to(shown("authorization: bearer   ", "\"read\"", 60), "GET", "/discover",
                         NULL, 200, ""));
    cr_assert(
        answers_to(shown("X-Api-Key: \t", "\"read\"", 60), "GET", "/discover", NULL, 200, ""));
    cr_assert(answers_to("Authorization: Bearer   \r\n", "GET", "/discover", NULL, 401, "missing"));
}

/* Tries every route and WebSocket message that changes data or sends messages. A token with the
 * right "read" must not be enough for any of them. */
Test(caller, a_reader_changes_nothing)
{
    size_t route_count;
    const struct route *routes = router_routes(&route_count);
    static const char *const messages[] = {
        "{\"type\":\"register\",\"peer_id\":\"p\",\"port\":1}",
        "{\"type\":\"send\",\"to\":\"p\",\"data\":1}",
        "{\"type\":\"publish\",\"group\":\"g\",\"data\":1}",
        "{\"type\":\"ask\",\"id\":\"a\",\"to\":\"p\"}",
    };
    const char *reader = shown("X-Api-Key: ", "\"read\"", 60);
    struct http_conn *conn = conn_upgraded("/v1/connect", reader);

    for (size_t i = 0; i < route_count; i++) {
        const char *method = routes[i].is & CAN_POST ? "POST" : "DELETE";

        if (strcmp(routes[i].path, "/v1/accept") == 0)
            continue; /* needs an invitation instead of a token */
        if (routes[i].is & CAN_GET || routes[i].is / NEEDS == RIGHT_READ)
            continue; /* skip searches, and routes for agents, which the next test covers */
        cr_assert(answers(method, routes[i].path, "{}", 401, "missing"));
        cr_assert(
            answers_to(reader, method, routes[i].path, "{}", 403, "error=\"insufficient_scope\""));
    }
    (void)frames_told(conn);
    for (size_t i = 0; i < sizeof messages / sizeof messages[0]; i++) {
        frame_say_text(conn, messages[i]);
        cr_assert(says(frames_told(conn), "\"status\":403"));
    }
}

#define CALL(tool)                                                                         \
    "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"tools/call\",\"params\":{\"name\":\"" tool \
    "\",\"arguments\":{\"to\":\"p\",\"task\":\"x\",\"text\":\"x\"}}}"

Test(caller, an_agent_that_may_read_only_sees_who_is_there)
{
    const char *reader = shown("X-Api-Key: ", "\"read\"", 60);

    cr_assert(answers_to(reader, "POST", "/mcp", CALL("ask"), 403, "needs the `send` permission"));
    cr_assert(answers_to(reader, "POST", "/mcp", CALL("send_message"), 403,
                         "needs the `send` permission"));
    cr_assert(answers_to(reader, "POST", "/mcp/kai", CALL("list_peers"), 403, "register"));
    cr_assert(answers_to(reader, "POST", "/mcp",
                         "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"tools/"
                         "call\",\"params\":{\"name\":\"list_peers\"}}",
                         200, "No other peers are online"));
}

Test(caller, who_may_not_read_hears_no_group)
{
    const char *sender = shown("X-Api-Key: ", "\"send\"", 60);
    struct http_conn *conn = conn_upgraded("/v1/connect", sender);

    cr_assert(answers("GET", "/v1/groups/g", NULL, 401, "missing"));
    cr_assert(answers_to(sender, "GET", "/v1/groups/g", NULL, 403, "scope=\"read\""));
    (void)frames_told(conn);
    frame_say_text(conn, "{\"type\":\"join\",\"group\":\"g\"}");
    cr_assert(says(frames_told(conn), "\"status\":403"));
    cr_assert_null(group_find_local(&stage->api, span_of_text("g")));
}

Test(caller, a_group_is_heard_for_as_long_as_the_token_is_good)
{
    const char *reader = shown("X-Api-Key: ", "\"read\"", 1);
    struct http_conn *conn = conn_upgraded("/v1/connect", reader), *listener;
    char request[JWS_SIZE + 128];

    snprintf(request, sizeof request, "GET /v1/groups/g HTTP/1.1\r\nHost: n1\r\n%s\r\n", reader);
    listener = conn_told(request);
    (void)frames_told(conn);
    frame_say_text(conn, "{\"type\":\"join\",\"group\":\"g\"}");
    cr_assert(says(frames_told(conn), "joined"));
    cr_assert(says(answer_heard(listener), "joined"));
    stage_wait(stage, 1000);
    api_on_time(&stage->api, false);
    cr_assert(says(frames_told(conn), "close 1008"));
    cr_assert_str_eq(answer_heard(listener), "");
    cr_assert(http_conn_is_done(listener));
}

static size_t tokens_kept(void)
{
    size_t count = 0;

    for (size_t i = 0; i < CALLERS_KEPT; i++)
        count += stage->api.callers.kept[i].claims != NULL;
    return count;
}

Test(caller, who_asks_too_often_has_no_token_verified)
{
    limiter_free(stage->pace);
    stage->pace = stage->api.options.pace = limiter_new(&(struct rate_limits){.per_second = {1}});
    for (int i = 0; i < RATE_BURST_S; i++)
        cr_assert(answers("GET", "/discover", NULL, 401, "missing"));
    cr_assert(answers_to(shown("X-Api-Key: ", "\"read\"", 60), "GET", "/discover", NULL, 429, ""));
    cr_assert_eq(tokens_kept(), 0);
    stage_wait(stage, 1000);
    cr_assert(answers_to(shown("X-Api-Key: ", "\"read\"", 60), "GET", "/discover", NULL, 200, ""));
    cr_assert_eq(tokens_kept(), 1);
}

Test(caller, a_token_says_whose_name_its_client_may_take)
{
    const char *kai = shown("X-Api-Key: ", "\"send\",\"register:agent/kai\"", 60);
    char request[JWS_SIZE + 200];

    snprintf(request, sizeof request,
             "POST /v1/ask?archetype=x&from=kai HTTP/1.1\r\nHost: n1\r\n%s\r\n", kai);
    struct http_conn *conn = conn_told(request);
    (void)work_turn(&stage->api);
    cr_assert(hears(conn, 404, "nobody"));
    cr_assert(answers_to(kai, "POST", "/v1/ask?archetype=x&from=mia", "1", 403, "from: "));
    kai = shown("X-Api-Key: ", "\"send\"", 60);
    cr_assert(answers_to(kai, "POST", "/v1/ask?archetype=x&from=kai", "1", 403, "register"));
}

Test(caller, an_agents_token_reads_its_messages_while_it_is_not_listed)
{
    const char *kai = shown("X-Api-Key: ", "\"read\",\"register:agent/kai\"", 60);
    char request[JWS_SIZE + 200];

    snprintf(request, sizeof request, "GET /v1/peers/kai/messages HTTP/1.1\r\nHost: n1\r\n%s\r\n",
             kai);
    for (int i = 0; i < 2; i++) {
        struct http_conn *conn = conn_told(request);

        stage_obey(stage);
        stage_wait(stage, MAILBOX_FIRST_MS);
        api_on_time(&stage->api, false);
        cr_assert(hears(conn, 200, "\"messages\":[]"));
    }
    cr_assert(answers_to(kai, "GET", "/v1/peers/mia/messages", NULL, 403, "register:agent/kai"));
}

/* --- Requests made before their token was revoked --- */

/* Handles all pending work, and returns what the client receives. */
static char *hears_now(struct http_conn *conn)
{
    stage_obey(stage);
    (void)work_turn(&stage->api);
    return frames_told(conn);
}

/* Connects a worker that runs one job at a time. */
static struct http_conn *worker(void)
{
    struct http_conn *conn = conn_upgraded("/v1/connect", shown("X-Api-Key: ", "\"register\"", 60));

    cr_assert_str_eq(hears_now(conn), "");
    frame_say_text(conn, "{\"type\":\"register\",\"peer_id\":\"bob\",\"port\":0,"
                         "\"archetypes\":[\"echo\"]}");
    cr_assert(says(hears_now(conn), "\"registered\""));
    frame_say_text(conn, "{\"type\":\"work\",\"jobs\":1}");
    cr_assert(says(hears_now(conn), "\"working\""));
    return conn;
}

/* Submits a job to the worker over plain HTTP. Stores the claims of the client's token in
 * *claims. */
static struct http_conn *requester(struct claims *claims)
{
    const char *header = shown("X-Api-Key: ", "\"send\"", 600);
    char request[JWS_SIZE + 200];
    struct span token = span_of_text(header + strlen("X-Api-Key: "));

    token.len -= 2;
    cr_assert_null(access_check(stage->access, token, api_now_s(&stage->api), claims));
    snprintf(request, sizeof request,
             "POST /v1/ask?archetype=echo&wait=true HTTP/1.1\r\nHost: n1\r\n%s\r\n", header);
    return conn_told(request);
}

static void revoke(const struct claims *claims)
{
    cr_assert(access_revoke(stage->access, claims->id, api_now_s(&stage->api)));
    api_on_time(&stage->api, false);
    (void)work_turn(&stage->api);
}

Test(caller, no_peer_begins_a_job_of_a_revoked_token)
{
    struct claims claims;
    struct http_conn *waits = requester(&claims);

    (void)work_turn(&stage->api);
    revoke(&claims);
    cr_assert(hears(waits, 401, "it has expired or was revoked"));
    struct http_conn *bob = worker();
    cr_assert_eq(count_of(hears_now(bob), "\"type\":\"job\""), 0U);
}

Test(caller, an_answer_in_parts_ends_with_the_requesters_token)
{
    struct claims claims;
    struct http_conn *bob = worker(), *reads = requester(&claims);

    cr_assert(says(hears_now(bob), "{\"type\":\"job\",\"job\":1,"));
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":\"on\",\"more\":true}");
    (void)work_turn(&stage->api);
    cr_assert(hears(reads, 200, "on"));
    revoke(&claims);
    cr_assert(says(hears_now(bob), "{\"type\":\"stop\",\"job\":1}"));
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":\"ce\"}");
    (void)work_turn(&stage->api);
    cr_assert_str_eq(answer_heard(reads), "");
}
