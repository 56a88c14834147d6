// SPDX-License-Identifier: Apache-2.0
/* why_peer.c - describes a peer's changes and its current state, for GET /v1/why */
#include "node/observability/why_peer.h"

#include <string.h>

#include "node/cluster/view/reputation_json.h"
#include "node/system/time_text.h"

const char *why_peer_move_text(const struct view_peer *before, const struct blob *after)
{
    struct record old, new;
    struct health old_health, new_health;

    statement_record_of(before->record, &old);
    statement_record_of(after, &new);
    (void)health_read(&old, &old_health);
    (void)health_read(&new, &new_health);
    if (new_health.check == CHECK_TAKEN_OVER)
        return "its health check was taken over";
    if (old.registered_at_ms != new.registered_at_ms && !new_health.is_static)
        return "it registered at another node";
    return old_health.check != CHECK_OWN && new_health.check == CHECK_OWN ? "it was taken back"
                                                                          : "it was adopted";
}

struct blob *why_peer_change_text(const struct view_peer *before, const struct blob *after)
{
    char old_text[HEALTH_TEXT_BYTES], text[HEALTH_TEXT_BYTES];
    struct record old, new;
    struct health old_health, health;

    statement_record_of(before->record, &old);
    statement_record_of(after, &new);
    if (old.peer.weight != new.peer.weight && (old.peer.is_weight_set || new.peer.is_weight_set))
        return blob_new(span_of_text(health_weight_text(&new, text)));
    if (span_equal(statement_observed(&old), statement_observed(&new)))
        return NULL;
    (void)health_read(&old, &old_health);
    (void)health_read(&new, &health);
    if (old_health.report.is_in_maintenance && !health.report.is_in_maintenance)
        return blob_new(span_of_text("is no longer in maintenance"));
    bool is_same = strcmp(health_text(&old_health, old_text), health_text(&health, text)) == 0;
    return is_same ? NULL : blob_new(span_of_text(text));
}

void why_peer_put_loss(struct peer_loss loss, struct json_writer *json)
{
    char text[HEALTH_TEXT_BYTES];

    writer_put_string(json, "reason", down_reason_of(loss.reason)->name);
    writer_put_string(json, "text", down_reason_text(loss, text));
    if (down_reason_is_failed_check(loss.reason, loss.record))
        writer_put_bool(json, "check_failed", true);
    if (loss.failure != NULL)
        writer_put_bool(json, "failed", true);
}

static void state_event_put(const struct view *view, const struct record *record, uint64_t wall_ms,
                            const char *name, const char *text, struct json_writer *json)
{
    char time[TIME_TEXT_ISO_BYTES], room[NUMBER_HEX_SIZE];

    writer_object_open(json);
    writer_put_string(json, "time", time_text_iso(wall_ms * 1000, time));
    writer_put_string(json, "event", name);
    writer_put_string(json, "text", text);
    writer_put_text(json, "peer_id", record->peer.peer_id);
    writer_put_text(json, "home", view_node_name(view, record->home, room));
    writer_put_number(json, "epoch", record->epoch);
    writer_put_number(json, "version", record->version);
    writer_object_close(json);
}

size_t why_peer_put_state(const struct view *view, struct span peer_id, struct json_writer *json)
{
    const struct view_peer *peer = view_peer_find(view, peer_id);
    char text[HEALTH_TEXT_BYTES], jobs[REPUTATION_TEXT_BYTES];
    struct record record;
    struct health health;

    if (peer == NULL || !statement_read_record(blob_span(peer->record), &record))
        return 0;
    bool has_health = health_read(&record, &health);
    uint64_t weight_ms = reports_of_record(&record).stamps[REPORT_WEIGHT] / 1000;
    if (record.peer.is_weight_set)
        state_event_put(view, &record, weight_ms != 0 ? weight_ms : record.registered_at_ms,
                        "peer.weight", health_weight_text(&record, text), json);
    if (health.reputation.jobs > 0)
        state_event_put(view, &record, (uint64_t)health.reputation.last_ms, "peer.reputation",
                        reputation_text(&health.reputation, jobs), json);
    if (health.since_ms == HEALTH_RESULT_LOST_MS)
        health.since_ms = record.registered_at_ms;
    if (has_health)
        state_event_put(view, &record, health.since_ms, "peer.health", health_text(&health, text),
                        json);
    return (size_t)record.peer.is_weight_set + (health.reputation.jobs > 0) + has_health;
}
