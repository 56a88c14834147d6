// SPDX-License-Identifier: Apache-2.0
/* test_versions.c - a new statement format is written only when every member can read it */
#include "gossip/membership/versions.h"

#include <criterion/criterion.h>

#include "gossip/state.h"
#include "tests/gossip/cast.h"

TestSuite(versions, .fini = cast_end);

#define LATER (PROTOCOL_VERSION + 1)

/* Restarts an actor as another release, which reads and writes these protocol versions. */
static void speaks(struct cast *cast, size_t number, uint64_t reads, uint64_t writes)
{
    struct actor *actor = &cast->actors[number];
    struct alive alive = sample_alive(&actor->pair);
    alive.epoch = ++actor->epoch;
    alive.incarnation = 1;
    alive.protocol_version = reads;
    alive.oldest = writes;
    cr_assert_eq(cast_give(cast, statement_of_alive(&alive, &actor->pair, &cast->scope)), NEWS_NEW);
}

/* Returns a core of a later release. The actors run that later release as well. */
static struct cast *later_core(size_t actors)
{
    struct gossip_config config;
    cast_config(&config);
    config.protocol_version = LATER;
    struct cast *cast = cast_new(&config, actors, actors);
    for (size_t i = 0; i < actors; i++)
        speaks(cast, i, LATER, 1);
    return cast;
}

static const struct life *own(const struct cast *cast)
{
    return cast->core->members->self->life;
}

Test(versions, a_new_form_is_announced_before_it_is_written)
{
    struct cast *cast = later_core(2);
    uint64_t incarnation = own(cast)->incarnation;
    cr_assert_eq(own(cast)->oldest, (uint64_t)PROTOCOL_VERSION_MIN);
    cr_assert(versions_may_write(cast->core, LATER));
    cr_assert_eq(own(cast)->oldest, (uint64_t)LATER);
    cr_assert_eq(own(cast)->incarnation, incarnation + 1);
    cr_assert(versions_may_write(cast->core, LATER));
    cr_assert_eq(own(cast)->incarnation, incarnation + 1, "once");
}

Test(versions, an_older_member_holds_new_forms_back_even_when_it_is_gone)
{
    struct cast *cast = later_core(2);
    speaks(cast, 1, PROTOCOL_VERSION, 1);
    cr_assert_not(versions_may_write(cast->core, LATER));
    cr_assert(versions_may_write(cast->core, PROTOCOL_VERSION));
    cr_assert_eq(cast_give_left(cast, 1, cast->actors[1].epoch, 1), NEWS_NEW);
    cr_assert_not(versions_may_write(cast->core, LATER), "it may return");
    speaks(cast, 1, LATER, 1);
    cr_assert(versions_may_write(cast->core, LATER), "it has returned, and was upgraded");
}

Test(versions, older_member_stops_counting_when_it_has_left_or_is_forgotten)
{
    struct cast *cast = later_core(2);
    speaks(cast, 1, PROTOCOL_VERSION, 1);
    cr_assert_not(versions_all_read(cast->core, LATER));
    cr_assert_eq(cast_give_left(cast, 1, cast->actors[1].epoch, 1), NEWS_NEW);
    cr_assert(versions_all_read(cast->core, LATER));
    members_dismiss(cast->core, members_find(cast->core, cast->actors[1].tag));
    cr_assert(versions_may_write(cast->core, LATER));
    speaks(cast, 1, PROTOCOL_VERSION, 1);
    cr_assert_not(versions_all_read(cast->core, LATER), "it has returned");
}

Test(versions, a_new_epoch_begins_with_old_forms_when_an_older_member_joins)
{
    struct cast *cast = later_core(2);
    cr_assert(versions_may_write(cast->core, LATER));
    uint64_t epoch = cast->core->epoch;
    versions_check(cast->core);
    cr_assert_eq(cast->core->epoch, epoch);
    speaks(cast, 0, PROTOCOL_VERSION, 1);
    versions_check(cast->core);
    cr_assert_eq(cast->core->epoch, epoch + 1);
    cr_assert_eq(own(cast)->oldest, (uint64_t)PROTOCOL_VERSION_MIN);
    versions_check(cast->core);
    cr_assert_eq(cast->core->epoch, epoch + 1);
}

Test(versions, a_core_that_is_too_old_names_the_version_that_it_needs)
{
    struct cast *cast = cast_new(NULL, 2, 2);
    struct gossip_status status;
    gossip_status_now(cast->core, &status);
    cr_assert_eq(status.version_needed, 0U);
    speaks(cast, 1, LATER, LATER);
    gossip_status_now(cast->core, &status);
    cr_assert_eq(status.version_needed, (uint64_t)LATER);
    cr_assert_eq(status.version_needed_by, cast->actors[1].tag);
    cr_assert_not(status.converged);
    cr_assert_eq(cast_give_left(cast, 1, cast->actors[1].epoch, 1), NEWS_NEW);
    gossip_status_now(cast->core, &status);
    cr_assert_eq(status.version_needed, 0U, "nobody writes it any more");
}

/* If the core signed an ALIVE after its LEFT, it would cancel the LEFT, and the other members would
 * have to detect its death. */
Test(versions, a_core_that_leaves_begins_neither_an_epoch_nor_a_new_form)
{
    struct cast *cast = later_core(2);
    uint64_t epoch = cast->core->epoch, incarnation = own(cast)->incarnation;
    gossip_leave(cast->core, cast->now);
    cr_assert_not(versions_may_write(cast->core, LATER));
    cr_assert_eq(own(cast)->incarnation, incarnation);

    cast = later_core(2);
    cr_assert(versions_may_write(cast->core, LATER));
    gossip_leave(cast->core, cast->now);
    speaks(cast, 0, PROTOCOL_VERSION, 1);
    versions_check(cast->core);
    cr_assert_eq(cast->core->epoch, epoch);
}
