// SPDX-License-Identifier: Apache-2.0
/* test_mirror.c - changes that are waiting to be written to disk */
#include "node/storage/mirror.h"

#include <criterion/criterion.h>

#include "tests/gossip/samples.h"

#define WALL_MS UINT64_C(1764000000000)

static struct mirror *mirror;
static struct blob *record;

static void begin(void)
{
    struct key_pair home = sample_pair(7);
    struct sign_scope scope = sample_scope();
    struct record lease = sample_record(&home, "a");

    record = statement_of_record(&lease, &home, &scope);
    cr_assert_not_null(record);
    mirror = mirror_new();
}

static void end(void)
{
    mirror_free(mirror);
    blob_release(record);
}

TestSuite(mirror, .init = begin, .fini = end);

/* Asserts that exactly one change is waiting, and that it has this kind and heartbeat time. */
static void assert_waits(enum snapshot_kind kind, uint64_t wall_ms)
{
    struct mirror_entry entries[2];

    cr_assert_eq(mirror_take(mirror, entries, 2), 1);
    cr_assert_eq(entries[0].kind, kind);
    cr_assert_eq(entries[0].wall_ms, wall_ms);
    mirror_entries_release(entries, 1);
}

Test(mirror, heartbeats_that_wait_are_one_change_of_the_time)
{
    cr_assert(mirror_lease(mirror, record, WALL_MS));
    assert_waits(SNAPSHOT_LEASE, WALL_MS);
    cr_assert(mirror_heartbeat(mirror, record, WALL_MS + 1));
    cr_assert(mirror_heartbeat(mirror, record, WALL_MS + 2));
    assert_waits(SNAPSHOT_HEARTBEAT, WALL_MS + 2);
}

Test(mirror, a_heartbeat_does_not_hide_the_record_that_waits)
{
    cr_assert(mirror_lease(mirror, record, WALL_MS));
    cr_assert(mirror_heartbeat(mirror, record, WALL_MS + 1));
    assert_waits(SNAPSHOT_LEASE, WALL_MS + 1);
    cr_assert(mirror_heartbeat(mirror, record, WALL_MS + 2));
    cr_assert(mirror_lease(mirror, record, WALL_MS + 3));
    assert_waits(SNAPSHOT_LEASE, WALL_MS + 2);
}

Test(mirror, heartbeats_keep_their_age_when_the_clock_is_set)
{
    cr_assert(mirror_lease(mirror, record, WALL_MS));
    assert_waits(SNAPSHOT_LEASE, WALL_MS);
    mirror_clock_set(mirror, 600000);
    assert_waits(SNAPSHOT_HEARTBEAT, WALL_MS + 600000);
    mirror_clock_set(mirror, -3600000);
    assert_waits(SNAPSHOT_HEARTBEAT, WALL_MS - 3000000);
}
