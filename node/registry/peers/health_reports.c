// SPDX-License-Identifier: Apache-2.0
/* health_reports.c - peers and operators report a peer as healthy, unhealthy or in maintenance */
#include "node/registry/peers/health_reports.h"

#include "base/digits.h"
#include "base/input.h"
#include "base/json_scan.h"
#include "base/mem.h"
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
    uint64_t began_ms;
    struct command command;
    uint8_t strings[]; /* of `command` */
};

/* --- Changes --- */

static const char *reason_read(struct health_change *change, struct span value, uint8_t *reason)
{
    uint8_t room[6 * HEALTH_REASON_MAX_BYTES + 2]; /* an escape has up to 6 bytes for each byte */
    struct span text;

    if (value.len > sizeof room || !json_scan_text(value, room, &text) ||
        !health_reason_is_fine(text))
        return "reason: must be a string of at most 100 bytes, without control characters";
    change->reason = text;
    span_take(&change->reason, &reason);
    return NULL;
}

static bool is_json_string(struct span value, const char *text)
{
    return value.data[0] == '"' && json_scan_equals(value, span_of_text(text));
}

static const char *weight_change_read(struct health_change *change, struct span value)
{
    uint64_t weight = WEIGHT_REGISTERED;

    if (!is_json_string(value, "default") &&
        (!digits_read(value, PEER_WEIGHT_MAX, &weight) || weight == 0))
        return "weight: must be a whole number from 1 to 1000, or \"default\"";
    change->weight = (uint16_t)weight;
    return NULL;
}

static const char *change_member_read(struct health_change *change,
                                      const struct json_member *member, uint8_t *reason,
                                      bool *resets_weight)
{
    struct span value = member->value;

    if (span_equal(value, span_of_text("null")))
        return NULL;
    if (is_json_string(member->key, "reason"))
        return reason_read(change, value, reason);
    if (is_json_string(member->key, "weight"))
        return weight_change_read(change, value);
    /* The same as "weight":"default", which a client whose weight is an integer cannot send. */
    if (is_json_string(member->key, "reset_weight")) {
        *resets_weight = value.data[0] == 't';
        return *resets_weight || value.data[0] == 'f' ? NULL
                                                      : "reset_weight: must be true or false";
    }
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
        return "unknown field; a report has only health, keep, maintenance, weight, reset_weight "
               "and reason";
    change->maintenance = value.data[0] == 't' ? MAINTENANCE_ON : MAINTENANCE_OFF;
    return value.data[0] == 't' || value.data[0] == 'f' ? NULL
                                                        : "maintenance: must be true or false";
}

const char *health_change_read(struct health_change *change, struct span text,
                               uint8_t room[HEALTH_REASON_MAX_BYTES])
{
    static const char wanted[] =
        "expected a JSON object such as {\"health\":\"unhealthy\"} or {\"maintenance\":true}";
    struct json_members members;
    struct json_member member;
    const char *fault;
    bool resets_weight = false;

    *change = (struct health_change){0};
    if (text.len == 0 || !json_scan_members_begin(&members, input_trim(text)))
        return wanted;
    while (json_scan_members_next(&members, &member))
        if ((fault = change_member_read(change, &member, room, &resets_weight)) != NULL)
            return fault;
    if (resets_weight && change->weight != 0)
        return "reset_weight: cannot be combined with weight";
    if (resets_weight)
        change->weight = WEIGHT_REGISTERED;
    if (change->is_kept && change->state != HEALTH_UNHEALTHY)
        return "keep: is valid only with \"health\":\"unhealthy\"";
    bool is_empty = change->state == HEALTH_UNKNOWN &&
                    change->maintenance == MAINTENANCE_UNCHANGED && change->weight == 0;
    return !json_scan_members_ended(&members) || is_empty ? wanted : NULL;
}

bool health_exit_read(struct api *api, struct http_exchange *exchange, struct span body,
                      struct command *command, uint8_t room[HEALTH_REASON_MAX_BYTES])
{
    /* Earlier releases ignore the body of a DELETE, whatever it is. */
    if (body.len == 0 || !json_scan_is_valid(body, NULL))
        return true;
    struct span value = json_scan_member(input_trim(body), "exit");
    if (value.len == 0 || span_equal(value, span_of_text("null")) ||
        reason_read(&command->change, value, room) == NULL)
        return true;
    api_error(api, exchange, 400,
              "exit: must be a string of at most 100 bytes, without control characters");
    return false;
}

/* Decodes the record's health, with the change applied. Returns false if that changes nothing. */
static bool health_after(const struct record *record, const struct health_change *change,
                         struct health *health)
{
    (void)health_read(record, health);
    health->report = reports_of_record(record).values;
    health_change_apply(change, &health->report);
    health->since_ms = clock_wall_ms();
    return !reports_match(record, &health->report);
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
        (uint8_t)change->reason.len};
    struct span id = record->peer.peer_id;
    size_t len = NOTE_HEAD_BYTES;

    if (is_stamped) {
        number_to_bytes(record->seq, text + len);
        number_to_bytes(clock_wall_ms(), text + len + NUMBER_BYTES);
        len = STAMPED_HEAD_BYTES;
    }
    memcpy(text + len, change->reason.data, change->reason.len);
    len += change->reason.len;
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
    struct health_change change = {is_kept ? HEALTH_UNHEALTHY : note.data[1], note.data[2], is_kept,
                                   reason, 0};

    if (!health_reason_is_fine(reason) || !view_is_home_of(&reports->api->view, id))
        return;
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

static void report_close(struct open_report *report)
{
    TAILQ_REMOVE(&report->reports->open, report, next);
    report->reports->count--;
    loop_timer_stop(&report->timer);
    pending_end(report->exchange);
}

static void report_free(struct open_report *report)
{
    report_close(report);
    mem_free(report);
}

static void report_cancel(struct api *api, struct http_exchange *exchange)
{
    (void)api;
    report_free(pending_of(exchange)->state);
}

/* Returns the peer's home node and record if the report must be sent as a note, or NULL. The permit
 * is checked for each note, which applies only to this record. The core words any refusal. */
static const struct view_member *older_home(const struct api *api, const struct command *command,
                                            struct record *record)
{
    const struct view_peer *peer = view_peer_find(&api->view, command->peer_id);

    if (peer == NULL || view_peer_is_orphaned(&api->view, peer))
        return NULL;
    statement_record_of(peer->record, record);
    const struct view_member *home = view_member_find(&api->view, record->home);
    return record->home == api->view.own_tag || view_member_reads(home, REPORTS_VERSION) ||
                   permit_check_report(command, record, &(struct span){0}) != RESULT_OK
               ? NULL
               : home;
}

/* Sends the note again, or ends the report. A home node from before STAMPED_VERSION would not
 * resume its check after an adoption, so the core replaces it only when it is gone. */
static void report_go_on(void *context)
{
    struct open_report *report = context;
    struct api *api = report->reports->api;
    const struct command *command = &report->command;
    struct record record;
    const struct view_member *home = older_home(api, command, &record);
    bool is_stamped = home != NULL && view_member_reads(home, STAMPED_VERSION);
    bool is_made = home != NULL && !health_after(&record, &command->change, &(struct health){0});
    uint64_t timeout_ms = is_stamped ? CONFIRM_TIMEOUT_MS + 3 * (home->rtt_us / 1000) : WAIT_MS;

    if (home != NULL && !is_made && clock_mono_ms() - report->began_ms < timeout_ms) {
        if (view_member_reads(home, NOTES_VERSION))
            note_send(api, &record, &command->change, is_stamped);
        loop_timer_start(&report->timer, CONFIRM_TIMEOUT_MS / 2);
        return;
    }
    report_close(report);
    if (is_made)
        api_command(api, report->exchange, ROUTE_V1_REPORT,
                    &(struct gossip_command){.kind = GOSSIP_CONFIRM, .peer_id = command->peer_id});
    else if (home == NULL || is_stamped)
        api_tell_home(api, report->exchange, command);
    else
        api_error(api, report->exchange, 503,
                  "the peer's home node did not confirm the change; it runs an older release, so "
                  "upgrade it");
    mem_free(report);
}

void health_reports_add(struct health_reports *reports, struct http_exchange *exchange,
                        const struct command *command)
{
    if (command->change.weight != 0 &&
        older_home(reports->api, command, &(struct record){0}) != NULL) {
        api_error(reports->api, exchange, 503,
                  "weight: the peer's home node runs an older release; upgrade it");
        return;
    }
    if (reports->count == OPEN_MAX) {
        api_error(reports->api, exchange, 503,
                  "too many health reports are in progress; try again");
        return;
    }
    struct open_report *report = mem_alloc(sizeof *report + command_bytes(command));
    report->exchange = exchange;
    report->reports = reports;
    report->began_ms = clock_mono_ms();
    report->command = *command;
    command_copy(&report->command, report->strings);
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
