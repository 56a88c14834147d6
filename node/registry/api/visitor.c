// SPDX-License-Identifier: Apache-2.0
/* visitor.c - the restrictions of a public token */
#include "node/registry/api/visitor.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/ascii.h"
#include "base/json_scan.h"
#include "crypto/key.h"
#include "gossip/health/placement.h"
#include "node/http/websocket.h"
#include "node/registry/api/api_answer.h"
#include "node/system/net.h"
#include "node/system/reserved_id.h"

#define ERROR_TEXT_BYTES 320

/* --- Addresses --- */

/* A request with forwarding headers that the node does not trust may come from the operator's
 * proxy, which would make all visitors one client. It may also come from the proxy of a visitor's
 * employer, but that has a public address, and is then the client. */
static bool address_is_hidden(const struct api *api, const struct http_request *request)
{
    return http_request_client(request) == NULL &&
           (!api->options.knows_proxies || net_is_loopback(&request->from) ||
            placement_is_private(&request->from));
}

static uint64_t rate_per_s(const struct api *api)
{
    uint32_t limit = api->options.visitor_limit;

    return limit > VISITOR_RATE_PER_S ? limit : VISITOR_RATE_PER_S;
}

static uint64_t rate_account(const struct api *api, const struct caller *caller)
{
    return limiter_token(api->options.pace, span_of(&caller->holder, sizeof caller->holder));
}

static uint64_t rate_units(size_t bytes)
{
    return 1 + bytes / VISITOR_MESSAGE_UNIT_BYTES;
}

/* Returns true if `wait_s` is 0. Otherwise responds with 429. */
static bool rate_allows(struct api *api, struct http_exchange *exchange, unsigned wait_s,
                        const char *error)
{
    if (wait_s == 0)
        return true;
    api_count(api, paced);
    /* Pausing a proxy's shared connection would delay other visitors. */
    if (exchange->is_asked_by_stream)
        http_conn_pause(exchange->conn);
    api_error_about(api, exchange, (struct api_answer){.status = 429, .retry_after_s = wait_s},
                    error, span_of("", 0));
    return false;
}

bool visitor_check_rate(struct api *api, struct http_exchange *exchange,
                        const struct caller *caller, enum rate_kind kind, size_t bytes)
{
    if (!caller_is_public(caller))
        return true;
    unsigned wait_s = limiter_take_at_rate(api->options.pace, rate_account(api, caller), kind,
                                           rate_per_s(api), rate_units(bytes), api->http.now_ms);
    return rate_allows(api, exchange, wait_s,
                       "rate limit exceeded: too many requests or messages from this "
                       "address; " VISITOR_LIMIT_ADVICE);
}

bool visitor_check_room_rate(struct api *api, struct http_exchange *exchange,
                             const struct caller *caller, size_t bytes, uint32_t recipient_count)
{
    struct rate_charge charge = {
        .per_second = rate_per_s(api) * VISITOR_ROOM_COPIES,
        .count = rate_units(bytes) * (recipient_count > 0 ? recipient_count : 1),
        .counted_count = caller_is_public(caller) ? rate_units(bytes) * VISITOR_ROOM_COPIES : 0,
    };
    unsigned wait_s = limiter_take_on_credit(api->options.pace, rate_account(api, caller),
                                             RATE_MESSAGES, charge, api->http.now_ms);

    return rate_allows(api, exchange, wait_s,
                       "rate limit exceeded: too many messages to rooms, which count once for each "
                       "recipient; " VISITOR_LIMIT_ADVICE);
}

bool visitor_try_charge(struct api *api, const struct caller *caller, size_t bytes)
{
    struct rate_charge charge = {.per_second = rate_per_s(api), .count = rate_units(bytes)};

    if (limiter_take_on_credit(api->options.pace, rate_account(api, caller), RATE_MESSAGES, charge,
                               api->http.now_ms) == 0)
        return true;
    api_count(api, paced);
    return false;
}

void visitor_add_debt(struct api *api, const struct caller *caller, size_t bytes, uint64_t count,
                      uint64_t divisor)
{
    limiter_add_debt(api->options.pace, rate_account(api, caller), RATE_MESSAGES,
                     rate_per_s(api) * divisor, rate_units(bytes) * count, api->http.now_ms);
}

bool visitor_admit(struct api *api, const struct http_request *request,
                   struct http_exchange *exchange, const struct caller *caller)
{
    const char *refusal = NULL;

    if (!caller_is_public(caller))
        return true;
    if (!access_suits(api->options.access, caller->claims))
        refusal = "access token: " ACCESS_PUBLIC_REFUSAL;
    else if (address_is_hidden(api, request))
        refusal = "access token: a public token needs the visitor's address, but this request came "
                  "through a proxy that did not report it reliably; list the proxy in "
                  "--trust-proxy, and make it send only one forwarding header";
    if (refusal != NULL)
        api_error(api, exchange, 403, refusal);
    return refusal == NULL && visitor_check_rate(api, exchange, caller, RATE_REQUESTS, 0);
}

bool visitor_check_limit(struct api *api, struct http_exchange *exchange,
                         const struct caller *caller, size_t count, const char *things)
{
    char text[ERROR_TEXT_BYTES];

    if (!caller_is_public(caller) || count < api->options.visitor_limit)
        return true;
    (void)snprintf(text, sizeof text,
                   "quota: this address has reached its limit of %" PRIu32 " %s on this node; %s",
                   api->options.visitor_limit, things, VISITOR_LIMIT_ADVICE);
    api_error_about(api, exchange, (struct api_answer){.status = 429, .retry_after_s = 30}, text,
                    span_of("", 0));
    return false;
}

/* When a proxy's host dies, its WebSockets stay open until their pings time out, while their pages
 * already reconnect. So unresponsive WebSockets do not count, and a refusal starts a search for
 * them. A visitor may ignore pings on purpose, so at most --visitor-limit of them are exempt. */
static bool visitor_check_streams(struct api *api, struct http_exchange *exchange,
                                  const struct caller *caller)
{
    struct http_client *client = http_exchange_client(exchange);
    size_t limit = api->options.visitor_limit;
    size_t exempt_count = client->unresponsive_count < limit ? client->unresponsive_count : limit;

    if (visitor_check_limit(api, exchange, caller, client->stream_count - exempt_count, "streams"))
        return true;
    websocket_probe_all(client, api->http.now_ms);
    return false;
}

bool visitor_admit_stream(struct api *api, struct http_exchange *exchange,
                          const struct caller *caller)
{
    if (!caller_is_public(caller))
        return true;
    exchange->is_last = true; /* a proxy must not reuse a connection that counts for one visitor */
    if (http_exchange_assign_client(exchange, &caller->from))
        return visitor_check_streams(api, exchange, caller);
    api_error(api, exchange, 400,
              "a public token cannot open a stream behind a pipelined request; use a new "
              "connection");
    return false;
}

/* --- Registrations --- */

bool visitor_check_unused(struct api *api, struct http_exchange *exchange,
                          const struct caller *caller, bool is_used, const char *field,
                          const char *action)
{
    char text[ERROR_TEXT_BYTES];

    if (!is_used || !caller_is_public(caller))
        return true;
    (void)snprintf(text, sizeof text, "%s: a public token cannot %s", field, action);
    api_error(api, exchange, 403, text);
    return false;
}

bool visitor_check_peer_id(struct api *api, struct http_exchange *exchange,
                           const struct caller *caller, struct span peer_id)
{
    return visitor_check_unused(api, exchange, caller, reserved_id_matches(peer_id), "peer_id",
                                "use an ID that is reserved for signalling clients");
}

bool visitor_is_hidden_from(const struct api *api, const struct caller *caller, struct span peer_id)
{
    const struct view_peer *peer =
        caller_is_public(caller) ? view_peer_find(&api->view, peer_id) : NULL;

    return peer != NULL && peer->is_hidden;
}

static bool respond_unknown(struct api *api, struct http_exchange *exchange, struct span peer_id)
{
    if (api_can_answer(api, exchange, CLAIM_WRITE))
        api_error_about(api, exchange, (struct api_answer){.status = 404, .is_about_peers = true},
                        "unknown peer", peer_id);
    return false;
}

bool visitor_check_peer(struct api *api, struct http_exchange *exchange,
                        const struct caller *caller, struct span peer_id)
{
    return visitor_check_peer_id(api, exchange, caller, peer_id) &&
           (!visitor_is_hidden_from(api, caller, peer_id) ||
            respond_unknown(api, exchange, peer_id));
}

/* Returns true if the caller is a visitor, and the peer is listed and not a visitor's. */
static bool operators_record_read(const struct api *api, const struct caller *caller,
                                  struct span peer_id, struct record *record)
{
    const struct view_peer *peer =
        caller_is_public(caller) ? view_peer_find_operators(&api->view, peer_id) : NULL;

    if (peer != NULL)
        statement_record_of(peer->record, record);
    return peer != NULL;
}

/* A visitor must not keep an operator's protected peer in DNS. Its own peer looks the same if
 * release 1.11.0 has registered it, and 404 makes the client register that again. */
bool visitor_check_heartbeat(struct api *api, struct http_exchange *exchange,
                             const struct caller *caller, struct span peer_id)
{
    struct record record;

    return visitor_check_peer(api, exchange, caller, peer_id) &&
           (!operators_record_read(api, caller, peer_id, &record) || !record.has_token ||
            respond_unknown(api, exchange, peer_id));
}

bool visitor_may_revive(const struct caller *caller, struct span peer_id)
{
    struct key_public key;

    return !caller_is_public(caller) || !statement_peer_key(peer_id, &key);
}

/* Returns true if no lease token gives a visitor the right to use this ID. */
static bool is_operators_id(const struct api *api, const struct caller *caller, struct span peer_id)
{
    struct record record;

    return operators_record_read(api, caller, peer_id, &record) &&
           (!record.has_token || record_is_service(&record) ||
            visitor_is_hidden_from(api, caller, peer_id));
}

bool visitor_repeats_registration(const struct api *api, const struct caller *caller,
                                  const struct gossip_registration *registration)
{
    struct peer_description peer = registration->peer;
    struct record record;

    if (!operators_record_read(api, caller, peer.peer_id, &record) || record.has_token ||
        registration->seen.len > 0 || visitor_is_hidden_from(api, caller, peer.peer_id))
        return false;
    statement_peer_unique(&peer);
    return peer_description_is_same(&record.peer, &peer);
}

bool visitor_check_sender(struct api *api, struct http_exchange *exchange,
                          const struct caller *caller, struct span peer_id)
{
    return visitor_check_unused(api, exchange, caller, is_operators_id(api, caller, peer_id),
                                "from", "use this ID, which is taken");
}

/* Nodes of release 1.11.0 list visitors in Consul's catalogue, which turns labels and archetypes
 * into tags. Traefik routes by these ones. */
static bool tag_is_for_traefik(struct span tag)
{
    struct span prefix = span_of_text("traefik.");

    return tag.len >= prefix.len && ascii_equal_nocase(span_of(tag.data, prefix.len), prefix);
}

static bool has_traefik_label(const struct peer_description *peer)
{
    struct span labels = json_scan_member(peer->metadata, "labels"), key;
    uint8_t room[PEER_METADATA_SMALL_BYTES]; /* larger metadata is refused anyway */
    struct json_members members;
    struct json_member member;

    if (labels.len == 0 || labels.len > sizeof room || !json_scan_members_begin(&members, labels))
        return false;
    while (json_scan_members_next(&members, &member))
        if (json_scan_text(member.key, room, &key) && tag_is_for_traefik(key))
            return true;
    return false;
}

static bool has_traefik_archetype(const struct peer_description *peer)
{
    for (size_t i = 0; i < peer->archetype_count; i++)
        if (tag_is_for_traefik(peer->archetypes[i]))
            return true;
    return false;
}

/* `aurora public` reports its check as the health of the static service site-HOST. At nodes of
 * release 1.11.0, a visitor's peer of the same archetype would hide that it is down. */
static bool poses_as_site(const struct api *api, const struct peer_description *peer)
{
    const char *url = api->options.http_url, *slash = url != NULL ? strrchr(url, '/') : NULL;
    char id[PEER_ID_MAX_BYTES + 1];

    for (size_t i = 0; slash != NULL && i < peer->archetype_count; i++)
        if (span_equal(peer->archetypes[i], span_of_text("site"))) {
            (void)snprintf(id, sizeof id, "site-%s", slash + 1);
            return view_is_static_service(&api->view, span_of_text(id));
        }
    return false;
}

bool visitor_check_registration(struct api *api, struct http_exchange *exchange,
                                const struct caller *caller,
                                const struct gossip_registration *registration)
{
    const struct peer_description *peer = &registration->peer;
    char long_ttl[64];
    struct health health;

    if (!caller_is_public(caller))
        return true;
    (void)health_of_seen(registration->seen, 0, &health);
    (void)snprintf(long_ttl, sizeof long_ttl, "exceed the node's --ttl of %" PRIu32 " seconds",
                   api->options.ttl_s);
    static_assert(PEER_METADATA_SMALL_BYTES == 512, "as the error says");
    const struct {
        bool is_used;
        const char *field, *action;
    } rules[] = {
        {health.at.family != ADDR_NONE, "check", "register a health check or a permanent peer"},
        {registration->seen.len > 0, "health_report", "report health or maintenance"},
        {peer->weight > 1, "weight", "set a weight"},
        {peer->ttl_s > api->options.ttl_s, "ttl_seconds", long_ttl},
        {peer->metadata.len > PEER_METADATA_SMALL_BYTES, "metadata",
         "register more than 512 bytes of metadata"},
        {has_traefik_label(peer), "metadata.labels", "register traefik.* labels"},
        {has_traefik_archetype(peer), "archetypes", "register traefik.* archetypes"},
        {poses_as_site(api, peer), "archetypes", "register site, which `aurora public` uses"},
        {is_operators_id(api, caller, peer->peer_id), "peer_id", "use this ID, which is taken"},
    };
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        if (!visitor_check_unused(api, exchange, caller, rules[i].is_used, rules[i].field,
                                  rules[i].action))
            return false;
    return visitor_check_peer_id(api, exchange, caller, peer->peer_id);
}

/* --- Derived lease tokens --- */

/* Records and commands contain only a token's hash, so the token itself is never needed. No client
 * can send a token that has this hash. Returns false if there is no cluster key at this index. */
static bool derive_hash(struct api *api, size_t key, const struct caller *caller,
                        struct span peer_id, uint8_t hash[LEASE_TOKEN_HASH_BYTES])
{
    struct addr client = net_client_of(&caller->from);
    uint8_t secret[HIDDEN_KEY_BYTES] = {0};
    struct hash_state state;
    struct hash whole;

    bool has_key = access_hidden_key(api->options.access, key, secret);
    hash_begin(&state, "visitor-lease");
    hash_update(&state, secret, sizeof secret);
    hash_update(&state, &(uint8_t){client.family == ADDR_IPV6}, 1);
    hash_update(&state, client.ip, sizeof client.ip);
    hash_update(&state, peer_id.data, peer_id.len);
    hash_end(&state, &whole);
    key_wipe(secret, sizeof secret);
    memcpy(hash, whole.bytes, LEASE_TOKEN_HASH_BYTES);
    for (size_t i = 0; i < DERIVED_TOKEN_MARK_BYTES; i++)
        hash[i] = (uint8_t)DERIVED_TOKEN_MARK[i];
    return has_key;
}

void visitor_token_hash(struct api *api, const struct caller *caller, struct span peer_id,
                        uint8_t hash[LEASE_TOKEN_HASH_BYTES])
{
    (void)derive_hash(api, 0, caller, peer_id, hash);
}

/* Sets the hash that the visitor presents for a peer, and *has_hash. A listed peer with a derived
 * token is like an unprotected one for its own address, which may send any token or none. During a
 * key rotation, its token may come from any key. A peer that this node does not list yet most
 * likely has the token of the first key. */
static void present_hash(struct api *api, const struct caller *caller, struct span peer_id,
                         bool *has_hash, uint8_t hash[LEASE_TOKEN_HASH_BYTES])
{
    const struct view_peer *peer = view_peer_find(&api->view, peer_id);
    uint8_t derived[LEASE_TOKEN_HASH_BYTES];
    struct record record;

    if (!*has_hash)
        visitor_token_hash(api, caller, peer_id, hash);
    *has_hash = true;
    if (peer == NULL)
        return;
    statement_record_of(peer->record, &record);
    for (size_t key = 0; derive_hash(api, key, caller, peer_id, derived); key++)
        if (record_has_address_of(&record, derived))
            memcpy(hash, record.token_hash, sizeof derived);
    if (record_has_own_token_of(&record, hash)) /* release 1.11.0 compares whole hashes */
        memcpy(hash, record.token_hash, sizeof derived);
}

/* Lets the client's own token, whose hash is `own`, prove ownership besides its address. */
static void add_own_token(uint8_t derived[LEASE_TOKEN_HASH_BYTES], const uint8_t *own)
{
    memcpy(derived + DERIVED_TOKEN_OWN_AT, own + DERIVED_TOKEN_OWN_AT, DERIVED_TOKEN_OWN_BYTES);
}

void visitor_protect(struct api *api, const struct caller *caller,
                     struct gossip_registration *registration)
{
    struct span peer_id = registration->peer.peer_id;

    if (!caller_is_public(caller))
        return;
    if (!registration->has_token) {
        visitor_token_hash(api, caller, peer_id, registration->token_hash);
        if (registration->has_shown)
            add_own_token(registration->token_hash, registration->shown_hash);
    }
    registration->has_token = true;
    present_hash(api, caller, peer_id, &registration->has_shown, registration->shown_hash);
}

void visitor_claim(struct api *api, const struct caller *caller, const uint8_t *own_hash,
                   struct command *heartbeat)
{
    uint8_t derived[LEASE_TOKEN_HASH_BYTES];
    bool has_hash = false;

    if (!caller_is_public(caller))
        return;
    present_hash(api, caller, heartbeat->peer_id, &has_hash, heartbeat->claim);
    /* That may have copied the listed peer's own token, which the address alone must not gain. */
    visitor_token_hash(api, caller, heartbeat->peer_id, derived);
    add_own_token(heartbeat->claim, own_hash != NULL ? own_hash : derived);
    heartbeat->has_claim = true;
}

bool visitor_owns_by_address(const struct api *api, struct span peer_id, uint32_t *ttl_s)
{
    const struct view_peer *peer = view_peer_find(&api->view, peer_id);
    struct record record;

    if (peer == NULL)
        return false;
    statement_record_of(peer->record, &record);
    *ttl_s = record.peer.ttl_s;
    return record_has_derived_token(&record) && !record.peer.is_signed;
}

void visitor_authorize(struct api *api, const struct caller *caller, struct command *command)
{
    if (caller_is_public(caller))
        present_hash(api, caller, command->peer_id, &command->has_token, command->token_hash);
}
