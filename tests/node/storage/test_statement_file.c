// SPDX-License-Identifier: Apache-2.0
/* test_statement_file.c - what DATA/deletions and DATA/orphans give back after a restart */
#include "gossip/wire/peer_health.h"
#include "node/storage/statement_file.h"
#include "tests/gossip/samples.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "base/prng.h"
#include "node/storage/journal_record.h"
#include "node/system/clock.h"
#include "node/system/log.h"
#include "tests/node/core_sample.h"
#include "tests/support/folder.h"

#define HOUR_MS 3600000

static struct loop *loop;
static struct gossip *core;
static struct statement_file *file;
static enum save_file kind = SAVE_DELETIONS;
static const char *keys = "a"; /* one letter for each key */
static size_t restored_count;
static uint64_t stopped_ms;

static void restore(void *context, struct span statement, uint64_t until_wall_ms,
                    uint64_t stopped_wall_ms)
{
    restored_count++;
    stopped_ms = stopped_wall_ms;
    (void)gossip_restore_deletion(context, statement, until_wall_ms);
}

static const struct seal_keyring *ring_of(const char *letters)
{
    static struct seal_keyring ring;

    seal_keyring_init(&ring, "one");
    for (; *letters != '\0'; letters++)
        seal_keyring_add(&ring, (uint8_t[SEAL_KEY_BYTES]){(uint8_t)*letters});
    return &ring;
}

static void restart(const char *cluster)
{
    static const struct addr own = {.family = ADDR_IPV4, .ip = {127, 0, 0, 1}, .port = 1};

    statement_file_close(file);
    gossip_free(core);
    core = core_sample("node", 0, &own, NULL);
    restored_count = 0;
    file = statement_file_open(folder_at, kind, cluster, ring_of(keys), loop, restore, core);
}

static void begin(void)
{
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_TEXT);
    folder_begin();
    loop = loop_new();
    restart("one");
}

static void end(void)
{
    statement_file_close(file);
    gossip_free(core);
    loop_free(loop);
    folder_end();
}

TestSuite(statement_file, .init = begin, .fini = end);

static void add(const char *peer_id, uint64_t until_wall_ms)
{
    struct deletion deletion = {.home = 1,
                                .epoch = 1,
                                .version = 1,
                                .peer_id = span_of_text(peer_id),
                                .seq = 0x0a1e0a1e, /* bytes that the journal must escape */
                                .ttl_s = 10,
                                .reason = DELETE_DEREGISTERED};
    struct blob *statement = statement_of_deletion(&deletion, NULL, NULL);

    statement_file_add(file, statement, until_wall_ms);
    blob_release(statement);
}

static bool has(const char *peer_id)
{
    struct gossip_peer_info info;

    return gossip_peer_find(core, span_of_text(peer_id), &info);
}

Test(statement_file, restores_only_what_is_still_needed)
{
    add("needed", clock_wall_ms() + HOUR_MS);
    add("old", clock_wall_ms() - 1);
    restart("one");
    cr_assert(has("needed"));
    cr_assert_not(has("old"));
}

Test(statement_file, another_cluster_does_not_get_them)
{
    add("p", clock_wall_ms() + HOUR_MS);
    restart("two");
    cr_assert_not(has("p"));
    restart("one");
    cr_assert(has("p"));
}

Test(statement_file, survives_a_key_rotation_but_not_a_move)
{
    add("p", clock_wall_ms() + HOUR_MS);
    keys = "ba";
    restart("one");
    keys = "b";
    restart("one");
    statement_file_set_keys(file, ring_of("cb"));
    keys = "c";
    restart("one");
    cr_assert(has("p"));
    keys = "x";
    restart("one");
    add("q", clock_wall_ms() + HOUR_MS);
    cr_assert_not(has("p"));
    restart("one");
    cr_assert(has("q") && !has("p"));
}

Test(statement_file, reloaded_keys_of_another_cluster_count_only_once_confirmed)
{
    add("p", clock_wall_ms() + HOUR_MS);
    statement_file_set_keys(file, ring_of(keys = "x"));
    statement_file_confirm_keys(file);
    restart("one");
    cr_assert(has("p"));
    statement_file_set_keys(file, ring_of(keys = "y"));
    restart("one");
    cr_assert_not(has("p"));
}

Test(statement_file, keeps_one_entry_per_peer)
{
    for (int i = 0; i < 4000; i++)
        add("p", clock_wall_ms() + HOUR_MS);
    statement_file_compact_if_due(file, 200);
    statement_file_close(file);
    file = NULL;
    cr_assert_lt(folder_size("deletions"), 300U);
    restart("one");
    cr_assert(has("p"));
}

Test(statement_file, copies_keep_the_time_of_their_run_until_a_later_one_converges)
{
    uint64_t began_ms = clock_wall_ms();

    kind = SAVE_ORPHANS;
    restart("one");
    add("listed", 0);
    add("ended", 0);
    statement_file_end(file, span_of_text("ended"));
    restart("one");
    uint64_t first_ms = stopped_ms;
    cr_assert(restored_count == 1 && first_ms >= began_ms);
    for (int i = 0; i < 2000; i++)
        statement_file_checkpoint(file, false, false);
    restart("one");
    cr_assert(restored_count == 1 && stopped_ms == first_ms);
    statement_file_checkpoint(file, true, false);
    restart("one");
    cr_assert_eq(restored_count, 0);
}

Test(statement_file, replaced_copy_is_dropped_from_all_earlier_runs)
{
    kind = SAVE_ORPHANS;
    for (int run = 0; run < 2; run++) {
        restart("one");
        add("replaced", 0);
        add("kept", 0);
    }
    restart("one");
    add("replaced", SAVE_REPLACED_COPY);
    statement_file_end(file, span_of_text("replaced"));
    restart("one");
    cr_assert_eq(restored_count, 2);
    add("replaced", 0);
    restart("one");
    cr_assert_eq(restored_count, 3);
}

Test(statement_file, orphan_whose_check_can_move_outlasts_its_grace_period)
{
    struct health health = {.by = 1, .at = {ADDR_IPV4, {10, 0, 0, 1}, 80}};
    uint8_t data[OBSERVED_MAX_BYTES], tail[STATEMENT_MAX_BYTES];
    struct key_pair home = sample_pair(1);
    struct sign_scope scope = sample_scope();

    kind = SAVE_ORPHANS;
    restart("one");
    for (int has_check = 0; has_check < 2; has_check++) {
        struct record record = sample_record(&home, has_check ? "checked" : "plain");
        health.by = record.home;
        if (has_check)
            statement_observe(&record, health_write(&health, data), tail, sizeof tail);
        struct blob *statement = statement_of_record(&record, &home, &scope);
        statement_file_add(file, statement, clock_wall_ms() - HOUR_MS);
        blob_release(statement);
    }
    restart("one");
    cr_assert_eq(restored_count, 1);
}

Test(statement_file, stop_time_is_saved_without_any_copies)
{
    uint64_t began_ms = clock_wall_ms();

    kind = SAVE_ORPHANS;
    restart("one");
    cr_assert_eq(statement_file_stopped_wall_ms(file), 0);
    statement_file_begin(file);
    restart("one");
    cr_assert_geq(statement_file_stopped_wall_ms(file), began_ms);
}

Test(statement_file, burst_of_copies_is_saved_whole_and_in_order)
{
    char id[16];

    kind = SAVE_ORPHANS;
    restart("one");
    add("ended", 0);
    statement_file_checkpoint(file, false, false);
    for (int i = 0; i < 3000; i++) {
        snprintf(id, sizeof id, "p%d", i);
        add(id, 0);
    }
    statement_file_end(file, span_of_text("ended"));
    restart("one");
    cr_assert_eq(restored_count, 3000);
}

Test(statement_file, old_records_of_an_earlier_run_are_removed)
{
    for (int i = 0; i < 4000; i++)
        add("old", HOUR_MS);
    add("needed", clock_wall_ms() + HOUR_MS);
    restart("one");
    statement_file_compact_if_due(file, 200);
    restart("one");
    cr_assert(has("needed"));
    cr_assert_lt(folder_size("deletions"), 400U);
}

Test(statement_file, truncation_loses_only_the_last_record)
{
    char bytes[1000];

    add("first", clock_wall_ms() + HOUR_MS);
    add("second", clock_wall_ms() + HOUR_MS);
    statement_file_close(file);
    file = NULL;
    folder_put("deletions", bytes, folder_read("deletions", bytes, sizeof bytes) - 5);
    restart("one");
    cr_assert(has("first"));
    cr_assert_not(has("second"));
}

/* Changes and cuts a valid payload at random, and gives each result a valid checksum. */
Test(statement_file, arbitrary_payloads_do_not_affect_valid_ones)
{
    static const uint8_t seed[32] = {69};
    char bytes[1000];
    uint8_t payload[200];
    struct journal_reader reader;
    struct journal_record record;
    struct buffer out;
    struct prng prng;
    size_t len = 0;

    printf("seed %u\n", seed[0]);
    prng_seed(&prng, seed);
    add("p", clock_wall_ms() + HOUR_MS);
    statement_file_close(file);
    file = NULL;
    struct span valid = span_of(bytes, folder_read("deletions", bytes, sizeof bytes));
    journal_reader_begin(&reader, valid, JOURNAL_LINES_FIRST);
    while (journal_reader_next(&reader, &record))
        memcpy(payload, record.payload.data, len = record.payload.len);
    buffer_init(&out, SIZE_MAX);
    for (int i = 0; i < 20000; i++) {
        uint32_t at = prng_below(&prng, (uint32_t)len);
        uint8_t before = payload[at];

        payload[at] = (uint8_t)prng_next(&prng);
        journal_record_put(&out, span_of(payload, i % 2 ? len : prng_below(&prng, (uint32_t)len)));
        payload[at] = before;
    }
    buffer_add_span(&out, valid);
    folder_put("deletions", out.data, out.len);
    buffer_free(&out);
    restart("one");
    cr_assert(has("p"));
}
