// SPDX-License-Identifier: Apache-2.0
/* api_v1_access.c - routes for administrators: access tokens, keys, and forgetting dead nodes */
#include <string.h>

#include "base/json_input.h"
#include "node/daemon/app/routes.h"
#include "node/observability/timeline.h"
#include "node/registry/access/grant.h"
#include "node/registry/access/order_peer.h"
#include "node/registry/access/token_files.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/api/unsaved.h"
#include "node/registry/peers/lease.h"
#include "node/system/clock.h"
#include "node/system/log.h"

/* --- Listing --- */

/* Writes one access token. `claims` is NULL if only the token's ID is known. */
static void access_token_put(struct json_writer *json, const char *id, const struct claims *claims,
                             bool is_revoked, bool is_lasting, uint64_t now_s)
{
    char time[TIME_TEXT_ISO_BYTES];
    uint64_t ends_s = 0;

    (void)claims_id_read(span_of_text(id), &ends_s);
    writer_object_open(json);
    writer_put_string(json, "id", id);
    writer_put_string(json, "name", claims != NULL ? claims->name : NULL);
    writer_put_string(json, "rights", claims != NULL ? claims->scope : NULL);
    writer_put_string(json, "made",
                      claims != NULL ? time_text_iso(claims->made_s * 1000000, time) : NULL);
    writer_put_string(json, "ends", time_text_iso(ends_s * 1000000, time));
    writer_put_bool(json, "revoked", is_revoked);
    writer_put_bool(json, "expired", ends_s <= now_s);
    writer_put_bool(json, "outlives_key", is_lasting);
    writer_object_close(json);
}

/* Writes the known tokens and the revoked IDs as one sorted list. Both inputs are sorted. A revoked
 * ID without a known token belongs to a short-lived token, or to one issued by an older release. */
static void access_tokens_put(struct access *access, uint64_t now_s, struct json_writer *json)
{
    struct access_listed token;
    struct claims claims;
    char id[CLAIMS_ID_SIZE];
    size_t at = 0, revoked_at = 0;
    uint64_t ends_s;

    for (;;) {
        bool is_listed = access_listed(access, at, &token);
        bool is_revoked = access_revoked(access, revoked_at, &id, 1) > 0;
        int order = is_listed && is_revoked ? strcmp(token.listed.id, id) : is_revoked - is_listed;

        if (!is_listed && !is_revoked)
            return;
        at += order <= 0;
        revoked_at += order >= 0;
        if (order > 0 && claims_id_read(span_of_text(id), &ends_s) && ends_s > now_s)
            access_token_put(json, id, NULL, true, false, now_s);
        else if (order <= 0 && !listed_is_over(&token.listed, now_s) &&
                 listed_read(token.listed.text, &claims))
            access_token_put(json, token.listed.id, &claims, token.is_revoked, token.is_lasting,
                             now_s);
    }
}

/* Lists the tokens, sorted by expiry time. */
void api_v1_tokens(struct api *api, const struct api_call *call)
{
    struct json_writer json;

    api_json_begin(api, &json);
    writer_put_array(&json, "tokens");
    access_tokens_put(api->options.access, api_now_s(api), &json);
    writer_array_close(&json);
    api_json_end(&json);
    api_answer_scratch(api, call->exchange, (struct api_answer){.status = 200});
}

static void fingerprints_write(struct json_writer *json, const char *field,
                               const struct known_key *keys, size_t count)
{
    char time[TIME_TEXT_ISO_BYTES];

    writer_put_array(json, field);
    for (size_t i = 0; i < count; i++) {
        writer_object_open(json);
        writer_put_string(json, "fingerprint", keys[i].name);
        writer_put_string(json, "since", time_text_iso(keys[i].since_s * 1000000, time));
        writer_object_close(json);
    }
    writer_array_close(json);
}

/* Lists the fingerprints of this node's keys, never the keys themselves. */
void api_v1_keys_write(struct api *api)
{
    const struct known_keys known = access_known_keys(api->options.access);
    struct json_writer json;

    api_json_begin(api, &json);
    writer_put_string(&json, "node", api->options.name);
    writer_put_bool(&json, "has_keys", known.count > 0);
    fingerprints_write(&json, "keys", known.keys, known.count); /* the first encrypts packets */
    fingerprints_write(&json, "history", known.history, known.history_count);
    api_json_end(&json);
}

void api_v1_keys(struct api *api, const struct api_call *call)
{
    api_v1_keys_write(api);
    api_answer_scratch(api, call->exchange, (struct api_answer){.status = 200});
}

/* --- Making tokens --- */

/* After a node has regained contact, it needs a moment to notice that it is behind. If it never
 * converges, it is as complete as the others after the longer time. */
#define SETTLE_MS   2000
#define CATCH_UP_MS 10000
/* The core reports its status at least every 1.25 s, so a longer gap is a stall. The core's own
 * notice would come too late: an HTTP thread can wake up first, and read the queued requests. */
#define STATUS_GAP_MS (1250 + STALL_MS)

static void stall_detect(struct api *api, uint64_t now_ms, bool is_status)
{
    bool has_stalled = api->running_ms != 0 && now_ms > api->running_ms + STATUS_GAP_MS;

    if (has_stalled) {
        api->stalled_ms = now_ms;
        timeline_keep_pause(api, api->running_ms, now_ms);
    }
    if (has_stalled && now_ms > api->running_ms + API_FROZEN_MS)
        api->thawing_until_ms = now_ms + SETTLE_MS;
    if ((has_stalled || is_status) && now_ms > api->running_ms)
        api->running_ms = now_ms;
}

bool api_v1_may_lack_revocations(struct api *api, const struct api_call *call)
{
    uint64_t now_ms = clock_mono_ms();

    stall_detect(api, now_ms, false);
    if (call->catch_up_ms > api->caught_up_ms)
        api->caught_up_ms = call->catch_up_ms;
    return api->has_had_members && api->caught_up_ms < api->stalled_ms &&
           now_ms - api->stalled_ms < CATCH_UP_MS;
}

bool api_v1_needs_witness(const struct api *api, const struct api_call *call)
{
    return api->has_had_members && !access_is_local(api->options.access, call->caller.claims);
}

void api_v1_grant_on_event(struct api *api, const struct gossip_event *event)
{
    const struct gossip_status *status = &api->view.status;

    if (event->kind == GOSSIP_EVENT_ALONE)
        api->contact = CONTACT_NEVER;
    api->has_had_members |= event->kind == GOSSIP_EVENT_ALONE ||
                            (event->kind == GOSSIP_EVENT_MEMBER && !event->member.is_self);
    if (event->kind != GOSSIP_EVENT_STATUS)
        return;
    stall_detect(api, clock_mono_ms(), true);
    if (status->cut_off && api->contact != CONTACT_NEVER)
        api->contact = CONTACT_LOST;
    if (!status->cut_off && (api->contact == CONTACT_LOST ||
                             (api->contact == CONTACT_NEVER && status->members_alive > 1))) {
        api->contact = CONTACT_REGAINED;
        api->contact_regained_ms = clock_mono_ms();
    }
}

/* A token that a revoked one has created stays valid after the revocation arrives. So issuing one
 * requires contact with the cluster, unlike other writes. Responds with 503 without it. */
static bool knows_revocations(struct api *api, const struct api_call *call)
{
    uint64_t wait_ms = api->view.status.converged ? SETTLE_MS : CATCH_UP_MS;

    if (api->contact == CONTACT_REGAINED && clock_mono_ms() - api->contact_regained_ms >= wait_ms)
        api->contact = CONTACT_KEPT;
    if (!api_v1_needs_witness(api, call))
        return true;
    if (api->contact == CONTACT_KEPT && call->has_witness)
        return api_can_answer(api, call->exchange, CLAIM_WRITE);
    api_error(api, call->exchange, 503,
              "this node has been out of contact with its cluster, so it cannot tell whether your "
              "token is revoked; use another node, or run `sudo aurora token` on its machine");
    return false;
}

void api_v1_grant(struct api *api, const struct api_call *call)
{
    char error[ERROR_MAX_BYTES];
    struct json_writer json;
    struct claims claims;

    if (!grant_read(json_input_skip_mark(call->request->body), api_now_s(api), &claims, error)) {
        api_error(api, call->exchange, 400, error);
        return;
    }
    if (!access_suits(api->options.access, &claims)) {
        api_error(api, call->exchange, 400, "can: " ACCESS_PUBLIC_REFUSAL);
        return;
    }
    if (!knows_revocations(api, call))
        return;
    api_json_begin(api, &json);
    bool is_made =
        grant_write_by(api->options.access, call->caller.claims, &claims, api_now_s(api), &json);
    api_json_end(&json);
    if (is_made)
        api_answer_scratch(api, call->exchange, (struct api_answer){.status = 200});
    else if (access_is_void(api->options.access, call->caller.claims))
        api_error(api, call->exchange, 503, "the cluster keys have just changed; try again");
    else
        api_error(api, call->exchange, 503,
                  "cannot create an administrator token, because the token list is full; revoke "
                  "the tokens that you no longer need");
}

/* --- Orders to all nodes: revoke a token, forget a node --- */

static void text_take(struct span text, char *out, size_t size)
{
    size_t len = text.len < size ? text.len : size - 1;

    memcpy(out, text.data, len);
    out[len] = '\0';
}

static void order_give(struct api *api, const struct api_call *call, const struct order *wanted)
{
    struct order order = *wanted;
    struct order_peer peer;

    memcpy(order.by, call->caller.claims->id, sizeof order.by);
    if (order.kind == ORDER_FORGET)
        text_take(call->id, order.name, sizeof order.name);
    if (!order_peer_make(&peer, api->options.access, &order))
        api_error(api, call->exchange, 500,
                  "the request is too large to distribute to the other nodes");
    else
        api_register(api, call->exchange, ROUTE_V1_ORDER, &peer.registration);
}

/* Revokes the token on this node immediately, in case the signed command to all nodes does not
 * reach them. */
static void revoke_here(struct api *api, const struct api_call *call, const char *id)
{
    char who[CLAIMS_WHO_SIZE];

    if (!access_revoke(api->options.access, id, api_now_s(api)))
        return;
    const struct claims claims = access_describe(api->options.access, id);
    log_say(LOG_LEVEL_INFO, "token.revoked", "an access token was revoked", log_text("id", id),
            log_text("name", claims.name), log_text("by", claims_who(call->caller.claims, who)));
}

void api_v1_revoke(struct api *api, const struct api_call *call)
{
    struct order order = {.kind = ORDER_REVOKE};

    if (!claims_id_read(call->id, &order.ends_s)) {
        api_error(api, call->exchange, 400, "id: must be a token ID of 24 hexadecimal digits");
        return;
    }
    if (order.ends_s + LISTED_EXPIRED_S <= api_now_s(api)) {
        api_error(api, call->exchange, 409,
                  "id: this token has already expired, more than a week ago");
        return;
    }
    text_take(call->id, order.what, sizeof order.what);
    revoke_here(api, call, order.what);
    /* The order alone would not do, because its peer expires if the node stays down. */
    token_files_write_first(api->options.access, api->options.store);
    order_give(api, call, &order);
}

/* How long the command to forget a node stays in force. Nodes that join in the meantime need it as
 * well, because other nodes keep announcing a dead member for as long as its peers are listed. */
#define FORGET_FOR_S ORDER_PEER_TTL_S

/* Finds the node to forget by name. Prefers a dead node, because a replacement machine may have
 * taken the name. Of several dead nodes, picks the oldest. */
static const struct view_member *member_to_forget(const struct view *view, struct span name)
{
    const struct view_member *gone = NULL;

    for (size_t i = 0; i < view->member_count; i++) {
        const struct view_member *member = view->members[i];

        if (span_equal(member->alive.name, name) && member->state >= MEMBER_UNREACHABLE &&
            (gone == NULL || member->epoch < gone->epoch))
            gone = member;
    }
    return gone != NULL ? gone : view_member_named(view, name);
}

/* Returns true if the request repeats an order that may be unsaved, and has been taken over. */
static bool forgetting_confirm(struct api *api, const struct api_call *call)
{
    const struct view_archetype *orders =
        view_archetype_find(&api->view, span_of_text(ARCHETYPE_UNLISTED));
    const struct span prefix = span_of_text(ORDER_PEER_FORGET_PREFIX);
    const struct view_peer *peer;
    struct order order;

    if (orders == NULL)
        return false;
    struct peer_order_place place = peer_order_after(&orders->peers, prefix);
    while ((peer = peer_order_next(&orders->peers, &place)) != NULL) {
        struct span id = statement_peer_id_of(blob_span(peer->record));

        if (id.len < prefix.len || memcmp(id.data, prefix.data, prefix.len) != 0)
            break;
        if (order_peer_read(peer->record, api->options.access, api_now_s(api), &order) &&
            span_equal(span_of_text(order.name), call->id) &&
            unsaved_confirm(api, call->exchange, ROUTE_V1_ORDER, id))
            return true;
    }
    return false;
}

void api_v1_forget(struct api *api, const struct api_call *call)
{
    const struct view_member *member = member_to_forget(&api->view, call->id);

    if ((member == NULL || member->state < MEMBER_UNREACHABLE) && forgetting_confirm(api, call))
        return;
    if (member == NULL) {
        if (api_can_answer(api, call->exchange, CLAIM_ABSENT))
            api_error(api, call->exchange, 404, "no such node; see GET /v1/members");
        return;
    }
    if (member->state < MEMBER_UNREACHABLE) {
        api_error(api, call->exchange, 409, "that node is still running; stop it first");
        return;
    }
    struct order order = order_to_forget(member->tag, member->epoch, api_now_s(api) + FORGET_FOR_S);
    order_give(api, call, &order);
}
