// SPDX-License-Identifier: Apache-2.0
/* test_known_round.c - which records make a node learn a service */
#include <criterion/criterion.h>

#include "gossip/known/known_round.h"
#include "tests/gossip/records_fixture.h"

TestSuite(known_round, .fini = cast_end);

/* Registers a supervised peer that has the name of its service. */
static void instance_add(struct cast *cast, const struct fixture_home *home, const char *service)
{
    struct fixture_batch batch = fixture_batch(home, 0, 1);
    struct record record = fixture_record(1, service, 1);

    record.peer.archetypes[0] = span_of_text(service);
    record.peer.archetype_count = 1;
    record.peer.is_supervised = true;
    fixture_put_record(cast, &batch, record);
    fixture_deliver(cast, &batch);
}

Test(known_round, scan_learns_no_service_from_an_orphan)
{
    struct cast *cast = fixture_new();
    struct fixture_home alive = fixture_home(cast, 1, 10), dead = fixture_home(cast, 2, 10);
    struct known_round round = {0};
    struct known_carrier carrier;

    instance_add(cast, &alive, "web");
    instance_add(cast, &dead, "job");
    fixture_state(cast, &dead, MEMBER_DEAD, fixture_now(cast));
    cr_assert(cast_sees(cast, "job"));
    cast->core->sync->is_first_done = true;
    while (known_round_step(&round, cast->core, cast->core->now, &carrier) != KNOWN_DONE)
        continue;
    cr_assert_not_null(known_table_find(&round.table, span_of_text("web")));
    cr_assert_null(known_table_find(&round.table, span_of_text("job")));
    known_table_free(&round.table);
}
