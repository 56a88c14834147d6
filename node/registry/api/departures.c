// SPDX-License-Identifier: Apache-2.0
/* departures.c - remembers why peers went and what they had registered, also across restarts */
#include "node/registry/api/departures.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/json_scan.h"
#include "base/mem.h"
#include "crypto/hex.h"
#include "crypto/key.h"
#include "node/cluster/known_services.h"
#include "node/cluster/view/own_archetypes.h"
#include "node/registry/api/departure_line.h"
#include "node/registry/api/limits.h"
#include "node/storage/journal.h"
#include "node/storage/limits.h"
#include "node/storage/store.h"
#include "node/system/unlisted.h"

#define HOUR_MS 3600000
/* Beyond OUTAGES_MAX, there is room for the first loss of each known service. Names on trial change
 * every hour, so they must not use up the room of the expected ones. */
#define LOST_WITH_KNOWN_MAX    (OUTAGES_MAX + KNOWN_LEARNED_MAX)
#define LOST_WITH_EXPECTED_MAX (LOST_WITH_KNOWN_MAX + KNOWN_LEARNED_MAX + KNOWN_DECLARED_MAX)

static_assert(PEER_ARCHETYPES_MAX <= 16, "departure.lost has a bit for each archetype");

static const size_t tier_max[DEPARTURE_TIERS] = {DEPARTURES_COMMON_MAX, DEPARTURES_RARE_MAX,
                                                 LOST_WITH_EXPECTED_MAX, ENDED_PEERS_MAX};

struct departure_list {
    TAILQ_HEAD(departure_queue, departure) all; /* oldest first */
    size_t record_bytes;
    size_t count;
    struct departure *unsaved; /* the oldest departure that is not in the journal yet, or NULL */
};

struct departures {
    uint8_t hash_key[HASH_SHORT_KEY_BYTES];
    struct view *view;               /* NULL on the journal's thread */
    struct known_services *services; /* may be NULL */
    struct table by_id;              /* each peer's latest departure */
    struct departure_list lists[DEPARTURE_TIERS];
    struct journal *journal, *rated_journal; /* NULL if departures are not saved */
};

static struct departures *new_with_key(const uint8_t hash_key[HASH_SHORT_KEY_BYTES])
{
    struct departures *departures = mem_alloc(sizeof *departures);

    memcpy(departures->hash_key, hash_key, sizeof departures->hash_key);
    for (size_t i = 0; i < DEPARTURE_TIERS; i++)
        TAILQ_INIT(&departures->lists[i].all);
    return departures;
}

struct departures *departures_new(struct view *view, struct known_services *services)
{
    struct departures *departures = new_with_key(view->hash_key);

    departures->view = view;
    departures->services = services;
    return departures;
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

struct departure *departures_find(const struct departures *departures, struct span peer_id)
{
    uint64_t hash = text_hash(departures, peer_id);
    struct departure *departure, *last = NULL;

    TABLE_FOREACH(departure, &departures->by_id, hash)
        if (span_equal(id_of(departure), peer_id) &&
            (last == NULL || departure->wall_ms >= last->wall_ms))
            last = departure;
    return last;
}

/* Without archetypes, a departure's kind is just its reason. */
struct departure *departures_find_in(const struct departures *departures, struct span peer_id,
                                     struct span archetype)
{
    uint64_t hash = text_hash(departures, peer_id);
    struct departure *departure;

    TABLE_FOREACH(departure, &departures->by_id, hash)
        if (span_equal(id_of(departure), peer_id) &&
            (archetype.len > 0
                 ? statement_has_archetype(blob_span(departure->loss.record), archetype)
                 : departure->kind == departure->loss.reason))
            break;
    return departure;
}

static bool departure_has_archetype(const struct departure *departure, struct span name)
{
    struct record record;

    /* Saves decoding thousands of records. */
    if (memmem(departure->loss.record->bytes, departure->loss.record->len, name.data, name.len) ==
        NULL)
        return false;
    statement_record_of(departure->loss.record, &record);
    if (record.peer.is_visitor)
        return false;
    /* `aurora serve --http` of 1.3.0 did not mark the names of models, which follow the others. */
    bool is_unmarked = json_scan_member(record.peer.metadata, "http").len > 0 &&
                       json_scan_member(record.peer.metadata, "model_server").len == 0;
    for (size_t i = own_archetypes_count(&record); i-- > 0;)
        if (span_equal(record.peer.archetypes[i], name) && (i == 0 || !is_unmarked))
            return true;
    return false;
}

bool departures_have_archetype(const struct departures *departures, const struct view *view,
                               struct span name)
{
    const struct departure *departure;

    for (size_t i = 0; i <= DEPARTURE_LOST; i++)
        TAILQ_FOREACH(departure, &departures->lists[i].all, in_list)
            if (departure_has_archetype(departure, name)) {
                const struct view_peer *peer = view_peer_find_operators(view, id_of(departure));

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

struct departure **departures_recent(const struct departures *departures, uint64_t now_wall_ms,
                                     size_t *count)
{
    size_t most =
        departures->lists[DEPARTURE_COMMON].count + departures->lists[DEPARTURE_RARE].count;
    struct departure **recent = mem_alloc((most + 1) * sizeof(struct departure *)), *each;

    *count = 0;
    for (size_t i = DEPARTURE_RARE + 1; i-- > 0;)
        TAILQ_FOREACH(each, &departures->lists[i].all, in_list)
            if (each->wall_ms + OUTAGE_KEEP_MS > now_wall_ms)
                recent[(*count)++] = each;
    qsort(recent, *count, sizeof(struct departure *), departure_compare);
    return recent;
}

size_t departures_of_service(const struct departures *departures, struct span service,
                             const struct departure **latest, size_t count_max)
{
    const struct departure *each;
    size_t count = 0;

    /* The lists are only roughly in the order of time, because a loss joins one when it ends. */
    for (size_t i = 0; i <= DEPARTURE_LOST; i++)
        TAILQ_FOREACH_REVERSE(each, &departures->lists[i].all, departure_queue, in_list) {
            size_t at = count;

            while (at > 0 && latest[at - 1]->wall_ms < each->wall_ms)
                at--;
            if (at == count_max || !statement_has_archetype(blob_span(each->loss.record), service))
                continue;
            count += count < count_max;
            for (size_t to = count - 1; to > at; to--)
                latest[to] = latest[to - 1];
            latest[at] = each;
        }
    return count;
}

struct departure *departures_first_lost(const struct departures *departures)
{
    return TAILQ_FIRST(&departures->lists[DEPARTURE_LOST].all);
}

bool departures_can_lose(const struct departures *departures, const struct blob *record)
{
    const struct departure_list *list = &departures->lists[DEPARTURE_LOST];

    return list->count < OUTAGES_MAX && list->record_bytes + record->len <= DEPARTURES_MAX_BYTES;
}

bool departures_has_reserve_for(const struct departures *departures, struct span service)
{
    uint32_t expected;

    return service_health_losses(departures->view, service) == NULL &&
           known_services_find(departures->services, service, &expected) &&
           departures->lists[DEPARTURE_LOST].count <
               (expected > 0 ? LOST_WITH_EXPECTED_MAX : LOST_WITH_KNOWN_MAX);
}

/* Adds a peer's latest departure to the indexes by ID and by service, or removes it. */
static void departure_index(struct departures *departures, struct departure *departure,
                            bool is_added)
{
    if (!departure->is_latest)
        return;
    uint64_t hash = text_hash(departures, id_of(departure));
    if (is_added)
        table_add(&departures->by_id, hash, departure);
    else
        table_remove(&departures->by_id, hash, departure);
    if (departures->view != NULL && departure_open_losses(departure) != 0)
        service_health_count_loss(departures->view,
                                  (struct lost_peer){departure->loss, departure->wall_ms},
                                  departure_open_losses(departure), is_added);
}

static void departure_unlink(struct departures *departures, struct departure *departure)
{
    struct departure_list *list = &departures->lists[departure->tier];

    if (list->unsaved == departure)
        list->unsaved = TAILQ_NEXT(departure, in_list);
    TAILQ_REMOVE(&list->all, departure, in_list);
    list->count--;
    list->record_bytes -= departure->loss.record->len;
    departure_index(departures, departure, false);
}

void departure_free(struct departure *departure)
{
    peer_loss_release(departure->loss);
    mem_free(departure);
}

static void departure_forget(struct departures *departures, struct departure *departure)
{
    departure_unlink(departures, departure);
    departure_free(departure);
}

struct departure *departure_new(struct departures *departures, const struct record *record,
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
    for (size_t i = own_archetypes_count(&record); i-- > 0;)
        if (departure_has_archetype(other, record.peer.archetypes[i]) &&
            !departure_has_archetype(departure, record.peer.archetypes[i]))
            return false;
    return true;
}

/* Lets a new departure take the place of its peer's previous one. That one stays in its list if it
 * has other archetypes, or else any later use of a worker's ID would open its jobs to models. */
static void departure_supersede(struct departures *departures, struct departure *departure)
{
    struct record record;

    statement_record_of(departure->loss.record, &record);
    departure->is_latest = true;
    for (size_t i = 0; i == 0 || i < record.peer.archetype_count; i++) {
        struct departure *previous =
            departures_find_in(departures, id_of(departure), record.peer.archetypes[i]);

        if (previous == NULL)
            continue;
        /* The journal is in the order of time only within each list. */
        departure->is_latest = !departure->is_restored || departure->tier == previous->tier ||
                               departure->wall_ms >= previous->wall_ms;
        if (!departure->is_latest)
            return;
        departure_index(departures, previous, false);
        previous->is_latest = false;
        if (has_archetypes_of(departure, previous))
            departure_forget(departures, previous);
    }
}

static void departure_insert(struct departures *departures, struct departure *departure,
                             bool is_saved)
{
    struct departure_list *list = &departures->lists[departure->tier];

    list->record_bytes += departure->loss.record->len;
    while (list->count == tier_max[departure->tier] ||
           (departure->tier != DEPARTURE_LOST && list->record_bytes > DEPARTURES_MAX_BYTES))
        departure_forget(departures, TAILQ_FIRST(&list->all));
    TAILQ_INSERT_TAIL(&list->all, departure, in_list);
    list->count++;
    departure_index(departures, departure, true);
    if (list->unsaved == NULL && !is_saved)
        list->unsaved = departure;
}

/* Decides whether the departure counts as rare, which protects it from being pushed out by a busy
 * hour. Only the first few departures of each kind in each hour do, up to an hourly total. */
static enum departure_tier departure_classify(const struct departures *departures,
                                              const struct departure *departure)
{
    const struct departure *earlier;
    size_t count = 0, same_count = 0;

    if (departure_open_losses(departure) != 0)
        return DEPARTURE_LOST;
    TAILQ_FOREACH_REVERSE(earlier, &departures->lists[DEPARTURE_RARE].all, departure_queue,
                          in_list) {
        bool is_same_hour = earlier->wall_ms / HOUR_MS == departure->wall_ms / HOUR_MS;

        /* A loss joins the list when it ends, so its time may be in the hour before. */
        if (!is_same_hour && earlier->lost == 0 && departure->lost == 0)
            break;
        if (!is_same_hour)
            continue;
        same_count += earlier->kind == departure->kind;
        if (++count == DEPARTURES_RARE_PER_HOUR || same_count == DEPARTURES_RARE_PER_KIND)
            return DEPARTURE_COMMON;
    }
    return DEPARTURE_RARE;
}

void departures_keep(struct departures *departures, struct departure *departure)
{
    departure_supersede(departures, departure);
    departure->tier = departure_classify(departures, departure);
    departure_insert(departures, departure, false);
}

void departures_mark(struct departures *departures, struct departure *departure, uint16_t lost,
                     uint16_t ended)
{
    if (departure->lost == lost && departure->ended == ended)
        return;
    departure_unlink(departures, departure);
    departure->lost = lost;
    departure->ended = ended;
    departure->tier = departure_classify(departures, departure);
    departure_insert(departures, departure, !departure->is_latest);
}

/* Keeps a peer's last record if it has a reputation, and a lease token or a signature. */
static void rated_add(struct departures *departures, struct blob *statement, bool is_restored)
{
    struct record record;

    if (!statement_read_record(blob_span(statement), &record) ||
        !(record.has_token || record.peer.is_signed) || reputation_of_record(&record).jobs == 0)
        return;
    struct departure *departure = mem_alloc(sizeof *departure);

    departure->tier = DEPARTURE_RATED;
    departure->loss.record = blob_retain(statement);
    departure_insert(departures, departure, is_restored);
}

/* Returns true if the new registration comes from the owner of the old record. For a signed peer,
 * the id is a public key, and nodes accept no registration for it without a valid signature. */
static bool is_same_owner(const struct record *record,
                          const struct gossip_registration *registration)
{
    return record->peer.is_signed ||
           (record->has_token && registration->has_token &&
            key_equal(record->token_hash, registration->token_hash, LEASE_TOKEN_HASH_BYTES));
}

struct reputation departures_reputation(const struct departures *departures,
                                        const struct gossip_registration *registration)
{
    const struct departure *last;
    struct record record;

    TAILQ_FOREACH_REVERSE(last, &departures->lists[DEPARTURE_RATED].all, departure_queue, in_list)
        if (span_equal(id_of(last), registration->peer.peer_id))
            break;
    if (last == NULL)
        return (struct reputation){0};
    statement_record_of(last->loss.record, &record);
    return is_same_owner(&record, registration) ? reputation_of_record(&record)
                                                : (struct reputation){0};
}

/* --- Reading the journals --- */

static bool departure_read(void *departures, const struct journal_record *saved)
{
    struct departure *departure = departure_parse(departures, saved->payload);

    if (departure == NULL)
        return false;
    departure->is_restored = true;
    if ((departure->lost & ~departure->ended) != 0)
        departure->tier = DEPARTURE_LOST;
    departure_supersede(departures, departure);
    departure_insert(departures, departure, true);
    return true;
}

static bool rated_read(void *departures, const struct journal_record *saved)
{
    uint8_t bytes[RECORD_MAX_BYTES];
    size_t len = saved->payload.len / 2;
    struct record record;

    if (len <= STATEMENT_SIGNATURE_BYTES || len > sizeof bytes ||
        !hex_decode((const char *)saved->payload.data, saved->payload.len, bytes, len) ||
        !statement_read_record(span_of(bytes, len), &record))
        return false;
    struct blob *statement = blob_new(span_of(bytes, len));

    rated_add(departures, statement, true);
    blob_release(statement);
    return true;
}

/* --- Writing the journals --- */

static void departures_shorten(const void *hash_key, struct span file, struct journal_rewrite *out);
static void rated_shorten(const void *hash_key, struct span file, struct journal_rewrite *out);

static const struct journal_type file_type = {.name = "departures",
                                              .lines = JOURNAL_LINES_ANYWHERE,
                                              .unwritten_max_bytes = JOURNAL_UNWRITTEN_SMALL_BYTES,
                                              .shorten = departures_shorten};
static const struct journal_type rated_type = {.name = "ended",
                                               .unwritten_max_bytes = JOURNAL_UNWRITTEN_SMALL_BYTES,
                                               .shorten = rated_shorten};

/* Keeps only the records that a restart would keep. Runs on the journal's thread. */
static void departures_compact(const struct journal_type *type, journal_taker take,
                               const void *hash_key, struct span file, struct journal_rewrite *out)
{
    struct departures *kept = new_with_key(hash_key);
    const struct departure *departure;
    char line[DEPARTURE_LINE_MAX_BYTES];

    (void)journal_parse(type, file, take, kept);
    for (size_t i = 0; i < DEPARTURE_TIERS; i++)
        TAILQ_FOREACH(departure, &kept->lists[i].all, in_list)
            journal_keep(out, departure_line(departure, 0, line));
    departures_free(kept, 0);
}

static void departures_shorten(const void *hash_key, struct span file, struct journal_rewrite *out)
{
    departures_compact(&file_type, departure_read, hash_key, file, out);
}

static void rated_shorten(const void *hash_key, struct span file, struct journal_rewrite *out)
{
    departures_compact(&rated_type, rated_read, hash_key, file, out);
}

/* Passes up to `count_max` unsaved departures to the journal, and returns their number. */
static size_t departure_list_save(struct departure_list *list, struct journal *journal,
                                  size_t count_max)
{
    char line[DEPARTURE_LINE_MAX_BYTES];
    size_t count = 0;

    for (; journal != NULL && list->unsaved != NULL && count < count_max; count++) {
        (void)journal_add(journal, departure_line(list->unsaved, 0, line));
        list->unsaved = TAILQ_NEXT(list->unsaved, in_list);
    }
    return count;
}

static void departures_save(struct departures *departures, size_t count_max)
{
    for (size_t i = DEPARTURE_LOST + 1; i-- > 0;) /* the lost and the rare ones first */
        count_max -= departure_list_save(&departures->lists[i], departures->journal, count_max);
}

/* Does not wait for departures_on_time, because the store is about to drop its own copy. */
static void rated_save(struct departures *departures)
{
    struct departure_list *list = &departures->lists[DEPARTURE_RATED];

    if (departure_list_save(list, departures->rated_journal, SIZE_MAX) > 0)
        journal_shorten_if_due(departures->rated_journal, HEX_SIZE(list->record_bytes));
}

static struct journal *departures_load(struct departures *departures,
                                       const struct journal_type *type, journal_taker take, int dir,
                                       struct loop *loop)
{
    struct journal_report report = journal_load(type, dir, take, departures);

    return loop == NULL ? NULL : journal_open(type, dir, &report, departures->hash_key, loop);
}

void departures_open(struct departures *departures, const struct store *store, struct loop *loop)
{
    int dir = store_directory(store);
    struct blob *expired;

    departures->journal = departures_load(departures, &file_type, departure_read, dir, loop);
    departures->rated_journal = departures_load(departures, &rated_type, rated_read, dir, loop);
    for (size_t i = 0; (expired = store_expired_at(store, i)) != NULL; i++)
        rated_add(departures, expired, false);
    rated_save(departures);
}

struct departure *departures_add(struct departures *departures, const struct view *view,
                                 const struct gossip_event *event)
{
    char room[NUMBER_HEX_SIZE];
    struct record record;

    rated_add(departures, event->peer.record, false);
    rated_save(departures);
    statement_record_of(event->peer.record, &record);
    if (is_unlisted(record.peer.archetypes, record.peer.archetype_count))
        return NULL;
    /* A visitor that has used the ID of a lost peer must not end that loss. */
    const struct departure *previous =
        record.peer.is_visitor ? departures_find(departures, record.peer.peer_id) : NULL;
    if (previous != NULL && departure_open_losses(previous) != 0)
        return NULL;
    struct departure *departure = departure_new(departures, &record, event->peer.reason,
                                                view_node_name(view, event->peer.home, room));

    departure->loss = peer_loss_retain(peer_loss_of(event));
    departure->wall_ms = view_wall_ms(view, (int64_t)event->mono_ms);
    departures_keep(departures, departure);
    return departure;
}

void departures_on_time(struct departures *departures)
{
    size_t record_bytes = 0;

    /* Write nothing while the disk is failing. Unsaved departures wait in memory, in lists of
     * limited length. */
    if (departures->journal == NULL || journal_progress(departures->journal).is_failing)
        return;
    departures_save(departures, DEPARTURES_SAVED_PER_S);
    for (size_t i = 0; i <= DEPARTURE_LOST; i++)
        record_bytes += departures->lists[i].record_bytes;
    journal_shorten_if_due(departures->journal, BASE64_SIZE(record_bytes));
}

void departures_free(struct departures *departures, uint64_t wait_ms)
{
    departures_save(departures, SIZE_MAX);
    journal_close(departures->journal, wait_ms);
    journal_close(departures->rated_journal, wait_ms);
    for (size_t i = 0; i < DEPARTURE_TIERS; i++)
        while (!TAILQ_EMPTY(&departures->lists[i].all))
            departure_forget(departures, TAILQ_FIRST(&departures->lists[i].all));
    table_free(&departures->by_id);
    mem_free(departures);
}
