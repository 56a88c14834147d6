// SPDX-License-Identifier: Apache-2.0
/* signal_yjs.c - the protocols of y-webrtc and of Trystero's ws-relay: clients join rooms, and send
 * messages to everybody in a room */
#include <stdio.h>
#include <string.h>

#include "addons/signalling/node/routes.h"
#include "addons/signalling/node/signal_access.h"
#include "base/mem.h"

/* How many topics (rooms) to look up before other clients get a turn. Joining or leaving one takes
 * a few microseconds, as long as CHANGE_LOOKUPS lookups. */
#define LOOKUPS_PER_STEP 512
#define CHANGE_LOOKUPS   32

/* Gives the connection a random id, because y-webrtc clients have none. */
static void yjs_begin(struct signal_client *client, struct span query)
{
    (void)query;
    client->name = mem_alloc(TOKEN_TEXT_BYTES);
    token_new(client->name);
}

static bool yjs_identity(struct signal_client *client, struct span topic,
                         struct signal_identity *identity)
{
    char room[SIGNAL_NAME_MAX_BYTES];
    struct span name;

    if (!signal_name_read(topic, room, &name) || name.len == 0)
        return false;
    signal_identity_derive(identity, client->protocol->name, name, span_of_text(client->name));
    return true;
}

/* Joins or leaves one topic (room). Returns the cost, in lookups. Deriving an identity takes five
 * cryptographic hashes, so it happens only for a room that the client really joins. */
static size_t yjs_topic(struct signal_client *client, struct span topic)
{
    char room[SIGNAL_NAME_MAX_BYTES];
    struct signal_identity identity;
    struct span name;

    if (!signal_name_read(topic, room, &name) || name.len == 0)
        return 1;
    uint64_t hash = view_hash(&client->conn.api->view, name);
    struct kept_peer *kept = table_next(&client->by_topic, hash, &(size_t){0});
    if (kept != NULL && client->is_subscribing) {
        signal_join_room(kept);
        return 1;
    }
    if (kept != NULL) {
        kept_peer_leave(kept);
        return CHANGE_LOOKUPS;
    }
    if (!client->is_subscribing || client->kept_count >= KEPT_PEERS_MAX)
        return 1;
    if (!signal_access_may_subscribe(client)) {
        /* The protocols have no error message, but their clients reconnect after a close. */
        signal_client_close(client, "this address has too many topics; see --visitor-limit");
        return 1;
    }
    signal_identity_derive(&identity, client->protocol->name, name, span_of_text(client->name));
    kept = kept_peer_new(client, &identity, span_of("", 0));
    kept->topic_hash = hash;
    table_add(&client->by_topic, hash, kept);
    signal_join_room(kept);
    return CHANGE_LOOKUPS;
}

/* Joins or leaves the next few topics (rooms). A single message may list 260,000 of them. */
static void yjs_next_topics(struct signal_client *client)
{
    struct span topic;

    for (size_t lookups = 0; lookups < LOOKUPS_PER_STEP; lookups += yjs_topic(client, topic)) {
        client->has_more = json_scan_elements_next(&client->topics, &topic);
        if (!client->has_more)
            return;
    }
}

static void yjs_subscribe(struct signal_client *client, struct span message)
{
    if (json_scan_elements_begin(&client->topics, signal_value(client, message, "topics")))
        yjs_next_topics(client);
}

/* Appends a non-empty JSON object without its closing brace, so that the caller can append
 * members. */
static void copy_open(struct buffer *out, struct span object)
{
    const uint8_t *begin = memchr(object.data, '{', object.len);
    const uint8_t *end = memrchr(object.data, '}', object.len);

    buffer_add(out, begin, (size_t)(end - begin));
}

/* Sends the message to the room, with the number of members appended as "clients". If the message
 * already has that member, the appended one wins, because the last duplicate counts. */
static void yjs_publish(struct signal_client *client, struct span message)
{
    struct signal_identity identity;
    struct buffer text;
    char count[40];

    if (!yjs_identity(client, signal_value(client, message, "topic"), &identity))
        return;
    if (client->counts == NULL) {
        signal_room_count(client, &identity);
        return;
    }
    signal_access_charge_room(client, message.len, client->counts[0].members);
    buffer_init(&text, SIZE_MAX);
    copy_open(&text, message);
    snprintf(count, sizeof count, ",\"clients\":%llu}",
             (unsigned long long)client->counts[0].members);
    buffer_add_text(&text, count);
    signal_send_room(client, &identity, &text);
}

static void yjs_hear(struct signal_client *client, struct span message)
{
    if (client->has_more) {
        yjs_next_topics(client);
        return;
    }
    struct span type = signal_value(client, message, "type");
    client->is_subscribing = json_says(type, "subscribe");
    if (client->is_subscribing || json_says(type, "unsubscribe"))
        yjs_subscribe(client, message);
    else if (json_says(type, "publish"))
        yjs_publish(client, message);
    else if (json_says(type, "ping"))
        client_conn_send(&client->conn, span_of_text("{\"type\":\"pong\"}"));
}

/* Handles a message that is too large, or that the node has no memory for. The protocol has no
 * error message. If memory is short, closes the connection, so that the client reconnects, perhaps
 * to another node. Ignores a message that is too large, because the client would only send it
 * again. */
static void yjs_unheard(struct signal_client *client, struct span message)
{
    const char *why = websocket_refusal(&client->conn.websocket);

    (void)message;
    if (strcmp(why, HTTP_MESSAGES_BUSY) == 0)
        signal_client_close(client, why);
}

const struct signal_protocol signal_yjs = {
    .name = "y-webrtc",
    .open = yjs_begin,
    .hear = yjs_hear,
    .unheard = yjs_unheard,
    .has_rooms = true,
    .delays_greetings = true,
};

void api_y_webrtc(struct api *api, const struct api_call *call)
{
    signal_client_open(api, call, &signal_yjs);
}

/* --- Trystero --- */

static void trystero_publish(struct signal_client *client, struct span message)
{
    struct span topic = signal_value(client, message, "topic");
    struct span payload = signal_value(client, message, "payload");
    struct signal_identity identity;
    struct json_writer json;
    struct buffer text;

    if (payload.len == 0 || !yjs_identity(client, topic, &identity))
        return;
    if (client->is_visitor) {
        if (client->counts == NULL) {
            signal_room_count(client, &identity);
            return;
        }
        signal_access_charge_room(client, message.len, client->counts[0].members);
    }
    buffer_init(&text, SIZE_MAX);
    writer_begin(&json, &text);
    writer_object_open(&json);
    writer_put_raw(&json, "topic", topic);
    writer_put_raw(&json, "payload", payload);
    writer_object_close(&json);
    signal_send_room(client, &identity, &text);
}

static void trystero_hear(struct signal_client *client, struct span message)
{
    struct span type = signal_value(client, message, "type");

    client->is_subscribing = json_says(type, "subscribe");
    if (client->is_subscribing || json_says(type, "unsubscribe"))
        (void)yjs_topic(client, signal_value(client, message, "topic"));
    else if (json_says(type, "publish"))
        trystero_publish(client, message);
}

const struct signal_protocol signal_trystero = {
    .name = "trystero",
    .open = yjs_begin,
    .hear = trystero_hear,
    .unheard = yjs_unheard,
    .has_rooms = true,
};

void api_trystero(struct api *api, const struct api_call *call)
{
    signal_client_open(api, call, &signal_trystero);
}
