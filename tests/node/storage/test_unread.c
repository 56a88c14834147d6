// SPDX-License-Identifier: Apache-2.0
/* test_unread.c - snapshot entries from later releases are kept, so that they survive a
 * downgrade */
#include "node/storage/unread.h"

#include <criterion/criterion.h>
#include <fcntl.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "node/storage/limits.h"
#include "node/storage/store.h"
#include "node/system/log.h"
#include "tests/gossip/samples.h"
#include "tests/node/store_changes.h"
#include "tests/support/folder.h"

#define WALL_MS   UINT64_C(1764000000000)
#define FILE_MAX  100000
#define EPOCH     1000 /* the epoch used in tests/gossip/samples.c */
#define NEWS_KIND 77
#define LENT_MAX  8

static struct key_pair home;
static struct sign_scope scope;
static struct blob *lent[LENT_MAX];
static size_t lent_count;

static void begin(void)
{
    home = sample_pair(7);
    scope = sample_scope();
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_TEXT);
    folder_begin();
}

static void end(void)
{
    folder_end();
    while (lent_count > 0)
        blob_release(lent[--lent_count]);
}

TestSuite(unread, .init = begin, .fini = end, .timeout = 60);

/* --- Helpers --- */

static struct blob *record_of(const char *peer_id, uint64_t epoch)
{
    struct record record = sample_record(&home, peer_id);

    record.epoch = epoch;
    return statement_of_record(&record, &home, &scope);
}

/* Returns a snapshot entry for a lease. It stays valid until the test ends. */
static struct snapshot_entry lease(const char *peer_id, uint64_t epoch)
{
    cr_assert_lt(lent_count, LENT_MAX);
    lent[lent_count] = record_of(peer_id, epoch);
    return (struct snapshot_entry){SNAPSHOT_LEASE, WALL_MS, blob_span(lent[lent_count++])};
}

static struct snapshot_entry news(const char *text)
{
    return (struct snapshot_entry){NEWS_KIND, 5, span_of_text(text)};
}

/* Writes a snapshot with these entries, as if another release had left it behind. */
static void leave(const struct snapshot_entry *entries, size_t count)
{
    static uint8_t file[FILE_MAX];
    struct snapshot_chain chain;
    size_t len = SNAPSHOT_MAGIC_BYTES;

    snapshot_begin(file, &chain);
    for (size_t i = 0; i < count; i++)
        len += snapshot_put(file + len, &chain, &entries[i]);
    cr_assert_lt(len, sizeof file);
    folder_put("snapshot", file, len);
}

static struct store *open_store(void)
{
    char error[ERROR_MAX_BYTES];
    struct store *store = store_open(folder, WALL_MS, error);

    cr_assert_not_null(store, "%s", error);
    return store;
}

static void wait_clean(struct store *store)
{
    const struct timespec pause = {.tv_nsec = 1000000};

    while (!store_is_clean(store)) /* the test's timeout ends this loop if it hangs */
        nanosleep(&pause, NULL);
}

/* Starts and stops a node. If `peer_id` is not empty, this peer registers and sends a heartbeat in
 * between. */
static void live(const char *peer_id, uint64_t epoch)
{
    struct store *store = open_store();

    cr_assert(store_start(store));
    if (peer_id[0] != '\0') {
        struct blob *record = record_of(peer_id, epoch);

        store_lease(store, record, WALL_MS);
        wait_clean(store);
        store_heartbeat(store, record, WALL_MS + 1, true);
        wait_clean(store);
        blob_release(record);
    }
    store_close(store, 10000);
}

/* Starts a node. For each restored lease, returns the first character of the peer's id. */
static const char *found(void)
{
    static char ids[16];
    struct store *store = open_store();
    struct mirror_entry entry;
    size_t count = 0;

    mirror_walk_begin(store_mirror(store));
    while (mirror_walk_next(store_mirror(store), &entry, 1) == 1) {
        ids[count++] = (char)statement_peer_id_of(entry.bytes).data[0];
        mirror_entries_release(&entry, 1);
    }
    ids[count] = '\0';
    store_close(store, 0);
    return ids;
}

/* Asserts that the file ends with exactly these entries, and that version 0.1.0 can read everything
 * before them. */
static void assert_ends_with(const struct snapshot_entry *wanted, size_t count)
{
    struct snapshot_reader reader;
    struct snapshot_entry entry;
    size_t matched = 0;
    static char file[FILE_MAX];
    size_t len = folder_read("snapshot", file, sizeof file);

    cr_assert(snapshot_open(&reader, span_of(file, len)));
    while (snapshot_next(&reader, &entry)) {
        bool is_next = matched < count && entry.kind == wanted[matched].kind &&
                       entry.wall_ms == wanted[matched].wall_ms &&
                       span_equal(entry.bytes, wanted[matched].bytes);

        cr_assert(is_next || (matched == 0 && entry.kind == SNAPSHOT_LEASE), "entry at %zu",
                  reader.offset);
        matched += is_next;
    }
    cr_assert_eq(reader.rest.len, 0);
    cr_assert_eq(matched, count);
}

/* --- Snapshots --- */

Test(unread, nothing_behind_an_entry_of_a_later_release_is_lost)
{
    const struct snapshot_entry file[] = {lease("a", EPOCH), news("x"), lease("b", EPOCH)};

    leave(file, 3);
    cr_assert_str_eq(found(), "ab");
    cr_assert_eq(folder_size("snapshot.damaged"), 0);
}

Test(unread, it_is_written_back_whole_with_every_rewrite)
{
    static uint8_t large[3 * STATEMENT_MAX_BYTES];
    memset(large, 0xA5, sizeof large);
    const struct snapshot_entry later[] = {
        {NEWS_KIND, 5, span_of(large, sizeof large)},
        {0, UINT64_MAX, span_of("", 0)},
        {SNAPSHOT_LEASE, WALL_MS, span_of(large, sizeof large)},
        {SNAPSHOT_LEASE, WALL_MS, span_of(large, 200)},
        {SNAPSHOT_MEMBER, 0, span_of(large, 200)},
        {SNAPSHOT_MEMBER_END, 0, span_of(large, 9)},
    };
    struct snapshot_entry file[8] = {lease("a", EPOCH)};

    memcpy(file + 1, later, sizeof later);
    file[7] = lease("b", EPOCH);
    leave(file, 8);
    for (const char *peers = "cde"; *peers != '\0'; peers++) {
        live((const char[]){*peers, '\0'}, EPOCH);
        assert_ends_with(later, 6);
    }
    live("", EPOCH);
    assert_ends_with(later, 6);
    cr_assert_str_eq(found(), "abcde");
}

Test(unread, damage_behind_it_is_still_damage)
{
    const struct snapshot_entry file[] = {lease("a", EPOCH), news("x"), lease("b", EPOCH)};

    leave(file, 3);
    int fd = openat(folder_at, "snapshot", O_WRONLY | O_APPEND);
    cr_assert_eq(write(fd, "torn", 4), 4);
    close(fd);
    live("c", EPOCH);
    cr_assert_gt(folder_size("snapshot.damaged"), 0);
    assert_ends_with(file + 1, 1);
    cr_assert_str_eq(found(), "abc");
}

/* The file contains a peer's new record, followed by an old one. This happens if another release
 * could not read the old record, and kept it. The new one must win. */
Test(unread, what_was_kept_does_not_replace_what_came_later)
{
    const struct snapshot_entry file[] = {lease("a", EPOCH + 1), lease("a", EPOCH)};
    struct mirror_entry entry;
    struct record record;

    leave(file, 2);
    struct store *store = open_store();
    mirror_walk_begin(store_mirror(store));
    cr_assert_eq(mirror_walk_next(store_mirror(store), &entry, 1), 1);
    cr_assert(statement_read_record(entry.bytes, &record));
    cr_assert_eq(record.epoch, EPOCH + 1);
    mirror_entries_release(&entry, 1);
    store_close(store, 0);
}

/* Adds a field to a statement, as a later release might. This makes the signature invalid, but
 * nothing here checks it. */
static struct blob *longer(struct blob *statement, uint8_t elements)
{
    uint8_t bytes[STATEMENT_MAX_BYTES];
    const uint8_t *body = statement->bytes + STATEMENT_SIGNATURE_BYTES;
    const uint8_t header[] = {0xdc, 0, elements + 1}, element[] = {0xa3, 'n', 'e', 'w'};
    size_t len = STATEMENT_SIGNATURE_BYTES, body_len = statement->len - len;

    cr_assert_eq(*body, 0x90 | elements);
    memcpy(bytes, statement->bytes, len);
    memcpy(bytes + len, header, sizeof header);
    memcpy(bytes + len + sizeof header, body + 1, body_len - 1);
    len += sizeof header + body_len - 1;
    memcpy(bytes + len, element, sizeof element);
    blob_release(statement);
    return blob_new(span_of(bytes, len + sizeof element));
}

Test(unread, a_statement_keeps_the_elements_that_a_later_release_added)
{
    struct alive alive = sample_alive(&home);
    struct blob *saved[] = {longer(record_of("a", EPOCH), 15),
                            longer(statement_of_alive(&alive, &home, &scope), 9)};
    struct store *store = open_store();
    struct mirror_entry entry;

    cr_assert(store_start(store));
    store_lease(store, saved[0], WALL_MS);
    store_member(store, saved[1]);
    store_close(store, 10000);
    store = open_store();
    mirror_walk_begin(store_mirror(store));
    for (size_t i = 0; i < 2; i++) {
        cr_assert_eq(mirror_walk_next(store_mirror(store), &entry, 1), 1);
        cr_assert(span_equal(entry.bytes, blob_span(saved[i])), "byte for byte");
        mirror_entries_release(&entry, 1);
        blob_release(saved[i]);
    }
    store_close(store, 0);
}

/* --- The limit --- */

Test(unread, there_is_room_for_so_many_bytes)
{
    static uint8_t large[SNAPSHOT_BYTES_MAX];
    struct snapshot_entry entry = {NEWS_KIND, 0, span_of(large, sizeof large)};
    struct unread unread;

    unread_init(&unread);
    while (unread_add(&unread, &entry))
        entry.wall_ms++;
    cr_assert_eq(unread.count, UNREAD_BYTES_MAX / SNAPSHOT_BYTES_MAX - 1);
    struct snapshot_reader reader = unread_read(&unread);
    for (uint64_t i = 0; i < unread.count; i++)
        cr_assert(snapshot_next(&reader, &entry) && entry.wall_ms == i);
    cr_assert_eq(reader.rest.len, 0);
    unread_free(&unread);
}
