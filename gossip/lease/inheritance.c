// SPDX-License-Identifier: Apache-2.0
/* inheritance.c - keeps the maintenance and weight of an ended peer for its own service */
#include "gossip/lease/inheritance.h"

#include <string.h>

#include "crypto/hex.h"
#include "crypto/number.h"
#include "gossip/core/core.h"
#include "gossip/lease/lease.h"
#include "gossip/records/conflict.h"
#include "gossip/records/lapse.h"
#include "gossip/records/loss.h"

#define KEY_PREFIX    "ed25519:"
#define ASIDE_ID_SIZE (sizeof KEY_PREFIX - 1 + HEX_SIZE(HASH_BYTES))

/* Returns the ID under which the decisions for this peer and archetype are set aside. */
static struct span aside_id(struct span peer_id, uint64_t archetype, char out[ASIDE_ID_SIZE])
{
    uint8_t input[NUMBER_BYTES + PEER_ID_MAX_BYTES];
    struct hash hash;
    number_to_bytes(archetype, input);
    memcpy(input + NUMBER_BYTES, peer_id.data, peer_id.len);
    hash_of("decisions", input, NUMBER_BYTES + peer_id.len, &hash);
    memcpy(out, KEY_PREFIX, sizeof KEY_PREFIX);
    hex_encode(hash.bytes, HASH_BYTES, out + sizeof KEY_PREFIX - 1, HEX_SIZE(HASH_BYTES));
    return span_of_text(out);
}

/* Releases before 1.7 do not name the owner, so their decisions pass to any service. */
static bool is_same_service(const struct archetype_hashes *owner,
                            const struct archetype_hashes *own)
{
    for (size_t i = 0; i < owner->count; i++)
        for (size_t j = 0; j < own->count; j++)
            if (owner->all[i] == own->all[j])
                return true;
    return owner->count == 0;
}

/* The next stamps keep the ID's earlier operations from bringing their decisions back. */
static void decisions_replace(struct reports *reports, struct health_report values)
{
    reports->values = values;
    reports->stamps[REPORT_MAINTENANCE]++;
    reports->stamps[REPORT_WEIGHT]++;
}

void inheritance_choose(const struct gossip *g, const struct peer_description *peer,
                        struct reports *reports, struct inheritance *out)
{
    char id[ASIDE_ID_SIZE];
    if (!reports_have_decision(reports) && g->registry->deletes_held == 0)
        return;
    struct archetype_hashes own = reports_owner_of(peer);
    if (reports_have_decision(reports)) {
        if (is_same_service(&reports->owner, &own))
            return;
        uint8_t *room = out->reasons;
        out->displaced = *reports;
        const struct entry *end = peer_winner(g, registry_peer(g, peer->peer_id));
        out->ttl_s = entry_order(end).ttl_s;
        out->deregistered_ms = lapse_deregistered_ms(g, end);
        span_take(&out->displaced.values.reason, &room);
        span_take(&out->displaced.values.weight_reason, &room);
        decisions_replace(reports, (struct health_report){0});
    }
    for (size_t i = 0; i < own.count && !reports_have_decision(reports); i++) {
        const struct peer *holder = registry_peer(g, aside_id(peer->peer_id, own.all[i], id));
        struct reports aside = conflict_reports(g, holder);
        if (reports_have_decision(&aside) &&
            !lapse_is_due(g, peer_winner(g, holder), g->now.wall_ms)) {
            decisions_replace(reports, aside.values);
            out->claimed = aside.owner;
        }
    }
}

/* Replaces what is set aside for each archetype of the reports' owner. It takes the stamp of their
 * deregistration, and lapses with that. Without one, it takes the next turn, which never lapses. */
static void aside_write(struct gossip *g, struct span peer_id, struct reports reports,
                        uint32_t ttl_s, uint64_t deregistered_ms)
{
    char id[ASIDE_ID_SIZE];
    reports.values.state = HEALTH_UNKNOWN;
    reports.values.is_kept = false;
    for (size_t i = 0; i < reports.owner.count; i++) {
        struct deletion deletion = {.peer_id = aside_id(peer_id, reports.owner.all[i], id),
                                    .ttl_s = ttl_s,
                                    .reason = DELETE_DEREGISTERED,
                                    .is_signed = true,
                                    .reports = reports,
                                    .exit = span_of_text(LOSS_STOPPED)};
        struct peer *peer = registry_peer(g, deletion.peer_id);
        deletion.seq = conflict_write_seq_at(g, conflict_known_seq(g, peer), deregistered_ms);
        if (deregistered_ms == 0)
            deletion.seq = conflict_adoption_seq(deletion.seq);
        for (size_t field = 0; field < REPORT_FIELDS; field++)
            deletion.reports.stamps[field] = seq_stamp(deletion.seq);
        lease_delete(g, peer, &deletion);
    }
}

void inheritance_write(struct gossip *g, struct span peer_id, const struct inheritance *inheritance)
{
    if (inheritance->claimed.count > 0)
        aside_write(g, peer_id, (struct reports){.owner = inheritance->claimed}, PEER_TTL_MIN_S, 0);
    if (inheritance->ttl_s > 0 && g->registry->deletes_held < g->config.deletions_max)
        aside_write(g, peer_id, inheritance->displaced, inheritance->ttl_s,
                    inheritance->deregistered_ms);
}
