// SPDX-License-Identifier: Apache-2.0
/* test_outdated.c - a running node below the protocol minimum is reported, and never admitted
 *
 * Actor 0 is a member. Actor 1 is unknown to the core, and has an old release. */
#include "gossip/membership/outdated.h"

#include <criterion/criterion.h>

#include "gossip/membership/roster.h"
#include "gossip/membership/sighting.h"
#include "tests/gossip/cast.h"

TestSuite(outdated, .fini = cast_end);

enum { MEMBER, OLD };

static struct cast *converged_core(void)
{
    struct cast *cast = cast_new(NULL, 2, 1);
    struct gossip_status status;
    cast->actors[MEMBER].answers = true;
    cast_run(cast, 30000);
    gossip_status_now(cast->core, &status);
    cr_assert(status.converged);
    cast_forget(cast);
    return cast;
}

static struct blob *old_alive(const struct cast *cast)
{
    const struct actor *actor = &cast->actors[OLD];
    struct alive alive = sample_alive(&actor->pair);
    alive.epoch = actor->epoch;
    alive.name = span_of_text("old");
    alive.release = span_of_text("1.5.0");
    alive.addresses[0] = actor->addr;
    alive.address_count = 1;
    alive.protocol_version = PROTOCOL_VERSION_MIN - 1;
    alive.oldest = 1;
    return statement_of_alive(&alive, &actor->pair, &cast->scope);
}

/* The member sends an entry of its member list. */
static void lists_old(struct cast *cast, enum member_class class, uint64_t flags)
{
    uint8_t bytes[MESSAGE_MAX_BYTES];
    struct wire_writer entry = {bytes, 0, sizeof bytes, false};
    struct blob *alive = old_alive(cast);
    wire_put_array(&entry, 4);
    wire_put_uint(&entry, class);
    wire_put_uint(&entry, 0);
    wire_put_array(&entry, 1);
    wire_put_bin(&entry, blob_span(alive));
    wire_put_uint(&entry, flags);
    blob_release(alive);
    struct wire_message list = {.type = WIRE_MEMBERS, .members.entries = wire_list_of(&entry, 1)};
    cast_say(cast, MEMBER, &list);
}

static bool is_reported(const struct cast *cast)
{
    struct gossip_status status;
    gossip_status_now(cast->core, &status);
    cr_assert_eq(status.converged, status.outdated.tag == 0);
    if (status.outdated.tag == 0)
        return false;
    cr_assert_eq(status.outdated.tag, cast->actors[OLD].tag);
    cr_assert_str_eq(status.outdated.name, "old");
    cr_assert_str_eq(status.outdated.release, "1.5.0");
    return true;
}

Test(outdated, node_is_reported_for_its_own_packet_and_not_admitted)
{
    struct cast *cast = converged_core();
    cr_assert_eq(cast_tell(cast, OLD, old_alive(cast)), DROP_UNKNOWN_SENDER);
    cr_assert(is_reported(cast));
    cr_assert_null(cast_member(cast, OLD));
}

Test(outdated, node_is_reported_until_members_stop_listing_it_as_alive)
{
    struct cast *cast = converged_core();
    for (int i = 0; i < 3; i++) {
        lists_old(cast, CLASS_ALIVE, 0);
        cast_run(cast, OUTDATED_SILENCE_MS - 1);
        cr_assert(is_reported(cast));
    }
    cr_assert_null(cast_member(cast, OLD));
    lists_old(cast, CLASS_DEAD, 0);
    lists_old(cast, CLASS_LEFT, 0);
    cast_run(cast, 1);
    cr_assert_not(is_reported(cast));
}

Test(outdated, node_is_asked_for_signs_of_life_only_while_it_counts_as_running)
{
    struct cast *cast = converged_core();
    lists_old(cast, CLASS_ALIVE, 0);
    cast_run(cast, OUTDATED_SILENCE_MS);
    cr_assert_geq(cast_heard_count(cast, OLD, WIRE_JOIN), 3U);
    cr_assert_leq(cast_heard_count(cast, OLD, WIRE_JOIN),
                  (size_t)OUTDATED_SILENCE_MS / OUTDATED_ASK_MS + 1);
    cast_forget(cast);
    cast_run(cast, OUTDATED_SILENCE_MS);
    cr_assert_eq(cast_heard_count(cast, OLD, WIRE_JOIN), 0U);
}

Test(outdated, upgrade_ends_the_report_at_once_and_for_good)
{
    struct cast *cast = converged_core();
    lists_old(cast, CLASS_ALIVE, 0);
    cr_assert_eq(cast_give_alive(cast, OLD, cast->actors[OLD].epoch + 1, 1), NEWS_NEW);
    cr_assert_not(is_reported(cast));
    cr_assert_eq(cast_give(cast, old_alive(cast)), NEWS_STALE);
    cr_assert_not(is_reported(cast));
}

Test(outdated, member_that_is_rolled_back_too_far_is_reported)
{
    struct cast *cast = converged_core();
    cr_assert_eq(cast_give_alive(cast, OLD, cast->actors[OLD].epoch, 1), NEWS_NEW);
    cast->actors[OLD].epoch++;
    cast_give(cast, old_alive(cast));
    cr_assert(is_reported(cast));
}

Test(outdated, forged_statement_is_not_reported)
{
    struct cast *cast = converged_core();
    cr_assert_eq(cast_give(cast, cast_forged(old_alive(cast))), NEWS_BAD);
    cr_assert_not(is_reported(cast));
}

Test(outdated, dead_node_keeps_an_entry_for_its_logs_which_its_packets_do_not_revive)
{
    struct cast *cast = converged_core();
    lists_old(cast, CLASS_DEAD, ROSTER_HAS_LOGS);
    cr_assert(cast_member(cast, OLD) != NULL && cast_member(cast, OLD)->is_dismissed);
    cr_assert_not(is_reported(cast));
    cr_assert_eq(cast_tell(cast, OLD, old_alive(cast)), DROP_UNKNOWN_SENDER);
    cr_assert(cast_member(cast, OLD)->is_dismissed);
    cr_assert(is_reported(cast));
}

/* The member reports a sign of life of the old node. */
static void sights_old(struct cast *cast, uint64_t age_ms)
{
    uint8_t bytes[STATEMENT_MAX_BYTES];
    struct wire_writer tail = {bytes, 0, sizeof bytes, false};
    const struct actor *member = &cast->actors[MEMBER];
    struct blob *alive = old_alive(cast);
    wire_put_uint(&tail, age_ms);
    wire_put_bin(&tail, blob_span(alive));
    blob_release(alive);
    struct later_news news = {member->tag, member->epoch, span_of(bytes, tail.len), 2};
    cast_tell(cast, MEMBER, statement_of_later_news(96, &news, &member->pair, &cast->scope));
}

Test(outdated, sighting_keeps_its_age_and_causes_no_broadcast)
{
    struct cast *cast = converged_core();
    sights_old(cast, 5000);
    sights_old(cast, 9000);
    cast_run(cast, OUTDATED_SILENCE_MS - 5001);
    cr_assert(is_reported(cast));
    cast_run(cast, 1);
    cr_assert_not(is_reported(cast));
    cr_assert_eq(cast_heard_count(cast, MEMBER, WIRE_SPREAD_NEWS), 0U);
}

Test(outdated, burst_of_packets_causes_one_broadcast)
{
    struct cast *cast = converged_core();
    for (int i = 0; i < 10; i++)
        cast_tell(cast, OLD, old_alive(cast));
    cr_assert_eq(cast_heard_count(cast, MEMBER, WIRE_SPREAD_NEWS), 1U);
}

Test(outdated, joining_member_gets_a_sighting_and_never_the_bare_statement)
{
    struct cast *cast = converged_core();
    struct blob *alive = old_alive(cast);
    struct wire_message message = {.type = WIRE_MEMBERS_PULL};
    struct sighting sighting;
    struct span statement;
    size_t count = 0;
    cast_tell(cast, OLD, blob_retain(alive));
    cast_run(cast, 3000);
    cast_say(cast, MEMBER, &message);
    for (size_t i = 0; cast_heard(cast, MEMBER, WIRE_NEWS, i, &message); i++)
        while (wire_list_bin(&message.news.statements, &statement)) {
            cr_assert_not(span_equal(statement, blob_span(alive)));
            if (!sighting_read(statement, &sighting))
                continue;
            cr_assert(span_equal(sighting.alive, blob_span(alive)));
            cr_assert_eq(sighting.age_ms, 3000U);
            count++;
        }
    blob_release(alive);
    cr_assert_eq(count, 1U);
}

Test(outdated, saved_member_is_contacted_but_not_reported)
{
    struct cast *cast = cast_new(NULL, 2, 0);
    struct blob *alive = old_alive(cast);
    struct gossip_status status;
    cr_assert(gossip_restore_member(cast->core, blob_span(alive)));
    blob_release(alive);
    cast_run(cast, 1000);
    gossip_status_now(cast->core, &status);
    cr_assert_eq(status.outdated.tag, 0U);
    cr_assert_gt(cast_heard_count(cast, OLD, WIRE_JOIN), 0U);
    cr_assert_eq(cast_give_alive(cast, OLD, cast->actors[OLD].epoch + 1, 1), NEWS_NEW);
}
