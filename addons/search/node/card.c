// SPDX-License-Identifier: Apache-2.0
/* card.c - describes a peer in the A2A and ARD formats */
#include "addons/search/node/card.h"

#include <ctype.h>

#include "addons/search/node/own_url.h"
#include "crypto/hex.h"
#include "node/http/http_query.h"
#include "node/registry/access/access.h"
#include "node/registry/api/api.h"

/* Buffer size for a URL that contains a peer's ID, which percent-encoding can make three times as
 * long. */
#define LINK_MAX_BYTES (OWN_URL_BYTES + 3 * PEER_ID_MAX_BYTES + 32)

/* Writes the member `url`: own_url, `before`, the peer's ID and `after`, joined together. */
static void put_link(struct json_writer *json, const char *own_url, const char *before,
                     struct span peer_id, const char *after)
{
    char room[LINK_MAX_BYTES];
    struct buffer link;

    buffer_init_in(&link, room, sizeof room);
    buffer_add_text(&link, own_url);
    buffer_add_text(&link, before);
    percent_encode(&link, peer_id);
    buffer_add_text(&link, after);
    writer_put_text(json, "url", buffer_span(&link));
}

static void put_examples(struct json_writer *json, const char *key, const struct profile *profile)
{
    writer_put_array(json, key);
    for (size_t i = 0; i < profile->example_count; i++)
        writer_text(json, profile->examples[i]);
    writer_array_close(json);
}

/* --- A2A --- */

static void put_skill(struct json_writer *json, const struct profile *profile, struct span skill,
                      bool has_examples)
{
    writer_object_open(json);
    writer_put_text(json, "id", skill);
    writer_put_text(json, "name", skill);
    writer_put_text(json, "description", profile->about.len > 0 ? profile->about : skill);
    writer_put_array(json, "tags");
    writer_text(json, skill);
    writer_array_close(json);
    if (has_examples && profile->example_count > 0)
        put_examples(json, "examples", profile);
    writer_object_close(json);
}

/* Writes the peer's archetypes as skills. A2A requires at least one skill, so a peer without
 * archetypes gets one with its own name. */
static void put_skills(struct json_writer *json, const struct profile *profile)
{
    const struct peer_description *peer = &profile->record.peer;

    writer_put_array(json, "skills");
    for (size_t i = 0; i < peer->archetype_count; i++)
        put_skill(json, profile, peer->archetypes[i], i == 0);
    if (peer->archetype_count == 0)
        put_skill(json, profile, profile->name, true);
    writer_array_close(json);
}

/* Writes the description that A2A requires. Language models read it to choose an agent. */
static void put_description(struct json_writer *json, const struct profile *profile)
{
    const struct peer_description *peer = &profile->record.peer;
    char room[PEER_ARCHETYPES_MAX * (PEER_ARCHETYPE_MAX_BYTES + 2) + 16];
    struct buffer text;

    buffer_init_in(&text, room, sizeof room);
    buffer_add_text(&text, peer->archetype_count > 0 ? "Skills: " : "Runs jobs");
    for (size_t i = 0; i < peer->archetype_count; i++) {
        buffer_add_text(&text, i > 0 ? ", " : "");
        buffer_add_span(&text, peer->archetypes[i]);
    }
    writer_put_text(json, "description",
                    profile->about.len > 0 ? profile->about : buffer_span(&text));
}

/* Tells clients to send an access token, if this node requires one for jobs. */
static void put_security(const struct api *api, struct json_writer *json)
{
    if (access_mode(api->options.access) == ACCESS_OPEN)
        return;
    writer_put_raw(
        json, "securitySchemes",
        span_of_text("{\"token\":{\"httpAuthSecurityScheme\":{\"scheme\":\"Bearer\"}}}"));
    writer_put_raw(json, "securityRequirements",
                   span_of_text("[{\"schemes\":{\"token\":{\"list\":[]}}}]"));
}

void catalogue_card_put(const struct api *api, struct json_writer *json,
                        const struct view_peer *peer, const struct http_request *request)
{
    char own_url[OWN_URL_BYTES];
    struct profile profile;

    own_url_write(own_url, api, request);
    (void)profile_read(&profile, peer->record);
    writer_object_open(json);
    writer_put_text(json, "name", profile.name);
    put_description(json, &profile);
    writer_put_string(json, "version", "1.0.0");
    writer_put_array(json, "supportedInterfaces");
    writer_object_open(json);
    put_link(json, own_url, "/to/", profile.record.peer.peer_id, "/");
    writer_put_string(json, "protocolBinding", "JSONRPC");
    writer_put_string(json, "protocolVersion", "1.0");
    writer_object_close(json);
    writer_array_close(json);
    writer_put_object(json, "capabilities");
    writer_put_bool(json, "streaming", false);
    writer_object_close(json);
    put_security(api, json);
    writer_put_raw(json, "defaultInputModes",
                   span_of_text("[\"text/plain\",\"application/json\"]"));
    writer_put_raw(json, "defaultOutputModes", span_of_text("[\"text/plain\"]"));
    put_skills(json, &profile);
    writer_object_close(json);
}

/* --- ARD --- */

static bool urn_takes(struct span name)
{
    for (size_t i = 0; i < name.len; i++)
        if (name.data[i] >= 0x80 ||
            (!isalnum(name.data[i]) && memchr("-._", name.data[i], 3) == NULL))
            return false;
    return true;
}

void card_identifier_put(struct json_writer *json, const char *own_url, struct span name)
{
    char room[OWN_URL_BYTES + HEX_SIZE(PEER_ID_MAX_BYTES) + 16], hex[HEX_SIZE(PEER_ID_MAX_BYTES)];
    struct buffer urn;

    buffer_init_in(&urn, room, sizeof room);
    buffer_add_text(&urn, "urn:air:");
    buffer_add_span(&urn, own_url_host(own_url));
    if (urn_takes(name)) {
        buffer_add_text(&urn, ":");
        buffer_add_span(&urn, name);
    } else {
        hex_encode(name.data, name.len, hex, sizeof hex);
        buffer_add_text(&urn, ":hex:");
        buffer_add_text(&urn, hex);
    }
    writer_put_text(json, "identifier", buffer_span(&urn));
}

void card_entry_put(struct json_writer *json, const struct profile *profile, const char *own_url)
{
    const struct peer_description *peer = &profile->record.peer;

    card_identifier_put(json, own_url, peer->peer_id);
    writer_put_text(json, "displayName", profile->name);
    writer_put_string(json, "type", CARD_TYPE);
    put_link(json, own_url, "/v1/peers/", peer->peer_id, "/card");
    if (profile->about.len > 0)
        writer_put_text(json, "description", profile->about);
    writer_put_array(json, "tags");
    for (size_t i = 0; i < peer->archetype_count; i++)
        writer_text(json, peer->archetypes[i]);
    writer_array_close(json);
    if (profile->example_count > 1) /* ARD requires at least two example queries */
        put_examples(json, "representativeQueries", profile);
}
