// SPDX-License-Identifier: Apache-2.0
/* test_store.c - a node's identity, epoch, leases and members survive restarts, damaged files and
 * full disks */
#include "node/storage/store.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "node/system/clock.h"
#include "node/system/file.h"
#include "node/system/log.h"
#include "tests/gossip/samples.h"
#include "tests/node/log_heard.h"
#include "tests/node/store_changes.h"
#include "tests/support/folder.h"

#define WALL_MS UINT64_C(1764000000000)

static char error[ERROR_MAX_BYTES];
static struct key_pair home;
static struct sign_scope scope;
static struct store *store; /* NULL while the store is closed */

static void close_store(uint64_t wait_ms)
{
    store_close(store, wait_ms);
    store = NULL;
}

static void begin(void)
{
    home = sample_pair(7);
    scope = sample_scope();
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_TEXT);
    folder_begin();
}

static void end(void)
{
    close_store(0);
    folder_end();
}

TestSuite(store, .init = begin, .fini = end, .timeout = 60);

/* --- Helpers --- */

/* Opens the store, as a node would if it started at this time. If it is still open, closes it
 * properly first. */
static void open_at(uint64_t wall_ms)
{
    close_store(1000);
    store = store_open(folder, wall_ms, error);
    cr_assert_not_null(store, "%s", error);
}

static void open_store(void)
{
    open_at(WALL_MS);
}

/* Opens the store and starts the thread that writes changes to disk. */
static void run_store(void)
{
    open_store();
    cr_assert(store_start(store));
}

static struct blob *record_at(uint64_t epoch, const char *peer_id, uint64_t version, uint32_t ttl_s)
{
    struct record record = sample_record(&home, peer_id);

    record.epoch = epoch;
    record.version = record.seq = version;
    record.peer.ttl_s = ttl_s;
    struct blob *blob = statement_of_record(&record, &home, &scope);

    cr_assert_not_null(blob);
    return blob;
}

static struct blob *record_of(const char *peer_id, uint64_t version, uint32_t ttl_s)
{
    return record_at(5, peer_id, version, ttl_s);
}

static struct blob *alive_of(uint8_t number)
{
    struct key_pair pair = sample_pair(number);
    struct alive alive = sample_alive(&pair);

    return statement_of_alive(&alive, &pair, &scope);
}

static void set_lease(const char *peer_id, uint64_t version)
{
    struct blob *blob = record_of(peer_id, version, 300);

    store_lease(store, blob, WALL_MS + version);
    blob_release(blob);
}

/* Stores leases for the peers "p0", "p1" and so on. The caller releases the records. */
static void set_leases(struct blob **records, size_t count)
{
    char id[24];

    for (size_t i = 0; i < count; i++) {
        snprintf(id, sizeof id, "p%zu", i);
        records[i] = record_of(id, i + 1, 300);
        store_lease(store, records[i], WALL_MS);
    }
}

static void end_lease(const char *peer_id)
{
    struct blob *blob = record_of(peer_id, 1, 300);

    store_lease_end(store, blob);
    blob_release(blob);
}

static void set_member(uint8_t number)
{
    struct blob *blob = alive_of(number);

    store_member(store, blob);
    blob_release(blob);
}

/* Returns the time of the last heartbeat in this peer's lease, or 0 if there is no lease. */
static uint64_t lease_in(const char *peer_id)
{
    struct mirror *mirror = store_mirror(store);
    struct mirror_entry entry;
    uint64_t found = 0;

    mirror_walk_begin(mirror);
    while (mirror_walk_next(mirror, &entry, 1) == 1) {
        struct record record;

        if (entry.kind == SNAPSHOT_LEASE && statement_read_record(entry.bytes, &record) &&
            span_equal(record.peer.peer_id, span_of_text(peer_id)))
            found = entry.wall_ms;
        mirror_entries_release(&entry, 1);
    }
    return found;
}

/* Returns the number of stored leases and members. */
static size_t count_in(void)
{
    struct mirror_entry entry;
    size_t count = 0;

    mirror_walk_begin(store_mirror(store));
    for (; mirror_walk_next(store_mirror(store), &entry, 1) == 1; count++)
        mirror_entries_release(&entry, 1);
    return count;
}

/* Waits until all changes are on disk. Returns false if this takes longer than `within_ms`. */
static bool becomes_clean(uint64_t within_ms)
{
    uint64_t until_ms = clock_mono_ms() + within_ms;
    struct timespec pause = {.tv_nsec = 1000000};

    while (!store_is_clean(store)) {
        if (clock_mono_ms() > until_ms)
            return false;
        nanosleep(&pause, NULL);
    }
    return true;
}

/* --- Identity and epoch --- */

Test(store, the_identity_stays_and_is_for_its_owner_only)
{
    struct stat status;

    open_store();
    struct key_pair first = *store_identity(store);
    open_store();
    cr_assert_eq(memcmp(&first, store_identity(store), sizeof first), 0);
    cr_assert_eq(stat(folder_path("identity"), &status), 0);
    cr_assert_eq(status.st_mode & 0777, 0600);
}

Test(store, a_torn_identity_is_never_replaced)
{
    char bytes[256];

    open_store();
    close_store(0);
    size_t len = folder_read("identity", bytes, sizeof bytes);
    for (size_t cut = 0; cut < len; cut += 3) {
        folder_put("identity", bytes, cut);
        cr_assert_null(store_open(folder, WALL_MS, error), "cut at %zu", cut);
        cr_assert(strstr(error, "identity") != NULL && strstr(error, "damaged") != NULL, "%s",
                  error);
        cr_assert_eq(folder_size("identity"), cut, "left as it was found");
    }
}

Test(store, the_epoch_rises_at_every_start_and_is_on_the_disk_first)
{
    for (uint64_t i = 0; i <= 3; i++) {
        open_store(); /* the time is always the same, so the epoch must not depend on it alone */
        cr_assert_eq(store_epoch(store), WALL_MS / 1000 + i);
    }
}

Test(store, a_raised_epoch_is_persisted)
{
    run_store();
    uint64_t first = store_epoch(store);
    store_set_epoch(store, first + 1000);
    /* The store must ignore this epoch, which is lower than the current one. */
    store_set_epoch(store, first + 10);
    cr_assert(becomes_clean(1000));
    open_store();
    cr_assert_eq(store_epoch(store), first + 1001);
}

Test(store, a_torn_epoch_falls_back_on_the_wall_clock)
{
    open_store();
    close_store(0);
    cr_assert_eq(truncate(folder_path("epoch"), 20), 0);
    open_store();
    cr_assert_eq(store_epoch(store), WALL_MS / 1000);
}

Test(store, two_nodes_never_use_one_directory)
{
    char pid[32];

    open_store();
    cr_assert_null(store_open(folder, WALL_MS, error));
    snprintf(pid, sizeof pid, "process %ld", (long)getpid());
    cr_assert(strstr(error, "another node") != NULL && strstr(error, pid) != NULL, "%s", error);
    open_store();
}

Test(store, the_lock_of_a_killed_node_does_not_stay)
{
    pid_t child = fork();
    int status;

    if (child == 0) {
        if (store_open(folder, WALL_MS, error) != NULL)
            raise(SIGKILL);
        _exit(1);
    }
    cr_assert_eq(waitpid(child, &status, 0), child);
    cr_assert(WIFSIGNALED(status));
    open_store();
}

/* --- The snapshot --- */

Test(store, leases_and_members_outlive_a_restart)
{
    run_store();
    set_lease("a", 1);
    set_lease("b", 2);
    set_lease("b", 9);
    set_lease("gone", 3);
    end_lease("gone");
    set_member(1);
    set_member(2);
    struct key_pair second = sample_pair(2);
    store_member_end(store, node_tag(&second.public));
    open_store();
    cr_assert_eq(lease_in("a"), WALL_MS + 1);
    cr_assert_eq(lease_in("b"), WALL_MS + 9);
    cr_assert_eq(lease_in("gone"), 0);
    cr_assert_eq(count_in(), 3);
}

Test(store, a_change_is_on_the_disk_within_a_second)
{
    char copy[64] = "/tmp/test_store.XXXXXX", command[256];

    run_store();
    cr_assert(becomes_clean(5000));
    for (uint64_t i = 1; i <= 20; i++) {
        set_lease("p", i);
        cr_assert(becomes_clean(1000), "change %lu", (unsigned long)i);
    }
    /* Copy the snapshot while the store is open. After kill -9, a node would find the file in this
     * state. */
    cr_assert_not_null(mkdtemp(copy));
    snprintf(command, sizeof command, "cp %s/snapshot %s/snapshot", folder, copy);
    cr_assert_eq(system(command), 0);
    close_store(1000);
    store = store_open(copy, WALL_MS, error);
    cr_assert_eq(lease_in("p"), WALL_MS + 20);
    close_store(0);
    snprintf(command, sizeof command, "rm -r %s", copy);
    cr_assert_eq(system(command), 0);
}

Test(store, expired_leases_are_listed_and_keep_their_time)
{
    struct blob *soon = record_of("short", 1, 10), *late = record_of("long", 2, 600);

    run_store();
    store_lease(store, soon, WALL_MS);
    store_lease(store, late, WALL_MS);
    blob_release(soon);
    blob_release(late);
    open_at(WALL_MS + 60000);
    cr_assert(span_equal(statement_peer_id_of(blob_span(store_expired_at(store, 0))),
                         span_of_text("short")));
    cr_assert_null(store_expired_at(store, 1));
    cr_assert_eq(lease_in("short"), WALL_MS);
    cr_assert_eq(lease_in("long"), WALL_MS);
}

Test(store, a_reissued_lease_keeps_the_time_of_its_last_heartbeat)
{
    struct blob *old = record_at(5, "a", 7, 300), *again = record_at(6, "a", 7, 300);

    run_store();
    store_lease(store, old, WALL_MS);
    store_lease(store, again, WALL_MS + 100000);
    open_store();
    cr_assert_eq(lease_in("a"), WALL_MS);
    cr_assert(store_start(store));
    store_heartbeat(store, again, WALL_MS + 100000, true);
    open_store();
    cr_assert_eq(lease_in("a"), WALL_MS + 100000);
    blob_release(old);
    blob_release(again);
}

Test(store, a_heartbeat_costs_the_disk_an_id_and_a_time)
{
    struct blob *record = record_of("a", 1, 300);

    run_store();
    store_lease(store, record, WALL_MS);
    cr_assert(becomes_clean(1000));
    size_t before = folder_size("snapshot");
    for (uint64_t i = 1; i <= 5; i++) {
        store_heartbeat(store, record, WALL_MS + i, true);
        cr_assert(becomes_clean(1000));
    }
    cr_assert_eq(folder_size("snapshot") - before,
                 5 * (SNAPSHOT_HEADER_BYTES + strlen("a") + SNAPSHOT_CHECK_BYTES));
    open_store();
    cr_assert_eq(lease_in("a"), WALL_MS + 5);
    blob_release(record);
}

Test(store, a_rewritten_snapshot_holds_leases_that_only_had_heartbeats)
{
    enum { LEASES = 5000, ROUNDS = 11 };
    struct blob *records[LEASES];
    size_t largest = 0;

    run_store();
    set_leases(records, LEASES);
    for (uint64_t round = 1; round <= ROUNDS; round++) {
        for (size_t i = 0; i < LEASES; i++)
            store_heartbeat(store, records[i], WALL_MS + round, true);
        cr_assert(becomes_clean(5000));
        largest = folder_size("snapshot") > largest ? folder_size("snapshot") : largest;
    }
    cr_assert_lt(folder_size("snapshot"), largest, "it was rewritten");
    open_store();
    cr_assert_eq(count_in(), LEASES);
    cr_assert_eq(lease_in("p0"), WALL_MS + ROUNDS);
    cr_assert_eq(lease_in("p4999"), WALL_MS + ROUNDS);
    for (size_t i = 0; i < LEASES; i++)
        blob_release(records[i]);
}

Test(store, a_long_history_is_compacted)
{
    enum { STAY = 50, ALL = 3000 };
    static struct blob *records[ALL];

    run_store();
    set_leases(records, ALL);
    cr_assert(becomes_clean(5000));
    size_t before = folder_size("snapshot");
    for (uint64_t i = STAY; i < ALL; i++)
        store_lease_end(store, records[i]);
    cr_assert(becomes_clean(5000));
    set_lease("p0", ALL + 1);
    cr_assert(becomes_clean(5000));
    cr_assert_lt(folder_size("snapshot"), before / 4, "rewritten, with what is left");
    open_store();
    cr_assert_eq(count_in(), STAY);
    cr_assert_eq(lease_in("p0"), WALL_MS + ALL + 1);
    for (size_t i = 0; i < ALL; i++)
        blob_release(records[i]);
}

/* --- Damage --- */

Test(store, what_is_no_snapshot_is_set_aside)
{
    static const char text[] = "this is a text and no snapshot at all";

    folder_put("snapshot", text, sizeof text);
    open_store();
    cr_assert_eq(count_in(), 0);
    cr_assert_eq(folder_size("snapshot.damaged"), sizeof text);
}

/* --- Full disks --- */

static void limit_files(rlim_t bytes)
{
    struct rlimit limit = {.rlim_cur = bytes, .rlim_max = RLIM_INFINITY};

    cr_assert_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
}

/* Saves one lease, then 18 more, for which the disk has no room. */
static void on_a_full_disk(void)
{
    signal(SIGXFSZ, SIG_IGN);
    log_configure(LOG_LEVEL_ERROR + 1, LOG_FORMAT_TEXT);
    run_store();
    set_lease("a", 1);
    cr_assert(becomes_clean(1000));
    limit_files(600);
    for (uint64_t i = 2; i < 20; i++) {
        char id[16];

        snprintf(id, sizeof id, "p%d", (int)i);
        set_lease(id, i);
    }
}

Test(store, a_full_disk_is_retried_and_nothing_is_lost)
{
    on_a_full_disk();
    cr_assert_not(becomes_clean(500), "the disk is full");
    set_lease("late", 20);
    limit_files(RLIM_INFINITY);
    cr_assert(becomes_clean(3 * STORE_RETRY_MS));
    open_store();
    cr_assert_eq(count_in(), 20);
    cr_assert_eq(lease_in("late"), WALL_MS + 20);
    cr_assert_eq(folder_size("snapshot.damaged"), 0);
}

Test(store, a_crash_on_a_full_disk_leaves_the_last_good_state)
{
    on_a_full_disk();
    close_store(0);
    limit_files(RLIM_INFINITY);
    open_store();
    cr_assert_eq(lease_in("a"), WALL_MS + 1);
}

Test(store, a_full_disk_does_not_stop_a_start)
{
    on_a_full_disk();
    uint64_t before = store_epoch(store);
    close_store(0);
    limit_files(0);
    open_store();
    cr_assert(store_is_failing(store));
    cr_assert_gt(store_epoch(store), before);
    cr_assert_eq(lease_in("a"), WALL_MS + 1);
    cr_assert(store_start(store));
    set_lease("late", 20);
    limit_files(RLIM_INFINITY);
    cr_assert(becomes_clean(3 * STORE_RETRY_MS));
    cr_assert_not(store_is_failing(store));
    open_store();
    cr_assert_eq(lease_in("late"), WALL_MS + 20);
    cr_assert_eq(store_epoch(store), before + 2);
}

Test(store, the_log_says_of_a_disk_that_is_full_at_the_start_and_when_it_is_not)
{
    signal(SIGXFSZ, SIG_IGN);
    log_listen(LOG_LEVEL_INFO, LOG_FORMAT_TEXT);
    limit_files(0);
    open_store();
    cr_assert_not_null(strstr(log_heard(), "store.write_failed: "));
    limit_files(RLIM_INFINITY);
    cr_assert(store_start(store));
    cr_assert(becomes_clean(3 * STORE_RETRY_MS));
    cr_assert_not_null(strstr(log_heard(), "store.recovered: "));
}

/* The node must still save its identity when the disk has room again, because other nodes already
 * know it. */
Test(store, an_identity_made_on_a_full_disk_is_saved_later)
{
    signal(SIGXFSZ, SIG_IGN);
    log_configure(LOG_LEVEL_ERROR + 1, LOG_FORMAT_TEXT);
    limit_files(0);
    run_store();
    struct key_pair first = *store_identity(store);
    cr_assert_not(becomes_clean(300));
    limit_files(RLIM_INFINITY);
    cr_assert(becomes_clean(3 * STORE_RETRY_MS));
    open_store();
    cr_assert_eq(memcmp(&first, store_identity(store), sizeof first), 0);
}

struct other_file {
    atomic_uint failures, saves;
};

static bool save_other_file(void *context, int dir)
{
    struct other_file *file = context;

    if (atomic_load(&file->failures) > 0) {
        atomic_fetch_sub(&file->failures, 1);
        return false;
    }
    atomic_fetch_add(&file->saves, 1);
    return file_replace(dir, "other", "x", 1, 0600);
}

Test(store, other_files_are_saved_once_for_each_change_even_if_that_fails_at_first)
{
    struct other_file file = {.failures = 1};

    log_configure(LOG_LEVEL_ERROR + 1, LOG_FORMAT_TEXT);
    run_store();
    store_save_also(store, save_other_file, &file);
    set_lease("a", 1);
    cr_assert(becomes_clean(3 * STORE_RETRY_MS));
    cr_assert_eq(atomic_load(&file.saves), 1);
    cr_assert_eq(folder_size("other"), 1);
    store_save_also(store, save_other_file, &file);
    open_store(); /* closes the store first, which saves all changes */
    cr_assert_eq(atomic_load(&file.saves), 2);
    cr_assert_eq(lease_in("a"), WALL_MS + 1);
}

Test(store, a_directory_that_cannot_be_is_refused_by_name)
{
    cr_assert_null(store_open("/proc/nowhere/at/all", WALL_MS, error));
    cr_assert(strstr(error, "--data") != NULL && strstr(error, "/proc/nowhere") != NULL, "%s",
              error);
}

Test(store, without_a_store_everything_is_a_no_op)
{
    struct blob *blob = record_of("a", 1, 300);

    store_lease(NULL, blob, 1);
    store_lease_end(NULL, blob);
    store_member(NULL, blob);
    store_member_end(NULL, 1);
    store_set_epoch(NULL, 1);
    store_save_also(NULL, save_other_file, NULL);
    cr_assert(store_close(NULL, 1));
    blob_release(blob);
}
