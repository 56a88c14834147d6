// SPDX-License-Identifier: Apache-2.0
/* signal_tracker.c - the WebTorrent tracker protocol: finds peers for a torrent, and relays offers
 *
 * Info hashes and peer ids are 20 bytes long. In JSON, each byte is a character from U+0000 to
 * U+00FF. The node passes these strings on unchanged. */

#include "addons/signalling/node/routes.h"
#include "addons/signalling/node/signal_access.h"

#define NAME_CHARACTERS 20
#define INTERVAL_S      120 /* how often clients should announce themselves */
/* How many torrents of a scrape to ask the gossip core about before other clients get a turn. Each
 * takes a few microseconds. */
#define TORRENTS_PER_STEP 16

/* --- Reading --- */

static bool tracker_name_is_fine(struct span text)
{
    size_t count = 0;

    for (size_t i = 0; i < text.len; i++, count++) {
        if (text.data[i] < 0x80)
            continue;
        if (text.data[i] > 0xC3)
            return false;
        i++; /* U+0080 to U+00FF take two bytes in UTF-8 */
    }
    return count == NAME_CHARACTERS;
}

static bool tracker_name_read(struct span value, char room[SIGNAL_NAME_MAX_BYTES],
                              struct span *name)
{
    return signal_name_read(value, room, name) && tracker_name_is_fine(*name);
}

static bool tracker_identity(struct span info_hash, struct span peer_id,
                             struct signal_identity *identity)
{
    char hash_room[SIGNAL_NAME_MAX_BYTES], id_room[SIGNAL_NAME_MAX_BYTES];
    struct span hash, id = span_of("", 0);

    if (!tracker_name_read(info_hash, hash_room, &hash) ||
        (peer_id.len > 0 && !tracker_name_read(peer_id, id_room, &id)))
        return false;
    signal_identity_derive(identity, signal_tracker.name, hash, id);
    return true;
}

/* Returns a member of the client's current message, or an empty span if it is missing or falsy. */
static struct span tracker_member(const struct signal_client *client, struct span message,
                                  const char *key)
{
    return signal_if_true(signal_value(client, message, key));
}

/* --- Messages to the client --- */

static void action_begin(struct signal_client *client, struct json_writer *json, const char *action)
{
    api_json_begin(client->conn.api, json);
    writer_put_string(json, "action", action);
}

static void tracker_say(struct signal_client *client, struct json_writer *json)
{
    api_json_end(json);
    client_conn_send(&client->conn, buffer_span(&client->conn.api->scratch));
}

/* Reports an error. It must include the `action` of the client's message. Otherwise clients think
 * that the connection is broken, and stop using this tracker for all their torrents. */
static void tracker_fail(struct signal_client *client, struct span message, const char *reason)
{
    static const char *const about[] = {"action", "info_hash"};
    struct json_writer json;

    api_json_begin(client->conn.api, &json);
    for (size_t i = 0; i < sizeof about / sizeof about[0]; i++) {
        struct span value = tracker_member(client, message, about[i]);

        if (value.len > 0)
            writer_put_raw(&json, about[i], value);
    }
    writer_put_string(&json, "failure reason", reason);
    tracker_say(client, &json);
}

static void put_count(struct json_writer *json, struct signal_count count)
{
    uint64_t others = count.members > count.marked ? count.members - count.marked : 0;

    writer_put_number(json, "complete", count.marked);
    writer_put_number(json, "incomplete", others);
}

/* --- Messages from the client --- */

static void tracker_answer(struct signal_client *client, struct span message)
{
    struct signal_identity other;
    struct span to = tracker_member(client, message, "to_peer_id");

    if (to.len > 0 && tracker_identity(signal_value(client, message, "info_hash"), to, &other))
        signal_answer(client, &other, message);
    else
        tracker_fail(client, message, "to_peer_id: must be 20 bytes");
}

static bool is_complete(const struct signal_client *client, struct span message)
{
    struct span left = signal_value(client, message, "left");

    return json_says(signal_value(client, message, "event"), "completed") ||
           span_equal(left, span_of_text("0")) || json_says(left, "0");
}

/* Joins or leaves the torrent's group, and requests the number of members for the response. */
static void tracker_enter(struct signal_client *client, const struct signal_identity *identity,
                          struct span message)
{
    struct kept_peer *kept = kept_peer_at(client, identity);

    if (!json_says(signal_value(client, message, "event"), "stopped")) {
        if (kept == NULL && !signal_access_may_subscribe(client)) {
            tracker_fail(client, message,
                         "this address has too many torrents; see --visitor-limit");
            return;
        }
        if (!signal_join_swarm(client, identity, is_complete(client, message), message)) {
            tracker_fail(client, message, "this connection has too many torrents");
            return;
        }
    } else if (kept != NULL) {
        kept_peer_leave(kept);
    }
    signal_room_count(client, identity);
}

static void tracker_announce(struct signal_client *client, struct span message)
{
    struct span info_hash = signal_value(client, message, "info_hash");
    struct span peer_id = signal_value(client, message, "peer_id");
    struct signal_identity identity;
    struct json_writer json;

    if (peer_id.len == 0 || !tracker_identity(info_hash, peer_id, &identity)) {
        tracker_fail(client, message, "info_hash, peer_id: each must be 20 bytes long");
    } else if (tracker_member(client, message, "answer").len > 0) {
        tracker_answer(client, message);
    } else if (client->counts == NULL) {
        tracker_enter(client, &identity, message);
    } else {
        action_begin(client, &json, "announce");
        put_count(&json, client->counts[0]);
        writer_put_number(&json, "interval", INTERVAL_S);
        writer_put_raw(&json, "info_hash", info_hash);
        tracker_say(client, &json);
    }
}

/* Requests the member counts of the next few torrents that the client asks about. Returns false if
 * an info hash is invalid, or if there are too many. */
static bool scrape_next(struct signal_client *client, struct span asked)
{
    bool is_list = client->has_more || json_scan_elements_begin(&client->topics, asked);
    struct signal_identity identity;

    for (size_t i = 0; i < TORRENTS_PER_STEP; i++) {
        client->has_more = is_list && json_scan_elements_next(&client->topics, &asked);
        if (is_list && !client->has_more)
            return true;
        if (client->count_count == KEPT_PEERS_MAX ||
            !tracker_identity(asked, span_of("", 0), &identity)) {
            client->has_more = false;
            return false;
        }
        signal_room_count(client, &identity);
        if (!is_list)
            return true;
    }
    return true;
}

/* Writes the member counts of all torrents that the client asks about. Returns false if an info
 * hash is invalid, or if there are too many. */
static bool scrape_put(const struct signal_client *client, struct span asked,
                       struct json_writer *json)
{
    char room[SIGNAL_NAME_MAX_BYTES];
    struct json_members all;
    struct span one = asked, name;
    bool is_list = json_scan_elements_begin(&all, asked);
    size_t count = 0;

    while (is_list ? json_scan_elements_next(&all, &one) : count == 0) {
        if (count == client->count_count || !tracker_name_read(one, room, &name))
            return false;
        writer_raw_key(json, one);
        writer_object_open(json);
        put_count(json, client->counts[count]);
        writer_put_number(json, "downloaded", client->counts[count++].marked);
        writer_object_close(json);
    }
    return true;
}

/* Answers a scrape with the number of members of each torrent that the client names. Unlike other
 * trackers, never lists all torrents, since an info hash may be secret. */
static void tracker_scrape(struct signal_client *client, struct span message)
{
    struct span asked = tracker_member(client, message, "info_hash");
    bool is_fine = asked.len > 0;
    struct json_writer json;

    if (client->counts == NULL || client->has_more)
        is_fine = is_fine && scrape_next(client, asked);
    if (client->awaited_count > 0 || client->has_more)
        return;
    action_begin(client, &json, "scrape");
    writer_put_object(&json, "files");
    is_fine = is_fine && scrape_put(client, asked, &json);
    writer_object_close(&json);
    if (is_fine)
        tracker_say(client, &json);
    else
        tracker_fail(client, message, "info_hash: specify one or more hashes of 20 bytes each");
}

static void tracker_hear(struct signal_client *client, struct span message)
{
    struct span action = signal_value(client, message, "action");

    if (json_says(action, "announce"))
        tracker_announce(client, message);
    else if (json_says(action, "scrape"))
        tracker_scrape(client, message);
    else
        tracker_fail(client, message, "action: must be announce or scrape");
}

static void tracker_unheard(struct signal_client *client, struct span message)
{
    tracker_fail(client, message, websocket_refusal(&client->conn.websocket));
}

/* Reports a failed registration if the client's message required it. A registration that is lost
 * later needs no error, because the client's next announce restores it. */
static void tracker_refused(struct signal_client *client, unsigned status, struct span message)
{
    (void)status;
    if (message.len > 0)
        tracker_fail(client, message, "this node cannot accept more peers at the moment");
}

const struct signal_protocol signal_tracker = {
    .name = "webtorrent",
    .hear = tracker_hear,
    .unheard = tracker_unheard,
    .refused = tracker_refused,
    .has_rooms = true,
    .is_at_many_nodes = true,
};

void api_tracker(struct api *api, const struct api_call *call)
{
    signal_client_open(api, call, &signal_tracker);
}
