// SPDX-License-Identifier: Apache-2.0
/* ice.c - GET /v1/ice: lists the STUN and TURN servers that help browsers behind NATs reach each
 * other
 *
 * The servers are peers with the archetypes "stun" and "turn", so they are registered and expire
 * like any other peer. */
#include "node/registry/lists/ice.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "node/cluster/view/choice.h"
#include "node/cluster/view/peer_machine.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/lists/routes.h"
#include "node/registry/lists/server_url.h"
#include "node/system/log.h"
#include "node/system/net.h"

static bool server_uses_tls(const struct view_peer *peer)
{
    return view_peer_has(peer, span_of_text("turn-tls"));
}

/* Returns a number that is equal for servers that can replace each other. A firewall may allow only
 * one port, or only TLS, and visitors cannot reach private addresses. */
static uint32_t server_class(const struct view_peer *peer, const char *url)
{
    struct addr addr;
    struct record record;
    bool is_public = !net_parse(strchr(url, ':') + 1, 0, &addr) || server_address_is_public(&addr);

    statement_record_of(peer->record, &record);
    return (uint32_t)record.peer.port << 2 | (server_uses_tls(peer) ? 2U : 0) | is_public;
}

/* An iterator over the peers of one archetype, whose name is also the scheme of their URLs. */
struct walk {
    const char *scheme;
    const struct view_archetype *all; /* NULL if no peer has this archetype */
    struct peer_order_place place;
    const struct view_peer *peer;
    size_t looks;
};

static struct walk walk_begin(const struct api *api, const char *scheme)
{
    return (struct walk){
        .scheme = scheme,
        .all = view_archetype_find(&api->view, span_of_text(scheme)),
    };
}

/* Writes the URL of the next peer that has a valid one. Returns false at the end. */
static bool walk_next(struct walk *walk, char url[SERVER_URL_MAX_BYTES])
{
    while (walk->all != NULL && walk->looks++ < ICE_LOOKS_MAX) {
        walk->peer = peer_order_next(&walk->all->peers, &walk->place);
        if (walk->peer == NULL)
            return false;
        if (server_url_write(walk->scheme, "", walk->peer, url))
            return true;
    }
    return false;
}

/* Returns true if the walk has stopped at a limit, before the last peer. */
static bool walk_is_cut(struct walk *walk)
{
    return walk->all != NULL && peer_order_next(&walk->all->peers, &walk->place) != NULL;
}

/* The URLs of one kind in a response. Several peers can have the same one. */
struct listed_urls {
    size_t count;
    char urls[ICE_TURN_MAX][SERVER_URL_MAX_BYTES];
    bool uses_tls[ICE_TURN_MAX];
};

/* Returns false if the URL is listed already, or the list is full. */
static bool listed_add(struct listed_urls *listed, const char *url, bool uses_tls)
{
    for (size_t i = 0; i < listed->count; i++)
        if (listed->uses_tls[i] == uses_tls && strcasecmp(listed->urls[i], url) == 0)
            return false;
    if (listed->count == ICE_TURN_MAX)
        return false;
    snprintf(listed->urls[listed->count], SERVER_URL_MAX_BYTES, "%s", url);
    listed->uses_tls[listed->count++] = uses_tls;
    return true;
}

/* --- Health --- */

/* The classes of one archetype's healthy servers. They are collected only if a server fails. */
struct healthy_classes {
    bool is_collected;
    size_t count;
    uint32_t classes[ICE_LOOKS_MAX];
};

static void healthy_classes_collect(const struct api *api, const char *scheme,
                                    struct healthy_classes *healthy)
{
    struct walk walk = walk_begin(api, scheme);
    char url[SERVER_URL_MAX_BYTES];

    healthy->is_collected = true;
    while (walk_next(&walk, url))
        if (choice_grade_of(&api->view, walk.peer) == CHOICE_GOOD &&
            !view_peer_is_unattended(&api->view, walk.peer))
            healthy->classes[healthy->count++] = server_class(walk.peer, url);
}

static bool server_is_own(const struct view *view, const struct view_peer *peer)
{
    struct record record;

    statement_record_of(peer->record, &record);
    const struct view_member *origin = peer_machine_origin(view, &record);
    return origin != NULL ? origin->is_self : record.home == view->own_tag;
}

/* A server in maintenance is always omitted, and so is another node's unhealthy relay. Any other
 * that is unhealthy, or whose node has died, is omitted only if a healthy one can replace it, so
 * that a check which fails by mistake does not cost a visitor its last relay. */
static bool server_is_omitted(const struct api *api, const struct walk *walk, const char *url,
                              struct healthy_classes *healthy)
{
    enum choice_grade grade = choice_grade_of(&api->view, walk->peer);

    if (grade == CHOICE_NEVER)
        return true;
    if (grade == CHOICE_FAILING && strcmp(walk->scheme, "turn") == 0 &&
        !server_is_own(&api->view, walk->peer))
        return true;
    if (grade != CHOICE_FAILING && !view_peer_is_unattended(&api->view, walk->peer))
        return false;
    if (!healthy->is_collected)
        healthy_classes_collect(api, walk->scheme, healthy);
    uint32_t wanted = server_class(walk->peer, url);
    for (size_t i = 0; i < healthy->count; i++)
        if (healthy->classes[i] == wanted)
            return true;
    return false;
}

bool ice_relay_is_failing(const struct api *api, struct span host)
{
    struct walk walk = walk_begin(api, "turn");
    char url[SERVER_URL_MAX_BYTES];

    while (api->view.unhealthy_count > 0 && walk_next(&walk, url))
        if (span_equal(peer_contact_of(blob_span(walk.peer->record)).address, host) &&
            choice_grade_of(&api->view, walk.peer) == CHOICE_FAILING)
            return true;
    return false;
}

/* --- STUN --- */

/* The kinds of STUN addresses in one response. A host name counts as public. */
struct stun_reach {
    struct addr private_address; /* ADDR_NONE if there is none */
    bool has_public;
    bool omits_private; /* the client is a visitor at a public address, who cannot reach them */
    struct listed_urls listed;
};

/* If the client can reach none of the STUN servers, logs that and returns header lines. Browsers
 * try all servers, so a private address next to a public one is no mistake. */
static const char *stun_warn(const struct api *api, const struct addr *client,
                             const struct stun_reach *reach)
{
    static struct log_limit limit;
    uint64_t repeated;

    if (reach->has_public || reach->private_address.family == ADDR_NONE || client == NULL ||
        !server_address_is_public(client))
        return NULL;
    if (log_limit_pass(&limit, api->http.now_ms, &repeated))
        log_say(LOG_LEVEL_WARNING, "stun.private_address",
                "a client at a public address got only private STUN addresses; list the public "
                "one with `service = stun ADDRESS:PORT check=none`",
                log_addr("stun", &reach->private_address), log_number("repeated", repeated));
    return "X-Aurora-Warning: all STUN servers have private addresses, but this client has a "
           "public one\r\nAccess-Control-Expose-Headers: X-Aurora-Warning\r\n";
}

static void put_stun(struct json_writer *json, const char *url, struct stun_reach *reach)
{
    struct addr addr;

    if (!net_parse(url + strlen("stun:"), 0, &addr) || server_address_is_public(&addr)) {
        reach->has_public = true;
    } else {
        reach->private_address = addr;
        if (reach->omits_private)
            return;
    }
    if (!listed_add(&reach->listed, url, false))
        return;
    writer_object_open(json);
    writer_put_array(json, "urls");
    writer_string(json, url);
    writer_array_close(json);
    writer_object_close(json);
}

static bool url_is_own_stun(const struct api *api, const char *url)
{
    char text[NET_TEXT_BYTES];

    for (size_t i = 0; i < api->options.stun_count; i++)
        if (strcmp(url + strlen("stun:"), net_text(&api->options.stun[i], text)) == 0)
            return true;
    return false;
}

static bool stun_is_in_maintenance(const struct api *api, const char *own_url)
{
    struct walk walk = walk_begin(api, "stun");
    char url[SERVER_URL_MAX_BYTES];

    while (api->view.unhealthy_count > 0 && walk_next(&walk, url))
        if (strcmp(url, own_url) == 0)
            return choice_grade_of(&api->view, walk.peer) == CHOICE_NEVER;
    return false;
}

/* Lists this node's own STUN servers first, because the client has just reached this node. */
static void put_own_stun(const struct api *api, struct json_writer *json, struct stun_reach *reach)
{
    for (size_t i = 0; i < api->options.stun_count; i++) {
        char text[NET_TEXT_BYTES], url[SERVER_URL_MAX_BYTES];

        snprintf(url, sizeof url, "stun:%s", net_text(&api->options.stun[i], text));
        if (!stun_is_in_maintenance(api, url))
            put_stun(json, url, reach);
    }
}

/* Lists other STUN servers. Skips those registered on a dead node: most STUN servers are part of a
 * node, so they are probably dead as well. Returns true if the list is cut off. */
static bool put_stun_peers(const struct api *api, struct json_writer *json,
                           struct stun_reach *reach)
{
    struct walk walk = walk_begin(api, "stun");
    char url[SERVER_URL_MAX_BYTES];
    struct healthy_classes healthy = {0};

    while (reach->listed.count < ICE_STUN_MAX && walk_next(&walk, url)) {
        if (view_peer_is_unattended(&api->view, walk.peer) || url_is_own_stun(api, url) ||
            server_is_omitted(api, &walk, url, &healthy))
            continue;
        put_stun(json, url, reach);
    }
    return walk_is_cut(&walk);
}

/* --- TURN --- */

/* Credentials for a TURN server. The username is "expiry time:client", so that coturn can enforce
 * its `user-quota` for each client. */
struct credentials {
    char username[48], password[TURN_PASSWORD_SIZE];
};

static void put_turn(struct json_writer *json, const char *url, bool uses_tls,
                     const struct credentials *credentials)
{
    char over_tcp[SERVER_URL_MAX_BYTES + 16];

    snprintf(over_tcp, sizeof over_tcp, "%s%s?transport=tcp", uses_tls ? "turns" : "turn",
             strchr(url, ':'));
    writer_object_open(json);
    writer_put_array(json, "urls");
    if (!uses_tls) /* browsers do not support TURN over DTLS */
        writer_string(json, url);
    writer_string(json, over_tcp);
    writer_array_close(json);
    writer_put_string(json, "username", credentials->username);
    writer_put_string(json, "credential", credentials->password);
    writer_object_close(json);
}

/* Lists the TURN servers with new credentials. Returns NULL, or the reason why there are none. */
static const char *put_turn_peers(const struct api *api, const struct caller *caller,
                                  struct json_writer *json, bool *is_cut)
{
    struct walk walk = walk_begin(api, "turn");
    uint64_t until_s = api_now_s(api) + ICE_CREDENTIALS_S;
    struct credentials credentials;
    char url[SERVER_URL_MAX_BYTES];
    struct healthy_classes healthy = {0};
    const char *why_none = "no peer with the archetype turn has registered an address and port";
    struct listed_urls listed = {0};

    snprintf(credentials.username, sizeof credentials.username, "%" PRIu64 ":%" PRIx64, until_s,
             caller->holder);
    if (!turn_secret_password(api->options.turn_secret, credentials.username, credentials.password))
        return "this node has no --turn-secret-file";
    while (listed.count < ICE_TURN_MAX && walk_next(&walk, url)) {
        if (server_is_omitted(api, &walk, url, &healthy)) {
            why_none = "all TURN servers are unhealthy or in maintenance";
            continue;
        }
        if (listed_add(&listed, url, server_uses_tls(walk.peer)))
            put_turn(json, url, server_uses_tls(walk.peer), &credentials);
    }
    *is_cut |= walk_is_cut(&walk);
    return listed.count > 0 ? NULL : why_none;
}

void ice_respond(struct api *api, struct http_exchange *exchange, const struct caller *caller,
                 const struct addr *client)
{
    struct json_writer json;
    struct stun_reach reach = {.omits_private = caller_is_public(caller) &&
                                                server_address_is_public(&caller->from)};

    if (!api_can_list(api, exchange))
        return;
    api_json_begin(api, &json);
    writer_put_array(&json, "ice_servers");
    put_own_stun(api, &json, &reach);
    bool is_cut = put_stun_peers(api, &json, &reach);
    const char *why_none = put_turn_peers(api, caller, &json, &is_cut);
    writer_array_close(&json);
    if (why_none == NULL)
        writer_put_number(&json, "expires_in", ICE_CREDENTIALS_S);
    else
        writer_put_string(&json, "no_turn_because", why_none);
    api_json_end(&json);
    const char *warning = stun_warn(api, client, &reach);
    api_answer_scratch(api, exchange,
                       (struct api_answer){.status = 200, .is_cut = is_cut, .headers = warning});
}

void api_v1_ice(struct api *api, const struct api_call *call)
{
    ice_respond(api, call->exchange, &call->caller, http_request_client(call->request));
}
