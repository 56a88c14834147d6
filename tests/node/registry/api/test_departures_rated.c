// SPDX-License-Identifier: Apache-2.0
/* test_departures_rated.c - the reputation of peers that have ended survives a restart */
#include "node/registry/api/departures.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "crypto/hex.h"
#include "node/cluster/view/health.h"
#include "node/registry/api/limits.h"
#include "node/storage/journal.h"
#include "node/storage/store.h"
#include "node/system/file.h"
#include "node/system/log.h"
#include "node/system/loop.h"
#include "tests/gossip/samples.h"
#include "tests/node/store_changes.h"
#include "tests/support/folder.h"

#define WALL_MS     UINT64_C(1764000000000)
#define TTL_S       10
#define PATIENCE_MS 100000

static struct view view;
static struct departures *departures;
static struct store *store;
static struct loop *loop;

static void node_start(uint64_t wall_ms)
{
    char error[ERROR_MAX_BYTES];

    store = store_open(folder, wall_ms, error);
    cr_assert_not_null(store, "%s", error);
    departures = departures_new(&view, NULL);
    departures_open(departures, store, loop);
    cr_assert(store_start(store));
}

static void node_stop(void)
{
    departures_free(departures, PATIENCE_MS);
    cr_assert(store_close(store, PATIENCE_MS));
}

static void node_restart(uint64_t wall_ms)
{
    node_stop();
    node_start(wall_ms);
}

static void begin(void)
{
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_TEXT);
    folder_begin();
    loop = loop_new();
    (void)sample_pair(7); /* initialises the library that the store needs for its identity */
    node_start(WALL_MS);
}

static void end(void)
{
    node_stop();
    loop_free(loop);
    folder_end();
}

TestSuite(departures_rated, .init = begin, .fini = end, .timeout = 300);

/* Returns the record of a protected peer that has answered this many jobs. */
static struct blob *record_of(const char *id, uint8_t jobs)
{
    const struct key_pair home = sample_pair(7);
    const struct sign_scope scope = sample_scope();
    struct record record = {
        .home = node_tag(&home.public),
        .epoch = 1,
        .version = 1,
        .seq = 1,
        .peer = {.peer_id = span_of_text(id), .address = span_of_text("192.0.2.7"), .ttl_s = TTL_S},
        .has_token = true,
    };
    const struct health health = {
        .by = record.home,
        .reputation = {.jobs = jobs, .answered = jobs, .share = 100, .askers = 1},
    };
    uint8_t room[OBSERVED_MAX_BYTES], tail[OBSERVED_MAX_BYTES + OBSERVED_HEADER_BYTES];

    statement_observe(&record, health_write(&health, room), tail, sizeof tail);
    return statement_of_record(&record, &home, &scope);
}

static void record_ends(struct blob *record)
{
    departures_add(
        departures, &view,
        &(struct gossip_event){.kind = GOSSIP_EVENT_PEER_DOWN,
                               .peer = {.record = record, .reason = PEER_DOWN_DEREGISTERED}});
}

static bool line_accept(void *context, const struct journal_record *saved)
{
    (void)context;
    (void)saved;
    return true;
}

static size_t saved_count(void)
{
    return journal_load(&(struct journal_type){.name = "ended"}, store_directory(store),
                        line_accept, NULL)
        .count;
}

static void peer_ends(const char *id, uint8_t jobs)
{
    struct blob *record = record_of(id, jobs);

    record_ends(record);
    blob_release(record);
}

static unsigned jobs_of(const char *id)
{
    const struct gossip_registration again = {.peer.peer_id = span_of_text(id), .has_token = true};

    return departures_reputation(departures, &again).jobs;
}

Test(departures_rated, the_latest_reputation_survives_restarts)
{
    cr_assert_eq(jobs_of("bob"), 0U);
    peer_ends("bob", 3);
    peer_ends("eve", 5);
    peer_ends("bob", 12);
    peer_ends("bob", 0);
    for (int i = 0; i < 2; i++) {
        node_restart(WALL_MS);
        cr_assert(jobs_of("bob") == 12 && jobs_of("eve") == 5);
    }
}

Test(departures_rated, a_lease_that_expired_while_the_node_was_down_counts_as_ended)
{
    struct blob *record = record_of("bob", 12);

    peer_ends("bob", 3);
    store_lease(store, record, WALL_MS);
    blob_release(record);
    for (int i = 0; i < 2; i++) {
        node_restart(WALL_MS + 2000 * TTL_S);
        cr_assert_eq(jobs_of("bob"), 12U);
    }
}

Test(departures_rated, damaged_and_unknown_lines_are_skipped)
{
    struct blob *record = record_of("bob", 12);
    char text[HEX_SIZE(STATEMENT_MAX_BYTES)];
    struct buffer lines;

    buffer_init(&lines, 10000);
    buffer_add_text(&lines, "\n00\n{\"from\":\"a later release\"}\n");
    hex_encode(record->bytes, record->len, text, sizeof text);
    journal_record_put(&lines, span_of_text(text));
    journal_record_put(&lines, span_of_text(text));
    cr_assert(file_replace(store_directory(store), "ended", lines.data, lines.len - 9, 0600));
    buffer_free(&lines);
    blob_release(record);
    node_restart(WALL_MS);
    peer_ends("eve", 5);
    node_restart(WALL_MS);
    cr_assert(saved_count() == 2 && jobs_of("bob") == 12 && jobs_of("eve") == 5);
}

Test(departures_rated, the_file_does_not_grow_for_ever)
{
    struct blob *record = record_of("eve", 5);

    peer_ends("old", 1);
    for (size_t i = 0; i < 5 * ENDED_PEERS_MAX; i++)
        record_ends(record);
    blob_release(record);
    peer_ends("bob", 12);
    node_restart(WALL_MS);
    cr_assert_leq(saved_count(), 2U * ENDED_PEERS_MAX);
    cr_assert(jobs_of("old") == 0 && jobs_of("bob") == 12);
}

Test(departures_rated, large_records_are_compacted_by_their_size)
{
    static char metadata[8000];
    const struct key_pair home = sample_pair(7);
    const struct sign_scope scope = sample_scope();
    struct record large = sample_record(&home, "large");

    snprintf(metadata, sizeof metadata, "{\"text\":\"%07900d\"}", 0);
    large.peer.metadata = span_of_text(metadata);
    struct blob *record = statement_of_record(&large, &home, &scope);
    cr_assert_not_null(record);
    for (int i = 0; i < 300; i++) {
        record_ends(record);
        departures_on_time(departures);
    }
    blob_release(record);
    node_restart(WALL_MS);
    cr_assert_lt(folder_size("departures"), 300000U);
    cr_assert_not_null(departures_find(departures, span_of_text("large")));
}
