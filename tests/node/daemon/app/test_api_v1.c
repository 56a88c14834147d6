// SPDX-License-Identifier: Apache-2.0
/* test_api_v1.c - the routes below /v1 for records, tokens, members, status, why and metrics */
#include "node/registry/api/api.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "tests/node/asking.h"

TestSuite(api_v1, .init = stage_begin, .fini = stage_end);

static const char *text_at(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

Test(api_v1, a_record_tells_everything)
{
    stage_peer(stage, STAGE_OWN, "p", "x", "{\"a\":1}");
    json_t *peer = ask_json("GET", "/v1/peers/p", NULL);

    cr_assert(json_has(peer, "{\"home\":\"n1\",\"status\":\"live\",\"issued_by\":\"home\","
                             "\"expires_in\":300,\"version\":1}"));
    cr_assert_eq(strlen(text_at(peer, "signature")), 128);
    cr_assert_not_null(text_at(peer, "statement"));
    stage_peer(stage, STAGE_OTHER, "q", "", "");
    stage_home(stage, STAGE_OTHER, HOME_GONE, stage->wall_ms);
    cr_assert(json_has(ask_json("GET", "/v1/peers/q", NULL),
                       "{\"home\":\"n2\",\"status\":\"orphaned\",\"expires_in\":null}"));
}

Test(api_v1, ids_in_paths_are_percent_encoded)
{
    stage_peer(stage, STAGE_OWN, "a/b +c", "", "");
    cr_assert(answers("GET", "/v1/peers/a%2Fb%20+c", NULL, 200, "\"peer_id\":\"a/b +c\""));
    cr_assert(answers("GET", "/v1/peers/a/b", NULL, 404, "no such path"));
    cr_assert(answers("GET", "/v1/peers/%zz", NULL, 400, "path: "));
    cr_assert(answers("GET", "/v1/peers/none", NULL, 404, "{\"error\":\"unknown peer\","));
    cr_assert(answers("POST", "/v1/peers/%00/heartbeat", "", 400, "peer_id: "));
    cr_assert(answers("DELETE", "/v1/peers/%ff", NULL, 400, "peer_id: "));
}

Test(api_v1, lists_have_a_count_and_a_cursor)
{
    stage_peer(stage, STAGE_OWN, "a", "", "");
    stage_peer(stage, STAGE_OWN, "b", "", "");
    json_t *first = ask_json("GET", "/v1/peers?limit=1", NULL);
    char target[256];

    cr_assert_eq(json_integer_value(json_object_get(first, "count")), 1);
    snprintf(target, sizeof target, "/v1/peers?limit=1&cursor=%s", text_at(first, "cursor"));
    json_t *second = ask_json("GET", target, NULL);
    cr_assert(json_is_null(json_object_get(second, "cursor")));
    cr_assert_str_eq(text_at(json_array_get(json_object_get(second, "peers"), 0), "peer_id"), "b");
}

/* When a node dies, the records of the peers registered there stay the same, but their status
 * changes. So the list must get a new ETag. */
Test(api_v1, a_list_is_another_when_a_home_has_gone)
{
    stage_peer(stage, STAGE_OTHER, "p", "", "");
    const char *live = etag_of("/v1/peers");
    cr_assert(etag_holds("/v1/peers", live));
    stage_home(stage, STAGE_OTHER, HOME_GONE, stage->wall_ms);
    cr_assert_not(etag_holds("/v1/peers", live));
    cr_assert(answers("GET", "/v1/peers", NULL, 200, "\"status\":\"orphaned\""));
}

Test(api_v1, unknown_parameters_are_refused_by_name)
{
    cr_assert(answers("GET", "/v1/peers?nope=1", NULL, 400, "{\"error\":\"nope: unknown"));
    cr_assert(answers("GET", "/v1/members?nope", NULL, 400, "{\"error\":\"nope: unknown"));
    cr_assert(answers("GET", "/v1/status?%ff=1", NULL, 400, "unknown query parameter"));
    cr_assert(answers("GET", "/v1/peers/p?x=1", NULL, 400, "{\"error\":\"x: unknown"));
    cr_assert(answers("GET", "/v1/status?", NULL, 200, "\"converged\""));
}

Test(api_v1, who_has_the_token_has_the_lease)
{
    static const char *const asks[][2] = {
        {"POST", "/v1/peers/p/heartbeat"}, {"POST", "/v1/peers"}, {"DELETE", "/v1/peers/p"}};
    const char *body = "{\"peer_id\":\"p\",\"port\":1}";
    json_t *peer = ask_json("POST", "/v1/peers", body);
    char right[128];

    cr_assert(json_has(peer, "{\"home\":\"n1\",\"expires_in\":300}"));
    cr_assert_not_null(text_at(peer, "ttl_expires"));
    cr_assert_eq(strlen(text_at(peer, "lease_token")), TOKEN_TEXT_BYTES - 1);
    snprintf(right, sizeof right, "Authorization: bearer %s\r\n", text_at(peer, "lease_token"));
    for (size_t i = 0; i < 3; i++) {
        const char *method = asks[i][0], *target = asks[i][1];

        cr_assert(
            answers(method, target, body, 401, "WWW-Authenticate: Bearer realm=\"aurora\"\r\n"));
        cr_assert(answers_to("Authorization: Basic abc\r\n", method, target, body, 401, ""));
        cr_assert(answers_to("Authorization: Bearer no\r\n", method, target, body, 403, ""));
        cr_assert(answers_to(right, method, target, body, 200, "\"peer_id\":\"p\""));
    }
}

Test(api_v1, deleting)
{
    stage_peer(stage, STAGE_OWN, "p", "", "");
    cr_assert(answers("DELETE", "/v1/peers/p", NULL, 200,
                      "{\"message\":\"Peer deregistered\",\"peer_id\":\"p\",\"confirmed\":1}"));
    cr_assert(answers("DELETE", "/v1/peers/p", NULL, 404, "unknown peer"));
}

Test(api_v1, members_have_the_shape_that_scripts_rely_on)
{
    json_t *answer = ask_json("GET", "/v1/members", NULL);
    json_t *members = json_object_get(answer, "members"), *own = json_array_get(members, 0),
           *other = json_array_get(members, 1);

    cr_assert(json_has(answer, "{\"count\":2}"));
    cr_assert(json_has(own, "{\"name\":\"n1\",\"state\":\"alive\",\"gossip\":\"192.0.2.1:4747\","
                            "\"http\":\"http://192.0.2.1:4780\",\"zone\":\"here\",\"epoch\":7,"
                            "\"incarnation\":1,\"self\":true}"));
    cr_assert_eq(strlen(text_at(own, "id")), 64);
    cr_assert(json_has(other, "{\"self\":false,\"rtt_ms\":1.234}"));
}

Test(api_v1, a_member_is_listed_where_it_answers)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_MEMBER,
                                 .member = {.tag = STAGE_OTHER,
                                            .epoch = STAGE_EPOCH,
                                            .incarnation = 1,
                                            .addr = {ADDR_IPV4, {203, 0, 113, 9}, 4711}}};

    stage_event(stage, event);
    cr_assert(answers("GET", "/v1/members", NULL, 200,
                      "\"gossip\":\"203.0.113.9:4711\",\"gossip_all\":[\"192.0.2.1:4747\"]"));
}

Test(api_v1, an_upgrade_node_by_node_can_be_followed)
{
    char now[80];

    snprintf(now, sizeof now, "\"protocol\":%d,\"protocol_oldest\":9,\"release\":\"1.1.0\"",
             PROTOCOL_VERSION);
    cr_assert(answers("GET", "/v1/status", NULL, 200, "\"mixed\":false,\"compatible\":true"));
    cr_assert(answers("GET", "/v1/members", NULL, 200, now));
    stage_member(stage, STAGE_OTHER, "n2", "99.0.0");
    cr_assert(answers("GET", "/v1/status", NULL, 200, "\"mixed\":true,\"compatible\":true"));
    cr_assert(answers("GET", "/v1/members", NULL, 200, "\"release\":\"99.0.0\""));
    cr_assert(answers("GET", "/metrics", NULL, 200, "aurora_mixed 1\n"));
}

Test(api_v1, status_has_the_shape_that_scripts_rely_on)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_LOG};

    event.log.tag = STAGE_OTHER;
    event.log.epoch = STAGE_EPOCH;
    event.log.applied = 5;
    event.log.head_version = 8;
    event.log.live_count = 3;
    event.log.state = LOG_BEHIND;
    api_on_event(&stage->api, &event);
    json_t *status = ask_json("GET", "/v1/status", NULL);

    cr_assert(json_has(status, "{\"name\":\"n1\",\"cluster\":\"aurora\",\"converged\":true,"
                               "\"members\":2,\"peers\":0}"));
    cr_assert_eq(strlen(text_at(status, "id")), 64);
    cr_assert_eq(strlen(text_at(status, "view")), 32);
    cr_assert(json_has(json_array_get(json_object_get(status, "homes"), 0),
                       "{\"name\":\"n2\",\"state\":\"behind\",\"version\":5,\"count\":3,"
                       "\"behind_by\":3}"));
}

Test(api_v1, why_tells_what_happened_to_a_peer)
{
    stage_peer(stage, STAGE_OWN, "p", "", "");
    stage_peer(stage, STAGE_OWN, "p", "x", "");
    stage_peer_gone(stage, "p", PEER_DOWN_EXPIRED);
    json_t *answer = ask_json("GET", "/v1/why/p", NULL),
           *events = json_object_get(answer, "events");

    cr_assert_eq(json_array_size(events), 3);
    cr_assert(json_has(json_array_get(events, 0), "{\"event\":\"peer.up\"}"));
    cr_assert_null(text_at(json_array_get(events, 0), "reason"));
    cr_assert(json_has(json_array_get(events, 1), "{\"event\":\"peer.update\"}"));
    const json_t *down = json_array_get(events, 2);
    cr_assert(json_has(down, "{\"event\":\"peer.down\",\"reason\":\"expired\"}"));
    cr_assert_not_null(strstr(text_at(down, "text"), "expired"));
    cr_assert_not_null(text_at(down, "time"));
    cr_assert(answers("GET", "/v1/why/nobody", NULL, 404, "has no information"));
}

Test(api_v1, why_tells_who_accused_a_node)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_ACCUSED};

    event.accused.accuser = STAGE_OWN;
    event.accused.subject = STAGE_OTHER;
    event.accused.epoch = STAGE_EPOCH;
    event.accused.incarnation = 1;
    event.accused.accusers = 2;
    api_on_event(&stage->api, &event);
    cr_assert(answers("GET", "/v1/why/n2", NULL, 200, "to n1, and is now suspected by 2 nodes"));
    cr_assert(answers("GET", "/v1/why/2222222222222222", NULL, 200, "\"by\":\"n1\""));
}

Test(api_v1, why_forgets_the_oldest)
{
    char id[32];

    for (int i = 0; i < WHY_EVENTS_MAX + 10; i++) {
        snprintf(id, sizeof id, "p%d", i);
        stage_peer(stage, STAGE_OTHER, id, "", "");
    }
    json_t *answer = ask_json("GET", "/v1/why/p0", NULL);
    cr_assert_eq(json_array_size(json_object_get(answer, "events")), 0);
    cr_assert(answers("GET", "/v1/why/p4000", NULL, 200, "\"count\":1"));
}

Test(api_v1, metrics_name_every_drop_and_every_counter)
{
    static const char *const names[] = {
        "aurora_drops_total{reason=\"forged\"} 0",
        "aurora_drops_total{reason=\"unsolicited\"} 0",
        "aurora_packets_in_total 0",
        "aurora_letters_delivered_total 0",
        "aurora_letters_waiting 0",
        "aurora_http_requests_total ",
        "aurora_members{state=\"alive\"} 2",
        "aurora_converged 1",
        "aurora_udp_send_errors_total 0",
        "aurora_info{version=\"",
        "aurora_loop_turn_seconds_bucket{loop=\"gossip\",le=\"0.005\"} ",
        "aurora_loop_turn_seconds_bucket{loop=\"http\",le=\"+Inf\"} ",
        "aurora_loop_turn_most_seconds{loop=\"http\"} 0.0",
    };
    char *answer = answer_to("GET", "/metrics", NULL);

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        cr_assert_not_null(strstr(answer, names[i]), "%s", names[i]);
    for (int i = 1; i < DROP_REASONS; i++)
        cr_assert_not_null(strstr(answer, gossip_drop_name((enum gossip_drop)i)));
    cr_assert_not_null(strstr(answer, "Content-Type: text/plain; version=0.0.4"));
}

/* Nodes exchange administrators' commands and the list of access tokens as internal peers. Users
 * must not see these. */
Test(api_v1, what_nodes_tell_one_another_is_not_counted_with_the_peers)
{
    stage_peer(stage, STAGE_OTHER, "revoked-1", "aurora-order", "");
    stage_peer(stage, STAGE_OWN, "p", "x", "");
    cr_assert(answers("GET", "/v1/status", NULL, 200, "\"peers\":1,"));
    cr_assert(answers("GET", "/metrics", NULL, 200, "\naurora_peers 1\n"));
    cr_assert_null(strstr(answer_to("GET", "/v1/history", NULL), "aurora-order"));
    stage_peer(stage, STAGE_OWN, "q", "aurora-order x", "");
    cr_assert(answers("GET", "/v1/peers", NULL, 200, "\"count\":2,"));
    cr_assert(answers("GET", "/v1/status", NULL, 200, "\"peers\":2,"), "as the list has it");
    stage_peer_gone(stage, "revoked-1", PEER_DOWN_EXPIRED);
    cr_assert(answers("GET", "/v1/status", NULL, 200, "\"peers\":2,"));
}

Test(api_v1, members_without_a_common_family_are_named)
{
    struct api_options *options = &stage->api.options;

    options->gossip_count = 1;
    options->gossip[0] = (struct addr){.family = ADDR_IPV6, .ip = {0xfd}, .port = 4747};
    cr_assert(answers("GET", "/v1/members", NULL, 200, "no address family"));
    options->gossip[0].family = ADDR_IPV4;
    char *answer = answer_to("GET", "/v1/members", NULL);
    cr_assert_eq(count_of(answer, "\"cause\":null"), 2);
}

Test(api_v1, archetypes_are_counted_the_largest_first)
{
    stage_peer(stage, STAGE_OWN, "a", "printer agent", "");
    stage_peer(stage, STAGE_OTHER, "b", "printer aurora-order", "");
    cr_assert(answers("GET", "/v1/archetypes", NULL, 200,
                      "{\"archetypes\":[{\"name\":\"printer\",\"peers\":2},"
                      "{\"name\":\"agent\",\"peers\":1}],\"count\":2}"));
    cr_assert(answers("GET", "/v1/history", NULL, 200,
                      "\"archetypes\":[{\"name\":\"printer\",\"peers\":2},"
                      "{\"name\":\"agent\",\"peers\":1}]"));
}

Test(api_v1, of_very_many_archetypes_the_largest_are_listed)
{
    char id[16], archetypes[32];

    for (int i = 0; i < 2500; i++) {
        snprintf(id, sizeof id, "p%d", i);
        snprintf(archetypes, sizeof archetypes, i % 2 ? "a%d" : "a%d most", i);
        stage_peer(stage, STAGE_OWN, id, archetypes, "");
    }
    char *answer = answer_to("GET", "/v1/archetypes", NULL);
    cr_assert_not_null(strstr(answer, "[{\"name\":\"most\",\"peers\":1250},{\"name\":\"a0\","));
    cr_assert_eq(count_of(answer, "\"peers\":"), 1000);
    cr_assert_not_null(strstr(answer, "\"count\":2501}"));
}
