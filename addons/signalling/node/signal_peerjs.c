// SPDX-License-Identifier: Apache-2.0
/* signal_peerjs.c - the PeerJS protocol: clients take an id, and send each other messages */
#include <stdio.h>
#include <string.h>

#include "addons/signalling/node/routes.h"
#include "addons/signalling/node/signal_access.h"
#include "base/base64.h"
#include "base/mem.h"
#include "crypto/hash.h"
#include "crypto/key.h"
#include "node/http/http_query.h"

/* --- Connecting --- */

struct opening {
    struct span key, id, token; /* data is NULL if absent */
};

/* Returns false if the ID has an invalid "%" escape. PeerJS does not encode what the application
 * passes, so a key or token with such an escape is taken literally. */
static bool opening_read(struct span query, char *room, struct opening *opening)
{
    *opening = (struct opening){{NULL, 0}, {NULL, 0}, {NULL, 0}};
    while (query.len > 0) {
        struct span value = take_until(&query, '&'), name = take_until(&value, '=');
        size_t len;
        bool is_decoded = percent_decode(value, true, room, &len);

        if (is_decoded) {
            value = span_of(room, len);
            room += len;
        }
        if (span_equal(name, span_of_text("key")))
            opening->key = value;
        else if (span_equal(name, span_of_text("token")))
            opening->token = value;
        else if (span_equal(name, span_of_text("id")) && is_decoded)
            opening->id = value;
        else if (span_equal(name, span_of_text("id")))
            return false;
    }
    return true;
}

static void peerjs_say(struct signal_client *client, const char *type, const char *text)
{
    struct json_writer json;

    api_json_begin(client->conn.api, &json);
    writer_put_string(&json, "type", type);
    if (text != NULL) {
        writer_put_object(&json, "payload");
        writer_put_string(&json, "msg", text);
        writer_object_close(&json);
    }
    api_json_end(&json);
    client_conn_send(&client->conn, buffer_span(&client->conn.api->scratch));
}

static void peerjs_refuse(struct signal_client *client, const char *type, const char *text)
{
    peerjs_say(client, type, text);
    signal_client_close(client, "refused");
}

/* Stores the client's id as a JSON string, as it appears in messages. */
static void peerjs_keep_name(struct signal_client *client, struct span id)
{
    struct buffer *scratch = &client->conn.api->scratch;
    struct json_writer json;

    if (client->name != NULL)
        return;
    buffer_clear(scratch);
    writer_begin(&json, scratch);
    writer_text(&json, id);
    client->name = mem_alloc(scratch->len + 1);
    memcpy(client->name, scratch->data, scratch->len);
}

/* Returns the lease token for a PeerJS token: the token itself, or its hash if it is too long or
 * contains a NUL. */
static struct span peerjs_token(struct span token, char room[BASE64_SIZE(sizeof(struct hash))])
{
    struct hash hash;

    if (token.len <= TOKEN_MAX_BYTES && memchr(token.data, '\0', token.len) == NULL)
        return token;
    hash_of("peerjs-token", token.data, token.len, &hash);
    return span_of(room, base64_encode(BASE64_URL, hash.bytes, sizeof hash.bytes, room,
                                       BASE64_SIZE(sizeof hash.bytes)));
}

static void peerjs_enter(struct signal_client *client, const struct opening *opening)
{
    char token[BASE64_SIZE(sizeof(struct hash))];
    struct signal_identity identity;

    if (opening->id.len == 0 || opening->token.len == 0 || opening->key.len == 0) {
        peerjs_refuse(client, "ERROR", "No id, token, or key supplied to websocket server");
    } else if (opening->id.len > SIGNAL_NAME_MAX_BYTES / 6) {
        peerjs_refuse(client, "ERROR", "The id is too long");
    } else {
        peerjs_keep_name(client, opening->id);
        signal_identity_derive(&identity, client->protocol->name, span_of("", 0), opening->id);
        if (signal_register(client, &identity, peerjs_token(opening->token, token)) != NULL)
            peerjs_say(client, "OPEN", NULL);
    }
}

static void peerjs_begin(struct signal_client *client, struct span query)
{
    char *room = mem_alloc(query.len + 1);
    struct opening opening;

    if (opening_read(query, room, &opening))
        peerjs_enter(client, &opening);
    else
        peerjs_refuse(client, "ERROR", "The URL contains an invalid \"%\" escape");
    mem_free(room);
}

static void peerjs_refused(struct signal_client *client, unsigned status, struct span message)
{
    (void)message;
    if (status == 401 || status == 403)
        peerjs_refuse(client, "ID-TAKEN", "ID is taken");
    else
        peerjs_refuse(client, "ERROR", "Server has reached its concurrent user limit");
}

/* --- Messages --- */

static bool peerjs_identity(struct span id, struct signal_identity *identity)
{
    char room[SIGNAL_NAME_MAX_BYTES];
    struct span name;

    if (!signal_name_read(id, room, &name) || name.len == 0)
        return false;
    signal_identity_derive(identity, signal_peerjs.name, span_of("", 0), name);
    return true;
}

/* Returns the EXPIRE message that the sender gets if its message cannot be delivered. It has to
 * look as if it came from the receiver. Returns an empty string for LEAVE, whose failure is not
 * reported. */
static char *peerjs_expired(const struct signal_client *client, struct span message, struct span to)
{
    size_t size = to.len + strlen(client->name) + sizeof "{\"type\":\"EXPIRE\",\"src\":,\"dst\":}";
    char *expired = mem_alloc(size);

    if (!json_says(signal_value(client, message, "type"), "LEAVE"))
        snprintf(expired, size, "{\"type\":\"EXPIRE\",\"src\":%.*s,\"dst\":%s}", (int)to.len,
                 (const char *)to.data, client->name);
    return expired;
}

static void peerjs_unheard(struct signal_client *client, struct span message)
{
    struct span to = signal_member(message, "dst");
    char *expired = peerjs_expired(client, message, to);

    if (to.len > 0 && expired[0] != '\0')
        client_conn_send(&client->conn, span_of_text(expired));
    mem_free(expired);
}

/* Returns true for the types of messages that clients send each other. */
static bool is_forwarded(struct span type)
{
    static const char *const types[] = {"OFFER", "ANSWER", "CANDIDATE", "LEAVE"};

    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
        if (json_says(type, types[i]))
            return true;
    return false;
}

static void peerjs_seal(const char *name, const struct json_object *message, struct buffer *sealed)
{
    struct span type = json_object_member(message, "type"), to = json_object_member(message, "dst");
    struct span payload = json_object_member(message, "payload");
    struct signal_identity identity;
    struct json_writer json;
    struct buffer text;

    if (!is_forwarded(type) || !peerjs_identity(to, &identity))
        return;
    buffer_init(&text, SIZE_MAX);
    writer_begin(&json, &text);
    writer_object_open(&json);
    writer_put_raw(&json, "type", type);
    writer_put_raw(&json, "src", span_of_text(name));
    writer_put_raw(&json, "dst", to);
    if (payload.len > 0)
        writer_put_raw(&json, "payload", payload);
    writer_object_close(&json);
    signal_identity_seal(&identity, buffer_span(&text),
                         (uint8_t *)buffer_extend(sealed, text.len + SEAL_OVERHEAD));
    buffer_free(&text);
}

static void peerjs_hear(struct signal_client *client, struct span message)
{
    struct kept_peer *kept = TAILQ_FIRST(&client->kept_peers);
    struct span to = signal_if_true(signal_value(client, message, "dst"));
    struct span sealed = signal_sealed(client);
    struct signal_identity identity;

    if (kept == NULL)
        return;
    if (to.len == 0 && json_says(signal_value(client, message, "type"), "LEAVE"))
        kept_peer_leave(kept);
    if (sealed.len == 0 || !peerjs_identity(to, &identity))
        return;
    char *expired = peerjs_expired(client, message, to);
    signal_send_sealed(client, kept->identity.peer_id, identity.peer_id, sealed,
                       span_of_text(expired));
    mem_free(expired);
}

/* Returns true if the message's `src` is its real sender. Nodes always set it correctly, but a
 * program that registers its own peer could send any `src`. */
static bool peerjs_letter_is_fine(struct span from, struct span text)
{
    struct signal_identity identity;

    return peerjs_identity(json_scan_member(text, "src"), &identity) &&
           span_equal(from, span_of_text(identity.peer_id));
}

const struct signal_protocol signal_peerjs = {
    .name = "peerjs",
    .open = peerjs_begin,
    .hear = peerjs_hear,
    .seal = peerjs_seal,
    .unheard = peerjs_unheard,
    .refused = peerjs_refused,
    .is_fine = peerjs_letter_is_fine,
    .may_return = true,
};

/* --- Routes --- */

void api_peerjs(struct api *api, const struct api_call *call)
{
    signal_client_open(api, call, &signal_peerjs);
}

/* Responds with a new client id, which is a random UUID (version 4). */
void api_peerjs_id(struct api *api, const struct api_call *call)
{
    uint8_t random[16];
    char text[40];

    if (!signal_access_check_visitor(api, call))
        return;
    key_random(random, sizeof random);
    random[6] = (uint8_t)((random[6] & 0x0f) | 0x40);
    random[8] = (uint8_t)((random[8] & 0x3f) | 0x80);
    int at = 0;
    for (size_t i = 0; i < sizeof random; i++)
        at += snprintf(text + at, sizeof text - (size_t)at, "%s%02x",
                       i == 4 || i == 6 || i == 8 || i == 10 ? "-" : "", random[i]);
    buffer_clear(&api->scratch);
    buffer_add_text(&api->scratch, text);
    api_answer_scratch(api, call->exchange,
                       (struct api_answer){.status = 200, .type = "text/plain; charset=utf-8"});
}

void api_peerjs_peers(struct api *api, const struct api_call *call)
{
    api_error(api, call->exchange, 401,
              "listing peer IDs is disabled, because anyone who knows an ID can call that peer");
}
