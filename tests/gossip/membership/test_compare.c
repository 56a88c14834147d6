// SPDX-License-Identifier: Apache-2.0
/* test_compare.c - anti-entropy of member lists between two cores, and correcting members that are
 * out of date */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/gossip/cast.h"

TestSuite(compare, .fini = cast_end);

/* Two cores with the same actors. Each core sees the other one as actor 0, so packets to actor 0
 * are passed to the other core. */
struct two {
    struct cast *a, *b;
};

static void meet(struct cast *cast)
{
    link_of(cast->core, cast_member(cast, 0))->is_verified = true;
    cast_member(cast, 0)->knows_our_life = true;
}

static struct two two_new(size_t actors, size_t known_a, size_t known_b)
{
    struct two two = {cast_new(NULL, actors, known_a), cast_new(NULL, actors, known_b)};
    meet(two.a);
    meet(two.b);
    return two;
}

static size_t hand_over(const struct cast *from, struct cast *to, size_t first)
{
    size_t count = from->packet_count;
    for (size_t i = first; i < count; i++) {
        struct wire_reader reader;
        struct wire_header header;
        struct wire_message message;
        if (!addr_equal(&from->packets[i].to, &from->actors[0].addr))
            continue;
        cr_assert(wire_read_header(&reader, span_of(from->packets[i].plain, from->packets[i].len),
                                   &header));
        while (wire_read_next(&reader, &message) == WIRE_NEXT_MESSAGE)
            if (message.type >= WIRE_MEMBERS && message.type <= WIRE_MEMBERS_LIST)
                cast_say(to, 0, &message);
    }
    cast_drain(to);
    return count;
}

/* Runs a comparison until neither core sends anything more. */
static void compare(struct two two)
{
    size_t from_a = two.a->packet_count, from_b = two.b->packet_count;
    cast_run(two.a, COMPARE_INTERVAL_MS + 1);
    compare_with(two.a->core, cast_member(two.a, 0));
    cast_drain(two.a);
    for (int i = 0; i < 6; i++) {
        from_a = hand_over(two.a, two.b, from_a);
        from_b = hand_over(two.b, two.a, from_b);
    }
}

Test(compare, equal_members_cost_one_message)
{
    struct two two = two_new(10, 10, 10);
    compare(two);
    cr_assert_eq(cast_heard_count(two.a, 0, WIRE_MEMBERS_HASHES), 1);
    cr_assert_eq(cast_heard_count(two.b, 0, WIRE_MEMBERS_LIST), 0);
    cr_assert_eq(cast_heard_count(two.a, 0, WIRE_MEMBERS), 0);
}

Test(compare, each_learns_what_the_other_knows_better)
{
    struct two two = two_new(20, 20, 1);
    cast_give_alive(two.a, 3, CAST_EPOCH, 5);
    cast_give_alive(two.b, 4, CAST_EPOCH + 1, 1);
    cast_give_left(two.a, 5, CAST_EPOCH, 1);
    compare(two);
    cr_assert_eq(two.a->core->members->digest, two.b->core->members->digest);
    cr_assert_eq(two.b->core->members->count, 21);
    cr_assert_eq(cast_member(two.b, 3)->life->incarnation, 5);
    cr_assert_eq(cast_member(two.a, 4)->life->epoch, CAST_EPOCH + 1);
    cr_assert_eq(cast_state(two.b, 5), MEMBER_LEFT);
}

Test(compare, a_death_that_one_missed_is_told_with_its_evidence)
{
    struct two two = two_new(20, 20, 20);
    for (size_t i = 1; i <= 3; i++)
        cast_accuse(two.a, i, 7, 1);
    cast_set_state(two.a, 7, MEMBER_DEAD);
    cast_run(two.b, 100);
    compare(two);
    cr_assert_eq(cast_state(two.b, 7), MEMBER_DEAD);
}

Test(compare, only_what_differs_is_listed)
{
    struct two two = two_new(24, 24, 24);
    cast_give_alive(two.a, 3, CAST_EPOCH, 2);
    compare(two);
    struct wire_message list = cast_message(two.b, 0, WIRE_MEMBERS_LIST, 0);
    cr_assert_eq(__builtin_popcountll(list.list.buckets), 1);
    struct wire_message members = cast_message(two.a, 0, WIRE_MEMBERS, 0);
    cr_assert_eq(members.members.entries.count, 1);
    cr_assert_eq(two.a->core->members->digest, two.b->core->members->digest);
}

Test(compare, it_is_rate_limited)
{
    struct two two = two_new(4, 4, 4);
    cast_run(two.a, COMPARE_INTERVAL_MS + 1);
    cast_forget(two.a);
    for (int i = 0; i < 10; i++)
        compare_with(two.a->core, cast_member(two.a, 0));
    cast_drain(two.a);
    cr_assert_eq(cast_heard_count(two.a, 0, WIRE_MEMBERS_HASHES), 1);
}

Test(compare, a_different_digest_on_a_probe_begins_it)
{
    struct two two = two_new(4, 4, 4);
    cast_run(two.a, COMPARE_INTERVAL_MS + 1);
    cast_forget(two.a);
    struct wire_message ping = {.type = WIRE_PING, .probe = {.random = 1}};
    ping.probe.members_digest = two.a->core->members->digest;
    cast_say(two.a, 0, &ping);
    cr_assert_eq(cast_heard_count(two.a, 0, WIRE_MEMBERS_HASHES), 0);
    ping.probe.members_digest = 0;
    cast_say(two.a, 0, &ping);
    cr_assert_eq(cast_heard_count(two.a, 0, WIRE_MEMBERS_HASHES), 0, "it says nothing");
    ping.probe.members_digest = two.a->core->members->digest + 1;
    cast_say(two.a, 0, &ping);
    cr_assert_eq(cast_heard_count(two.a, 0, WIRE_MEMBERS_HASHES), 1);
}

Test(compare, it_answers_verified_addresses_only)
{
    struct two two = two_new(10, 10, 1);
    cast_member(two.b, 0)->link->is_verified = false;
    compare(two);
    cr_assert_eq(cast_heard_count(two.b, 0, WIRE_MEMBERS_LIST), 0);
    cr_assert_eq(cast_heard_count(two.b, 0, WIRE_PING), 1, "but asks");
}

Test(compare, nonsense_is_dropped)
{
    struct two two = two_new(4, 4, 4);
    struct wire_list none = {{NULL, 0}, 0};
    struct wire_message hashes = {.type = WIRE_MEMBERS_HASHES, .hashes = {0, none}};
    cast_say(two.a, 0, &hashes);
    struct wire_message list = {.type = WIRE_MEMBERS_LIST, .list = {0xf, {UINT64_MAX}, none}};
    cast_say(two.a, 0, &list);
    list.list.flags = UINT64_MAX;
    cast_say(two.a, 0, &list);
    cr_assert_eq(two.a->core->stats.drops[DROP_MALFORMED], 3);
}

/* Adds members to the core that send and answer nothing. */
static void add_members(struct cast *cast, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        uint8_t seed[KEY_SEED_BYTES] = {(uint8_t)i, (uint8_t)(i >> 8), 99};
        struct key_pair pair;
        char name[24];
        key_pair_from_seed(seed, &pair);
        snprintf(name, sizeof name, "m%zu", i);
        struct alive alive = sample_alive(&pair);
        alive.name = span_of_text(name);
        cr_assert_eq(cast_give(cast, statement_of_alive(&alive, &pair, &cast->scope)), NEWS_NEW);
    }
}

/* The two member lists differ in all buckets, which is too much for one answer. Each later answer
 * must begin with a different bucket. */
Test(compare, each_bucket_has_its_turn)
{
    struct two two = two_new(2, 2, 2);
    uint8_t zeros[COMPARE_BUCKETS] = {0};
    struct wire_message hashes = {.type = WIRE_MEMBERS_HASHES,
                                  .hashes.hashes = {span_of(zeros, sizeof zeros), COMPARE_BUCKETS}};
    struct wire_message list;
    uint64_t told = 0, told_first = 0;
    add_members(two.a, 560);
    for (int round = 0; round < 8; round++) {
        cast_forget(two.a);
        cast_say(two.a, 0, &hashes);
        cast_run(two.a, 1000);
        for (size_t i = 0; cast_heard(two.a, 0, WIRE_MEMBERS_LIST, i, &list); i++)
            told |= list.list.buckets;
        told_first = round == 0 ? told : told_first;
    }
    cr_assert_neq(told_first, UINT32_MAX);
    cr_assert_eq(told, UINT32_MAX);
}

/* --- Correcting members that are out of date --- */

Test(compare, a_member_that_tells_a_stale_alive_is_told_what_we_know)
{
    struct two two = two_new(4, 4, 4);
    struct blob *stale = cast_alive(two.a, 2, CAST_EPOCH, 1);
    cast_give_alive(two.a, 2, CAST_EPOCH, 9);
    cast_run(two.a, 300);
    cast_forget(two.a);
    cast_tell(two.a, 0, blob_retain(stale));
    struct wire_message members = cast_message(two.a, 0, WIRE_MEMBERS, 0);
    cast_tell(two.a, 0, stale);
    cr_assert_eq(cast_heard_count(two.a, 0, WIRE_MEMBERS), 1, "but not for every packet again");
    cast_say(two.b, 0, &members);
    cr_assert_eq(cast_member(two.b, 2)->life->incarnation, 9);
}

static void told_of_its_death(struct two two)
{
    for (size_t i = 1; i <= 3; i++)
        cast_accuse(two.a, i, 0, 1);
    member_set_state(two.a->core, cast_member(two.a, 0), MEMBER_DEAD, 0);
    cast_forget(two.a);
    compare_tell(two.a->core, cast_member(two.a, 0), cast_member(two.a, 0));
    cast_drain(two.a);
}

Test(compare, the_dead_are_shown_that_they_are_dead)
{
    struct two two = two_new(6, 6, 6);
    struct wire_list entry, statements;
    struct span statement;
    uint64_t class, age_ms;
    told_of_its_death(two);
    struct wire_message members = cast_message(two.a, 0, WIRE_MEMBERS, 0);
    cr_assert(wire_list_list(&members.members.entries, &entry));
    cr_assert(wire_list_uint(&entry, &class) && class == CLASS_DEAD);
    cr_assert(wire_list_uint(&entry, &age_ms) && wire_list_list(&entry, &statements));
    cr_assert_eq(statements.count, 1 + QUORUM_MAX);
    cr_assert(wire_list_bin(&statements, &statement) && wire_list_bin(&statements, &statement));
    cr_assert_eq(statement_kind_of(statement), STATEMENT_ACCUSATION);
}

Test(compare, where_no_answer_came_from_they_are_told_the_shortest_thing)
{
    struct two two = two_new(6, 6, 6);
    struct span statement;
    link_of(two.a->core, cast_member(two.a, 0))->is_verified = false;
    told_of_its_death(two);
    struct wire_message news = cast_message(two.a, 0, WIRE_NEWS, 0);
    cr_assert_eq(news.news.statements.count, 1);
    cr_assert(wire_list_bin(&news.news.statements, &statement));
    cr_assert_eq(statement_kind_of(statement), STATEMENT_ACCUSATION);
}

Test(compare, a_member_that_signs_long_statements_is_told_of_all_the_same)
{
    struct two two = two_new(8, 8, 7);
    struct blob *alive = cast_longer(two.a, 7, cast_alive(two.a, 7, CAST_EPOCH, 2), 1000);
    cr_assert_eq(cast_give(two.a, alive), NEWS_NEW);
    struct blob *left = cast_longer(two.a, 7, cast_left(two.a, 7, CAST_EPOCH, 2), 1000);
    cr_assert_eq(cast_give(two.a, left), NEWS_NEW);
    compare(two);
    cr_assert_neq(cast_state(two.b, 7), MEMBER_FORGOTTEN);
}
