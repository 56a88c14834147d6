// SPDX-License-Identifier: Apache-2.0
/* departures.c - remembers why peers went and what they had registered, also across restarts */
#include "node/registry/api/departures.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/digits.h"
#include "base/json_scan.h"
#include "base/mem.h"
#include "node/cluster/control_message.h"
#include "node/cluster/view/model_archetypes.h"
#include "node/registry/api/limits.h"
#include "node/storage/journal.h"
#include "node/storage/limits.h"
#include "node/system/unlisted.h"

#define HOUR_MS 3600000
/* Maximum size of a line: three numbers, and the other fields in base64. */
#define LINE_MAX_BYTES                                                          \
    (64 + BASE64_SIZE(NODE_NAME_MAX_BYTES) + BASE64_SIZE(STATEMENT_MAX_BYTES) + \
     BASE64_SIZE(HEALTH_REASON_MAX_BYTES))

/* A node informs only this many members, those that follow it by tag, so that a healed partition
 * does not cause a message between each pair. */
#define NEIGHBOURS_MAX 8
#define SHARE_DELAY_MS 2000 /* lets the member catch up with the peers first */
#define SHARED_MAX     256  /* of outages, and again of deregistrations */

struct departure_list {
    TAILQ_HEAD(departure_queue, departure) all; /* oldest first */
    size_t count;
    struct departure *unsaved; /* the oldest departure that is not in the journal yet, or NULL */
};

struct departures {
    uint8_t hash_key[HASH_SHORT_KEY_BYTES];
    struct table by_id;             /* each peer's latest departure */
    struct departure_list lists[2]; /* indexed by is_rare */
    struct journal *journal;        /* NULL if departures are not saved */
    size_t line_count;              /* records in the journal */
    struct {
        uint64_t tag, due_ms;
    } returned[NEIGHBOURS_MAX]; /* members to inform; the tag is 0 in unused entries */
};

static struct departures *new_with_key(const uint8_t hash_key[HASH_SHORT_KEY_BYTES])
{
    struct departures *departures = mem_alloc(sizeof *departures);

    memcpy(departures->hash_key, hash_key, sizeof departures->hash_key);
    TAILQ_INIT(&departures->lists[false].all);
    TAILQ_INIT(&departures->lists[true].all);
    return departures;
}

struct departures *departures_new(const struct view *view)
{
    return new_with_key(view->hash_key);
}

/* --- In memory --- */

static uint64_t text_hash(const struct departures *departures, struct span text)
{
    return hash_short(text.data, text.len, departures->hash_key);
}

static struct span id_of(const struct departure *departure)
{
    return statement_peer_id_of(blob_span(departure->loss.record));
}

static struct departure *departure_of(const struct departures *departures, struct span peer_id)
{
    uint64_t hash = text_hash(departures, peer_id);
    struct departure *departure;

    TABLE_FOREACH(departure, &departures->by_id, hash)
        if (span_equal(id_of(departure), peer_id))
            break;
    return departure;
}

const struct departure *departures_find(const struct departures *departures, struct span peer_id)
{
    return departure_of(departures, peer_id);
}

static bool departure_has_archetype(const struct departure *departure, struct span name)
{
    struct record record;

    /* Saves decoding thousands of records. */
    if (memmem(departure->loss.record->bytes, departure->loss.record->len, name.data, name.len) ==
        NULL)
        return false;
    statement_record_of(departure->loss.record, &record);
    /* `aurora serve --http` of 1.3.0 did not mark the names of models, which follow the others. */
    bool is_unmarked = json_scan_member(record.peer.metadata, "http").len > 0 &&
                       json_scan_member(record.peer.metadata, "model_server").len == 0;
    for (size_t i = model_archetypes_own_count(&record); i-- > 0;)
        if (span_equal(record.peer.archetypes[i], name) && (i == 0 || !is_unmarked))
            return true;
    return false;
}

bool departures_have_archetype(const struct departures *departures, const struct view *view,
                               struct span name)
{
    const struct departure *departure;

    for (size_t i = 0; i < 2; i++)
        TAILQ_FOREACH(departure, &departures->lists[i].all, in_list)
            if (departure_has_archetype(departure, name)) {
                const struct view_peer *peer = view_peer_find(view, id_of(departure));

                if (peer == NULL || !view_peer_has(peer, name))
                    return true;
            }
    return false;
}

static int departure_compare(const void *one, const void *other)
{
    const struct departure *a = *(const struct departure *const *)one,
                           *b = *(const struct departure *const *)other;

    return (a->wall_ms > b->wall_ms) - (a->wall_ms < b->wall_ms);
}

/* Returns the departures that can still be outages, oldest first. The caller frees the array. */
static const struct departure **departures_recent(const struct departures *departures,
                                                  uint64_t now_wall_ms, size_t *count)
{
    size_t most = departures->lists[false].count + departures->lists[true].count;
    const struct departure **recent = mem_alloc((most + 1) * sizeof(struct departure *)), *each;

    *count = 0;
    for (size_t i = 2; i-- > 0;)
        TAILQ_FOREACH(each, &departures->lists[i].all, in_list)
            if (each->wall_ms + OUTAGE_KEEP_MS > now_wall_ms)
                recent[(*count)++] = each;
    qsort(recent, *count, sizeof(struct departure *), departure_compare);
    return recent;
}

void departures_restore_outages(const struct departures *departures, struct view *view,
                                int64_t now_ms)
{
    size_t count;
    const struct departure **recent =
        departures_recent(departures, view_wall_ms(view, now_ms), &count);

    for (size_t i = 0; i < count; i++) {
        int64_t removed_ms = (int64_t)recent[i]->wall_ms - view->wall_ahead_ms;

        /* The wall clock may have been set back since the departure was saved. */
        service_health_on_removal(view, recent[i]->loss, removed_ms < now_ms ? removed_ms : now_ms,
                                  true);
    }
    mem_free(recent);
}

static void departure_forget(struct departures *departures, struct departure *departure)
{
    struct departure_list *list = &departures->lists[departure->is_rare];

    if (list->unsaved == departure)
        list->unsaved = TAILQ_NEXT(departure, in_list);
    TAILQ_REMOVE(&list->all, departure, in_list);
    list->count--;
    if (departure->is_latest)
        table_remove(&departures->by_id, text_hash(departures, id_of(departure)), departure);
    peer_loss_release(departure->loss);
    mem_free(departure);
}

/* Creates an entry for a peer's departure. The caller fills in the time and the record. */
static struct departure *departure_new(struct departures *departures, const struct record *record,
                                       enum peer_down_reason reason, struct span home)
{
    const struct peer_description *peer = &record->peer;
    struct departure *departure = mem_alloc(sizeof *departure + home.len);

    departure->loss.reason = reason;
    departure->kind =
        (peer->archetype_count > 0 ? text_hash(departures, peer->archetypes[0]) : 0) + reason;
    departure->home_bytes = home.len;
    memcpy(departure->home, home.data, home.len);
    return departure;
}

static bool has_archetypes_of(const struct departure *departure, const struct departure *other)
{
    struct record record;

    statement_record_of(other->loss.record, &record);
    for (size_t i = model_archetypes_own_count(&record); i-- > 0;)
        if (departure_has_archetype(other, record.peer.archetypes[i]) &&
            !departure_has_archetype(departure, record.peer.archetypes[i]))
            return false;
    return true;
}

/* Lets a new departure take the place of its peer's previous one. That one stays in its list if it
 * has other archetypes, or else any later use of a worker's ID would open its jobs to models. */
static void departure_supersede(struct departures *departures, struct departure *departure)
{
    struct departure *previous = departure_of(departures, id_of(departure));

    /* The journal is in the order of time only within each list. */
    departure->is_latest = previous == NULL || !departure->is_restored ||
                           departure->is_rare == previous->is_rare ||
                           departure->wall_ms >= previous->wall_ms;
    if (previous == NULL || !departure->is_latest)
        return;
    table_remove(&departures->by_id, text_hash(departures, id_of(previous)), previous);
    previous->is_latest = false;
    if (has_archetypes_of(departure, previous))
        departure_forget(departures, previous);
}

static void departure_insert(struct departures *departures, struct departure *departure)
{
    struct departure_list *list = &departures->lists[departure->is_rare];

    if (list->count == (departure->is_rare ? DEPARTURES_RARE_MAX : DEPARTURES_COMMON_MAX))
        departure_forget(departures, TAILQ_FIRST(&list->all));
    TAILQ_INSERT_TAIL(&list->all, departure, in_list);
    list->count++;
    if (departure->is_latest)
        table_add(&departures->by_id, text_hash(departures, id_of(departure)), departure);
    if (list->unsaved == NULL && !departure->is_restored)
        list->unsaved = departure;
}

/* Returns true if the departure counts as rare, which protects it from being pushed out by a busy
 * hour. Only the first few departures of each kind in each hour do, up to an hourly total. */
static bool is_rare(const struct departures *departures, const struct departure *departure)
{
    const struct departure *earlier;
    size_t count = 0, same_count = 0;

    TAILQ_FOREACH_REVERSE(earlier, &departures->lists[true].all, departure_queue, in_list) {
        if (earlier->wall_ms / HOUR_MS != departure->wall_ms / HOUR_MS)
            break;
        same_count += earlier->kind == departure->kind;
        if (++count == DEPARTURES_RARE_PER_HOUR || same_count == DEPARTURES_RARE_PER_KIND)
            return false;
    }
    return true;
}

void departures_add(struct departures *departures, const struct view *view,
                    const struct gossip_event *event)
{
    char room[NUMBER_HEX_SIZE];
    struct record record;

    statement_record_of(event->peer.record, &record);
    if (is_unlisted(record.peer.archetypes, record.peer.archetype_count))
        return;
    struct departure *departure = departure_new(departures, &record, event->peer.reason,
                                                view_node_name(view, event->peer.home, room));

    departure->loss = peer_loss_retain(peer_loss_of(event));
    departure->wall_ms = view_wall_ms(view, (int64_t)event->mono_ms);
    departure_supersede(departures, departure);
    departure->is_rare = is_rare(departures, departure);
    departure_insert(departures, departure);
}

/* --- Payloads: "IS_RARE WALL_MS REASON HOME RECORD [FAILURE]", from HOME on in base64 --- */

static struct span line_of(const struct departure *departure, char line[LINE_MAX_BYTES])
{
    size_t len = (size_t)snprintf(line, LINE_MAX_BYTES, "%d %" PRIu64 " %d ", departure->is_rare,
                                  departure->wall_ms, (int)departure->loss.reason);

    len += base64_encode(BASE64_STANDARD, departure->home, departure->home_bytes, line + len,
                         LINE_MAX_BYTES - len);
    line[len++] = ' ';
    len += base64_encode(BASE64_STANDARD, departure->loss.record->bytes,
                         departure->loss.record->len, line + len, LINE_MAX_BYTES - len);
    if (departure->loss.failure != NULL) {
        line[len++] = ' ';
        len += base64_encode(BASE64_STANDARD, departure->loss.failure->bytes,
                             departure->loss.failure->len, line + len, LINE_MAX_BYTES - len);
    }
    return span_of(line, len);
}

static bool take_base64(struct span *rest, uint8_t *room, size_t capacity, struct span *bytes)
{
    struct span text = take_until(rest, ' ');

    bytes->data = room;
    return base64_decode(BASE64_STANDARD, (const char *)text.data, text.len, room, capacity,
                         &bytes->len);
}

/* Returns NULL if the payload makes no sense, or has a reason from a later release. */
static struct departure *departure_parse(struct departures *departures, struct span line)
{
    uint8_t home_room[NODE_NAME_MAX_BYTES], record_room[STATEMENT_MAX_BYTES];
    uint64_t rare, wall_ms, reason;
    struct span home, bytes;
    struct record record;

    if (!digits_read(take_until(&line, ' '), 1, &rare) ||
        !digits_read(take_until(&line, ' '), UINT64_MAX / 1000, &wall_ms) ||
        !digits_read(take_until(&line, ' '), PEER_DOWN_SWEPT, &reason) ||
        reason < PEER_DOWN_EXPIRED || !take_base64(&line, home_room, sizeof home_room, &home) ||
        !take_base64(&line, record_room, sizeof record_room, &bytes) ||
        !statement_read_record(bytes, &record))
        return NULL;
    struct departure *departure =
        departure_new(departures, &record, (enum peer_down_reason)reason, home);

    departure->loss.record = blob_new(bytes);
    if (line.len > 0 && take_base64(&line, record_room, sizeof record_room, &bytes) &&
        loss_is_failure(bytes) && health_reason_is_fine(bytes))
        departure->loss.failure = blob_new(bytes);
    departure->wall_ms = wall_ms;
    departure->is_rare = rare == 1;
    return departure;
}

static bool departure_read(void *departures, const struct journal_record *saved)
{
    struct departure *departure = departure_parse(departures, saved->payload);

    if (departure == NULL)
        return false;
    departure->is_restored = true;
    departure_supersede(departures, departure);
    departure_insert(departures, departure);
    return true;
}

/* --- NOTE_DEPARTURES: a line with the sender's wall time, and one for each payload --- */

static void note_add(struct buffer *note, const struct departure *departure)
{
    char line[LINE_MAX_BYTES];

    buffer_add_text(note, "\n");
    buffer_add_span(note, line_of(departure, line));
}

/* Sends the losses that are outages here, and the planned stops of services, which may end some. */
static void departures_send(const struct departures *departures, const struct view *view,
                            struct bridge_end *bridge, uint64_t node, uint64_t wall_ms)
{
    size_t count, losses = 0, stops = 0;
    const struct departure **recent = departures_recent(departures, wall_ms, &count);
    const struct outage *outage;
    struct record record;
    struct buffer note;
    char head[32];

    snprintf(head, sizeof head, "%c%" PRIu64, NOTE_DEPARTURES, wall_ms);
    buffer_init(&note, SIZE_MAX);
    buffer_add_text(&note, head);
    TAILQ_FOREACH_REVERSE(outage, &view->services.outages, outage_queue, by_age) {
        const struct departure *lost =
            departure_of(departures, statement_peer_id_of(blob_span(outage->loss.record)));

        if (lost != NULL && losses++ < SHARED_MAX)
            note_add(&note, lost);
    }
    while (count-- > 0 && stops < SHARED_MAX) {
        const struct peer_loss *loss = &recent[count]->loss;

        statement_record_of(loss->record, &record);
        if (loss->reason == PEER_DOWN_DEREGISTERED && loss->failure == NULL &&
            (record.peer.is_supervised || health_is_node_managed(&record))) {
            note_add(&note, recent[count]);
            stops++;
        }
    }
    if (losses + stops > 0)
        (void)control_message_send(bridge, node, 0, buffer_span(&note));
    buffer_free(&note);
    mem_free(recent);
}

/* For one registration, its client's word is final, and any cause is better than none. */
static bool departure_is_news(const struct departure *told, const struct departure *known)
{
    uint64_t registered_ms = statement_order_of(blob_span(told->loss.record)).registered_at_ms;
    struct record record;

    statement_record_of(known->loss.record, &record);
    if (registered_ms != record.registered_at_ms)
        return registered_ms > record.registered_at_ms;
    return known->loss.reason != PEER_DOWN_DEREGISTERED &&
           (told->loss.reason == PEER_DOWN_DEREGISTERED || told->wall_ms > known->wall_ms ||
            !loss_is_unplanned(&record, known->loss.reason, NULL));
}

static void departures_receive(struct departures *departures, struct view *view, struct span text,
                               int64_t now_ms)
{
    uint64_t sent_ms, wall_ms = view_wall_ms(view, now_ms);

    if (!digits_read(take_until(&text, '\n'), UINT64_MAX / 1000, &sent_ms))
        return;
    for (int i = 0; i < 2 * SHARED_MAX && text.len > 0; i++) {
        struct departure *told = departure_parse(departures, take_until(&text, '\n'));

        if (told == NULL)
            continue;
        const struct departure *known = departure_of(departures, id_of(told));
        uint64_t age_ms = sent_ms > told->wall_ms ? sent_ms - told->wall_ms : 0;
        told->wall_ms = wall_ms > age_ms ? wall_ms - age_ms : 0;
        if (view_peer_find(view, id_of(told)) != NULL ||
            (known != NULL && !departure_is_news(told, known))) {
            peer_loss_release(told->loss);
            mem_free(told);
            continue;
        }
        departure_supersede(departures, told);
        told->is_rare = is_rare(departures, told);
        departure_insert(departures, told);
    }
    if (view->status.synced)
        departures_restore_outages(departures, view, now_ms);
}

static void departures_schedule(struct departures *departures, const struct view *view,
                                uint64_t tag, uint64_t now_ms)
{
    size_t closer = 0, slot = 0;

    for (size_t i = 0; i < view->member_count && closer <= NEIGHBOURS_MAX; i++)
        closer += view->members[i]->state == MEMBER_ALIVE &&
                  view->members[i]->tag - view->own_tag < tag - view->own_tag;
    while (slot < NEIGHBOURS_MAX && departures->returned[slot].tag != 0 &&
           departures->returned[slot].tag != tag)
        slot++;
    if (tag == view->own_tag || closer > NEIGHBOURS_MAX || slot == NEIGHBOURS_MAX)
        return;
    departures->returned[slot].tag = tag;
    departures->returned[slot].due_ms = now_ms + SHARE_DELAY_MS;
}

static bool member_has_returned(const struct view *view, const struct gossip_event *event)
{
    const struct view_member *known = view_member_find(view, event->member.tag);

    return event->member.state == MEMBER_ALIVE &&
           (known == NULL || known->state >= MEMBER_UNREACHABLE ||
            known->epoch != event->member.epoch);
}

void departures_exchange(struct departures *departures, struct view *view,
                         struct bridge_end *bridge, const struct gossip_event *event)
{
    int64_t now_ms = (int64_t)event->mono_ms;

    if (event->kind == GOSSIP_EVENT_NOTE && event->note.letter != NULL) {
        struct span text = letter_text(event->note.letter);

        if (text.len > 0 && text.data[0] == NOTE_DEPARTURES)
            departures_receive(departures, view, span_of(text.data + 1, text.len - 1), now_ms);
    } else if (event->kind == GOSSIP_EVENT_MEMBER && bridge != NULL &&
               member_has_returned(view, event)) {
        departures_schedule(departures, view, event->member.tag, event->mono_ms);
    } else if (event->kind == GOSSIP_EVENT_STATUS && bridge != NULL && view->status.synced) {
        /* A node that is cut off declares nobody dead, so it sees no member return. */
        for (size_t i = 0;
             view->status.cut_off && !event->status->cut_off && i < view->member_count; i++)
            if (view->members[i]->state < MEMBER_UNREACHABLE)
                departures_schedule(departures, view, view->members[i]->tag, event->mono_ms);
        for (size_t i = 0; i < NEIGHBOURS_MAX; i++) {
            uint64_t tag = departures->returned[i].tag;

            if (tag == 0 || event->mono_ms < departures->returned[i].due_ms)
                continue;
            departures->returned[i].tag = 0;
            if (view_member_reads(view_member_find(view, tag), REPORTS_VERSION))
                departures_send(departures, view, bridge, tag, view_wall_ms(view, now_ms));
        }
    }
}

/* --- The journal --- */

static void departures_shorten(const void *hash_key, struct span file, struct buffer *out);

static const struct journal_type file_type = {.name = "departures",
                                              .lines = JOURNAL_LINES_ANYWHERE,
                                              .unwritten_max_bytes = JOURNAL_UNWRITTEN_SMALL_BYTES,
                                              .shorten = departures_shorten};

/* Keeps only the records that a restart would keep. Runs on the journal's thread. */
static void departures_shorten(const void *hash_key, struct span file, struct buffer *out)
{
    struct departures *kept = new_with_key(hash_key);
    const struct departure *departure;
    char line[LINE_MAX_BYTES];

    (void)journal_parse(&file_type, file, departure_read, kept);
    for (size_t i = 0; i < 2; i++)
        TAILQ_FOREACH(departure, &kept->lists[i].all, in_list)
            journal_record_put(out, line_of(departure, line));
    departures_free(kept);
}

void departures_open(struct departures *departures, int dir, struct loop *loop)
{
    struct journal_report report = journal_load(&file_type, dir, departure_read, departures);

    departures->line_count = report.count;
    if (loop != NULL)
        departures->journal = journal_open(&file_type, dir, &report, departures->hash_key, loop);
}

/* Passes up to `count_max` unsaved departures to the journal, the rare ones first. */
static void departures_save(struct departures *departures, size_t count_max)
{
    char line[LINE_MAX_BYTES];
    size_t count = 0;

    for (size_t i = 2; i-- > 0;) {
        struct departure_list *list = &departures->lists[i];

        for (; list->unsaved != NULL && count < count_max; count++) {
            (void)journal_add(departures->journal, line_of(list->unsaved, line));
            list->unsaved = TAILQ_NEXT(list->unsaved, in_list);
        }
    }
    departures->line_count += count;
}

void departures_on_time(struct departures *departures)
{
    /* Write nothing while the disk is failing. Unsaved departures wait in memory, in lists of
     * limited length. */
    if (departures->journal == NULL || journal_progress(departures->journal).is_failing)
        return;
    departures_save(departures, DEPARTURES_SAVED_PER_S);
    if (departures->line_count > DEPARTURES_LINES_MAX) {
        journal_shorten(departures->journal);
        departures->line_count = departures->lists[false].count + departures->lists[true].count;
    }
}

void departures_free(struct departures *departures)
{
    if (departures->journal != NULL)
        departures_save(departures, SIZE_MAX);
    journal_close(departures->journal, JOURNAL_CLOSE_MS);
    for (size_t i = 0; i < 2; i++)
        while (!TAILQ_EMPTY(&departures->lists[i].all))
            departure_forget(departures, TAILQ_FIRST(&departures->lists[i].all));
    table_free(&departures->by_id);
    mem_free(departures);
}
