// SPDX-License-Identifier: Apache-2.0
/* signal_letters.c - sends encrypted messages from one signalling client to another, on any node */
#include <string.h>

#include "addons/messaging/node/messages/messages.h"
#include "addons/signalling/node/signal_client.h"
#include "base/mem.h"
#include "gossip/core/letter.h"
#include "node/registry/api/api_command.h"

/* --- Sending --- */

static void send_asked(struct signal_request *ask, struct api *api, struct gossip_letter letter)
{
    struct gossip_command command = {.kind = GOSSIP_SEND, .letter = letter};

    api_command_with(api, ask->ask.exchange, message_respond_sent, command.letter.to, &command);
}

void signal_send_sealed(struct signal_client *client, const char *from, const char *to,
                        struct span sealed, struct span otherwise)
{
    send_asked(signal_request_with(client, NULL, ASK_LETTER, otherwise), client->conn.api,
               (struct gossip_letter){span_of_text(from), span_of_text(to), sealed,
                                      .is_patient = otherwise.len > 0});
}

void signal_send(struct signal_client *client, const struct signal_identity *from,
                 const struct signal_identity *to, struct span text, struct span otherwise)
{
    uint8_t *room = mem_resize(NULL, text.len + SEAL_OVERHEAD);

    signal_send_sealed(client, from->peer_id, to->peer_id, signal_identity_seal(to, text, room),
                       otherwise);
    mem_free(room);
}

/* Checks whether the client that holds this id is still connected, by sending it an empty message.
 * The client's node accepts the message once the client has answered a ping. Nodes of release 1.1
 * accept it without a ping. */
void signal_ping_holder(struct kept_peer *kept)
{
    struct span id = span_of_text(kept->identity.peer_id);
    uint8_t room[SEAL_OVERHEAD];

    if (kept->is_doubted)
        return;
    kept->is_doubted = true;
    send_asked(
        signal_request_with(kept->client, kept, ASK_HOLDER, span_of("", 0)), kept->client->conn.api,
        (struct gossip_letter){id, id, signal_identity_seal(&kept->identity, span_of("", 0), room),
                               .is_patient = false});
}

static bool is_entering(const struct kept_peer *kept)
{
    return !kept->has_published &&
           kept->client->conn.api->http.now_ms <= kept->taken_ms + SIGNAL_ENTRY_MS;
}

/* Returns true if `other` registered after this peer. Compares the registration times signed by the
 * nodes that hold their leases, so that all nodes agree on the order. */
static bool came_after(const char *other, uint64_t other_ms, const struct kept_peer *kept)
{
    const char *own = kept->identity.peer_id;
    const struct view_peer *peer = view_peer_find(&kept->client->conn.api->view, span_of_text(own));

    if (peer == NULL)
        return false;
    uint64_t own_ms = view_peer_registered_ms(peer);
    return other_ms != own_ms ? other_ms > own_ms : strcmp(other, own) > 0;
}

void signal_publish(struct signal_client *client, const struct signal_identity *from,
                    struct span sealed)
{
    const struct view_archetype *all =
        view_archetype_find(&client->conn.api->view, span_of_text(from->archetype));
    struct kept_peer *kept = kept_peer_at(client, from);
    bool is_first = kept != NULL && is_entering(kept);
    struct peer_order_place at = {0, 0};
    const struct view_peer *peer;

    for (size_t i = 0; all != NULL && i < SIGNAL_AUDIENCE_MAX; i++) {
        char to[SIGNAL_TEXT_SIZE];

        peer = peer_order_next(&all->peers, &at);
        if (peer == NULL)
            break;
        if (node_lacks_groups(client->conn.api, view_home_of(&client->conn.api->view, peer)->tag) &&
            signal_identity_member(view_peer_id(peer), to) &&
            !(is_first && came_after(to, view_peer_registered_ms(peer), kept)))
            signal_send_sealed(client, from->peer_id, to, sealed, span_of("", 0));
    }
    if (kept != NULL)
        kept->has_published = true;
}

/* Reports a failed delivery to the client. If several messages to the same receiver are pending,
 * reports only the first failure. */
void signal_letter_replied(struct signal_client *client, struct signal_request *ask,
                           unsigned status)
{
    struct client_request *at;

    if (ask->text[0] == '\0' || status < 400)
        return;
    client_conn_send(&client->conn, span_of_text(ask->text));
    TAILQ_FOREACH(at, &client->conn.requests, next) {
        struct signal_request *other = (struct signal_request *)at;

        if (other != ask && other->kind == ASK_LETTER && strcmp(other->text, ask->text) == 0)
            other->text[0] = '\0';
    }
}

/* --- Messages kept for members that are not visible here yet --- */

struct signal_recent {
    TAILQ_ENTRY(signal_recent) next;
    bool is_for_one, is_first;
    uint64_t said_ms;      /* time of sending (monotonic clock), for expiry */
    uint64_t said_wall_ms; /* time of sending (wall clock), to compare with registration times */
    struct span sealed;    /* stored after this struct */
};

static void recent_free(struct kept_peer *kept, struct signal_recent *recent)
{
    TAILQ_REMOVE(&kept->recent_messages, recent, next);
    kept->recent_count--;
    mem_free(recent);
}

void signal_recent_free(struct kept_peer *kept)
{
    while (!TAILQ_EMPTY(&kept->recent_messages))
        recent_free(kept, TAILQ_FIRST(&kept->recent_messages));
}

static void forget_old_words(struct kept_peer *kept)
{
    uint64_t now_ms = kept->client->conn.api->http.now_ms;
    struct signal_recent *recent;

    while ((recent = TAILQ_FIRST(&kept->recent_messages)) != NULL &&
           (kept->recent_count > SIGNAL_RECENT_MAX || now_ms >= recent->said_ms + SIGNAL_RECENT_MS))
        recent_free(kept, recent);
}

void signal_keep_recent(struct kept_peer *kept, struct span sealed, bool is_for_one)
{
    const struct http *http = &kept->client->conn.api->http;
    struct signal_recent *recent = mem_alloc(sizeof *recent + sealed.len);

    recent->is_for_one = is_for_one;
    recent->is_first = is_entering(kept);
    recent->said_ms = http->now_ms;
    recent->said_wall_ms = http->wall_us / 1000;
    recent->sealed = span_of(recent + 1, sealed.len);
    memcpy(recent + 1, sealed.data, sealed.len);
    TAILQ_INSERT_TAIL(&kept->recent_messages, recent, next);
    kept->recent_count++;
    forget_old_words(kept);
}

static void greet(struct kept_peer *kept, const char *newcomer, uint64_t came_ms, bool has_heard)
{
    bool is_later = came_after(newcomer, came_ms, kept), has_one = false;
    struct signal_recent *recent, *next;

    forget_old_words(kept);
    for (recent = TAILQ_FIRST(&kept->recent_messages); recent != NULL; recent = next) {
        next = TAILQ_NEXT(recent, next);
        if ((recent->is_first ? is_later : came_ms > recent->said_wall_ms) || has_heard ||
            (recent->is_for_one && has_one))
            continue;
        signal_send_sealed(kept->client, kept->identity.peer_id, newcomer, recent->sealed,
                           span_of("", 0));
        has_one |= recent->is_for_one;
        if (recent->is_for_one)
            recent_free(kept, recent);
    }
}

void signal_recent_send(struct api *api, const struct blob *newcome)
{
    struct kept_peer *kept;
    struct record record;
    char newcomer[SIGNAL_TEXT_SIZE];

    if (signal_clients_of(api)->by_room.count == 0 ||
        !statement_read_record(blob_span(newcome), &record) || record.peer.archetype_count == 0 ||
        !signal_identity_member(record.peer.peer_id, newcomer))
        return;
    struct span room = record.peer.archetypes[0];
    bool has_heard = !node_lacks_groups(api, record.home);
    TABLE_FOREACH(kept, &signal_clients_of(api)->by_room, view_hash(&api->view, room))
        if (span_equal(span_of_text(kept->identity.archetype), room) &&
            strcmp(kept->identity.peer_id, newcomer) != 0)
            greet(kept, newcomer, record.registered_at_ms, has_heard);
}

/* --- Receiving --- */

static struct kept_peer *receiver_of(const struct api *api, struct span to)
{
    struct kept_peer *kept;

    TABLE_FOREACH(kept, &signal_clients_of(api)->by_id, view_hash(&api->view, to))
        if (kept->is_held && span_equal(span_of_text(kept->identity.peer_id), to))
            return kept;
    return NULL;
}

/* Returns true if the client has answered a ping recently. Otherwise pings it now. The gossip core
 * soon offers the same message again, and the client may have answered by then. */
static bool has_answered(struct signal_client *client)
{
    uint64_t now_ms = client->conn.api->http.now_ms;

    if (client->pong_ms != 0 && now_ms < client->pong_ms + SIGNAL_PROOF_MS)
        return true;
    websocket_check(&client->conn.websocket, SIGNAL_DOUBT_MS);
    return false;
}

/* Delivers a message to a client. If the client reads too slowly, leaves the message with the
 * gossip core, which offers it again later. Messages to other clients are not held up. */
void signal_letters_take(struct api *api, const struct gossip_event *event)
{
    const struct letter *letter = event->letter.letter;
    struct kept_peer *kept = receiver_of(api, letter_to(letter));
    struct span text;

    if (kept == NULL && letter->text_len == SEAL_OVERHEAD &&
        span_equal(letter_from(letter), letter_to(letter)))
        kept_peer_release_abandoned(api, letter_to(letter)); /* see signal_ping_holder */
    if (kept == NULL || !client_outbox_has_room(&kept->client->conn.outbox, letter->text_len) ||
        (letter->text_len == SEAL_OVERHEAD && !has_answered(kept->client)))
        return;
    if (signal_letter_open(kept, event->letter.letter, &text)) {
        bridge_take_letter(event);
        if (text.len > 0)
            client_conn_send(&kept->client->conn, text);
        signal_letter_close(kept->client);
    }
}
