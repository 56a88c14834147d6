// SPDX-License-Identifier: Apache-2.0
/* ticket.c - lets a supervisor renew, report on and remove its peer without its own node */
#include "gossip/lease/ticket.h"

#include <string.h>

#include "crypto/hash.h"
#include "gossip/base/ip_text.h"
#include "gossip/lease/forward.h"
#include "gossip/lease/lease.h"
#include "gossip/lease/observe.h"
#include "gossip/membership/members.h"
#include "gossip/records/conflict.h"
#include "gossip/records/loss.h"
#include "gossip/records/sync.h"
#include "gossip/wire/peer_health.h"

/* A challenge is valid in its own period and the next one, so for longer than a round trip. */
#define CHALLENGE_PERIOD_MS 1000

/* A captured request is useless at another node, two periods later, or once the reported health has
 * changed. Only the client can put a challenge into a request, so it need not be secret. */
static uint64_t ticket_challenge(const struct gossip *g, const struct reports *reports)
{
    uint8_t key[HASH_SHORT_KEY_BYTES], stamp[NUMBER_BYTES];
    number_to_bytes(g->tag, key);
    number_to_bytes(g->epoch, key + NUMBER_BYTES);
    number_to_bytes(reports->stamps[REPORT_STATE], stamp);
    return hash_short(stamp, sizeof stamp, key) + g->now.mono_ms / CHALLENGE_PERIOD_MS;
}

uint64_t ticket_digest(const struct peer_description *peer)
{
    uint8_t bytes[STATEMENT_MAX_BYTES + PEER_METADATA_MAX_BYTES], key[HASH_SHORT_KEY_BYTES] = {0};
    return hash_short(bytes, statement_peer_bytes(peer, bytes, sizeof bytes), key);
}

static void ticket_command(struct gossip *g, const struct ticket *ticket, uint64_t kind,
                           enum health_state state, const char *reason)
{
    struct gossip_command command = {
        .kind = GOSSIP_TELL_HOME,
        .to_home = {.kind = kind,
                    .peer_id = ticket->peer_id,
                    .has_token = true,
                    .change = {.state = state, .reason = span_of_text(reason)}}};
    memcpy(command.to_home.token_hash, ticket->token_hash, sizeof ticket->token_hash);
    forward_enter(g, &command);
}

/* A heartbeat would adopt the peer too, but leave it orphaned for a moment. The record keeps its
 * stamp, so it loses to any write of a client that this node has missed. */
static void ticket_adopt(struct gossip *g, struct peer *peer, struct record record,
                         struct health health)
{
    uint64_t known = conflict_highest_seq(g, peer);
    health.check = health.at.family != ADDR_NONE ? CHECK_PAUSED_ALIVE : CHECK_OWN;
    record.seq = conflict_adoption_seq(known > record.seq ? known : record.seq);
    observe_write(g, peer, record, health, true);
}

/* Returns true once an orphan's last result is too old to count, even during a restart (grade.c).
 * Nodes whose trials have failed may be waiting for a sign that its client is alive. */
static bool takeover_has_failed(const struct gossip *g, const struct peer *peer,
                                const struct health *health)
{
    const struct entry *winner = peer_winner(g, peer);
    int64_t gone_ms = (int64_t)g->now.mono_ms - entry_log(g, winner)->home_state.since_ms;
    return !winner->awaits_trial &&
           (gone_ms > RESTART_MAX_MS ||
            gone_ms > health_check_interval_ms(health) + health_check_timeout_ms(health));
}

static enum ticket_kind ticket_renew(struct gossip *g, const struct ticket *ticket,
                                     const struct record *record, bool is_expired, bool is_rejected,
                                     struct ticket_message *message)
{
    struct peer *peer = registry_peer(g, ticket->peer_id);
    const struct log *log = is_expired ? NULL : entry_log(g, peer_winner(g, peer));
    bool is_orphan =
        is_expired || (log->home_state.is == HOME_GONE && !member_is_live(g, log->member));
    struct health health;
    (void)health_read(record, &health);
    bool has_check = health.at.family != ADDR_NONE;
    bool can_move =
        g->config.takes_over_checks && health_check_can_move(record, &health) && !is_rejected;
    /* A check that can move is left to a takeover, which shows that other hosts reach the peer. So
     * does a status of 3xx or 4xx, but then only the supervisor can run the check. */
    if (can_move && (is_expired || (is_orphan && takeover_has_failed(g, peer, &health)))) {
        health.sight = SEEN_SILENT;
        health.since_ms = g->now.wall_ms;
    } else if (is_orphan ? can_move : record->home == ticket->issuer) {
        return TICKET_UNUSED;
    }
    struct reports reports = conflict_reports(g, peer);
    uint64_t challenge = ticket_challenge(g, &reports);
    if (challenge - message->challenge > 1) {
        message->challenge = challenge;
        return TICKET_CHALLENGE;
    }
    if (ticket->is_void) {
        ticket_command(g, ticket, COMMAND_DEREGISTER, HEALTH_UNKNOWN, LOSS_TOKEN_ENDED);
        return TICKET_GONE;
    }
    if (is_expired || (is_orphan && has_check))
        ticket_adopt(g, peer, *record, health);
    else
        ticket_command(g, ticket, COMMAND_HEARTBEAT, HEALTH_UNKNOWN, "");
    if (is_expired)
        reports = conflict_reports(g, registry_peer(g, ticket->peer_id));
    enum health_state state = message->kind == TICKET_HEALTHY ? HEALTH_HEALTHY : HEALTH_UNHEALTHY;
    if (message->kind != TICKET_ALIVE && reports.values.state != state && !reports.values.is_kept)
        ticket_command(g, ticket, COMMAND_REPORT, state, message->text);
    return has_check && (is_orphan || health_is_paused(&health)) ? TICKET_UNCHECKED
                                                                 : TICKET_RENEWED;
}

/* The client may have registered again at its isolated node, so the ticket may be the later one. */
static bool ticket_may_revive(const struct gossip *g, const struct ticket *ticket,
                              const struct record *record, enum ticket_kind kind)
{
    const struct member *issuer = members_find(g, ticket->issuer);
    return kind != TICKET_UNHEALTHY && (issuer == NULL || !member_is_live(g, issuer)) &&
           ticket->registered_at_ms >= record->registered_at_ms &&
           ticket->digest == ticket_digest(&record->peer);
}

static enum ticket_kind ticket_apply(struct gossip *g, const struct ticket *ticket,
                                     const struct blob *blob, bool is_expired, bool is_rejected,
                                     struct ticket_message *message)
{
    struct record record;
    statement_record_of(blob, &record);
    if (!record.has_token || lease_token_check(&record, ticket->token_hash, true) != RESULT_OK ||
        (is_expired && !ticket_may_revive(g, ticket, &record, message->kind)))
        return TICKET_GONE;
    if (message->kind != TICKET_EXIT)
        return ticket_renew(g, ticket, &record, is_expired, is_rejected, message);
    /* An exit needs no challenge, because it cannot end a later registration. The client repeats it
     * until the peer is gone. */
    if (record.registered_at_ms <= ticket->registered_at_ms)
        ticket_command(g, ticket, COMMAND_DEREGISTER, HEALTH_UNKNOWN, message->text);
    return TICKET_UNUSED;
}

bool ticket_handle(struct gossip *g, const struct ticket *ticket, bool is_rejected,
                   struct ticket_message *message)
{
    if (message->kind > TICKET_EXIT || lease_admit(g, &(struct gossip_command){0}) != RESULT_OK)
        return false;
    const struct peer *peer = registry_peer(g, ticket->peer_id);
    struct blob *blob = expired_find(g, ticket->peer_id);
    bool is_expired = blob != NULL;
    if (!is_expired && peer != NULL && entry_is_record(peer_winner(g, peer)))
        blob = peer_winner(g, peer)->blob;
    struct ticket_message request = *message;
    *message = (struct ticket_message){.kind = TICKET_GONE, .number = request.number};
    if (blob != NULL) {
        struct span address = peer_contact_of(blob_span(blob_retain(blob))).address;
        message->kind = ticket_apply(g, ticket, blob, is_expired, is_rejected, &request);
        message->challenge = request.challenge;
        if (message->kind != TICKET_GONE && ip_text_parse(address).family != ADDR_NONE &&
            address.len < sizeof message->text)
            memcpy(message->text, address.data, address.len);
        blob_release(blob);
    }
    return message->kind != TICKET_GONE || sync_is_complete(g);
}
