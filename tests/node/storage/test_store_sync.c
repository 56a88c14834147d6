// SPDX-License-Identifier: Apache-2.0
/* test_store_sync.c - which changes make the store sync the disk */
#include "node/storage/store.h"

#include <criterion/criterion.h>
#include <sched.h>
#include <stdatomic.h>

#include "node/system/clock.h"
#include "node/system/log.h"
#include "tests/gossip/samples.h"
#include "tests/node/libc_hooks.h"
#include "tests/node/store_changes.h"
#include "tests/support/folder.h"

#define WALL_MS UINT64_C(1764000000000)

static struct store *store;
static struct blob *record;
static atomic_uint syncs;
static uint64_t running_wall_ms;

static int count_sync(int fd)
{
    (void)fd;
    syncs++;
    return 0;
}

/* Returns the number of syncs that the changes since the last call have caused. */
static unsigned syncs_taken(void)
{
    store_hurry(store, true);
    while (!store_is_clean(store))
        sched_yield();
    return atomic_exchange(&syncs, 0);
}

static void start(void)
{
    char error[ERROR_MAX_BYTES];

    store = store_open(folder, WALL_MS, error);
    cr_assert(store != NULL && store_start(store), "%s", error);
}

static void begin(void)
{
    struct key_pair home = sample_pair(7);
    struct sign_scope scope = sample_scope();
    struct record lease = sample_record(&home, "a");

    libc_hook_fsync = libc_hook_fdatasync = count_sync;
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_TEXT);
    folder_begin();
    start();
    record = statement_of_record(&lease, &home, &scope);
    store_lease(store, record, WALL_MS);
    cr_assert_gt(syncs_taken(), 0U);
}

static void end(void)
{
    store_close(store, 1000);
    blob_release(record);
    folder_end();
}

TestSuite(store_sync, .init = begin, .fini = end, .timeout = 60);

Test(store_sync, lazy_heartbeats_are_written_at_once_but_share_one_later_sync)
{
    for (uint64_t i = 1; i <= 5; i++) {
        size_t bytes = folder_size("snapshot");

        store_heartbeat(store, record, WALL_MS + i, true);
        cr_assert_eq(syncs_taken(), 0U);
        cr_assert_gt(folder_size("snapshot"), bytes);
    }
    store_sync(store);
    cr_assert_eq(syncs_taken(), 1U);
    store_sync(store);
    cr_assert_eq(syncs_taken(), 0U);
}

Test(store_sync, other_renewals_are_synced)
{
    store_heartbeat(store, record, WALL_MS + 1, false);
    cr_assert_eq(syncs_taken(), 1U);
    store_lease_end(store, record);
    cr_assert_eq(syncs_taken(), 1U);
    store_heartbeat(store, record, WALL_MS + 2, true);
    cr_assert_eq(syncs_taken(), 1U, "it brings the lease back");
}

Test(store_sync, closing_syncs_the_heartbeats)
{
    store_heartbeat(store, record, WALL_MS + 1, true);
    cr_assert_eq(syncs_taken(), 0U);
    store_close(store, 60000);
    store = NULL;
    cr_assert_eq(syncs, 1U);
}

/* Restarts the store with `running` as the previous run has left it. */
static bool has_lost_power(const char *running, size_t len)
{
    store_close(store, 60000);
    if (running != NULL)
        folder_put("running", running, len);
    start();
    (void)syncs_taken();
    return store_has_lost_power(store, &running_wall_ms);
}

Test(store_sync, only_a_crash_of_the_machine_counts_as_a_power_cut)
{
    char running[64];
    size_t len = folder_read("running", running, sizeof running);

    cr_assert_not(store_has_lost_power(store, &running_wall_ms));
    cr_assert_not(has_lost_power(NULL, 0), "a clean stop");
    cr_assert_not(has_lost_power(running, len), "kill -9");
    for (size_t cut = 0; cut < 36; cut += 12)
        cr_assert(has_lost_power(running, cut), "its content was not synced");
    running[0] ^= 1;
    cr_assert(has_lost_power(running, len), "another boot");
}

Test(store_sync, checkpoint_saves_when_the_node_was_running)
{
    char running[64];
    uint64_t before_ms = clock_wall_ms();

    folder_put("running", "", 0);
    STORE_CHANGE(store, .kind = SAVE_CHECKPOINT, .wall_ms = before_ms);
    cr_assert_gt(syncs_taken(), 0U);
    size_t len = folder_read("running", running, sizeof running);
    running[0] ^= 1;
    cr_assert(has_lost_power(running, len));
    cr_assert(running_wall_ms >= before_ms && running_wall_ms <= clock_wall_ms());
    running[len - 2] = 'x';
    cr_assert(has_lost_power(running, len));
    cr_assert_eq(running_wall_ms, 0U);
}
