// SPDX-License-Identifier: Apache-2.0
/* test_signal_client.c - PeerJS, y-webrtc and WebTorrent clients find each other, and get the right
 * answers */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "addons/signalling/node/signal_client.h"
#include "base/base64.h"
#include "gossip/core/letter.h"
#include "node/registry/api/api_command.h"
#include "tests/node/asking.h"

#define PLAIN_HASH "\"info_hash\":\"iiiiiiiiiiiiiiiiiiii\""
#define HASH       "\"info_hash\":\"\\u00002345678901234567890\""
#define ALICE      "\"peer_id\":\"aaaaaaaaaaaaaaaaaaaa\""
#define BOB        "\"peer_id\":\"bbbbbbbbbbbbbbbbbbbb\""

TestSuite(signal_client, .init = stage_begin, .fini = stage_end);

/* Connects a PeerJS client with this id. */
static struct http_conn *peerjs(const char *id, const char *token)
{
    char target[256];

    snprintf(target, sizeof target, "/peerjs?key=peerjs&id=%s&token=%s&version=1.5.4", id, token);
    return conn_upgraded(target, "");
}

/* Connects a PeerJS client, and checks that it gets its id. */
static struct http_conn *peerjs_open(const char *id, const char *token)
{
    struct http_conn *conn = peerjs(id, token);

    cr_assert_str_eq(frames_told(conn), "text {\"type\":\"OPEN\"}\n");
    return conn;
}

/* Connects a y-webrtc or WebTorrent client. In these protocols, the server sends nothing until the
 * client does. */
static struct http_conn *signal_client_at(const char *target)
{
    struct http_conn *conn = conn_upgraded(target, "");

    frames_told(conn);
    return conn;
}

static size_t peers_shown(void)
{
    return stage->api.view.peers.count;
}

/* --- PeerJS --- */

Test(signal_client, a_peerjs_client_has_its_id_until_it_goes)
{
    struct http_conn *alice = peerjs("alice", "t");

    cr_assert_str_eq(frames_told(alice), "text {\"type\":\"OPEN\"}\n");
    cr_assert_eq(peers_shown(), 1U);
    cr_assert(answers("GET", "/v1/peers", NULL, 200, "\"archetypes\":[\"peerjs\"]"));
    cr_assert_null(strstr(answer_to("GET", "/v1/peers", NULL), "alice"), "it is nobody's business");
    stage_disconnect(alice);
    stage_obey(stage);
    cr_assert_eq(peers_shown(), 0U);
}

Test(signal_client, peerjs_clients_write_to_one_another_under_their_own_names)
{
    struct http_conn *alice = peerjs_open("alice", "t"), *bob = peerjs_open("b%20%22b", "u");

    frame_say_text(alice,
                   "{\"type\":\"OFFER\",\"src\":\"eve\",\"dst\":\"b \\\"b\",\"payload\":{}}");
    frames_told(alice);
    cr_assert_str_eq(frames_told(bob),
                     "text {\"type\":\"OFFER\",\"src\":\"alice\",\"dst\":\"b \\\"b\","
                     "\"payload\":{}}\n");
    frame_say_text(alice, "{\"type\":\"HEARTBEAT\"}");
    frame_say_text(alice, "{\"type\":\"DANCE\",\"dst\":\"alice\"}");
    cr_assert_str_eq(frames_told(alice), "");
}

Test(signal_client, who_calls_nobody_hears_it_once)
{
    struct http_conn *alice = peerjs_open("alice", "t");

    frame_say_text(alice, "{\"type\":\"OFFER\",\"dst\":\"carol\",\"payload\":1}");
    frame_say_text(alice, "{\"type\":\"CANDIDATE\",\"dst\":\"carol\",\"payload\":2}");
    frame_say_text(alice, "{\"type\":\"LEAVE\",\"dst\":\"dave\"}");
    cr_assert_str_eq(frames_told(alice),
                     "text {\"type\":\"EXPIRE\",\"src\":\"carol\",\"dst\":\"alice\"}\n");
}

Test(signal_client, a_peerjs_id_is_given_once)
{
    struct http_conn *alice = peerjs_open("alice", "t"), *other;

    other = peerjs("alice", "wrong");
    cr_assert_str_eq(frames_told(other), "", "alice may be about to go");
    stage_reply(stage, RESULT_OK, NULL); /* the gossip core says that alice is still connected */
    stage_wait(stage, SIGNAL_TAKEN_MS);
    cr_assert_eq(http_conn_on_time(other), CONN_STAYS);
    frames_now(other); /* makes the node try again to register "alice" for this client */
    cr_assert(says(frames_told(other), "text {\"type\":\"ID-TAKEN\",\"payload\":{\"msg\":"
                                       "\"ID is taken\"}}\nclose 1008 "));
    cr_assert_str_eq(frames_told(alice), "");
}

/* Lets another client request the same id. Its node then sends a message to find out whether the
 * id's owner is still connected. Returns that message. */
static struct gossip_command *doubt_of(struct http_conn *other)
{
    frames_now(other);
    stage_obey(stage); /* the gossip core refuses the second registration */
    frames_now(other);
    struct gossip_command *doubt = stage_command(stage);
    cr_assert(doubt != NULL && doubt->kind == GOSSIP_SEND);
    return doubt;
}

/* Delivers the message that asks whether the id's owner is still connected. Returns true if the
 * owner's connection accepts it. */
static bool is_taken(const struct gossip_command *sent)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_LETTER};
    const struct gossip_letter *letter = &sent->letter;
    bool is_taken = false;
    uint64_t number;

    event.letter.letter = letter_new(letter->from, letter->to, letter->text.len);
    letter_write(event.letter.letter, 0, letter->text);
    bridge_push_event(stage->bridge, &event);
    cr_assert(api_take_events(&stage->api, 1));
    cr_assert(bridge_next_answer(stage->bridge, &number, &is_taken));
    return is_taken;
}

Test(signal_client, who_answers_keeps_an_id_that_another_wants)
{
    struct http_conn *alice = peerjs_open("alice", "t");

    struct gossip_command *doubt = doubt_of(peerjs("alice", "u"));
    cr_assert(!is_taken(doubt));
    cr_assert_str_eq(frames_told(alice), "ping \n");
    cr_assert(!is_taken(doubt));
    cr_assert_str_eq(frames_told(alice), "", "it is asked once");
    stage_wait(stage, SIGNAL_DOUBT_MS - 1);
    cr_assert_eq(http_conn_on_time(alice), CONN_STAYS);
    frame_say(alice, FRAME_PONG, "");
    cr_assert(is_taken(doubt));
    stage_wait(stage, SIGNAL_DOUBT_MS);
    cr_assert_eq(http_conn_on_time(alice), CONN_STAYS);
    cr_assert_str_eq(frames_told(alice), "", "the client hears nothing of it");
    bridge_command_free(doubt);
}

Test(signal_client, who_has_fallen_silent_loses_an_id_that_another_wants)
{
    struct http_conn *alice = peerjs_open("alice", "t"), *other;

    stage_wait(stage, 1000);
    other = peerjs("alice", "u");
    struct gossip_command *doubt = doubt_of(other);
    cr_assert(!is_taken(doubt));
    bridge_command_free(doubt);
    stage_wait(stage, SIGNAL_DOUBT_MS);
    cr_assert_eq(http_conn_on_time(other), CONN_STAYS);
    cr_assert_str_eq(frames_told(other), "", "it still waits");
    cr_assert_eq(http_conn_on_time(alice), CONN_GOES);
    stage_disconnect(alice);
    stage_obey(stage);
    frames_now(other); /* makes the node try again to register "alice" for this client */
    cr_assert(says(frames_told(other), "OPEN"));
}

Test(signal_client, a_peerjs_client_that_comes_back_takes_its_id_along)
{
    struct http_conn *alice = peerjs_open("alice", "t"), *again;

    again = peerjs("alice", "t");
    cr_assert_str_eq(frames_told(again), "text {\"type\":\"OPEN\"}\n");
    cr_assert_str_eq(frames_told(alice), "close 1008 the client has reconnected\n");
    stage_disconnect(alice);
    stage_obey(stage);
    cr_assert_eq(peers_shown(), 1U, "the old connection takes nothing with it");
}

static void time_passes(uint64_t ms)
{
    stage_wait(stage, ms);
    api_on_time(&stage->api, false);
    stage_obey(stage);
}

Test(signal_client, a_peerjs_client_whose_connection_broke_has_its_id_for_5_s)
{
    struct http_conn *alice = peerjs_open("alice", "t");

    time_passes(1000);
    stage_disconnect(alice);
    time_passes(SIGNAL_RETURN_MS - 1);
    struct http_conn *other = peerjs("alice", "other");
    cr_assert_str_eq(frames_told(other), "", "it is not free yet");
    stage_disconnect(other);
    alice = peerjs("alice", "t");
    cr_assert(says(frames_told(alice), "OPEN"), "it has come back");
    time_passes(1000);
    cr_assert_eq(peers_shown(), 1U);
    stage_disconnect(alice);
    time_passes(SIGNAL_RETURN_MS - 1);
    cr_assert_eq(peers_shown(), 1U);
    time_passes(1);
    cr_assert(says(frames_told(peerjs("alice", "other")), "OPEN"));
}

Test(signal_client, a_peerjs_id_is_free_at_once_when_its_page_is_closed)
{
    struct http_conn *alice = peerjs_open("alice", "t");

    time_passes(1000);
    frame_say(alice, FRAME_CLOSE, "\x03\xe9");
    frames_told(alice);
    stage_disconnect(alice);
    stage_obey(stage);
    cr_assert_eq(peers_shown(), 0U);
}

Test(signal_client, a_peerjs_id_is_free_even_if_its_node_had_no_time_to_hear_so)
{
    struct gossip_command any = {.kind = GOSSIP_COUNT};
    struct http_conn *alice = peerjs_open("alice", "t");

    while (api_tell_core(&stage->api, &any))
        ;
    stage_disconnect(alice);
    stage_obey(stage);
    cr_assert_eq(peers_shown(), 1U);
    time_passes(0);
    cr_assert_eq(peers_shown(), 0U);
}

/* A client gets its id as soon as its old connection has closed. In React's StrictMode, or when a
 * page is reloaded, that happens a moment after the new one has opened. */
Test(signal_client, an_id_is_taken_as_soon_as_it_is_free)
{
    struct http_conn *old = peerjs("alice", "t"), *new = peerjs("alice", "u");

    cr_assert_str_eq(frames_told(new), "");
    stage_disconnect(old);
    stage_obey(stage);
    frames_now(new); /* makes the node try again to register "alice" for this client */
    cr_assert_str_eq(frames_told(new), "text {\"type\":\"OPEN\"}\n");
    cr_assert_eq(peers_shown(), 1U);
}

/* If a client disconnects while its id is still being registered, the id must become free again. */
Test(signal_client, an_id_is_free_when_its_client_goes_while_it_takes_it)
{
    stage_disconnect(peerjs("alice", "t"));
    stage_obey(stage);
    cr_assert_eq(peers_shown(), 0U);
}

Test(signal_client, an_old_connection_takes_nothing_with_it_while_its_client_comes_back)
{
    struct http_conn *alice = peerjs_open("alice", "t"), *again;

    again = peerjs("alice", "t");
    stage_disconnect(alice);
    cr_assert_str_eq(frames_told(again), "text {\"type\":\"OPEN\"}\n");
    cr_assert_eq(peers_shown(), 1U);
}

/* The gossip core refuses the client's heartbeat, its registration, and its second attempt to
 * register. Returns true if the client is then told that its id is taken. */
static bool is_told_that_it_lost_its_id(struct http_conn *conn)
{
    for (int i = 0; i < 3; i++) {
        frames_now(conn);
        stage_reply(stage, RESULT_WRONG_TOKEN, NULL);
        if (i == 1) {
            frames_now(conn);
            stage_wait(stage, SIGNAL_TAKEN_MS);
        }
    }
    return says(frames_told(conn), "ID-TAKEN");
}

Test(signal_client, of_two_who_got_one_id_apart_the_one_that_lost_it_is_told)
{
    struct http_conn *alice = peerjs_open("alice", "t");
    struct signal_identity identity;

    signal_identity_derive(&identity, "peerjs", span_of_text(""), span_of_text("alice"));
    stage_peer(stage, STAGE_OTHER, identity.peer_id, "peerjs", "{}");
    cr_assert(is_told_that_it_lost_its_id(alice));
    stage_disconnect(alice);
    stage_obey(stage);
    cr_assert_eq(peers_shown(), 1U, "it is the other one's");
}

/* Two clients register the same id on different nodes at the same time. This client's record loses
 * before the client is told that it has the id. */
Test(signal_client, of_two_who_take_one_id_at_once_the_one_that_lost_it_is_told_at_once)
{
    struct http_conn *alice = peerjs("alice", "t");
    struct signal_identity identity;

    signal_identity_derive(&identity, "peerjs", span_of_text(""), span_of_text("alice"));
    stage_peer(stage, STAGE_OWN, identity.peer_id, "peerjs", "{}");
    stage_peer(stage, STAGE_OTHER, identity.peer_id, "peerjs", "{}");
    stage_reply(stage, RESULT_OK, NULL);
    cr_assert(is_told_that_it_lost_its_id(alice));
}

/* Another client took the id on a second node, but disconnected immediately. So this client can
 * have its id back. */
Test(signal_client, an_id_that_was_lost_to_one_who_has_gone_is_taken_again)
{
    struct http_conn *alice = peerjs_open("alice", "t");
    struct signal_identity identity;

    signal_identity_derive(&identity, "peerjs", span_of_text(""), span_of_text("alice"));
    stage_peer_gone(stage, identity.peer_id, PEER_DOWN_DEREGISTERED);
    /* The heartbeat fails because the peer is gone, so the node registers the peer again. */
    for (int i = 0; i < 3; i++)
        cr_assert_str_eq(frames_told(alice), "");
    cr_assert_eq(peers_shown(), 1U);
}

Test(signal_client, an_old_connection_brings_no_client_back_that_has_gone_elsewhere)
{
    struct http_conn *alice = peerjs_open("alice", "t");
    struct signal_identity identity;

    signal_identity_derive(&identity, "peerjs", span_of_text(""), span_of_text("alice"));
    stage_peer(stage, STAGE_OTHER, identity.peer_id, "peerjs", "{}");
    frames_now(alice);
    stage_reply(stage, RESULT_OK, NULL); /* the client's new home node accepts the heartbeat */
    cr_assert_str_eq(frames_told(alice), "");
    stage_peer_gone(stage, identity.peer_id, PEER_DOWN_DEREGISTERED);
    for (int i = 0; i < 3; i++)
        cr_assert_str_eq(frames_told(alice), "");
    cr_assert_eq(peers_shown(), 0U);
}

Test(signal_client, a_token_of_peerjs_may_have_any_length)
{
    char token[201], other[201];

    memset(token, 't', sizeof token);
    memset(other, 't', sizeof other);
    token[200] = other[200] = '\0';
    other[199] = 'u';
    cr_assert(says(frames_told(peerjs("alice", token)), "OPEN"));
    cr_assert_str_eq(frames_told(peerjs("alice", other)), "", "it waits for the id");
    cr_assert(says(frames_told(peerjs("alice", token)), "OPEN"));
}

Test(signal_client, what_a_peerjs_client_lacks_is_named)
{
    cr_assert(says(frames_told(conn_upgraded("/peerjs?key=peerjs&id=a", "")),
                   "No id, token, or key supplied"));
    cr_assert(says(frames_told(conn_upgraded("/peerjs?id=%zz", "")), "contains an invalid"));
    cr_assert(answers("GET", "/peerjs", NULL, 426, "Upgrade: websocket"));
    cr_assert(answers("GET", "/peerjs/peers", NULL, 401, "listing peer IDs is disabled"));
    cr_assert_eq(strlen(answer_body_text(answer_to("GET", "/peerjs/id?ts=1", NULL))), 36U);
}

/* --- Messages that are too large --- */

Test(signal_client, a_message_that_is_too_large_costs_nobody_a_connection)
{
    static const struct {
        const char *target, *text, *told;
    } signal_clients[] = {
        {"/peerjs?key=peerjs&id=alice&token=t",
         "{\"type\":\"OFFER\",\"dst\":\"bob\",\"payload\":\"",
         "text {\"type\":\"EXPIRE\",\"src\":\"bob\",\"dst\":\"alice\"}\n"},
        {"/tracker", "{\"action\":\"announce\"," HASH ",\"offers\":\"", HTTP_MESSAGE_TOO_LARGE},
        {"/y-webrtc", "{\"type\":\"publish\",\"topic\":\"r\",\"data\":\"", ""},
    };

    for (size_t i = 0; i < sizeof signal_clients / sizeof signal_clients[0]; i++) {
        struct http_conn *conn = conn_upgraded(signal_clients[i].target, "");
        size_t size = HTTP_MESSAGE_MAX_BYTES + 256;
        char *text = malloc(size);

        frames_told(conn);
        memset(text, 'x', size);
        memcpy(text, signal_clients[i].text, strlen(signal_clients[i].text));
        memcpy(text + size - 3, "\"}", 3);
        frame_say_text(conn, text);
        free(text);
        cr_assert(says(frames_told(conn), signal_clients[i].told));
        cr_assert_not(http_conn_is_done(conn));
        frame_say(conn, FRAME_PING, "?");
        cr_assert_str_eq(frames_told(conn), "pong ?\n", "it is heard as before");
    }
}

/* --- y-webrtc --- */

static struct http_conn *in_room(const char *topic)
{
    struct http_conn *conn = signal_client_at("/y-webrtc");
    char message[128];

    snprintf(message, sizeof message, "{\"type\":\"subscribe\",\"topics\":[\"%s\"]}", topic);
    frame_say_text(conn, message);
    cr_assert_str_eq(frames_told(conn), "");
    stage_wait(stage, SIGNAL_ENTRY_MS + 1);
    return conn;
}

Test(signal_client, a_room_hears_what_is_said_in_it)
{
    struct http_conn *one = in_room("r"), *two = in_room("r"), *three = in_room("other");
    const char *said = "text {\"type\":\"publish\",\"topic\":\"r\",\"x\":[1],\"clients\":2}\n";

    frame_say_text(one, "{\"type\":\"publish\",\"topic\":\"r\",\"x\":[1]}");
    cr_assert_str_eq(frames_told(one), "", "they are counted first");
    cr_assert_str_eq(frames_told(one), said, "its sender, too");
    cr_assert_str_eq(frames_told(two), said);
    cr_assert_str_eq(frames_told(three), "");
    frame_say_text(two, "{\"type\":\"unsubscribe\",\"topics\":[\"r\"]}");
    cr_assert_str_eq(frames_told(two), "");
    frame_say_text(one, "{\"type\":\"publish\",\"topic\":\"r\"}");
    frames_told(one);
    cr_assert(says(frames_told(one), "\"clients\":1}"));
    cr_assert_str_eq(frames_told(two), "");
    frame_say_text(one, "{\"type\":\"ping\"}");
    cr_assert_str_eq(frames_told(one), "text {\"type\":\"pong\"}\n");
}

Test(signal_client, a_message_to_a_room_can_have_many_members)
{
    struct http_conn *conn = in_room("r");
    char message[2000] = "{\"type\":\"publish\",\"topic\":\"r\"";
    size_t len = strlen(message);

    for (int i = 0; i < 100; i++)
        len += (size_t)snprintf(message + len, sizeof message - len, ",\"%d\":0", i);
    snprintf(message + len, sizeof message - len, "}");
    frame_say_text(conn, message);
    frames_told(conn);
    cr_assert(says(frames_told(conn), "\"99\":0,\"clients\":1}"));
}

Test(signal_client, rooms_are_not_to_be_read_off_the_registry)
{
    in_room("secret plans");
    cr_assert_null(strstr(answer_to("GET", "/v1/peers", NULL), "secret"));
    cr_assert_null(strstr(answer_to("GET", "/discover", NULL), "secret"));
}

Test(signal_client, what_was_said_while_a_room_was_entered_is_heard_then)
{
    static const char *const said[] = {"{\"type\":\"subscribe\",\"topics\":[\"r\"]}",
                                       "{\"type\":\"ping\"}"};
    struct http_conn *conn = signal_client_at("/y-webrtc");
    struct buffer frames;

    buffer_init(&frames, 1024);
    for (size_t i = 0; i < 2; i++)
        frame_put(&frames, FRAME_END | FRAME_TEXT, said[i], strlen(said[i]));
    size_t taken = http_conn_feed(conn, frames.data, frames.len);
    cr_assert_lt(taken, frames.len);
    stage_obey(stage);
    cr_assert_str_eq(frames_told(conn), "");
    taken += http_conn_feed(conn, frames.data + taken, frames.len - taken);
    cr_assert_eq(taken, frames.len);
    buffer_free(&frames);
    cr_assert_str_eq(frames_told(conn), "text {\"type\":\"pong\"}\n");
}

/* If joining a room fails, the node must retry, because the protocol has no error message for the
 * client. */
Test(signal_client, a_room_that_cannot_be_entered_is_entered_later)
{
    struct http_conn *conn = signal_client_at("/y-webrtc");

    frame_say_text(conn, "{\"type\":\"subscribe\",\"topics\":[\"r\"]}");
    stage_reply(stage, RESULT_BUSY, NULL);
    cr_assert_str_eq(frames_told(conn), "");
    stage_wait(stage, SIGNAL_RETRY_MS);
    frame_say_text(conn, "{\"type\":\"ping\"}");
    cr_assert_str_eq(frames_told(conn), "text {\"type\":\"pong\"}\n");
    frames_told(conn);
    frame_say_text(conn, "{\"type\":\"publish\",\"topic\":\"r\"}");
    frames_told(conn);
    cr_assert(says(frames_told(conn), "\"clients\":1"));
}

/* --- WebTorrent --- */

Test(signal_client, a_torrent_has_those_who_have_it_and_those_who_want_it)
{
    struct http_conn *alice = signal_client_at("/tracker"), *bob = signal_client_at("/tracker");

    frame_say_text(alice, "{\"action\":\"announce\"," HASH "," ALICE ",\"left\":0}");
    cr_assert_str_eq(frames_told(alice),
                     "text {\"action\":\"announce\",\"complete\":1,\"incomplete\":0,"
                     "\"interval\":120," HASH "}\n");
    frame_say_text(bob, "{\"action\":\"announce\"," HASH "," BOB ",\"left\":5,\"offers\":["
                        "{\"offer\":{\"sdp\":1},\"offer_id\":\"o1\"},"
                        "{\"offer\":{\"sdp\":2},\"offer_id\":\"o2\"}]}");
    cr_assert(says(frames_told(bob), "\"complete\":1,\"incomplete\":1,"));
    frames_told(bob); /* lets the node deliver the client's offers */
    cr_assert_str_eq(frames_told(alice),
                     "text {\"action\":\"announce\",\"offer\":{\"sdp\":1},"
                     "\"offer_id\":\"o1\"," BOB "," HASH "}\n",
                     "one offer to each other");
    frame_say_text(alice, "{\"action\":\"announce\"," HASH "," ALICE
                          ",\"to_peer_id\":\"bbbbbbbbbbbbbbbbbbbb\",\"answer\":7,"
                          "\"offer_id\":\"o1\"}");
    cr_assert_str_eq(frames_told(bob),
                     "text {\"action\":\"announce\",\"answer\":7,\"offer_id\":\"o1\"," ALICE
                     "," HASH "}\n");
    frame_say_text(bob, "{\"action\":\"announce\"," HASH "," BOB ",\"event\":\"completed\"}");
    cr_assert(says(frames_told(bob), "\"complete\":2,\"incomplete\":0,"));
    frame_say_text(bob, "{\"action\":\"announce\"," HASH "," BOB ",\"event\":\"stopped\"}");
    cr_assert(says(frames_told(bob), "\"action\":\"announce\""));
    frame_say_text(alice, "{\"action\":\"scrape\"," HASH "}");
    cr_assert_str_eq(frames_told(alice),
                     "text {\"action\":\"scrape\",\"files\":{"
                     "\"\\u00002345678901234567890\":{\"complete\":1,\"incomplete\":0,"
                     "\"downloaded\":1}}}\n");
}

Test(signal_client, many_torrents_are_counted_at_once)
{
    struct http_conn *conn = signal_client_at("/tracker");
    char message[8000] = "{\"action\":\"scrape\",\"info_hash\":[\"00000000000000000000\"";
    size_t len = strlen(message);
    const char *heard = "";

    for (int i = 1; i < 300; i++)
        len += (size_t)snprintf(message + len, sizeof message - len, ",\"%020d\"", i);
    snprintf(message + len, sizeof message - len, "]}");
    frame_say_text(conn, message);
    for (int i = 0; i < 40 && heard[0] == '\0'; i++)
        heard = frames_told(conn);
    cr_assert_eq(count_of(heard, "\"downloaded\":0"), 300);
    cr_assert(says(heard, "\"00000000000000000299\":{"));
    snprintf(message + len, sizeof message - len, ",7]}");
    frame_say_text(conn, message);
    heard = "";
    for (int i = 0; i < 40 && heard[0] == '\0'; i++)
        heard = frames_told(conn);
    cr_assert(says(heard, "info_hash: specify one or more"));
}

/* A client has two connections. Each gets the answers to its own offers, but together they count as
 * one member. */
Test(signal_client, two_connections_of_a_torrents_client_do_not_disturb_one_another)
{
    struct http_conn *alice = signal_client_at("/tracker"), *bobs[2];
    char message[256];

    frame_say_text(alice, "{\"action\":\"announce\"," HASH "," ALICE ",\"left\":0}");
    frames_told(alice);
    for (int i = 0; i < 2; i++) {
        bobs[i] = conn_upgraded("/tracker", "");
        frames_told(bobs[i]);
        snprintf(message, sizeof message,
                 "{\"action\":\"announce\"," HASH "," BOB ",\"left\":1,\"offers\":["
                 "{\"offer\":1,\"offer_id\":\"o%d\"},{\"offer\":1,\"offer_id\":\"lost\"}]}",
                 i);
        frame_say_text(bobs[i], message);
        cr_assert(says(frames_told(bobs[i]), "\"complete\":1,\"incomplete\":1,"));
        frames_told(bobs[i]); /* lets the node deliver the client's offers */
        cr_assert_eq(count_of(frames_told(alice), "\"offer\""), 1U);
    }
    for (int i = 1; i >= 0; i--) {
        snprintf(message, sizeof message,
                 "{\"action\":\"announce\"," HASH "," ALICE
                 ",\"to_peer_id\":\"bbbbbbbbbbbbbbbbbbbb\",\"answer\":7,\"offer_id\":\"o%d\"}",
                 i);
        frame_say_text(alice, message);
        frames_told(alice);
        cr_assert(says(frames_told(bobs[i]), "\"answer\":7"));
        cr_assert_str_eq(frames_told(bobs[!i]), "");
    }
    stage_disconnect(bobs[0]);
    stage_obey(stage);
    frame_say_text(alice, "{\"action\":\"scrape\"," HASH "}");
    cr_assert(says(frames_told(alice), "\"complete\":1,\"incomplete\":1,"), "the other one stays");
}

/* Joins the torrent's group over plain HTTP instead of the tracker protocol. Anybody who knows the
 * torrent can compute the group's name. */
static struct http_conn *listener_of_torrent(void)
{
    struct signal_identity identity;
    char request[256];

    signal_identity_derive(&identity, "webtorrent", span_of_text("iiiiiiiiiiiiiiiiiiii"),
                           span_of_text(""));
    snprintf(request, sizeof request, "GET /v1/groups/%s HTTP/1.1\r\nHost: n1\r\n\r\n",
             identity.group);
    return conn_told(request);
}

Test(signal_client, who_hears_a_torrents_group_in_another_way_takes_no_offers)
{
    struct http_conn *alice = signal_client_at("/tracker"), *bob = signal_client_at("/tracker");

    listener_of_torrent();
    frame_say_text(alice, "{\"action\":\"announce\"," PLAIN_HASH "," ALICE ",\"left\":0}");
    frames_told(alice);
    listener_of_torrent();
    frame_say_text(bob, "{\"action\":\"announce\"," PLAIN_HASH "," BOB ",\"left\":5,\"offers\":["
                        "{\"offer\":1,\"offer_id\":\"o1\"},{\"offer\":2,\"offer_id\":\"o2\"}]}");
    frames_told(bob);
    frames_told(bob); /* lets the node deliver the client's offers */
    cr_assert_eq(count_of(frames_told(alice), "\"offer\""), 1U);
    listener_of_torrent();
    frame_say_text(bob, "{\"action\":\"announce\"," PLAIN_HASH "," BOB ",\"left\":5,\"offers\":["
                        "{\"offer\":1,\"offer_id\":\"o3\"}]}");
    frames_told(bob);
    frames_told(bob);
    cr_assert_eq(count_of(frames_told(alice), "\"offer\""), 1U);
}

/* Returns member counts from other nodes that add up to billions. Code that loops over all members
 * would never finish. */
static struct letter *crowds_elsewhere(void)
{
    struct group_at_node nodes[64];

    for (size_t i = 0; i < sizeof nodes / sizeof *nodes; i++)
        nodes[i] = (struct group_at_node){STAGE_OTHER + i, UINT32_MAX, 0};
    struct letter *counts = letter_new(span_of("", 0), span_of("", 0), sizeof nodes);
    letter_write(counts, 0, span_of(nodes, sizeof nodes));
    return counts;
}

Test(signal_client, offers_go_to_any_of_billions_of_members, .timeout = 60)
{
    struct http_conn *alice = signal_client_at("/tracker");
    struct gossip_command *command;
    size_t told = 0;

    frame_say_text(alice, "{\"action\":\"announce\"," HASH "," ALICE ",\"left\":5,\"offers\":["
                          "{\"offer\":1,\"offer_id\":\"o1\"},{\"offer\":2,\"offer_id\":\"o2\"}]}");
    while ((command = stage_command(stage)) != NULL) {
        struct gossip_event event = {.kind = GOSSIP_EVENT_REPLY, .reply.request = command->request};

        if (command->kind == GOSSIP_COUNT)
            event.reply.nodes = crowds_elsewhere();
        told += command->kind == GOSSIP_PUBLISH && command->publication.node >= STAGE_OTHER;
        stage_event(stage, event);
        bridge_command_free(command);
        frames_now(alice);
    }
    cr_assert(told == 1 || told == 2, "perhaps both to the same node");
}

/* Errors must contain an `action`, or WebTorrent clients stop using this tracker for all their
 * torrents. */
Test(signal_client, a_refused_announce_is_answered_like_any_other)
{
    struct http_conn *conn = signal_client_at("/tracker");
    char message[160];

    frame_say_text(conn, "{\"action\":\"announce\"," HASH "," ALICE ",\"left\":0}");
    stage_reply(stage, RESULT_QUOTA_HOME, NULL);
    cr_assert_str_eq(frames_told(conn), "text {\"action\":\"announce\"," HASH ",\"failure reason\":"
                                        "\"this node cannot accept more peers at the moment\"}\n");
    frame_say_text(conn, "{\"action\":\"announce\"," HASH "," ALICE ",\"answer\":1}");
    cr_assert(says(frames_told(conn), "{\"action\":\"announce\"," HASH ",\"failure reason\":"
                                      "\"to_peer_id: "));
    for (int i = 0; i <= KEPT_PEERS_MAX; i++) {
        snprintf(message, sizeof message,
                 "{\"action\":\"announce\",\"info_hash\":\"%020d\"," ALICE ",\"left\":0}", i);
        frame_say_text(conn, message);
        cr_assert_eq(strstr(frames_told(conn), "failure reason") != NULL, i == KEPT_PEERS_MAX);
    }
    frame_say_text(conn, "{\"action\":\"scrape\"," HASH "}");
    cr_assert(says(frames_told(conn), "\"files\""), "the connection stays");
}

Test(signal_client, a_client_of_two_trackers_stays_when_it_leaves_one)
{
    struct http_conn *conn = signal_client_at("/tracker");
    struct signal_identity identity;

    frame_say_text(conn, "{\"action\":\"announce\"," HASH "," ALICE ",\"left\":0}");
    frames_told(conn);
    signal_identity_derive(&identity, "webtorrent",
                           span_of("\0"
                                   "2345678901234567890",
                                   20),
                           span_of_text("aaaaaaaaaaaaaaaaaaaa"));
    stage_peer(stage, STAGE_OTHER, identity.peer_id, identity.archetype, "{}");
    frames_told(conn);
    stage_obey(stage);
    stage_peer_gone(stage, identity.peer_id, PEER_DOWN_DEREGISTERED);
    frames_told(conn); /* lets the node notice that the client's peer is gone */
    frames_told(conn); /* lets the node register the peer again */
    stage_obey(stage);
    cr_assert_eq(peers_shown(), 1U);
}

/* Sends a message to the room without being a signalling client. Anybody who knows the torrent and
 * the message format can do that. */
static void write_to_room(const struct signal_identity *room, const char *text)
{
    uint8_t sealed[1024];
    char coded[BASE64_SIZE(sizeof sealed)], body[sizeof coded + 16], target[128];
    struct span letter = signal_identity_seal(room, span_of_text(text), sealed);

    base64_encode(BASE64_URL, letter.data, letter.len, coded, sizeof coded);
    snprintf(body, sizeof body, "{\"sealed\":\"%s\"}", coded);
    snprintf(target, sizeof target, "/v1/groups/%s", room->group);
    cr_assert(answers("POST", target, body, 200, ""));
}

Test(signal_client, who_writes_to_a_torrents_clients_reaches_no_others)
{
    struct http_conn *alice = peerjs_open("alice", "t"), *bob = signal_client_at("/tracker");
    const struct span hash = span_of("\0"
                                     "2345678901234567890",
                                     20);
    struct signal_identity caller, torrent;
    char text[256];

    frame_say_text(bob, "{\"action\":\"announce\"," HASH "," BOB ",\"left\":0}");
    cr_assert(says(frames_told(bob), "\"complete\":1"));
    signal_identity_derive(&caller, "peerjs", span_of("", 0), span_of_text("alice"));
    signal_identity_derive(&torrent, "webtorrent", hash, span_of_text("bbbbbbbbbbbbbbbbbbbb"));
    const char *const ids[] = {torrent.peer_id, caller.peer_id};
    for (int i = 0; i < 2; i++) {
        snprintf(text, sizeof text, "{\"to\":\"%s\",\"say\":{\"type\":\"OFFER\"}}", ids[i]);
        write_to_room(&torrent, text);
        cr_assert_str_eq(frames_told(bob), i == 0 ? "text {\"type\":\"OFFER\"}\n" : "");
        cr_assert_str_eq(frames_told(alice), "");
    }
    write_to_room(&torrent, "{\"from\":\"x\",\"offers\":[{\"offer\":1}]}");
    write_to_room(&torrent, "{\"from\":\"x\",\"offers\":[{\"offer\":1}]," HASH "," ALICE);
    cr_assert_str_eq(frames_told(bob), "", "what a client could not read is not passed on");
}

/* Null, 0 and "" must be treated like missing fields, because clients written in Rust and Go send
 * these values for fields that are not set. */
Test(signal_client, members_that_stand_for_nothing_are_absent)
{
    struct http_conn *bob = signal_client_at("/tracker"), *alice = signal_client_at("/tracker");
    struct http_conn *carol = peerjs_open("carol", "t");

    frame_say_text(bob, "{\"action\":\"announce\"," HASH "," BOB ",\"left\":0,\"event\":null,"
                        "\"offers\":null,\"answer\":null,\"to_peer_id\":null}");
    cr_assert(says(frames_told(bob), "\"complete\":1,\"incomplete\":0,"));
    frame_say_text(alice, "{\"action\":\"announce\"," HASH "," ALICE ",\"answer\":\"\","
                          "\"offers\":[{\"offer\":null,\"offer_id\":\"o1\"}]}");
    cr_assert(says(frames_told(alice), "\"complete\":1,\"incomplete\":1,"));
    frames_told(alice); /* if the node had accepted the offer, it would send it now */
    cr_assert_str_eq(frames_told(bob), "", "nothing is offered");
    frame_say_text(carol, "{\"type\":\"LEAVE\",\"dst\":null}");
    stage_obey(stage);
    cr_assert(answers("GET", "/v1/peers?archetype=peerjs", NULL, 200, "\"peers\":[]"));
}

Test(signal_client, a_tracker_names_what_is_wrong)
{
    struct http_conn *conn = signal_client_at("/tracker");

    frame_say_text(conn, "{\"action\":\"announce\"," ALICE ",\"info_hash\":\"short\"}");
    cr_assert(says(frames_told(conn), "\"failure reason\":\"info_hash, peer_id: each must be"));
    frame_say_text(conn, "{\"action\":\"scrape\"}");
    cr_assert(says(frames_told(conn), "\"failure reason\":\"info_hash: specify one or more"));
    frame_say_text(conn, "{}");
    cr_assert(says(frames_told(conn), "\"failure reason\":\"action: must be"));
    frame_say_text(conn, "[");
    cr_assert(says(frames_told(conn), "\"failure reason\":\"action: must be"), "it stays");
}

/* --- All protocols --- */

Test(signal_client, a_lease_lasts_as_long_as_the_client_answers)
{
    struct http_conn *alice = peerjs_open("alice", "t");

    cr_assert_geq(heartbeats_in(alice, 2 * SIGNAL_TTL_S), 3);
}

Test(signal_client, a_node_may_have_none)
{
    stage->api.options.addons_off = addons_named(addon_table, "signalling");
    cr_assert(answers("GET", "/peerjs/id", NULL, 404, "--signalling off"));
    cr_assert(hears(conn_upgraded("/tracker", ""), 404, "--signalling off"));
}
