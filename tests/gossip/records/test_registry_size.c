// SPDX-License-Identifier: Apache-2.0
/* test_registry_size.c - how much memory a large registry needs besides the records themselves */
#include <criterion/criterion.h>
#include <stdio.h>

#include "gossip/inspect.h"
#include "gossip/records/logs.h"
#include "gossip/state.h"
#include "tests/gossip/records_fixture.h"

enum { MANY = 40000 };

static struct cast *f;
static struct log *home_log;
static size_t record_bytes;

/* Adds records directly, without signing them, which would take seconds. */
static void begin(void)
{
    f = fixture_new();
    struct fixture_home home = fixture_home(f, 1, 10);
    home_log = logs_make(f->core, home.tag, home.epoch);
    for (uint64_t version = 1; version <= MANY; version++) {
        struct statement_draft draft = {0};
        char peer_id[32];
        snprintf(peer_id, sizeof peer_id, "peer-%05u", (unsigned)version);
        struct record record = fixture_record(version, peer_id, 1);
        record.home = home.tag;
        record.epoch = home.epoch;
        cr_assert(statement_draft_record(&draft, &record, 0));
        struct span bytes =
            span_of(draft.bytes + STATEMENT_PATH_BYTES, STATEMENT_SIGNATURE_BYTES + draft.body_len);
        record_bytes += bytes.len;
        registry_entry_set(f->core, home_log, blob_new(bytes), 0);
        home_log->applied = version;
        cast_forget(f);
    }
}

TestSuite(registry_size, .init = begin, .fini = cast_end);

Test(registry_size, a_peer_needs_less_than_60_bytes_besides_its_record)
{
    struct gossip_memory memory;
    gossip_memory_now(f->core, &memory);
    cr_assert_eq(memory.records, (size_t)MANY);
    cr_assert_lt(memory.record_bytes - record_bytes, 60 * (size_t)MANY);
    cr_assert_neq(slot_entry(home_log, MANY - 1)->blob->slot, 0, "records are kept in the pool");
}

Test(registry_size, memory_of_removed_records_is_freed)
{
    cr_assert_gt(f->core->registry->statements.slot_count, (size_t)MANY / 2);
    while (home_log->slot_count > 0) {
        struct entry *last = slot_entry(home_log, home_log->slot_count - 1);
        registry_entry_drop(f->core, last, PEER_DOWN_ORPHAN_GRACE);
        cast_forget(f);
    }
    fixture_wait(f, f->core->config.delete_keep_min_ms);
    cr_assert_eq(f->core->registry->statements.slot_count, 0U);
}
