// SPDX-License-Identifier: Apache-2.0
/* reports.c - merges and encodes a peer's reported health, maintenance and weight */
#include "gossip/wire/reports.h"

#include <string.h>

#include "crypto/number.h"
#include "gossip/wire/cursor.h"
#include "gossip/wire/peer_health.h"
#include "gossip/wire/wire.h"

/* --- Merging --- */

void health_change_apply(const struct health_change *change, struct health_report *report)
{
    struct reports reports = {.values = *report}, changed = reports_of_change(change, 1);
    (void)reports_merge(&reports, &changed);
    *report = reports.values;
}

struct reports reports_of_change(const struct health_change *change, uint64_t stamp)
{
    bool is_kept = change->state == HEALTH_UNHEALTHY && change->is_kept;
    bool has_weight = change->weight != WEIGHT_REGISTERED;
    return (struct reports){
        .values = {change->state, is_kept, change->maintenance == MAINTENANCE_ON, change->reason,
                   has_weight ? change->weight : 0, has_weight ? change->reason : (struct span){0}},
        .stamps[REPORT_WEIGHT] = change->weight != 0 ? stamp : 0,
        .stamps[REPORT_STATE] = change->state != HEALTH_UNKNOWN ? stamp : 0,
        .stamps[REPORT_KEPT] = is_kept || change->state == HEALTH_HEALTHY ? stamp : 0,
        .stamps[REPORT_MAINTENANCE] = change->maintenance != MAINTENANCE_UNCHANGED ? stamp : 0};
}

/* An older release sets a field without a stamp, but gives the whole record a new one. */
static const struct reports *newer_of(const struct reports *known, const struct reports *other,
                                      enum report_field field, bool is_set)
{
    uint64_t stamp =
        known->stamps[field] == 0 && is_set ? known->record_stamp : known->stamps[field];
    return other->stamps[field] > stamp ? other : known;
}

/* A registration after an expiry ends a kept report under that report's own stamp. The lease may
 * have expired on only one side of a partition, so a record that still has the report restores it.
 */
static bool restores_kept(const struct reports *known, const struct reports *other)
{
    return other->record_stamp != 0 && other->values.is_kept && !known->values.is_kept &&
           other->stamps[REPORT_KEPT] != 0 &&
           other->stamps[REPORT_KEPT] == known->stamps[REPORT_KEPT];
}

bool reports_merge(struct reports *reports, const struct reports *from)
{
    const struct reports known = *reports;
    const struct reports *kept = restores_kept(&known, from)
                                     ? from
                                     : newer_of(&known, from, REPORT_KEPT, known.values.is_kept);
    const struct reports *state = newer_of(&known, from, REPORT_STATE, false);
    const struct reports *maintenance =
        newer_of(&known, from, REPORT_MAINTENANCE, known.values.is_in_maintenance);
    const struct reports *weight = newer_of(&known, from, REPORT_WEIGHT, known.values.weight != 0);
    if (kept->values.is_kept && state->values.state != HEALTH_UNHEALTHY)
        state = kept;
    /* A kept report had ended before the record was registered, so that did reset the state. */
    const struct reports registered = {.stamps[REPORT_STATE] = known.record_stamp};
    if (known.values.is_kept && !kept->values.is_kept)
        state = newer_of(state, &registered, REPORT_STATE, false);
    reports->stamps[REPORT_STATE] = state->stamps[REPORT_STATE];
    reports->stamps[REPORT_KEPT] = kept->stamps[REPORT_KEPT];
    reports->stamps[REPORT_MAINTENANCE] = maintenance->stamps[REPORT_MAINTENANCE];
    reports->stamps[REPORT_WEIGHT] = weight->stamps[REPORT_WEIGHT];
    reports->owner = (maintenance->values.is_in_maintenance ? maintenance : weight)->owner;
    reports->values =
        (struct health_report){.state = state->values.state,
                               .is_kept = kept->values.is_kept,
                               .is_in_maintenance = maintenance->values.is_in_maintenance,
                               .weight = weight->values.weight,
                               .weight_reason = weight->values.weight_reason};
    /* A record has room for one reason. That of the maintenance takes precedence, and a request
     * that only ends maintenance replaces it. */
    bool is_unhealthy = state->values.state == HEALTH_UNHEALTHY;
    if (maintenance->values.is_in_maintenance ||
        (is_unhealthy && maintenance == from && from->stamps[REPORT_STATE] == 0))
        reports->values.reason = maintenance->values.reason;
    else if (is_unhealthy && !state->values.is_in_maintenance)
        reports->values.reason = state->values.reason;
    return state == from || kept == from || maintenance == from || weight == from;
}

uint64_t reports_highest_stamp(const struct reports *reports)
{
    uint64_t highest = 0;
    for (size_t i = 0; i < REPORT_FIELDS; i++)
        if (reports->stamps[i] > highest)
            highest = reports->stamps[i];
    return highest;
}

bool reports_have_decision(const struct reports *reports)
{
    return reports->values.is_in_maintenance || reports->values.weight != 0;
}

struct archetype_hashes reports_owner_of(const struct peer_description *peer)
{
    struct archetype_hashes owner = {.count = peer->archetype_count + (peer->archetype_count == 0)};
    struct hash hash;
    for (size_t i = 0; i < owner.count; i++) {
        struct span name = i < peer->archetype_count ? peer->archetypes[i] : span_of("", 0);
        hash_of("archetype", name.data, name.len, &hash);
        owner.all[i] = number_from_bytes(hash.bytes);
    }
    return owner;
}

/* --- Encoding --- */

/* Reads the start of an array of `count` elements. Returns false if it is anything else. */
static bool stamps_read(struct cursor *cursor, uint32_t count, struct reports *reports)
{
    bool is_array = cursor_array(cursor) == count;
    for (size_t i = 0; i < REPORT_FIELDS; i++)
        reports->stamps[i] = cursor_uint(cursor);
    if (is_array && !cursor->is_bad &&
        reports_highest_stamp(reports) <= seq_stamp(STATEMENT_NUMBER_MAX))
        return true;
    memset(reports->stamps, 0, sizeof reports->stamps);
    return false;
}

static void stamps_write(struct wire_writer *writer, uint32_t count, const struct reports *reports)
{
    wire_put_array(writer, count);
    for (size_t i = 0; i < REPORT_FIELDS; i++)
        wire_put_uint(writer, reports->stamps[i]);
}

struct reports reports_of_record(const struct record *record)
{
    struct cursor cursor = cursor_of(record->tail);
    struct health health;
    (void)health_read(record, &health);
    struct reports reports = {.values = health.report, .record_stamp = seq_stamp(record->seq)};
    (void)stamps_read(&cursor, REPORT_FIELDS, &reports);
    reports.values.weight = record->peer.is_weight_set ? record->peer.weight : 0;
    reports.values.weight_reason = record->weight_reason;
    if (record->machine != 0) {
        reports.values.is_in_maintenance = false;
        reports.values.reason = (struct span){0};
    }
    if (reports_have_decision(&reports))
        reports.owner = reports_owner_of(&record->peer);
    /* Each registration writes the state, so most records need no stamps. */
    if (reports.stamps[REPORT_STATE] == 0)
        reports.stamps[REPORT_STATE] = reports.record_stamp;
    return reports;
}

/* Decodes the record's health, with these values beneath its machine's maintenance. Returns false
 * if they change nothing. Compares the encoded forms, because encoding may shorten the reason. */
static bool health_with(const struct record *record, struct health_report values,
                        struct health *health)
{
    uint8_t before[OBSERVED_MAX_BYTES], after[OBSERVED_MAX_BYTES];
    (void)health_read(record, health);
    struct span known = health_write(health, before);
    if (record->machine != 0 && !values.is_in_maintenance) {
        values.is_in_maintenance = true;
        values.reason = health->report.reason;
    }
    health->report = values;
    return !span_equal(health_write(health, after), known);
}

bool reports_match(const struct record *record, const struct health_report *values)
{
    struct health_report known = reports_of_record(record).values;
    return values->is_in_maintenance == known.is_in_maintenance && values->weight == known.weight &&
           span_equal(values->weight_reason, known.weight_reason) &&
           !health_with(record, *values, &(struct health){0});
}

static void weight_put(struct record *record, const struct health_report *values)
{
    struct peer_description *peer = &record->peer;
    peer->registered_weight = peer_description_weight(peer);
    peer->is_weight_set = values->weight != 0;
    peer->weight = peer->is_weight_set ? values->weight : peer->registered_weight;
    record->weight_reason = values->weight_reason;
}

/* The stamps are the first element of the record's tail, unless they are all 0. */
static void stamps_replace(struct record *record, const struct reports *reports,
                           uint8_t room[STATEMENT_MAX_BYTES])
{
    struct wire_writer writer = {room, 0, STATEMENT_MAX_BYTES, false};
    struct cursor cursor = cursor_of(record->tail);
    if (stamps_read(&cursor, REPORT_FIELDS, &(struct reports){0})) {
        record->tail = cursor.rest;
        record->tail_count--;
    }
    if (reports_highest_stamp(reports) != 0) {
        stamps_write(&writer, REPORT_FIELDS, reports);
        record->tail_count++;
    }
    wire_put_encoded(&writer, record->tail);
    record->tail = span_of(room, writer.len);
}

bool reports_put(struct record *record, const struct reports *reports, uint64_t since_ms,
                 uint8_t room[STATEMENT_MAX_BYTES])
{
    uint8_t data[OBSERVED_MAX_BYTES], tail[STATEMENT_MAX_BYTES];
    struct reports stated = *reports;
    struct health health;
    if (health_with(record, reports->values, &health)) {
        health.by = record->home;
        health.since_ms = since_ms;
        statement_observe(record, health_write(&health, data), tail, sizeof tail);
    }
    if (reports->values.is_in_maintenance)
        record->machine = 0;
    weight_put(record, &reports->values);
    if (stated.stamps[REPORT_STATE] == seq_stamp(record->seq))
        stated.stamps[REPORT_STATE] = 0;
    stamps_replace(record, &stated, room);
    return reports_highest_stamp(&stated) != 0;
}

void reports_write(struct wire_writer *writer, const struct reports *reports)
{
    stamps_write(writer, REPORT_FIELDS + 5, reports);
    wire_put_uint(writer, reports->values.is_kept ? HEALTH_KEPT : reports->values.state);
    wire_put_uint(writer, reports->values.is_in_maintenance);
    wire_put_text(writer, reports->values.reason);
    wire_put_uint(writer, reports->values.weight);
    wire_put_text(writer, reports->values.weight_reason);
}

bool reports_read(struct cursor *cursor, struct reports *out)
{
    struct reports reports = {0};
    bool has_stamps = stamps_read(cursor, REPORT_FIELDS + 5, &reports);
    uint64_t state = cursor_uint(cursor);
    reports.values.is_kept = state == HEALTH_KEPT;
    reports.values.state = state >= HEALTH_KEPT ? HEALTH_UNHEALTHY : (enum health_state)state;
    reports.values.is_in_maintenance = cursor_uint(cursor) != 0;
    reports.values.reason = cursor_text(cursor);
    uint64_t weight = cursor_uint(cursor);
    reports.values.weight = (uint16_t)weight;
    reports.values.weight_reason = cursor_text(cursor);
    if (!has_stamps || cursor->is_bad || weight > PEER_WEIGHT_MAX ||
        !health_reason_is_fine(reports.values.weight_reason) ||
        !health_reason_is_fine(reports.values.reason))
        return false;
    *out = reports;
    return true;
}
