// SPDX-License-Identifier: Apache-2.0
/* test_signal_room.c - y-webrtc rooms: which messages arrive immediately, and which are delayed */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "addons/signalling/node/signal_client.h"
#include "base/base64.h"
#include "crypto/hash.h"
#include "gossip/core/letter.h"
#include "tests/node/asking.h"

#define SUBSCRIBE "{\"type\":\"subscribe\",\"topics\":[\"r\"]}"
#define PUBLISH   "{\"type\":\"publish\",\"topic\":\"r\"}"
#define HEARD     "\"type\":\"publish\""

TestSuite(signal_room, .init = stage_begin, .fini = stage_end);

static struct http_conn *subscribed(void)
{
    struct http_conn *conn = conn_upgraded("/y-webrtc", "");

    frames_told(conn);
    frame_say_text(conn, SUBSCRIBE);
    frames_told(conn);
    return conn;
}

/* Publishes a message. The node first asks the gossip core for the number of members, and
 * stage_obey() answers that. */
static void publishes(struct http_conn *conn)
{
    frame_say_text(conn, PUBLISH);
    frames_told(conn);
    stage_obey(stage);
}

/* Lets `ms` pass. Returns true if the client then receives the message. Answers a ping, so that the
 * connection stays open. */
static bool hears_after(struct http_conn *conn, uint64_t ms)
{
    stage_wait(stage, ms);
    cr_assert_eq(http_conn_on_time(conn), CONN_STAYS);
    bool has_heard = strstr(frames_told(conn), HEARD) != NULL;
    frame_say(conn, FRAME_PONG, "");
    return has_heard;
}

Test(signal_room, needs_no_peers)
{
    subscribed();
    cr_assert_eq(stage->api.view.peers.count, 0U);
}

/* Sends a message that names the topic "a" 3,000 times, and then "z". Returns how many steps the
 * node takes for it. */
static size_t steps_for_many_topics(struct http_conn *conn, const char *type)
{
    const struct signal_client *client = (const void *)conn->stream;
    struct buffer text;
    struct iovec pieces[2];
    size_t steps = 0;

    buffer_init(&text, SIZE_MAX);
    buffer_add_text(&text, "{\"type\":\"");
    buffer_add_text(&text, type);
    buffer_add_text(&text, "\",\"topics\":[");
    for (int i = 0; i < 3000; i++)
        buffer_add_text(&text, "\"a\",");
    buffer_add(&text, "\"z\"]}", sizeof "\"z\"]}");
    frame_say_text(conn, text.data);
    buffer_free(&text);
    for (; client->has_more && steps < 1000; steps++) {
        stage_obey(stage);
        http_conn_output(conn, pieces, 2);
    }
    frames_told(conn);
    return steps;
}

/* A step has room for 16 topics that need an identity, or for 512 that do not. */
Test(signal_room, topics_that_change_nothing_are_cheap_and_still_take_turns)
{
    static const char *const types[] = {"unsubscribe", "subscribe", "subscribe", "unsubscribe"};
    static const size_t rooms[] = {1, 3, 3, 1};
    struct http_conn *conn = subscribed();
    const struct signal_client *client = (const void *)conn->stream;

    for (size_t i = 0; i < 4; i++) {
        size_t steps = steps_for_many_topics(conn, types[i]);
        cr_assert(steps >= 2 && steps <= 6, "%s took %zu steps", types[i], steps);
        cr_assert_eq(client->kept_count, rooms[i]);
    }
}

Test(signal_room, of_two_that_enter_at_once_the_one_that_has_spoken_calls)
{
    struct http_conn *one = subscribed(), *two = subscribed();

    publishes(one);
    cr_assert(says(frames_told(one), HEARD), "its own words");
    cr_assert_null(strstr(frames_told(two), HEARD), "it speaks itself, and is heard");
    publishes(two);
    cr_assert(says(frames_told(one), HEARD));
    cr_assert(hears_after(two, SIGNAL_LONG_DELAY_MS), "nothing is left out");
}

/* Delivers the first message from a client on another node. `unheard` is a JSON array of the peers
 * whose first messages that client has not received yet. */
static void greeted_by(const char *peer_id, const char *unheard)
{
    uint8_t sealed[256];
    char text[BASE64_SIZE(sizeof sealed)], data[512];
    struct signal_identity room;
    struct hash hash;

    signal_identity_derive(&room, "y-webrtc", span_of_text("r"), span_of_text("x"));
    struct span made = signal_identity_seal(&room, span_of_text(PUBLISH), sealed);
    base64_encode(BASE64_URL, made.data, made.len, text, sizeof text);
    int len = snprintf(data, sizeof data, "{\"greeting\":%s,\"sealed\":\"%s\"}", unheard, text);
    hash_of("group", room.group, strlen(room.group), &hash);
    struct letter *letter =
        letter_new(span_of_text(peer_id), span_of(hash.bytes, GROUP_NAME_BYTES), (size_t)len);
    letter_write(letter, 0, span_of(data, (size_t)len));
    stage_event(stage, (struct gossip_event){.kind = GOSSIP_EVENT_PUBLISHED,
                                             .published = {.letter = letter}});
}

/* If the first messages of two clients cross, their ids decide which client calls the other. On
 * this node, ids begin with "y-webrtc", which is between "a" and "z". */
Test(signal_room, if_first_words_cross_the_ids_decide_who_calls)
{
    struct http_conn *conn = subscribed();

    publishes(conn);
    frames_told(conn);
    greeted_by("z", "[]");
    cr_assert(says(frames_told(conn), HEARD));
    greeted_by("a", "[]");
    cr_assert_null(strstr(frames_told(conn), HEARD));
    cr_assert(hears_after(conn, SIGNAL_DELAY_MS));
    greeted_by("a", "[]");
    cr_assert(says(frames_told(conn), HEARD), "that one has come later");
}

Test(signal_room, a_connection_may_be_in_many)
{
    struct http_conn *conn = conn_upgraded("/y-webrtc", "");
    char message[24000] = "{\"type\":\"subscribe\",\"topics\":[\"r\"";
    size_t len = strlen(message);

    frames_told(conn);
    for (int i = 0; i < 1000; i++)
        len += (size_t)snprintf(message + len, sizeof message - len, ",\"%d\"", i);
    snprintf(message + len, sizeof message - len, "]}");
    frame_say_text(conn, message);
    stage_reply(stage, RESULT_OK, NULL);
    cr_assert_str_eq(frames_told(conn), "");
    greeted_by("a", "[]");
    stage_wait(stage, SIGNAL_ENTRY_MS + 1);
    greeted_by("a", "[]");
    cr_assert(says(frames_told(conn), HEARD));
}

Test(signal_room, a_guest_that_does_not_read_costs_the_others_nothing)
{
    struct http_conn *quick = subscribed(), *speaker = subscribed(), *slow = subscribed();
    char message[100000] = "{\"type\":\"publish\",\"topic\":\"r\",\"data\":\"";
    size_t len = strlen(message);

    publishes(speaker);
    hears_after(quick, SIGNAL_LONG_DELAY_MS);
    memset(message + len, '7', sizeof message - len - 3);
    memcpy(message + sizeof message - 3, "\"}", 3);
    for (size_t i = 0; i < OUTBOX_MAX_BYTES / sizeof message + 5; i++) {
        frame_say_text(speaker, message);
        frames_told(speaker);
        cr_assert(says(frames_told(quick), "777"));
    }
    cr_assert_lt(count_of(frames_told(slow), HEARD), OUTBOX_MAX_BYTES / sizeof message + 5);
}

Test(signal_room, first_words_that_wait_count_in_their_readers_share_of_the_budget)
{
    struct http_conn *reader = subscribed(), *speaker = subscribed();
    char message[50000] = "{\"type\":\"publish\",\"topic\":\"r\",\"data\":\"";
    size_t len = strlen(message);

    memset(message + len, '7', sizeof message - len - 3);
    memcpy(message + sizeof message - 3, "\"}", 3);
    frame_say_text(speaker, message);
    frames_told(speaker);
    cr_assert_null(strstr(frames_told(reader), "777"));
    cr_assert_geq(reader->client->unread_bytes, sizeof message - 1);
    cr_assert(hears_after(reader, SIGNAL_LONG_DELAY_MS));
    frames_told(speaker);
    cr_assert_eq(reader->client->unread_bytes, 0);
}
