// SPDX-License-Identifier: Apache-2.0
/* caller.c - identifies the client of a request by its access token and address, and checks its
 * rights */
#include "node/registry/api/caller.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "gossip/lease/permit.h"
#include "node/cluster/view/own_archetypes.h"
#include "node/http/http_query.h"
#include "node/registry/access/token_expiry.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/api/token.h"
#include "node/registry/api/visitor.h"
#include "node/system/net.h"

#define PARAMETER "access_token="

static const char *const names[] = {
    [RIGHT_READ] = "read",   [RIGHT_REGISTER] = "register", [RIGHT_SEND] = "send",
    [RIGHT_ADMIN] = "admin", [RIGHT_SEND_SOME] = "send",    [RIGHT_ROOMS] = "rooms",
    [RIGHT_ICE] = "read",
};

/* --- Finding the token --- */

/* Removes every access token from the query, and returns the first. The token needs no decoding,
 * because it contains only characters that are valid in a URL. */
static struct span token_from_query(struct http_request *request, struct buffer *room)
{
    const size_t name_len = sizeof PARAMETER - 1;
    struct span rest = request->query, found = span_of(NULL, 0);

    if (memmem(rest.data, rest.len, PARAMETER, name_len) == NULL)
        return found;
    buffer_clear(room);
    while (rest.len > 0) {
        struct span one = take_until(&rest, '&');

        if (one.len < name_len || memcmp(one.data, PARAMETER, name_len) != 0) {
            buffer_add(room, "&", room->len > 0);
            buffer_add_span(room, one);
        } else if (found.data == NULL) {
            found = span_of(one.data + name_len, one.len - name_len);
        }
    }
    if (found.data != NULL)
        request->query = buffer_span(room);
    return found;
}

struct span caller_bearer(const struct http_request *request)
{
    static const char scheme[] = "Bearer ";
    struct span text = request->headers[HEADER_AUTHORIZATION];
    size_t prefix = sizeof scheme - 1;

    if (text.len <= prefix || strncasecmp((const char *)text.data, scheme, prefix) != 0)
        return span_of(NULL, 0);
    while (prefix < text.len && text.data[prefix] == ' ')
        prefix++;
    return span_of(text.data + prefix, text.len - prefix);
}

/* `Authorization` also carries lease tokens, which nodes and libraries make of 22 or more random
 * letters and digits. Any other text in it is meant as an access token. Those begin with "eyJ", and
 * end with a signature of 86 characters. */
static bool looks_like_lease_token(struct span text)
{
    if (text.len < TOKEN_TEXT_BYTES - 1 || text.len > 64 || memcmp(text.data, "eyJ", 3) == 0)
        return false;
    for (size_t i = 0; i < text.len; i++)
        if (!isalnum(text.data[i]) && text.data[i] != '-' && text.data[i] != '_')
            return false;
    return true;
}

static struct span token_shown(struct http_request *request, struct buffer *room)
{
    struct span token = request->query.len > 0 ? token_from_query(request, room) : span_of(NULL, 0);

    if (request->headers[HEADER_API_KEY].len > 0)
        token = request->headers[HEADER_API_KEY];
    if (token.len > 0)
        return token;
    token = caller_bearer(request);
    return looks_like_lease_token(token) ? span_of(NULL, 0) : token;
}

/* --- Verifying the token --- */

void callers_free(struct callers *callers)
{
    for (size_t i = 0; i < CALLERS_KEPT; i++) {
        mem_free(callers->kept[i].claims);
        callers->kept[i].claims = NULL;
    }
}

static struct caller caller_for(struct api *api, struct span token)
{
    struct access *access = api->options.access;
    struct callers *callers = &api->callers;
    uint64_t moment = access_version(access);
    struct claims claims;
    struct hash hash;

    if (moment != callers->moment)
        callers_free(callers);
    callers->moment = moment;
    hash_of("access-token", token.data, token.len, &hash);
    struct claims **kept = &callers->kept[hash.bytes[0] % CALLERS_KEPT].claims;
    struct hash *kept_hash = &callers->kept[hash.bytes[0] % CALLERS_KEPT].hash;
    if (*kept != NULL && hash_equal(kept_hash, &hash) && (*kept)->ends_s > api_now_s(api))
        return (struct caller){.claims = *kept};
    const char *fault = access_check(access, token, api_now_s(api), &claims);
    if (fault != NULL && strcmp(fault, ACCESS_EXPIRED) == 0)
        token_expiry_note_expired(access, &claims, token, api_now_s(api));
    if (fault != NULL)
        return (struct caller){.fault = fault};
    if (*kept == NULL)
        *kept = mem_alloc(sizeof **kept);
    **kept = claims;
    *kept_hash = hash;
    return (struct caller){.claims = *kept};
}

char *caller_who(const struct caller *caller, char out[CLAIMS_WHO_SIZE])
{
    static_assert(NET_TEXT_BYTES <= CLAIMS_WHO_SIZE, "an address fits");
    return caller->claims != NULL ? claims_who(caller->claims, out)
                                  : net_host_text(&caller->from, out);
}

const char *caller_token_id(const struct api *api, const struct caller *caller)
{
    return caller->claims != NULL && access_mode(api->options.access) != ACCESS_OPEN
               ? caller->claims->id
               : "";
}

/* --- Rate limits --- */

static unsigned pace_wait_s(struct api *api, uint64_t who, enum rate_kind kind)
{
    unsigned seconds = limiter_take(api->options.pace, who, kind, api->http.now_ms);

    if (seconds > 0)
        api_count(api, paced);
    return seconds;
}

/* Returns true if the rate limit allows this action. Otherwise answers with 429. */
static bool pace_allows(struct api *api, struct http_exchange *exchange, enum rate_kind kind,
                        unsigned retry_after_s)
{
    static const char *const texts[] = {
        [RATE_REQUESTS] =
            "rate limit exceeded: too many requests from this client; see --client-requests",
        [RATE_REGISTRATIONS] = ("rate limit exceeded: too many registrations from this client; see "
                                "--client-registrations"),
        [RATE_MESSAGES] =
            "rate limit exceeded: too many messages from this client; see --client-messages",
    };
    struct api_answer answer = {.status = 429, .retry_after_s = retry_after_s};

    if (retry_after_s == 0)
        return true;
    http_conn_pause(exchange->conn);
    api_error_about(api, exchange, answer, texts[kind], span_of("", 0));
    return false;
}

unsigned caller_wait_s(struct api *api, const struct caller *caller, enum rate_kind kind)
{
    unsigned seconds = pace_wait_s(api, caller->address, kind);

    return seconds > 0 ? seconds : pace_wait_s(api, caller->token, kind);
}

bool caller_rate_ok(struct api *api, struct http_exchange *exchange, const struct caller *caller,
                    enum rate_kind kind)
{
    return pace_allows(api, exchange, kind, caller_wait_s(api, caller, kind));
}

/* Identifies a request's client by its address and access token. Checks the address's rate limit
 * first, because verifying an invalid token is slow: it may be compared with every key. */
bool caller_identify(struct api *api, struct http_request *request, struct http_exchange *exchange,
                     struct buffer *room, struct caller *caller)
{
    uint64_t address = limiter_address(api->options.pace, &request->from);

    *caller = (struct caller){0};
    if (!pace_allows(api, exchange, RATE_REQUESTS, pace_wait_s(api, address, RATE_REQUESTS)))
        return false;
    struct span token = token_shown(request, room);
    if (token.len > 0)
        *caller = caller_for(api, token);
    caller->address = address;
    caller->from = request->from;
    caller->holder = http_client_number(&request->from);
    if (caller->claims == NULL)
        return true;
    token_expiry_note(caller->claims, TOKEN_OF_REQUEST, api_now_s(api));
    if (caller_is_public(caller))
        return visitor_admit(api, request, exchange, caller);
    caller->token = limiter_token(api->options.pace, span_of_text(caller->claims->id));
    caller->holder = claims_number(caller->claims);
    return pace_allows(api, exchange, RATE_REQUESTS,
                       pace_wait_s(api, caller->token, RATE_REQUESTS));
}

/* --- Rights --- */

static bool right_is_free(const struct api *api, enum right right)
{
    switch (access_mode(api->options.access)) {
    case ACCESS_OPEN: return right != RIGHT_ADMIN;
    case ACCESS_WRITE: return right == RIGHT_READ || right == RIGHT_ICE;
    case ACCESS_ALL: break;
    }
    return false;
}

/* Size of the headers that explain a refusal: WWW-Authenticate (RFC 6750, section 3), and
 * Access-Control-Expose-Headers, which allows web pages to read it. */
#define CHALLENGE_BYTES 160

static const char *caller_challenge(const struct caller *caller, enum right right,
                                    char out[CHALLENGE_BYTES])
{
    char error[64] = "";

    if (caller->claims != NULL && caller->omits_scope_challenge)
        return NULL;
    if (caller->claims != NULL)
        snprintf(error, sizeof error, ", error=\"insufficient_scope\", scope=\"%s\"", names[right]);
    else if (caller->fault != NULL)
        snprintf(error, sizeof error, ", error=\"invalid_token\"");
    snprintf(out, CHALLENGE_BYTES,
             "WWW-Authenticate: Bearer realm=\"aurora\"%s\r\n"
             "Access-Control-Expose-Headers: WWW-Authenticate\r\n",
             error);
    return out;
}

static void caller_refuse_with(struct api *api, struct http_exchange *exchange,
                               const struct caller *caller, enum right right, const char *text,
                               struct span peer_id)
{
    char room[CHALLENGE_BYTES];
    struct api_answer answer = {
        .status = caller->claims != NULL ? 403 : 401,
        .headers = caller_challenge(caller, right, room),
    };

    api_error_about(api, exchange, answer, text, peer_id);
}

void caller_refuse(struct api *api, struct http_exchange *exchange, const struct caller *caller,
                   enum right right)
{
    char text[256 + CLAIMS_SCOPE_MAX_BYTES];

    if (right == RIGHT_ADMIN && !access_has_keys(api->options.access))
        snprintf(text, sizeof text,
                 "access token: this node does not accept tokens because it has no --key-file; to "
                 "administer it, run `aurora --data DIR` on its machine");
    else if (caller->claims != NULL && right == RIGHT_SEND && claims_can_send_some(caller->claims))
        snprintf(text, sizeof text,
                 "access token: this request needs the `send` permission without a pattern; the "
                 "token has: %s",
                 caller->claims->scope);
    else if (caller->claims != NULL)
        snprintf(text, sizeof text,
                 "access token: this request needs the `%s` permission; the token has: %s",
                 names[right], caller->claims->scope);
    else if (caller->fault != NULL)
        snprintf(text, sizeof text, "access token: %s", caller->fault);
    else
        snprintf(text, sizeof text,
                 "access token: missing; send a token with the `%s` permission in \"Authorization: "
                 "Bearer <token>\" or X-Api-Key",
                 names[right]);
    caller_refuse_with(api, exchange, caller, right, text, span_of("", 0));
}

static bool token_grants(const struct claims *claims, enum right right)
{
    if (right == RIGHT_SEND_SOME)
        return claims_can_send_some(claims);
    return claims_can(claims, names[right]) ||
           (right == RIGHT_ICE &&
            (claims_can(claims, "rooms") || claims_can(claims, "signalling") ||
             (claims->is_public && claims_can_send_some(claims))));
}

bool caller_may(struct api *api, struct http_exchange *exchange, const struct caller *caller,
                enum right right)
{
    if (right_is_free(api, right) ||
        (caller->claims != NULL && token_grants(caller->claims, right)))
        return true;
    caller_refuse(api, exchange, caller, right);
    return false;
}

bool caller_can_read(const struct api *api, const struct caller *caller)
{
    return right_is_free(api, RIGHT_READ) ||
           (caller->claims != NULL && claims_can(caller->claims, names[RIGHT_READ]));
}

bool caller_may_reach_agents(struct api *api, struct http_exchange *exchange,
                             const struct caller *caller)
{
    if (caller->is_stranger)
        api_error(api, exchange, 403, STRANGER_REFUSAL);
    return !caller->is_stranger;
}

bool caller_may_connect(struct api *api, struct http_exchange *exchange,
                        const struct caller *caller)
{
    if (right_is_free(api, RIGHT_READ) || caller->claims != NULL)
        return true;
    caller_refuse(api, exchange, caller, RIGHT_READ);
    return false;
}

static bool caller_may_have(struct api *api, struct http_exchange *exchange,
                            const struct caller *caller, const struct peer_description *peer)
{
    char text[256 + CLAIMS_SCOPE_MAX_BYTES + PEER_ARCHETYPE_MAX_BYTES];
    struct span wrong;

    if (permit_scope_covers(caller->claims->scope, peer, &wrong))
        return true;
    snprintf(text, sizeof text,
             "access token: no permission to register, renew or remove this peer %s%.*s%s; the "
             "token has: %s",
             wrong.len > 0 ? "of archetype \"" : "without an archetype", (int)wrong.len,
             (const char *)wrong.data, wrong.len > 0 ? "\"" : "", caller->claims->scope);
    caller_refuse_with(api, exchange, caller, RIGHT_REGISTER, text, peer->peer_id);
    return false;
}

struct permit caller_permit(const struct api *api, const struct caller *caller,
                            enum write_action action)
{
    const char *scope = caller->claims != NULL ? caller->claims->scope : "";
    bool is_admin = permit_scope_has(scope, "admin");
    bool covers_all = is_admin || right_is_free(api, RIGHT_REGISTER);

    return (struct permit){.scope = span_of(scope, covers_all ? 0 : strlen(scope) + 1),
                           .action = action,
                           .is_admin = is_admin,
                           .visitor = caller_is_public(caller) ? caller->holder : 0,
                           .visitor_leases_max = api->options.visitor_limit};
}

bool caller_may_register(struct api *api, struct http_exchange *exchange,
                         const struct caller *caller, struct gossip_registration *registration)
{
    registration->client = caller->holder;
    registration->permit = caller_permit(api, caller, WRITE_AS_OWNER);
    return caller_rate_ok(api, exchange, caller, RATE_REGISTRATIONS) &&
           visitor_check_registration(api, exchange, caller, registration) &&
           (right_is_free(api, RIGHT_REGISTER) ||
            (caller_may(api, exchange, caller, RIGHT_REGISTER) &&
             caller_may_have(api, exchange, caller, &registration->peer)));
}

/* --- Acting as a peer --- */

static bool token_fits_lease(const struct api *api, struct span peer_id, struct span token)
{
    const struct view_peer *peer = view_peer_find(&api->view, peer_id);
    uint8_t hash[LEASE_TOKEN_HASH_BYTES];
    struct record record;

    if (peer == NULL || !statement_read_record(blob_span(peer->record), &record) ||
        !record.has_token)
        return true;
    token_hash(token, hash);
    return record_accepts_token(&record, hash);
}

static bool caller_may_use_name(struct api *api, struct http_exchange *exchange,
                                const struct caller *caller, struct span peer_id)
{
    const struct view_peer *peer = view_peer_find(&api->view, peer_id);
    char text[256 + CLAIMS_SCOPE_MAX_BYTES];
    struct record record;

    if (right_is_free(api, RIGHT_REGISTER))
        return true;
    if (!caller_may(api, exchange, caller, RIGHT_REGISTER))
        return false;
    if (permit_can_register(caller->claims->scope, span_of(NULL, 0), peer_id))
        return peer == NULL || !statement_read_record(blob_span(peer->record), &record) ||
               caller_may_have(api, exchange, caller, &record.peer);
    snprintf(text, sizeof text,
             "from: sending as this peer needs permission to register it; the access token has: %s",
             caller->claims->scope);
    caller_refuse_with(api, exchange, caller, RIGHT_REGISTER, text, peer_id);
    return false;
}

#define TAKEN "this peer belongs to another client; send its lease token, or choose another name"

/* `is_reader` is false if the name comes from the field `from`. */
static bool caller_may_act_as(struct api *api, struct http_exchange *exchange,
                              const struct caller *caller, struct span peer_id,
                              struct span lease_token, bool is_reader)
{
    if (!caller_may_use_name(api, exchange, caller, peer_id))
        return false;
    if (token_fits_lease(api, peer_id, lease_token))
        return true;
    if (is_reader && !caller->omits_scope_challenge && lease_token.len == 0)
        api_error_about(api, exchange, (struct api_answer){.status = 401, .headers = WANTS_TOKEN},
                        "token: this peer is protected; send its lease token as \"Authorization: "
                        "Bearer <token>\"",
                        peer_id);
    else
        api_error_about(api, exchange, (struct api_answer){.status = 403},
                        is_reader && caller->omits_scope_challenge ? TAKEN : "from: " TAKEN,
                        peer_id);
    return false;
}

bool caller_may_read_as(struct api *api, struct http_exchange *exchange,
                        const struct caller *caller, struct span peer_id, struct span lease_token)
{
    return caller_may_act_as(api, exchange, caller, peer_id, lease_token, true);
}

void caller_keep_credentials(const struct caller *caller, const struct http_request *request,
                             struct reader_credentials *kept)
{
    struct span token = caller_bearer(request);

    if (caller->claims != NULL)
        kept->claims = *caller->claims;
    kept->lease_token_len = token.len <= sizeof kept->lease_token ? token.len : 0;
    if (kept->lease_token_len > 0)
        memcpy(kept->lease_token, token.data, token.len);
}

bool caller_still_reads_as(const struct api *api, const struct reader_credentials *kept,
                           struct span peer_id)
{
    const struct view_peer *peer = view_peer_find(&api->view, peer_id);
    struct record record;
    struct span wrong;

    if (!token_fits_lease(api, peer_id, span_of(kept->lease_token, kept->lease_token_len)))
        return false;
    return right_is_free(api, RIGHT_REGISTER) || peer == NULL ||
           !statement_read_record(blob_span(peer->record), &record) ||
           permit_scope_covers(kept->claims.scope, &record.peer, &wrong);
}

bool caller_may_be(struct api *api, struct http_exchange *exchange, const struct caller *caller,
                   struct span peer_id, struct span lease_token)
{
    if (caller_token_id(api, caller)[0] != '\0' && !caller_is_public(caller) &&
        claims_name_peer(caller->claims, peer_id))
        return caller_may_use_name(api, exchange, caller, peer_id);
    return caller_may_act_as(api, exchange, caller, peer_id, lease_token, false);
}

/* --- Recipients --- */

bool caller_sends_anywhere(const struct api *api, const struct caller *caller)
{
    return right_is_free(api, RIGHT_SEND) ||
           (caller->claims != NULL && claims_can(caller->claims, "send"));
}

static bool caller_refuse_recipient(struct api *api, struct http_exchange *exchange,
                                    const struct caller *caller, const char *whom,
                                    struct span peer_id)
{
    char text[256 + CLAIMS_SCOPE_MAX_BYTES];

    snprintf(text, sizeof text, "access token: no permission to send to %s; the token has: %s",
             whom, caller->claims->scope);
    caller_refuse_with(api, exchange, caller, RIGHT_SEND, text, peer_id);
    return false;
}

bool caller_may_send_to(struct api *api, struct http_exchange *exchange,
                        const struct caller *caller, struct span peer_id)
{
    struct record record;

    if (caller_sends_anywhere(api, caller))
        return true;
    if (!caller_may(api, exchange, caller, RIGHT_SEND_SOME))
        return false;
    const struct view_peer *peer = view_peer_find(&api->view, peer_id);
    bool is_listed = peer != NULL && statement_read_record(blob_span(peer->record), &record);
    if (is_listed ? caller_can_send_to_record(api, caller, peer->record)
                  : claims_can_send_to_absent(caller->claims, peer_id))
        return true;
    /* The same text in both cases, so that it does not reveal whether the peer is registered. */
    return caller_refuse_recipient(api, exchange, caller,
                                   "this peer; an offline or unknown peer requires a permission "
                                   "for its ID, such as send:*/ID",
                                   peer_id);
}

bool caller_can_send_to_archetype(const struct api *api, const struct caller *caller,
                                  struct span archetype)
{
    return caller_sends_anywhere(api, caller) ||
           (caller->claims != NULL &&
            claims_can_send(caller->claims, &archetype, 1, span_of(NULL, 0)));
}

bool caller_can_send_to_all(const struct api *api, const struct caller *caller)
{
    return caller_sends_anywhere(api, caller) ||
           (caller->claims != NULL && claims_can_send(caller->claims, NULL, 0, span_of(NULL, 0)));
}

bool caller_can_send_to_record(const struct api *api, const struct caller *caller,
                               const struct blob *blob)
{
    struct record record;

    statement_record_of(blob, &record);
    return caller_sends_anywhere(api, caller) ||
           (caller->claims != NULL &&
            claims_can_send(caller->claims, record.peer.archetypes, own_archetypes_count(&record),
                            record.peer.peer_id));
}

bool caller_may_ask(struct api *api, struct http_exchange *exchange, const struct caller *caller,
                    struct span query)
{
    if (caller_sends_anywhere(api, caller))
        return true;
    if (query.len > 0 && query.data[0] == '=')
        return caller_may_send_to(api, exchange, caller, span_of(query.data + 1, query.len - 1));
    if (!caller_may(api, exchange, caller, RIGHT_SEND_SOME))
        return false;
    /* Not api->query, because the caller's spans may still point into that. */
    struct query *parsed = mem_alloc(sizeof *parsed);
    bool may = query_read(parsed, query, QUERY_ASK) &&
               claims_can_send(caller->claims, parsed->peers.archetypes,
                               parsed->peers.archetype_count, span_of(NULL, 0));
    mem_free(parsed);
    return may || caller_refuse_recipient(api, exchange, caller,
                                          "the selected peers; send:ARCHETYPE is required for one "
                                          "of the requested archetypes (model names do not count)",
                                          span_of("", 0));
}
