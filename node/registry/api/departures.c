// SPDX-License-Identifier: Apache-2.0
/* departures.c - remembers why peers went and what they had registered, also across restarts */
#include "node/registry/api/departures.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/digits.h"
#include "base/json_scan.h"
#include "base/mem.h"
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

void departures_restore_outages(const struct departures *departures, struct view *view,
                                int64_t now_ms)
{
    const struct departure *next[2] = {TAILQ_FIRST(&departures->lists[false].all),
                                       TAILQ_FIRST(&departures->lists[true].all)};

    while (next[false] != NULL || next[true] != NULL) {
        bool is_rare_older = next[false] == NULL ||
                             (next[true] != NULL && next[true]->wall_ms <= next[false]->wall_ms);
        const struct departure *departure = next[is_rare_older];
        int64_t removed_ms = (int64_t)departure->wall_ms - view->wall_ahead_ms;

        /* The wall clock may have been set back since the departure was saved. */
        if (removed_ms + OUTAGE_KEEP_MS > now_ms)
            service_health_on_removal(view, departure->loss,
                                      removed_ms < now_ms ? removed_ms : now_ms);
        next[is_rare_older] = TAILQ_NEXT(departure, in_list);
    }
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

/* Returns false if the payload makes no sense, or has a reason from a later release. */
static bool departure_read(void *context, const struct journal_record *saved)
{
    struct departures *departures = context;
    struct span line = saved->payload;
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
        return false;
    struct departure *departure =
        departure_new(departures, &record, (enum peer_down_reason)reason, home);

    departure->loss.record = blob_new(bytes);
    if (line.len > 0 && take_base64(&line, record_room, sizeof record_room, &bytes) &&
        loss_is_failure(bytes) && health_reason_is_fine(bytes))
        departure->loss.failure = blob_new(bytes);
    departure->wall_ms = wall_ms;
    departure->is_rare = rare == 1;
    departure->is_restored = true;
    departure_supersede(departures, departure);
    departure_insert(departures, departure);
    return true;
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
