// SPDX-License-Identifier: Apache-2.0
/* health_reports.c - peers and operators report a peer as healthy, unhealthy or in maintenance */
#include "node/registry/peers/health_reports.h"

#include "base/input.h"
#include "base/json_scan.h"
#include "base/mem.h"
#include "crypto/key.h"
#include "crypto/number.h"
#include "gossip/lease/permit.h"
#include "node/cluster/control_message.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/api/api_command.h"
#include "node/registry/peers/peer_record.h"
#include "node/system/clock.h"

/* Protocol versions from which nodes may know NOTE_HEALTH, and know NOTE_HEALTH_STAMPED. */
#define NOTES_VERSION   6
#define STAMPED_VERSION 8
#define REPEAT_MS       250  /* for notes */
#define OVERDUE_MS      25   /* for the core, which gives a distant home node more time */
#define WAIT_MS         3000 /* less than the clients' timeout of 5 s, so that they get the error */
#define OPEN_MAX        4096 /* each change of a peer walks over all open reports */
/* A note has its kind, the state, the maintenance and the reason's length in one byte each. If it
 * is stamped, the record's seq and the time follow. Then come the reason and the peer's id. */
#define NOTE_HEAD_BYTES    4
#define STAMPED_HEAD_BYTES (NOTE_HEAD_BYTES + 2 * NUMBER_BYTES)

struct open_report {
    TAILQ_ENTRY(open_report) next;
    struct http_exchange *exchange;
    struct health_reports *reports;
    struct loop_timer timer;
    struct health_change change;
    /* The record for which the change was last requested, or NULL. Owned. */
    struct blob *record;
    uint64_t asked_ms; /* when it was first requested for that record */
    uint64_t repeat_ms, until_ms;
    struct command command; /* points into the exchange and `claims` */
    struct caller caller;
    struct claims claims;
};

/* --- Changes --- */

static const char *reason_read(struct health_change *change, struct span value)
{
    uint8_t room[6 * HEALTH_REASON_MAX_BYTES + 2]; /* an escape has up to 6 bytes for each byte */
    struct span text;

    if (value.len > sizeof room || !json_scan_text(value, room, &text) ||
        !health_reason_is_fine(text))
        return "reason: must be a string of at most 100 bytes, without control characters";
    memcpy(change->reason, text.data, text.len);
    change->reason_len = text.len;
    return NULL;
}

static bool is_json_string(struct span value, const char *text)
{
    return value.data[0] == '"' && json_scan_equals(value, span_of_text(text));
}

static const char *change_member_read(struct health_change *change,
                                      const struct json_member *member)
{
    struct span value = member->value;

    if (span_equal(value, span_of_text("null")))
        return NULL;
    if (is_json_string(member->key, "reason"))
        return reason_read(change, value);
    if (is_json_string(member->key, "health")) {
        change->state = is_json_string(value, "healthy") ? HEALTH_HEALTHY : HEALTH_UNHEALTHY;
        return is_json_string(value, health_name(change->state))
                   ? NULL
                   : "health: must be \"healthy\" or \"unhealthy\"; for maintenance, send "
                     "\"maintenance\":true";
    }
    if (is_json_string(member->key, "keep")) {
        change->is_kept = value.data[0] == 't';
        return change->is_kept || value.data[0] == 'f' ? NULL : "keep: must be true or false";
    }
    if (!is_json_string(member->key, "maintenance"))
        return "unknown field; a report has only health, keep, maintenance and reason";
    change->maintenance = value.data[0] == 't' ? MAINTENANCE_ON : MAINTENANCE_OFF;
    return value.data[0] == 't' || value.data[0] == 'f' ? NULL
                                                        : "maintenance: must be true or false";
}

const char *health_change_read(struct health_change *change, struct span text)
{
    static const char wanted[] =
        "expected a JSON object such as {\"health\":\"unhealthy\"} or {\"maintenance\":true}";
    struct json_members members;
    struct json_member member;
    const char *fault;

    *change = (struct health_change){0};
    if (text.len == 0 || !json_scan_members_begin(&members, input_trim(text)))
        return wanted;
    while (json_scan_members_next(&members, &member))
        if ((fault = change_member_read(change, &member)) != NULL)
            return fault;
    if (change->is_kept && change->state != HEALTH_UNHEALTHY)
        return "keep: is valid only with \"health\":\"unhealthy\"";
    bool is_empty = change->state == HEALTH_UNKNOWN && change->maintenance == MAINTENANCE_UNCHANGED;
    return !json_scan_members_ended(&members) || is_empty ? wanted : NULL;
}

void health_change_apply(const struct health_change *change, struct health_report *report)
{
    if (change->state != HEALTH_UNKNOWN)
        report->state = change->state;
    report->is_kept = report->state == HEALTH_UNHEALTHY && (report->is_kept || change->is_kept);
    if (change->maintenance != MAINTENANCE_UNCHANGED)
        report->is_in_maintenance = change->maintenance == MAINTENANCE_ON;
    /* A record has room for one reason, and that of the maintenance takes precedence. */
    if (!report->is_in_maintenance || change->maintenance == MAINTENANCE_ON)
        report->reason = span_of(change->reason, change->reason_len);
    if (!report->is_in_maintenance && report->state != HEALTH_UNHEALTHY)
        report->reason.len = 0;
}

/* Decodes the record's health, with the change applied. Returns false if that changes nothing. */
static bool health_after(const struct record *record, const struct health_change *change,
                         struct health *health)
{
    uint8_t room[OBSERVED_MAX_BYTES], before[OBSERVED_MAX_BYTES];

    (void)health_read(record, health);
    struct span known = health_write(health, before);
    health_change_apply(change, &health->report);
    bool is_changed = !span_equal(health_write(health, room), known);
    health->since_ms = clock_wall_ms();
    return is_changed;
}

/* --- Notes --- */

/* A home node that was frozen or cut off gets the note late. The stamp keeps it from overriding the
 * changes that other nodes have made since. */
static void note_send(struct api *api, const struct record *record,
                      const struct health_change *change, bool is_stamped)
{
    uint8_t text[STAMPED_HEAD_BYTES + HEALTH_REASON_MAX_BYTES + PEER_ID_MAX_BYTES] = {
        is_stamped ? NOTE_HEALTH_STAMPED : NOTE_HEALTH,
        (uint8_t)(change->is_kept ? HEALTH_KEPT : change->state), (uint8_t)change->maintenance,
        (uint8_t)change->reason_len};
    struct span id = record->peer.peer_id;
    size_t len = NOTE_HEAD_BYTES;

    if (is_stamped) {
        number_to_bytes(record->seq, text + len);
        number_to_bytes(clock_wall_ms(), text + len + NUMBER_BYTES);
        len = STAMPED_HEAD_BYTES;
    }
    memcpy(text + len, change->reason, change->reason_len);
    len += change->reason_len;
    memcpy(text + len, id.data, id.len);
    (void)control_message_send(api->options.bridge, record->home, 0, span_of(text, len + id.len));
}

void health_reports_on_note(struct health_reports *reports, struct span note)
{
    bool is_stamped = note.len > 0 && note.data[0] == NOTE_HEALTH_STAMPED;
    size_t head_bytes = is_stamped ? STAMPED_HEAD_BYTES : NOTE_HEAD_BYTES;
    struct record record;
    struct health health;

    if (note.len <= head_bytes || note.len <= head_bytes + note.data[3] ||
        note.data[1] > HEALTH_KEPT || note.data[2] > MAINTENANCE_OFF)
        return;
    struct span reason = span_of(note.data + head_bytes, note.data[3]);
    struct span id = span_of(reason.data + reason.len, note.len - head_bytes - reason.len);
    bool is_kept = note.data[1] == HEALTH_KEPT;
    struct health_change change = {
        is_kept ? HEALTH_UNHEALTHY : note.data[1], note.data[2], reason.len, {0}, is_kept};

    if (!health_reason_is_fine(reason) || !view_is_home_of(&reports->api->view, id))
        return;
    memcpy(change.reason, reason.data, reason.len);
    statement_record_of(view_peer_find(&reports->api->view, id)->record, &record);
    struct gossip_write write = {.seq = record.seq};
    if (is_stamped) {
        write.seq = number_from_bytes(note.data + NOTE_HEAD_BYTES);
        write.wall_ms = number_from_bytes(note.data + NOTE_HEAD_BYTES + NUMBER_BYTES);
    }
    if (health_after(&record, &change, &health))
        (void)peer_record_observe(reports->api, &record, &health, &write);
}

/* --- Open reports --- */

static void report_free(struct open_report *report)
{
    TAILQ_REMOVE(&report->reports->open, report, next);
    report->reports->count--;
    loop_timer_stop(&report->timer);
    pending_end(report->exchange);
    blob_release(report->record);
    mem_free(report);
}

static void report_cancel(struct api *api, struct http_exchange *exchange)
{
    (void)api;
    report_free(pending_of(exchange)->state);
}

static void report_answer(struct api *api, struct http_exchange *exchange, struct view_peer *peer,
                          bool is_made)
{
    if (peer == NULL) {
        api_error(api, exchange, 404, "unknown peer");
    } else if (!is_made) {
        api_error(api, exchange, 503,
                  "the peer's home node did not confirm the change; it may run an older release, "
                  "or the peer's record may have no room for the reason");
    } else {
        struct span peer_id = statement_peer_id_of(blob_span(peer->record));

        api_command(api, exchange, ROUTE_V1_REPORT,
                    &(struct gossip_command){.kind = GOSSIP_CONFIRM, .peer_id = peer_id});
    }
}

/* Requests the change from the peer's home node, and from this node's core, which makes it if the
 * home node does not. An older home node would not resume its check afterwards, so it is replaced
 * only when it is gone. */
static void report_request(struct open_report *report, const struct view_peer *peer,
                           const struct record *record, struct health *health)
{
    struct api *api = report->reports->api;
    const struct view_member *home = view_member_find(&api->view, record->home);
    bool is_here = record->home == api->view.own_tag;
    bool is_stamped = view_member_reads(home, STAMPED_VERSION);
    bool is_new = report->record != peer->record;
    uint64_t now_ms = clock_mono_ms();

    if (is_new) {
        blob_release(report->record);
        report->record = blob_retain(peer->record);
        report->asked_ms = report->repeat_ms = now_ms;
    }
    if (!is_here && now_ms >= report->repeat_ms && view_member_reads(home, NOTES_VERSION)) {
        note_send(api, record, &report->change, is_stamped);
        report->repeat_ms = now_ms + REPEAT_MS;
    }
    if (is_here || is_stamped || view_peer_is_orphaned(&api->view, peer))
        (void)peer_record_observe(
            api, record, health,
            &(struct gossip_write){.seq = record->seq, .waited_ms = now_ms - report->asked_ms});
    loop_timer_start(&report->timer, is_new ? CONFIRM_TIMEOUT_MS : OVERDUE_MS);
}

/* The decision cannot go stale, because the core and the home node ignore a change that is about
 * another record. The lease token is checked here, because the home node gets only a note. */
static enum gossip_result report_authorize(const struct open_report *report,
                                           const struct record *record, struct span *refused)
{
    const struct command *command = &report->command;
    enum gossip_result result = permit_check(&command->permit, record, refused);

    if (result != RESULT_OK || !record->has_token || command->permit.overrides_token ||
        view_is_static_service(&report->reports->api->view, command->peer_id) ||
        key_equal(record->token_hash, command->token_hash, LEASE_TOKEN_HASH_BYTES))
        return result;
    return RESULT_WRONG_TOKEN;
}

static void report_refuse(struct open_report *report, const struct gossip_reply *refusal)
{
    struct api *api = report->reports->api;
    struct http_exchange *exchange = report->exchange;
    struct caller caller = report->caller;
    struct claims claims = report->claims;

    caller.claims = caller.claims != NULL ? &claims : NULL;
    report_free(report);
    if (refusal->result != RESULT_STATIC)
        api_reply(api, exchange, refusal);
    else if (access_has_keys(api->options.access))
        (void)caller_may(api, exchange, &caller, RIGHT_ADMIN);
    else
        api_error(api, exchange, 403,
                  "this peer is a static service; send the request from the node's own machine");
}

/* Ends the report if its change is made or has failed, and otherwise requests the change again. */
static void report_go_on(void *context)
{
    struct open_report *report = context;
    struct api *api = report->reports->api;
    struct view_peer *peer = view_peer_find(&api->view, report->command.peer_id);
    struct http_exchange *exchange = report->exchange;
    struct record record;
    struct health health;
    bool is_made = false;

    if (peer != NULL) {
        statement_record_of(peer->record, &record);
        struct gossip_reply refusal = {0};
        refusal.result = report_authorize(report, &record, &refusal.archetype);
        if (refusal.result != RESULT_OK) {
            report_refuse(report, &refusal);
            return;
        }
        is_made = !health_after(&record, &report->change, &health);
    }
    if (peer != NULL && !is_made && clock_mono_ms() < report->until_ms) {
        report_request(report, peer, &record, &health);
        return;
    }
    report_free(report);
    report_answer(api, exchange, peer, is_made);
}

void health_reports_add(struct health_reports *reports, const struct api_call *call,
                        const struct command *command, const struct health_change *change)
{
    struct http_exchange *exchange = call->exchange;

    if (reports->count == OPEN_MAX) {
        api_error(reports->api, exchange, 503,
                  "too many health reports are in progress; try again");
        return;
    }
    struct open_report *report = mem_alloc(sizeof *report);
    report->exchange = exchange;
    report->reports = reports;
    report->change = *change;
    report->until_ms = clock_mono_ms() + WAIT_MS;
    report->caller = call->caller;
    if (call->caller.claims != NULL)
        report->claims = *call->caller.claims;
    report->command = *command;
    report->command.permit.scope.data = (const uint8_t *)report->claims.scope;
    report->command.peer_id = pending_name(exchange, ROUTE_V1_REPORT, command->peer_id);
    loop_timer_init(&report->timer, reports->loop, report_go_on, report);
    TAILQ_INSERT_TAIL(&reports->open, report, next);
    reports->count++;
    pending_begin(exchange, report_cancel, report);
    report_go_on(report);
}

/* The reports continue from their timers, because answering one may cancel others. */
void health_reports_on_update(struct health_reports *reports, const struct record *record)
{
    struct open_report *report;

    TAILQ_FOREACH(report, &reports->open, next)
        if (span_equal(report->command.peer_id, record->peer.peer_id))
            loop_timer_start(&report->timer, 0);
}

void health_reports_begin(struct health_reports *reports, struct api *api, struct loop *loop)
{
    reports->api = api;
    reports->loop = loop;
    TAILQ_INIT(&reports->open);
}

void health_reports_free(struct health_reports *reports)
{
    if (reports->api == NULL)
        return;
    for (struct open_report *report = TAILQ_FIRST(&reports->open), *next; report != NULL;
         report = next) {
        next = TAILQ_NEXT(report, next);
        report_free(report);
    }
}
