// SPDX-License-Identifier: Apache-2.0
/* health_reports.c - peers and operators report a peer as healthy, unhealthy or in maintenance */
#include "node/registry/peers/health_reports.h"

#include "base/input.h"
#include "base/json_scan.h"
#include "base/mem.h"
#include "jobs/note.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/api/api_command.h"
#include "node/system/clock.h"

#define NOTES_VERSION 6 /* protocol version from which nodes may know NOTE_HEALTH */
#define REPEAT_MS     250
#define WAIT_MS       3000 /* less than the clients' timeout of 5 s, so that they get the error */
#define OPEN_MAX      4096 /* each change of a peer walks over all open reports */
/* A note has its kind, the state, the maintenance and the reason's length in one byte each, then
 * the reason and the peer's id. */
#define NOTE_HEAD_BYTES 4

struct open_report {
    TAILQ_ENTRY(open_report) next;
    struct http_exchange *exchange; /* NULL if no client waits for the result */
    struct health_reports *reports;
    struct health_change change;
    uint64_t until_ms;
    size_t id_len;
    uint8_t id[PEER_ID_MAX_BYTES];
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

void health_report_inherit(struct health_report *report, const struct health_report *before)
{
    if (before->is_kept) {
        report->state = HEALTH_UNHEALTHY;
        report->is_kept = true;
    }
    /* Maintenance outlasts a restart of the service, which is often the reason for it. */
    if (!report->is_in_maintenance && (before->is_in_maintenance || before->is_kept)) {
        report->is_in_maintenance = before->is_in_maintenance;
        report->reason = before->reason;
    }
}

static void note_send(struct api *api, const struct record *record,
                      const struct health_change *change)
{
    uint8_t text[NOTE_HEAD_BYTES + HEALTH_REASON_MAX_BYTES + PEER_ID_MAX_BYTES] = {
        NOTE_HEALTH, (uint8_t)(change->is_kept ? HEALTH_KEPT : change->state),
        (uint8_t)change->maintenance, (uint8_t)change->reason_len};
    struct span id = record->peer.peer_id;
    size_t id_at = NOTE_HEAD_BYTES + change->reason_len;

    memcpy(text + NOTE_HEAD_BYTES, change->reason, change->reason_len);
    memcpy(text + id_at, id.data, id.len);
    (void)api_tell_core(api,
                        &(struct gossip_command){
                            .kind = GOSSIP_TELL_HOST,
                            .note = {.node = record->home, .text = span_of(text, id_at + id.len)}});
}

/* Returns true if the peer's record already shows the change. Otherwise asks for the change, unless
 * `is_quiet` is set. `is_write` is false if the change only restores what an adoption has dropped.
 */
static bool change_make(struct api *api, const struct view_peer *peer,
                        const struct health_change *change, bool is_quiet, bool is_write)
{
    uint8_t room[OBSERVED_MAX_BYTES], before[OBSERVED_MAX_BYTES];
    struct record record;
    struct health health;

    statement_record_of(peer->record, &record);
    (void)health_read(&record, &health);
    health.by = record.home;
    struct span known = health_write(&health, before);
    health_change_apply(change, &health.report);
    if (span_equal(health_write(&health, room), known))
        return true;
    if (is_quiet)
        return false;
    health.since_ms = clock_wall_ms();
    if (record.home == api->view.own_tag)
        (void)api_tell_core(
            api, &(struct gossip_command){.kind = GOSSIP_OBSERVE,
                                          .seen = {record.peer.peer_id, health_write(&health, room),
                                                   record.version, is_write}});
    else if (view_member_reads(view_member_find(&api->view, record.home), NOTES_VERSION))
        note_send(api, &record, change);
    return false;
}

/* --- Open reports --- */

static void report_free(struct open_report *report)
{
    TAILQ_REMOVE(&report->reports->open, report, next);
    report->reports->count--;
    if (report->exchange != NULL)
        pending_end(report->exchange);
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
                  "the peer's home node did not confirm the change; it may be down or older than "
                  "release 1.4, or the peer's record may have no room for the reason");
    } else {
        struct span peer_id = statement_peer_id_of(blob_span(peer->record));

        api_command(api, exchange, ROUTE_V1_REPORT,
                    &(struct gossip_command){.kind = GOSSIP_CONFIRM, .peer_id = peer_id});
    }
}

/* Ends the report if its change is made or has failed, and otherwise asks for the change again. */
static void report_go_on(struct api *api, struct open_report *report, bool is_quiet)
{
    struct view_peer *peer = view_peer_find(&api->view, span_of(report->id, report->id_len));
    struct http_exchange *exchange = report->exchange;
    bool is_late = clock_mono_ms() >= report->until_ms;
    bool is_made = peer != NULL &&
                   change_make(api, peer, &report->change, is_quiet || is_late, exchange != NULL);

    if (peer != NULL && !is_made && !is_late)
        return;
    report_free(report);
    if (exchange != NULL)
        report_answer(api, exchange, peer, is_made);
}

static void reports_on_time(void *context)
{
    struct health_reports *reports = context;

    /* Answering may cancel other requests, so hold no pointer to the next report. */
    for (size_t left = reports->count; left > 0 && reports->count > 0; left--) {
        struct open_report *report = TAILQ_FIRST(&reports->open);

        TAILQ_REMOVE(&reports->open, report, next);
        TAILQ_INSERT_TAIL(&reports->open, report, next);
        report_go_on(reports->api, report, false);
    }
    if (reports->count > 0)
        loop_timer_start(&reports->timer, REPEAT_MS);
}

static struct open_report *report_new(struct health_reports *reports, struct span peer_id,
                                      const struct health_change *change)
{
    if (reports->count == OPEN_MAX)
        return NULL;
    struct open_report *report = mem_alloc(sizeof *report);
    report->reports = reports;
    report->change = *change;
    report->until_ms = clock_mono_ms() + WAIT_MS;
    report->id_len = peer_id.len;
    memcpy(report->id, peer_id.data, peer_id.len);
    TAILQ_INSERT_TAIL(&reports->open, report, next);
    if (reports->count++ == 0)
        loop_timer_start(&reports->timer, REPEAT_MS);
    return report;
}

void health_reports_add(struct health_reports *reports, struct http_exchange *exchange,
                        struct span peer_id, const struct health_change *change)
{
    struct open_report *report = report_new(reports, peer_id, change);

    if (report == NULL) {
        api_error(reports->api, exchange, 503,
                  "too many health reports are in progress; try again");
        return;
    }
    report->exchange = exchange;
    pending_begin(exchange, report_cancel, report);
    report_go_on(reports->api, report, false);
}

void health_reports_on_update(struct health_reports *reports, const struct record *record)
{
    struct open_report *report;

    /* Only the peer's oldest report continues here; the timer continues any others. One without a
     * client has not asked for its change yet. */
    TAILQ_FOREACH(report, &reports->open, next)
    if (span_equal(span_of(report->id, report->id_len), record->peer.peer_id)) {
        report_go_on(reports->api, report, report->exchange != NULL);
        return;
    }
}

void health_reports_on_note(struct health_reports *reports, struct span note)
{
    if (note.len <= NOTE_HEAD_BYTES || note.len <= NOTE_HEAD_BYTES + (size_t)note.data[3] ||
        note.data[1] > HEALTH_KEPT || note.data[2] > MAINTENANCE_OFF)
        return;
    struct span reason = span_of(note.data + NOTE_HEAD_BYTES, note.data[3]);
    struct span id = span_of(reason.data + reason.len, note.len - NOTE_HEAD_BYTES - reason.len);
    bool is_kept = note.data[1] == HEALTH_KEPT;
    struct health_change change = {
        is_kept ? HEALTH_UNHEALTHY : note.data[1], note.data[2], reason.len, {0}, is_kept};

    if (!health_reason_is_fine(reason) || !view_is_home_of(&reports->api->view, id))
        return;
    memcpy(change.reason, reason.data, reason.len);
    (void)change_make(reports->api, view_peer_find(&reports->api->view, id), &change, false, true);
}

void health_reports_on_adoption(struct health_reports *reports, const struct record *after)
{
    const struct view *view = &reports->api->view;
    struct record before;
    struct health health;

    if (after->home != view->own_tag)
        return;
    const struct view_peer *peer = view_peer_find(view, after->peer.peer_id);
    if (peer == NULL || !statement_read_record(blob_span(peer->record), &before) ||
        before.home == after->home || before.registered_at_ms != after->registered_at_ms ||
        !health_read(&before, &health))
        return;
    struct health_change change = {
        .state = health.report.state,
        .maintenance = health.report.is_in_maintenance ? MAINTENANCE_ON : MAINTENANCE_UNCHANGED,
        .reason_len = health.report.reason.len,
        .is_kept = health.report.is_kept,
    };
    if (change.reason_len > 0)
        memcpy(change.reason, health.report.reason.data, change.reason_len);
    if (change.state != HEALTH_UNKNOWN || change.maintenance == MAINTENANCE_ON)
        (void)report_new(reports, after->peer.peer_id, &change);
}

void health_reports_begin(struct health_reports *reports, struct api *api, struct loop *loop)
{
    reports->api = api;
    TAILQ_INIT(&reports->open);
    loop_timer_init(&reports->timer, loop, reports_on_time, reports);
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
    loop_timer_stop(&reports->timer);
}
