// SPDX-License-Identifier: Apache-2.0
/* test_connect.c - GET /v1/connect: messages, and how an open connection keeps its peer
 * registered */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "addons/jobs/node/work.h"
#include "addons/jobs/scheduler/note.h"
#include "gossip/core/letter.h"
#include "node/cluster/control_message.h"
#include "node/connect/connect.h"
#include "tests/node/asking.h"

#define ENDING_AT                                                                    \
    "{\"type\":\"register\",\"peer_id\":\"p\",\"port\":1,\"address\":\"192.0.2.1\"," \
    "\"ends_with_connection\":true}"
#define REGISTER "{\"type\":\"register\",\"peer_id\":\"p\",\"port\":1,\"archetypes\":[\"a\"]"

static struct http_conn *conn;
static const char *lines; /* the latest text received */

static const char *hears_now(struct http_conn *of)
{
    return lines = frames_told(of);
}

static void begin(void)
{
    stage_begin();
    conn = conn_client();
}

TestSuite(connect, .init = begin, .fini = stage_end);

/* Sends a message. Returns true if the answer starts with `begins` and contains `words`. */
static bool answers_with(const char *message, const char *begins, const char *words)
{
    frame_say_text(conn, message);
    if (strncmp(hears_now(conn), begins, strlen(begins)) == 0 && strstr(lines, words) != NULL)
        return true;
    fprintf(stderr, "\"%s\" is answered with:\n%s", message, lines);
    return false;
}

static bool is_listed(const char *peer_id)
{
    return view_peer_find(&stage->api.view, span_of_text(peer_id)) != NULL;
}

/* Returns true if the client receives these words within `ms`. Answers pings in the meantime. */
static bool is_told_within(uint64_t ms, const char *words)
{
    for (uint64_t at = 0; at < ms; at += HTTP_TICK_MS) {
        stage_wait(stage, HTTP_TICK_MS);
        cr_assert_eq(http_conn_on_time(conn), CONN_STAYS);
        if (strstr(hears_now(conn), words) != NULL)
            return true;
        if (strstr(lines, "ping \n") != NULL)
            frame_say(conn, FRAME_PONG, "");
    }
    return false;
}

/* --- Message types --- */

Test(connect, an_unknown_type_is_named_and_the_connection_lives_on)
{
    cr_assert(answers_with(
        "{\"type\":\"da\\\"nce\"}", "text {\"type\":\"error\",\"status\":400,",
        "type: \\\"da\\\"nce\\\" is unknown; the valid types are register, heartbeat, watch, "
        "unwatch, goodbye, call, keepalive, ice, ask, continue, cancel, work, result, moving, "
        "join, leave, publish, send, confirm, reject"));
    cr_assert(answers_with("{}", "text {\"type\":\"error\"", "type: missing"));
    cr_assert(answers_with("{\"type\":7}", "text {\"type\":\"error\"", "type: must be a string"));
    cr_assert(answers_with("{\"type\":\"watch\",\"type\":\"goodbye\"}", "text {\"type\":\"error\"",
                           "type: specified more than once"));
    cr_assert(answers_with("hello", "text {\"type\":\"error\"", "must be a JSON object"));
    cr_assert(answers_with("[]", "text {\"type\":\"error\"", "must be a JSON object"));
    cr_assert(answers_with("", "text {\"type\":\"error\"", "must be a JSON object"));
    cr_assert_not(http_conn_is_done(conn));
}

/* --- A peer and its lease --- */

Test(connect, a_peer_registers_and_ends_with_a_goodbye)
{
    cr_assert(answers_with(REGISTER "}", "text {\"type\":\"registered\",\"peer_id\":\"p\"",
                           "\"address\":\"198.51.100.9\""));
    cr_assert(strstr(lines, "\"lease_token\":\"") != NULL);
    cr_assert(is_listed("p"));
    cr_assert(answers_with("{\"type\":\"goodbye\"}", "text {\"type\":\"ended\"", "\"p\""));
    cr_assert_not(is_listed("p"));
    cr_assert(answers_with("{\"type\":\"goodbye\"}", "text {\"type\":\"error\",\"status\":404,",
                           "no peer is registered on this connection"));
}

Test(connect, a_fault_names_its_field_and_its_question)
{
    cr_assert(answers_with("{\"type\":\"register\",\"peer_id\":\"p\"}",
                           "text {\"type\":\"error\",\"status\":400,\"of\":\"register\",",
                           "port: missing"));
    cr_assert(answers_with(REGISTER ",\"lease_token\":7}", "text {\"type\":\"error\"",
                           "lease_token: must be a string"));
}

Test(connect, a_message_has_a_sender_a_receiver_and_something_to_say)
{
    const char *error = "text {\"type\":\"error\",\"status\":4";
    cr_assert(answers_with("{\"type\":\"send\",\"data\":1}", error, "to: this field is required"));
    cr_assert(
        answers_with("{\"type\":\"send\",\"to\":\"b\"}", error, "data: this field is required"));
    cr_assert(
        answers_with("{\"type\":\"send\",\"to\":7,\"data\":1}", error, "to: must be a string"));
    cr_assert(answers_with("{\"type\":\"send\",\"to\":\"b\",\"data\":1}", error,
                           "register a peer first"));
    cr_assert(answers_with("{\"type\":\"send\",\"to\":\"b\",\"data\":1,\"id\":\"n\"}", error,
                           "\"id\":\"n\""));
}

Test(connect, a_connection_has_one_peer)
{
    cr_assert(answers_with(REGISTER "}", "text {\"type\":\"registered\"", ""));
    cr_assert(answers_with("{\"type\":\"register\",\"peer_id\":\"q\",\"port\":1}",
                           "text {\"type\":\"error\",\"status\":409", "send `goodbye` first"));
    cr_assert(answers_with(REGISTER ",\"metadata\":{\"n\":1}}", "text {\"type\":\"registered\"",
                           "\"metadata\":{\"n\":1}"));
}

Test(connect, who_comes_back_shows_its_token)
{
    char message[256];

    cr_assert(answers_with(REGISTER "}", "text {\"type\":\"registered\"", ""));
    const char *token = strstr(lines, "\"lease_token\":\"") + strlen("\"lease_token\":\"");
    snprintf(message, sizeof message, REGISTER ",\"lease_token\":\"%.22s\"}", token);
    conn = conn_client();
    cr_assert(answers_with(REGISTER "}", "text {\"type\":\"error\",\"status\":401", ""));
    cr_assert(answers_with(message, "text {\"type\":\"registered\"", ""));
}

Test(connect, a_lease_can_be_as_open_as_that_of_the_frozen_route)
{
    cr_assert(answers_with(REGISTER "}", "text {\"type\":\"registered\"", "lease_token"));
    cr_assert(answers_with(REGISTER ",\"protect\":false}",
                           "text {\"type\":\"registered\",\"message\":", "\"ttl_expires\":\""));
    cr_assert_null(strstr(lines, "lease_token"));
    cr_assert(answers("DELETE", "/v1/peers/p", NULL, 200, "deregistered"), "who had a token");
}

Test(connect, a_client_that_answers_pings_keeps_its_lease)
{
    cr_assert(answers_with(REGISTER ",\"ttl_seconds\":30}", "text {\"type\":\"registered\"", ""));
    cr_assert_geq(heartbeats_in(conn, 60), 5);
}

Test(connect, the_client_is_told_how_long_its_lease_is)
{
    cr_assert(answers_with(REGISTER ",\"ttl_seconds\":30}", "text {\"type\":\"registered\"", ""));
    cr_assert(is_told_within(12000, "text {\"type\":\"renewed\""));
    cr_assert(strstr(lines, "\"ttl_expires\":\"") != NULL);
}

/* The node would ping after 11 s of silence. */
Test(connect, keepalives_replace_pings_and_renew_the_lease_after_half_of_its_ttl)
{
    cr_assert(answers_with("{\"type\":\"keepalive\"}", "text {\"type\":\"alive\"}", ""));
    cr_assert(answers_with(REGISTER ",\"ttl_seconds\":55,\"ends_with_connection\":true}",
                           "text {\"type\":\"registered\"", ""));
    for (int i = 1; i <= 9; i++) {
        cr_assert_not(is_told_within(10000, "\n"), "%s", lines);
        cr_assert(answers_with("{\"type\":\"keepalive\",\"id\":\"k\"}",
                               i % 3 ? "text {\"type\":\"alive\"" : "text {\"type\":\"renewed\"",
                               "\"id\":\"k\""));
        cr_assert(is_listed("p"));
    }
}

Test(connect, a_client_may_renew_its_lease_at_any_time)
{
    cr_assert(answers_with("{\"type\":\"heartbeat\"}",
                           "text {\"type\":\"error\",\"status\":404,\"of\":\"heartbeat\"",
                           "no peer is registered on this connection"));
    cr_assert(answers_with(REGISTER "}", "text {\"type\":\"registered\"", ""));
    cr_assert(answers_with("{\"type\":\"heartbeat\"}", "text {\"type\":\"renewed\"",
                           "\"ttl_expires\":\""));
    stage_peer_gone(stage, "p", PEER_DOWN_EXPIRED);
    cr_assert(answers_with("{\"type\":\"heartbeat\"}",
                           "text {\"type\":\"error\",\"status\":404,\"of\":\"heartbeat\"",
                           "unknown peer"));
}

Test(connect, a_lease_that_is_gone_is_told_and_may_be_made_again)
{
    cr_assert(answers_with(REGISTER ",\"ttl_seconds\":30}", "text {\"type\":\"registered\"", ""));
    stage_peer_gone(stage, "p", PEER_DOWN_EXPIRED);
    cr_assert(
        is_told_within(12000, "\"status\":404,\"of\":\"renewal\",\"error\":\"unknown peer\""));
    cr_assert(answers_with("{\"type\":\"register\",\"peer_id\":\"q\",\"port\":1}",
                           "text {\"type\":\"registered\"", "\"q\""));
}

/* --- Messages from another node --- */

/* A worker on another node answers with an empty JSON object. The client must get an answer without
 * data. */
Test(connect, an_empty_answer_of_another_node_is_one)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_NOTE, .note = {.node = STAGE_OTHER}};
    struct note note;

    stage_peer(stage, STAGE_OTHER, "w", "a", "{}");
    frame_say_text(conn, "{\"type\":\"ask\",\"id\":\"a\",\"query\":\"archetype=a\"}");
    frames_now(conn);
    (void)work_turn(&stage->api);
    struct gossip_command *offer = stage_command(stage);
    cr_assert(offer != NULL && note_read(offer->note.text, &note) && note.kind == NOTE_OFFER);
    event.note.letter = note_write(&(struct note){
        .kind = NOTE_PART, .flag = PART_LAST, .job = note.job, .text = span_of_text("{}")});
    stage_event(stage, event);
    bridge_command_free(offer);
    (void)work_turn(&stage->api);
    cr_assert_str_eq(frames_now(conn), "text {\"type\":\"answer\",\"id\":\"a\"}\n");
}

/* --- A peer that another client has taken over --- */

#define OPEN  REGISTER ",\"protect\":false}"
#define WORKS "{\"type\":\"work\",\"jobs\":1}"
#define LOST \
    "text {\"type\":\"error\",\"status\":403,\"of\":\"renewal\",\"error\":\"token: does not match"

static struct http_conn *registered(const char *message)
{
    conn = conn_client();
    cr_assert(answers_with(message, "text {\"type\":\"registered\"", ""));
    return conn;
}

/* Another client takes over the peer "p" and protects it with a token. This is allowed, because the
 * peer was registered without one. */
static void protect_peer(void)
{
    cr_assert(answers("POST", "/v1/peers", "{\"peer_id\":\"p\",\"port\":2,\"archetypes\":[\"a\"]}",
                      200, "lease_token"));
}

Test(connect, a_client_is_told_at_once_that_another_one_has_its_peer)
{
    cr_assert(answers_with(OPEN, "text {\"type\":\"registered\"", ""));
    protect_peer();
    cr_assert(says(hears_now(conn), LOST));
    cr_assert_str_eq(hears_now(conn), "", "once");
    cr_assert(answers_with("{\"type\":\"heartbeat\"}", "text {\"type\":\"error\",\"status\":404,",
                           "no peer is registered on this connection"));
    cr_assert(answers_with(OPEN, "text {\"type\":\"error\",\"status\":401,", "lease token"));
}

Test(connect, who_had_a_peer_speaks_no_more_in_its_name)
{
    struct http_conn *other = registered("{\"type\":\"register\",\"peer_id\":\"q\",\"port\":0}");
    struct http_conn *requester = conn_client();

    cr_assert(answers_with("{\"type\":\"join\",\"group\":\"g\"}", "text {\"type\":\"joined\"", ""));
    registered(OPEN);
    cr_assert(answers_with(WORKS, "text {\"type\":\"working\"", ""));
    protect_peer();
    /* The client does not know yet that it has lost the peer. */
    frame_say_text(conn, "{\"type\":\"send\",\"to\":\"q\",\"data\":1}");
    frame_say_text(requester, "{\"type\":\"ask\",\"id\":\"a\",\"query\":\"archetype=a\"}");
    (void)work_turn(&stage->api);
    cr_assert(says(frames_told(requester), "\"status\":404,\"of\":\"ask\""));
    cr_assert(says(hears_now(conn),
                   "\"status\":409,\"of\":\"send\",\"error\":\"the message has no sender"));
    cr_assert(says(lines, LOST));
    cr_assert(answers_with("{\"type\":\"publish\",\"group\":\"g\",\"data\":1}",
                           "text {\"type\":\"published\"", ""));
    cr_assert_str_eq(hears_now(other), "text {\"type\":\"message\",\"group\":\"g\",\"data\":1}\n");
    frame_say_text(other, "{\"type\":\"send\",\"to\":\"p\",\"data\":1}");
    cr_assert(says(frames_told(other), "\"type\":\"error\""), "nobody reads it");
    cr_assert_str_eq(hears_now(conn), "");
}

Test(connect, a_peer_that_is_ended_is_told_at_once)
{
    cr_assert(answers_with(OPEN, "text {\"type\":\"registered\"", ""));
    cr_assert(answers("DELETE", "/v1/peers/p", NULL, 200, "deregistered"));
    cr_assert_str_eq(hears_now(conn), "text {\"type\":\"error\",\"status\":404,\"of\":\"renewal\","
                                      "\"error\":\"unknown peer\",\"peer_id\":\"p\","
                                      "\"reason\":\"left\"}\n");
    cr_assert(answers_with(OPEN, "text {\"type\":\"registered\"", ""));
}

Test(connect, loss_reports_an_expiry)
{
    registered(OPEN);
    stage_peer_gone(stage, "p", PEER_DOWN_EXPIRED);
    cr_assert(says(hears_now(conn), "\"reason\":\"expired\""));
}

/* When a peer disappears, its connection must renew the lease immediately. The peer's home node may
 * have died, or the peer may be moving to another node. */
Test(connect, a_peer_that_is_hidden_is_renewed_at_once)
{
    static const enum peer_down_reason reasons[] = {PEER_DOWN_ORPHAN_GRACE, PEER_DOWN_MOVED,
                                                    PEER_DOWN_SWEPT};

    for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++) {
        registered(OPEN);
        stage_peer_gone(stage, "p", reasons[i]);
        cr_assert_str_eq(frames_now(conn), "");
        stage_reply(stage, i > 0 ? RESULT_OK : RESULT_UNKNOWN_PEER, NULL);
        cr_assert(
            says(hears_now(conn), i > 0 ? "\"type\":\"renewed\"" : "\"error\":\"unknown peer\""));
    }
}

Test(connect, a_client_may_protect_its_own_peer)
{
    struct http_conn *requester = conn_client();

    registered(OPEN);
    cr_assert(answers_with(WORKS, "text {\"type\":\"working\"", ""));
    frame_say_text(requester, "{\"type\":\"ask\",\"id\":\"a\",\"query\":\"archetype=a\"}");
    (void)work_turn(&stage->api);
    cr_assert(says(hears_now(conn), "\"type\":\"job\",\"job\":1"));
    cr_assert(answers_with(REGISTER ",\"lease_token\":\"0123456789012345678901\"}",
                           "text {\"type\":\"registered\"", "0123456789012345678901"));
    cr_assert(answers_with("{\"type\":\"result\",\"job\":1,\"data\":7}", "", ""));
    (void)work_turn(&stage->api);
    cr_assert(says(frames_told(requester), "\"data\":7"), "the job goes on");
}

Test(connect, a_peer_may_be_lost_before_its_registration_is_told)
{
    frame_say_text(conn, OPEN);
    stage_obey(stage);
    protect_peer();
    cr_assert(says(hears_now(conn), "\"type\":\"registered\""));
    cr_assert(says(lines, LOST));
}

Test(connect, a_broken_connection_ends_no_lease)
{
    cr_assert(answers_with(REGISTER "}", "text {\"type\":\"registered\"", ""));
    http_conn_end(conn);
    cr_assert(http_conn_is_done(conn));
    cr_assert_null(stage_command(stage));
    cr_assert(is_listed("p"));
}

Test(connect, a_question_outlives_its_connection)
{
    frame_say_text(conn, REGISTER "}");
    http_conn_end(conn);
    stage_obey(stage);
    cr_assert(is_listed("p"));
    cr_assert_eq(stage->api.connect_count, 0);
}

/* --- A peer that ends with its connection --- */

#define ENDING REGISTER ",\"ttl_seconds\":15,\"ends_with_connection\":true}"

/* Ends the connection. If `first` is FRAME_CLOSE, the client closes it properly with the code in
 * `text`. If `first` is 0, the connection just breaks. */
static void conn_cut(unsigned first, const char *text)
{
    if (first != 0)
        frame_say(conn, first, text);
    hears_now(conn);
    stage_disconnect(conn);
}

/* Returns true if the peer disappears after exactly `ms`. */
static bool ends_after(uint64_t ms)
{
    stage_wait(stage, ms - 1);
    stage_status(stage, true, true);
    stage_obey(stage);
    if (!is_listed("p"))
        return false;
    stage_wait(stage, 1);
    stage_status(stage, true, true);
    stage_obey(stage);
    return !is_listed("p");
}

Test(connect, a_peer_ends_soon_after_its_connection_was_cut)
{
    cr_assert(answers_with(ENDING, "text {\"type\":\"registered\"", ""));
    conn_cut(0, NULL);
    cr_assert(ends_after(RECONNECT_MS));
}

Test(connect, a_peer_ends_soon_after_its_system_has_closed)
{
    cr_assert(answers_with(ENDING, "text {\"type\":\"registered\"", ""));
    conn_cut(FRAME_CLOSE, "\x03\xe9"); /* code 1001: going away */
    cr_assert(ends_after(RECONNECT_MS));
}

Test(connect, a_peer_outlives_a_close_of_its_programs_own)
{
    cr_assert(answers_with(ENDING, "text {\"type\":\"registered\"", ""));
    conn_cut(FRAME_CLOSE, "\x03\xe8"); /* code 1000: normal closure */
    cr_assert_not(ends_after(RECONNECT_MS));
    cr_assert(is_listed("p"));
}

Test(connect, a_client_that_comes_back_keeps_its_peer)
{
    cr_assert(answers_with(REGISTER ",\"protect\":false,\"ends_with_connection\":true}",
                           "text {\"type\":\"registered\"", ""));
    conn_cut(0, NULL);
    conn = conn_client();
    cr_assert(answers_with(REGISTER ",\"protect\":false}", "text {\"type\":\"registered\"", ""));
    cr_assert_not(ends_after(RECONNECT_MS));
    cr_assert(is_listed("p"));
}

/* --- A program that restarts while its old process is still ending --- */

#define GOODBYE         "{\"type\":\"goodbye\",\"others_keep\":true}"
#define OPEN_UNTIL(end) REGISTER ",\"protect\":false,\"" end "\":true}"

Test(connect, a_goodbye_leaves_the_peer_to_a_registration_that_is_under_way)
{
    struct http_conn *old = registered(OPEN), *new = conn_client();

    frame_say_text(new, OPEN);
    frame_say_text(old, GOODBYE);
    cr_assert(says(hears_now(old), "Another connection keeps the peer"));
    cr_assert(says(hears_now(new), "\"type\":\"registered\""));
    cr_assert(is_listed("p"));
}

Test(connect, a_page_that_is_left_does_not_end_a_peer_that_registers_anew)
{
    struct http_conn *old = registered(OPEN_UNTIL("ends_with_page")), *new = conn_client();

    frame_say_text(new, OPEN);
    conn = old;
    conn_cut(FRAME_CLOSE, "\x03\xe9"); /* code 1001: going away */
    cr_assert(says(hears_now(new), "\"type\":\"registered\""));
    cr_assert(is_listed("p"));
}

Test(connect, a_cut_connection_does_not_end_a_peer_that_registers_anew)
{
    struct http_conn *new = conn_client();

    registered(OPEN_UNTIL("ends_with_connection"));
    conn_cut(0, NULL);
    stage_wait(stage, RECONNECT_MS);
    frame_say_text(new, OPEN);
    stage_status(stage, true, true);
    cr_assert(says(hears_now(new), "\"type\":\"registered\""));
    cr_assert(is_listed("p"));
}

Test(connect, a_registration_that_is_refused_keeps_no_peer)
{
    struct http_conn *old = registered(REGISTER "}"), *stranger = conn_client();

    frame_say_text(stranger, REGISTER "}");
    frame_say_text(old, GOODBYE);
    stage_obey(stage);
    cr_assert(says(hears_now(stranger), "\"status\":401"));
    cr_assert(says(hears_now(old), "Peer deregistered"));
    cr_assert_not(is_listed("p"));
}

Test(connect, a_peer_ends_with_the_connection_that_has_just_registered_it)
{
    conn = conn_client();
    frame_say_text(conn, ENDING);
    stage_disconnect(conn);
    stage_obey(stage);
    cr_assert(is_listed("p"), "it was under way");
    cr_assert(ends_after(RECONNECT_MS));
}

Test(connect, behind_a_proxy_the_end_of_a_connection_proves_nothing)
{
    conn = conn_upgraded("/v1/connect", "X-Forwarded-For: 192.0.2.1\r\n");
    hears_now(conn);
    cr_assert(answers_with(ENDING_AT, "text {\"type\":\"registered\"", ""));
    conn_cut(0, NULL);
    cr_assert_not(ends_after(RECONNECT_MS));
    cr_assert(is_listed("p"));
}

/* A peer that ends with its connection renews its lease more often. So the lease always has enough
 * time left to outlast a 10 s outage. */
Test(connect, what_ends_with_its_connection_is_renewed_more_often)
{
    cr_assert(answers_with(ENDING, "text {\"type\":\"registered\"", ""));
    cr_assert(is_told_within(4000, "text {\"type\":\"renewed\""));
}

Test(connect, a_goodbye_may_leave_the_peer_to_others)
{
    const char *goodbye = "{\"type\":\"goodbye\",\"others_keep\":true}";
    struct http_conn *first = conn;

    cr_assert(answers_with(REGISTER ",\"protect\":false}", "text {\"type\":\"registered\"", ""));
    conn = conn_client();
    cr_assert(answers_with(REGISTER ",\"protect\":false}", "text {\"type\":\"registered\"", ""));
    cr_assert(answers_with(goodbye, "text {\"type\":\"ended\"", "Another connection keeps"));
    cr_assert(is_listed("p"));
    conn = first;
    cr_assert(answers_with(goodbye, "text {\"type\":\"ended\"", "deregistered"));
    cr_assert_not(is_listed("p"));
}

Test(connect, a_new_home_hears_at_once_that_the_peer_is_kept_here)
{
    struct gossip_command *command;

    cr_assert(answers_with(REGISTER ",\"protect\":false}", "text {\"type\":\"registered\"", ""));
    stage_peer(stage, STAGE_OTHER, "p", "a", "{}");
    frames_now(conn);
    cr_assert_not_null(command = stage_command(stage));
    cr_assert(command->kind == GOSSIP_TELL_HOME && command->to_home.conn_set == 1);
    bridge_command_free(command);
}

/* If both nodes register the peer at the same time, the other's record can win before the client
 * has its response. */
Test(connect, a_home_that_wins_during_the_registration_is_told_of_the_connection)
{
    struct gossip_command *command;

    frame_say_text(conn, REGISTER ",\"protect\":false}");
    stage_obey(stage);
    stage_peer(stage, STAGE_OTHER, "p", "a", "{}");
    cr_assert(strstr(frames_now(conn), "\"type\":\"registered\"") != NULL);
    cr_assert_not_null(command = stage_command(stage));
    cr_assert(command->kind == GOSSIP_TELL_HOME);
    bridge_command_free(command);
    cr_assert_not_null(command = stage_command(stage));
    cr_assert(command->kind == GOSSIP_TELL_HOST && command->note.node == STAGE_OTHER);
    bridge_command_free(command);
}

/* Delivers a message in which the other node says whether it has a connection for the peer "p". */
static void hear_from_elsewhere(const char *text)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_NOTE, .note = {.node = STAGE_OTHER}};

    event.note.letter = letter_new(span_of("", 0), span_of("", 0), strlen(text));
    letter_write(event.note.letter, 0, span_of_text(text));
    stage_event(stage, event);
}

/* Returns true if the next command sends this message to the other node. */
static bool says_elsewhere(const char *text)
{
    struct gossip_command *command = stage_command(stage);
    bool is_said = command != NULL && command->kind == GOSSIP_TELL_HOST &&
                   command->note.node == STAGE_OTHER &&
                   span_equal(command->note.text, span_of_text(text));

    if (command != NULL)
        bridge_command_free(command);
    return is_said;
}

Test(connect, with_its_last_connection_here_a_peer_goes_to_a_node_that_has_one)
{
    cr_assert(answers_with(REGISTER "}", "text {\"type\":\"registered\"", ""));
    hear_from_elsewhere("\xffp");
    cr_assert(says_elsewhere("\xfep"));
    stage_disconnect(conn);
    cr_assert(says_elsewhere("\xfdp"));
}

Test(connect, a_peer_that_was_ended_goes_nowhere)
{
    cr_assert(answers_with(REGISTER "}", "text {\"type\":\"registered\"", ""));
    hear_from_elsewhere("\xffp");
    cr_assert(answers_with("{\"type\":\"goodbye\"}", "text {\"type\":\"ended\"", ""));
    stage_disconnect(conn);
    cr_assert_null(stage_command(stage));
}

Test(connect, a_peer_whose_home_has_no_connection_is_registered_where_one_is)
{
    struct gossip_command *command;

    cr_assert(answers_with(REGISTER "}", "text {\"type\":\"registered\"", ""));
    stage_peer(stage, STAGE_OTHER, "p", "b", "{}");
    frames_now(conn);
    stage_reply(stage, RESULT_OK, NULL); /* reply to the heartbeat */
    frames_now(conn);
    hear_from_elsewhere("\xfdp");
    cr_assert_str_eq(hears_now(conn), "");
    cr_assert_not_null(command = stage_command(stage));
    cr_assert(command->kind == GOSSIP_REGISTER && command->registration->has_shown);
    cr_assert(span_equal(command->registration->peer.archetypes[0], span_of_text("b")),
              "as it was registered last");
    bridge_command_free(command);
}

/* Lets `ms` pass, and returns the next command that the connection sends to the gossip core. */
static struct gossip_command *wish_after(uint64_t ms)
{
    stage_wait(stage, ms);
    cr_assert_eq(http_conn_on_time(conn), CONN_STAYS);
    frames_now(conn);
    return stage_command(stage);
}

/* Another program registers the peer at the other node. This node then tells the other one that it
 * still has a connection for the peer. */
static void peer_moves(void)
{
    stage_peer(stage, STAGE_OTHER, "p", "a", "{}");
    frames_now(conn);
    stage_reply(stage, RESULT_OK, NULL); /* reply to the heartbeat that went to the other node */
    frames_now(conn);
}

Test(connect, a_home_that_has_a_connection_says_so)
{
    cr_assert(answers_with(REGISTER "}", "text {\"type\":\"registered\"", ""));
    hear_from_elsewhere("\xffp");
    cr_assert(says_elsewhere("\xfep"));
    peer_moves();
    hear_from_elsewhere("\xfep");
    cr_assert_null(wish_after(2 * CONNECT_HOME_MS));
}

Test(connect, a_home_that_has_none_is_asked_twice)
{
    cr_assert(answers_with(REGISTER "}", "text {\"type\":\"registered\"", ""));
    peer_moves();
    stage_wait(stage, CONNECT_HOME_MS / 2);
    cr_assert_eq(http_conn_on_time(conn), CONN_STAYS);
    frames_now(conn);
    cr_assert(says_elsewhere("\xffp"));
    struct gossip_command *command = wish_after(CONNECT_HOME_MS / 2);
    cr_assert(command != NULL && command->kind == GOSSIP_REGISTER);
    bridge_command_free(command);
}

/* Waits until the connection has moved the peer back to this node. */
static void take_peer(void)
{
    frames_now(conn);
    for (int i = 0; i < 3; i++) /* complete the registration and the first renewal */
        frames_told(conn);
    cr_assert(view_is_home_of(&stage->api.view, span_of_text("p")));
}

/* Two programs register the same peer, each at a different node. The peer has moved here, but then
 * the program at the other node connects again. The peer must follow that newer connection. */
Test(connect, a_peer_goes_back_to_a_home_whose_connection_has_opened_since)
{
    cr_assert(answers_with(OPEN, "text {\"type\":\"registered\"", ""));
    peer_moves();
    bridge_command_free(wish_after(CONNECT_HOME_MS / 2));
    stage_wait(stage, CONNECT_HOME_MS / 2);
    cr_assert_eq(http_conn_on_time(conn), CONN_STAYS);
    take_peer();
    hear_from_elsewhere("\xffp");
    cr_assert(says_elsewhere("\xfdp"));
}

Test(connect, a_peer_that_was_given_back_is_kept)
{
    cr_assert(answers_with(OPEN, "text {\"type\":\"registered\"", ""));
    peer_moves();
    /* The other node replies that its connection has ended, or is older than this node's. */
    hear_from_elsewhere("\xfdp");
    take_peer();
    hear_from_elsewhere("\xffp");
    cr_assert(says_elsewhere("\xfep"));
}

Test(connect, of_several_connections_only_the_latest_asks_the_home)
{
    struct http_conn *first = registered(OPEN);

    registered(OPEN);
    peer_moves();
    hear_from_elsewhere("\xfep");
    frame_say_text(first, "{\"type\":\"heartbeat\"}");
    stage_reply(stage, RESULT_OK, NULL);
    frames_now(first);
    stage_wait(stage, 2 * CONNECT_HOME_MS);
    cr_assert_eq(http_conn_on_time(first), CONN_STAYS);
    frames_now(first);
    cr_assert_null(stage_command(stage));
}

/* --- Watching --- */

Test(connect, changes_are_told_as_on_the_event_stream)
{
    stage_peer(stage, STAGE_OWN, "old", "a", "{}");
    cr_assert(answers_with("{\"type\":\"watch\",\"query\":\"archetype=a\"}",
                           "text {\"type\":\"snapshot\",\"id\":\"",
                           "\"peers\":[{\"peer_id\":\"old\""));
    stage_peer(stage, STAGE_OWN, "other", "b", "{}");
    stage_peer(stage, STAGE_OWN, "new", "a", "{}");
    stage_peer_gone(stage, "old", PEER_DOWN_EXPIRED);
    hears_now(conn);
    cr_assert_eq(count_of(lines, "\n"), 2, "%s", lines);
    cr_assert(strstr(lines, "text {\"type\":\"up\",\"id\":\"") == lines);
    cr_assert(strstr(lines, "\"peer\":{\"peer_id\":\"new\"") != NULL);
    cr_assert(strstr(lines, "\"peer_id\":\"old\",\"reason\":\"expired\",\"home\":\"n1\"}") != NULL);
}

Test(connect, a_watch_goes_on_behind_the_last_id)
{
    char message[200];

    cr_assert(answers_with("{\"type\":\"watch\"}", "text {\"type\":\"snapshot\"", "\"new\""));
    const char *id = strstr(lines, "\"id\":\"") + strlen("\"id\":\"");
    snprintf(message, sizeof message, "{\"type\":\"watch\",\"query\":\"last_event_id=%.*s\"}",
             (int)strcspn(id, "\""), id);
    stage_peer(stage, STAGE_OWN, "new", "a", "{}");
    cr_assert(answers_with(message, "text {\"type\":\"", "\"type\":\"resumed\",\"node\":\"n1\""));
    cr_assert_eq(stage->api.watch->count, 1, "the second watch is instead of the first");
}

Test(connect, a_watch_can_be_ended)
{
    cr_assert(answers_with("{\"type\":\"watch\"}", "text {\"type\":\"snapshot\"", ""));
    cr_assert(answers_with("{\"type\":\"unwatch\"}", "text {\"type\":\"unwatched\"}\n", ""));
    stage_peer(stage, STAGE_OWN, "new", "a", "{}");
    cr_assert_str_eq(hears_now(conn), "");
    cr_assert_eq(stage->api.watch->count, 0);
    cr_assert(answers_with("{\"type\":\"unwatch\"}", "text {\"type\":\"unwatched\"}\n", ""));
}

Test(connect, a_filter_that_is_none_is_refused)
{
    cr_assert(answers_with("{\"type\":\"watch\",\"query\":\"colour=red\"}",
                           "text {\"type\":\"error\",\"status\":400,\"of\":\"watch\"", "colour"));
}

Test(connect, a_watch_without_news_says_that_it_lives)
{
    cr_assert(answers_with("{\"type\":\"watch\"}", "text {\"type\":\"snapshot\"", ""));
    stage_wait(stage, WATCHER_KEEP_ALIVE_MS);
    watch_on_time(&stage->api);
    watch_round(&stage->api);
    cr_assert(strstr(hears_now(conn), "text {\"type\":\"keep-alive\",\"id\":\"") == lines, "%s",
              lines);
}

Test(connect, a_slow_reader_costs_its_own_connection_only)
{
    struct http_conn *slow = conn_client();
    struct iovec pieces[2];
    char id[16];

    frame_say_text(slow, "{\"type\":\"watch\"}");
    cr_assert(answers_with("{\"type\":\"watch\"}", "text {\"type\":\"snapshot\"", ""));
    for (int i = 0; i < 200; i++) {
        snprintf(id, sizeof id, "p%d", i);
        stage_peer(stage, STAGE_OWN, id, "a", "{}");
        http_conn_output(slow, pieces, 2); /* as if the client's socket had accepted no data */
        http_conn_settle(slow);
        cr_assert_leq(pieces[0].iov_len, WEBSOCKET_OUT_BYTES + WATCH_EVENT_MAX_BYTES);
    }
    cr_assert_eq(count_of(hears_now(conn), "text {\"type\":\"up\""), 200);
    stage_wait(stage, HTTP_WRITE_MS);
    cr_assert_eq(http_conn_on_time(slow), CONN_STAYS);
    cr_assert_eq(http_conn_on_time(conn), CONN_STAYS);
    cr_assert(strstr(hears_now(slow), "\nclose 1008 the client is reading too slowly\n") != NULL);
    cr_assert(http_conn_is_done(slow));
    cr_assert_not(http_conn_is_done(conn));
}

Test(connect, what_others_ask_changes_no_snapshot_on_its_way)
{
    struct iovec pieces[2];
    char id[16];

    for (int i = 0; i < 200; i++) {
        snprintf(id, sizeof id, "p%03d", i);
        stage_peer(stage, STAGE_OWN, id, "a", "{}");
    }
    frame_say_text(conn, "{\"type\":\"watch\"}");
    cr_assert_gt(http_conn_output(conn, pieces, 2), 0);
    http_conn_sent(conn, 1); /* as if the client's socket had accepted only one byte */
    free(stage_request(stage, "GET", "/v1/members", "", NULL));
    char *rest = stage_hear(conn);
    cr_assert(strstr(rest, "{\"type\":\"snapshot\",\"peers\":[{\"peer_id\":\"p000\"") != NULL);
    free(rest);
}

Test(connect, a_watch_whose_changes_are_forgotten_closes)
{
    cr_assert(answers_with("{\"type\":\"watch\"}", "text {\"type\":\"snapshot\"", ""));
    watcher_stop(&((struct connect *)conn->stream)->watcher->stream, true);
    cr_assert_str_eq(hears_now(conn), "close 1008 the client is reading too slowly\n");
}

/* --- Who may connect --- */

Test(connect, a_request_without_an_upgrade_is_told_what_is_spoken)
{
    cr_assert(answers("GET", "/v1/connect", NULL, 426, "Upgrade: websocket"));
    cr_assert(answers("GET", "/v1/connect", NULL, 426, "Sec-WebSocket-Version: 13"));
    cr_assert(answers("POST", "/v1/connect", "{}", 405, "GET"));
}

Test(connect, an_upgrade_that_connection_does_not_name_is_none)
{
    cr_assert(is_told("GET /v1/connect HTTP/1.1\r\nHost: n1\r\nUpgrade: websocket\r\n"
                      "Sec-WebSocket-Version: 13\r\n"
                      "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n",
                      426, "see the Upgrade header"));
}

Test(connect, a_page_of_another_site_may_not_connect)
{
    stage->api.options.cors_origin = "https://app.example.net";
    cr_assert(hears(conn_upgraded("/v1/connect", "Origin: https://evil.example.net\r\n"), 403,
                    "Origin: "));
    cr_assert(hears(conn_upgraded("/v1/connect", "Origin: https://app.example.net\r\n"), 101, ""));
    cr_assert(hears(conn_upgraded("/v1/connect", "Origin: http://n1\r\n"), 101, ""),
              "the node's own pages");
    stage->api.options.cors_origin = "";
    cr_assert(hears(conn_upgraded("/v1/connect", "Origin: null\r\n"), 403, "--cors-origin"));
    cr_assert(hears(conn_upgraded("/v1/connect", "Origin: http://localhost:5173\r\n"), 101, ""));
}

Test(connect, connections_leave_room_for_heartbeats)
{
    stage->api.options.connections_max = 4;
    cr_assert(hears(conn_upgraded("/v1/connect", ""), 101, ""));
    cr_assert(answers("GET", "/v1/watch", NULL, 200, ""));
    cr_assert(hears(conn_upgraded("/v1/connect", ""), 101, ""));
    cr_assert(hears(conn_upgraded("/v1/connect", ""), 503, "too many open streams"));
}

Test(connect, behind_a_proxy_a_peer_must_name_its_address)
{
    conn = conn_upgraded("/v1/connect", "X-Forwarded-For: 192.0.2.1\r\n");
    hears_now(conn);
    cr_assert(answers_with(REGISTER "}", "text {\"type\":\"error\",\"status\":400", "address"));
}

Test(connect, a_stopping_node_says_so)
{
    api_stop(&stage->api, false);
    conn->stream->functions->stop(conn->stream, false);
    cr_assert_str_eq(hears_now(conn), "close 1001 this node is stopping\n");
    cr_assert(http_conn_is_done(conn));
}
