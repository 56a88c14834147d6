// SPDX-License-Identifier: Apache-2.0
/* known_round.c - learns services from the registry, and keeps a carrier for each known one */
#include "gossip/known/known_round.h"

#include <string.h>

#include "crypto/hash.h"
#include "gossip/core/core.h"
#include "gossip/membership/members.h"
#include "gossip/records/entries.h"
#include "gossip/records/logs.h"
#include "gossip/records/registry.h"
#include "gossip/records/sync.h"
#include "gossip/wire/peer_health.h"

#define SCAN_STEP_RECORDS 64
#define CHECK_STEP        16
/* Scanning without a reason recovers the entries that a wrong clock has made this node drop. */
#define SCAN_IDLE_MS 600000
#define RENEW_MS     (KNOWN_CARRIER_TTL_S * 1000 / 3)
#define TURN_MS      2000

/* --- Reading records --- */

/* Returns the service of which the peer is an instance, or an empty span. Further archetypes are
 * tags. */
static struct span instance_service(const struct blob *blob, struct record *record)
{
    bool is_instance =
        statement_read_record(blob_span(blob), record) && record->peer.archetype_count > 0 &&
        record_is_service(record) &&
        !span_equal(record->peer.archetypes[0], span_of_text(KNOWN_CARRIER_ARCHETYPE));
    return is_instance ? record->peer.archetypes[0] : span_of("", 0);
}

static bool carrier_merge(struct known_round *round, const struct blob *record, uint64_t now_s,
                          struct known_entry *carried)
{
    if (!known_carrier_read(record, &round->signer, carried))
        return false;
    if (known_table_merge(&round->table, carried, now_s) && carried->until_s == 0)
        round->scan.is_wanted = true; /* the retired service may have an instance again */
    return true;
}

/* Only an instance's home node starts a trial at once, or each node would announce its own end of
 * the hour. The others do so in their next scan, in case the home node has an older release. */
void known_round_on_record(struct known_round *round, const struct gossip *g,
                           const struct blob *blob, struct gossip_time now)
{
    uint64_t now_s = now.wall_ms / 1000;
    struct known_entry carried;
    struct record record;
    if (carrier_merge(round, blob, now_s, &carried))
        return;
    struct span name = instance_service(blob, &record);
    if (name.len == 0)
        return;
    struct known_entry *entry = known_table_find(&round->table, name);
    if (record.home != g->tag && (entry == NULL || !known_entry_is_known(entry, now_s))) {
        round->scan.is_wanted = true;
        return;
    }
    entry = known_table_observe(&round->table, name, record.registered_at_ms, now);
    if (entry != NULL)
        entry->local.is_urgent = true;
}

/* --- Scanning the registry --- */

static bool scan_is_due(const struct known_round *round, struct gossip_time now)
{
    bool is_wanted = round->scan.is_wanted;
    for (size_t i = 0; i < round->table.count; i++) {
        const struct known_entry *entry = &round->table.entries[i];
        if (entry->until_s > round->scan.began_s && entry->until_s <= now.wall_ms / 1000)
            return true;
        is_wanted |= entry->until_s > round->scan.began_s && entry->until_s != KNOWN_FOREVER;
    }
    return round->scan.began_s == 0 ||
           now.mono_ms - round->scan.began_ms >= (is_wanted ? KNOWN_ROUND_MS : SCAN_IDLE_MS);
}

/* An orphan is no evidence of an instance: an isolated node keeps listing jobs that have ended. */
static void scan_read(struct known_round *round, const struct log *log, const struct entry *entry,
                      struct gossip_time now)
{
    struct known_entry carried;
    struct record record;
    if (entry == NULL || !entry->is_shown || !entry_is_record(entry) ||
        carrier_merge(round, entry->blob, now.wall_ms / 1000, &carried))
        return;
    struct span name = instance_service(entry->blob, &record);
    if (name.len > 0 && log->home_state.is != HOME_GONE)
        (void)known_table_observe(&round->table, name, record.registered_at_ms, now);
}

/* Reads the next records of one log. The position is a version, because indexes change. */
static void scan_continue(struct known_round *round, const struct gossip *g, struct gossip_time now)
{
    size_t index = logs_index(g->registry, round->scan.home, round->scan.epoch);
    if (index == g->registry->log_count) {
        known_table_expire(&round->table, round->scan.began_s);
        round->scan.is_running = false;
        return;
    }
    const struct log *log = g->registry->logs[index];
    bool is_same = log->home == round->scan.home && log->epoch == round->scan.epoch;
    size_t at = is_same ? entries_after(log, round->scan.version) : 0;
    for (size_t end = at + SCAN_STEP_RECORDS; at < end && at < log->slot_count; at++)
        scan_read(round, log, slot_entry(log, at), now);
    bool is_finished = at == log->slot_count;
    round->scan.home = log->home;
    round->scan.epoch = log->epoch + is_finished;
    round->scan.version = is_finished ? 0 : slot_version(log, at - 1);
}

/* --- Keeping the carriers --- */

/* All nodes notice a lost carrier at about the same time. So for each name, only about one node may
 * register it at first, and their number doubles every TURN_MS. */
static bool entry_has_turn(struct known_entry *entry, const struct gossip *g, uint64_t now_ms)
{
    if (entry->local.waiting_ms == 0)
        entry->local.waiting_ms = now_ms;
    uint64_t turns = (now_ms - entry->local.waiting_ms) / TURN_MS;
    uint64_t rank = hash_short(entry->name, strlen(entry->name), g->registry->hash_key) %
                    (g->members->counts[MEMBER_ALIVE] + 1);
    return turns >= 32 || rank + 1 < UINT64_C(1) << turns;
}

/* Returns true if this node must register `out`. A carrier's holder keeps it current, signed with
 * the first key, and renewed. Any node replaces one that is missing, orphaned, invalid or lower
 * than its own entry: the node that has just learned the name at once, and the others in turn. */
static bool carrier_check(struct known_round *round, struct known_entry *entry,
                          const struct gossip *g, struct gossip_time now, struct known_carrier *out)
{
    const struct peer *peer = registry_peer(g, known_carrier_id(entry->name, out->id));
    const struct entry *held =
        peer != NULL && peer_is_visible(g, peer) ? peer_winner(g, peer) : NULL;
    struct known_entry carried;
    struct record record;
    bool is_current =
        held != NULL && carrier_merge(round, held->blob, now.wall_ms / 1000, &carried) &&
        known_entry_compare(&carried, entry) >= 0 && entry_log(g, held)->home_state.is != HOME_GONE;
    bool is_ours = held != NULL && entry_log(g, held) == g->registry->own;
    if (!is_current && !is_ours && !entry->local.is_urgent &&
        !entry_has_turn(entry, g, now.mono_ms))
        return false;
    entry->local.check_ms = now.mono_ms + KNOWN_ROUND_MS;
    entry->local.waiting_ms = 0;
    entry->local.is_urgent = false;
    if (is_current && !is_ours)
        return false;
    known_carrier_make(out, entry, &round->signer, held != NULL ? held->blob : NULL);
    bool is_renewal = is_current && statement_read_record(blob_span(held->blob), &record) &&
                      span_equal(record.peer.metadata, out->registration.peer.metadata);
    if (is_renewal && entry->local.written_ms != 0 &&
        now.mono_ms - entry->local.written_ms < RENEW_MS)
        return false;
    out->registration.is_automatic = is_renewal;
    entry->local.written_ms = now.mono_ms;
    return true;
}

void known_round_set_signer(struct known_round *round, const struct known_signer *signer)
{
    if (memcmp(&round->signer, signer, sizeof *signer) == 0)
        return;
    round->signer = *signer;
    for (size_t i = 0; i < round->table.count; i++)
        round->table.entries[i].local.check_ms = 0;
}

enum known_step known_round_step(struct known_round *round, const struct gossip *g,
                                 struct gossip_time now, struct known_carrier *out)
{
    if (!g->sync->is_first_done || g->is_leaving)
        return KNOWN_DONE;
    if (!round->scan.is_running && round->next == 0 && scan_is_due(round, now)) {
        memset(&round->scan, 0, sizeof round->scan);
        round->scan.is_running = true;
        round->scan.began_s = now.wall_ms / 1000;
        round->scan.began_ms = now.mono_ms;
    }
    if (round->scan.is_running) {
        scan_continue(round, g, now);
        return KNOWN_BUSY;
    }
    for (size_t checked = 0; round->next < round->table.count;) {
        struct known_entry *entry = &round->table.entries[round->next++];
        if (now.mono_ms < entry->local.check_ms)
            continue;
        if (carrier_check(round, entry, g, now, out))
            return KNOWN_REGISTER;
        if (++checked == CHECK_STEP)
            return KNOWN_BUSY;
    }
    round->next = 0;
    return KNOWN_DONE;
}
