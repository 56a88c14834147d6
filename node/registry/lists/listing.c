// SPDX-License-Identifier: Apache-2.0
/* listing.c - writes the entries and the end of the lists for GET /discover and GET /v1/peers */
#include "node/cluster/view/fragment.h"
#include "node/cluster/view/peer_json.h"
#include "node/cluster/view/reputation_json.h"
#include "node/registry/api/api.h"
#include "node/registry/lists/search.h"

/* --- GET /discover --- */

static void put_reputation(struct json_writer *json, const struct view_peer *peer,
                           uint64_t now_wall_ms)
{
    struct record record;

    statement_record_of(peer->record, &record);
    struct reputation reputation = reputation_of_record(&record);
    reputation_json_put(json, &reputation, record.registered_at_ms, now_wall_ms);
}

/* Writes the peer's health. Only included if the query filters by health, because clients of the
 * original service fail on unknown fields. */
static void put_health(struct json_writer *json, const struct view_peer *peer)
{
    struct record record;

    statement_record_of(peer->record, &record);
    writer_put_string(json, "health", health_name(health_of_record(&record)));
}

void api_legacy_list(struct api *api, struct listing *listing, struct view_peer *peer)
{
    struct json_writer *json = &listing->json;
    uint64_t seen_us = view_last_seen_us(&api->view, peer, api->http.wall_us);
    /* For most peers, last_seen is the current time, whose text is already in now_text. */
    const char *text =
        seen_us == api->http.wall_us ? api->now_text : time_text_next(seen_us, &listing->day);

    writer_object_open(json);
    fragment_put(json, fragment_of(&api->view, peer), text);
    if (api->query.with_reputation)
        put_reputation(json, peer, api->http.wall_us / 1000);
    if (api->query.with_health || api->query.peers.is_serving)
        peer_json_put_health(&api->view, json, peer);
    else if (api->query.peers.health != 0)
        put_health(json, peer);
    writer_object_close(json);
}

void api_legacy_list_end(struct api *api, struct listing *listing)
{
    writer_put_string(&listing->json, "timestamp", api->now_text);
    writer_put_bool(&listing->json, "reputation_enabled", api->query.with_reputation);
}

/* --- GET /v1/peers --- */

void api_v1_list(struct api *api, struct listing *listing, struct view_peer *peer)
{
    writer_object_open(&listing->json);
    peer_json_put(&api->view, &listing->json, peer, api->http.wall_us);
    writer_object_close(&listing->json);
}

void api_v1_list_end(struct api *api, struct listing *listing)
{
    char cursor[PEER_CURSOR_BYTES];

    if (listing->is_cut) {
        struct span last = blob_span(listing->last);

        peer_cursor_write(api->query.peers.sort, statement_order_of(last).registered_at_ms,
                          statement_peer_id_of(last), cursor);
    }
    writer_put_string(&listing->json, "cursor", listing->is_cut ? cursor : NULL);
}
