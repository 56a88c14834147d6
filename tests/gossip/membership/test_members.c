// SPDX-License-Identifier: Apache-2.0
/* test_members.c - the member table: ring order, states, digest, names, and forgetting */
#include <criterion/criterion.h>

#include "tests/gossip/cast.h"

TestSuite(members, .fini = cast_end);

Test(members, the_ring_is_in_tag_order)
{
    struct cast *cast = cast_new(NULL, 20, 20);
    const struct members *members = cast->core->members;
    cr_assert_eq(members->count, 21);
    for (size_t i = 1; i < members->count; i++)
        cr_assert_lt(members->ring[i - 1]->life->tag, members->ring[i]->life->tag);
    for (size_t i = 0; i < members->count; i++) {
        cr_assert_eq(members_find(cast->core, members->ring[i]->life->tag), members->ring[i]);
        cr_assert_eq(members_index(cast->core->members, members->ring[i]->life->tag), i);
        cr_assert_eq(members_index(cast->core->members, members->ring[i]->life->tag + 1), i + 1);
    }
    cr_assert_null(members_find(cast->core, members->ring[3]->life->tag + 1));
    cr_assert_eq(members_index(cast->core->members, 0), 0);
}

Test(members, our_own_place_on_the_ring_moves_with_those_before_it)
{
    struct cast *cast = cast_new(NULL, 20, 20);
    const struct members *members = cast->core->members;
    while (members->count > 1) {
        struct member *first = members->ring[members->ring[0] == members->self];
        members_forget(cast->core, first, false);
        cr_assert_eq(members->ring[members_index(members, cast->core->tag)], members->self);
    }
}

Test(members, index_of_marks_follows_the_table)
{
    struct cast *cast = cast_new(NULL, 20, 20);
    struct members *members = cast->core->members;
    for (size_t i = 0; i < 20; i++) {
        cast_give_alive(cast, i, CAST_EPOCH, 2);
        struct member *member = cast_member(cast, i);
        uint32_t mark = member->life->marks[i % 2 == 0 ? MARK_NAME : MARK_IPV4];
        struct mark_cursor at = {0};
        cr_assert_eq(members_next_marked(members, mark, &at), member);
        cr_assert_null(members_next_marked(members, mark, &at));
        members_forget(cast->core, member, false);
    }
    cr_assert_eq(members->by_mark.count, 2, "our own name and address");
}

Test(members, last_failure_excludes_members_that_returned_or_left)
{
    struct cast *cast = cast_new(NULL, 4, 4);
    struct members *members = cast->core->members;
    for (size_t i = 0; i < 3; i++)
        member_set_state(cast->core, cast_member(cast, i), MEMBER_DEAD, 30 - 10 * (int64_t)i);
    cr_assert_eq(members_failed_ms(members), 30);
    cast_set_state(cast, 0, MEMBER_ALIVE);
    cr_assert_eq(members_failed_ms(members), 20);
    cast_set_state(cast, 1, MEMBER_LEFT);
    cr_assert_eq(members_failed_ms(members), 10);
    members_dismiss(cast->core, cast_member(cast, 2));
    cr_assert_eq(members_failed_ms(members), INT64_MIN);
}

Test(members, the_quorum_counts_all_but_the_dead_and_the_gone)
{
    struct cast *cast = cast_new(NULL, 4, 4);
    cr_assert_eq(members_n(cast->core->members), 5);
    cast_set_state(cast, 0, MEMBER_SUSPECT);
    cast_set_state(cast, 1, MEMBER_UNREACHABLE);
    cr_assert_eq(members_n(cast->core->members), 5, "the unreachable ones included");
    cast_set_state(cast, 2, MEMBER_DEAD);
    cast_set_state(cast, 3, MEMBER_LEFT);
    cr_assert_eq(members_n(cast->core->members), 3);
}

Test(members, live_are_the_alive_and_the_suspect_but_not_we)
{
    struct cast *cast = cast_new(NULL, 4, 4);
    cast_set_state(cast, 1, MEMBER_SUSPECT);
    cast_set_state(cast, 2, MEMBER_UNREACHABLE);
    cast_set_state(cast, 3, MEMBER_DEAD);
    cr_assert(member_is_live(cast->core, cast_member(cast, 0)));
    cr_assert(member_is_live(cast->core, cast_member(cast, 1)));
    cr_assert_not(member_is_live(cast->core, cast_member(cast, 2)));
    cr_assert_not(member_is_live(cast->core, cast_member(cast, 3)));
    cr_assert_not(member_is_live(cast->core, cast->core->members->self));
}

Test(members, a_pick_is_distinct_live_and_not_the_exception)
{
    struct cast *cast = cast_new(NULL, 8, 8);
    for (size_t i = 0; i < 4; i++)
        cast_set_state(cast, i, MEMBER_DEAD);
    for (int round = 0; round < 100; round++) {
        struct member *picked[8];
        size_t count = members_pick(cast->core, picked, 8, cast->actors[7].tag);
        cr_assert_eq(count, 3);
        for (size_t i = 0; i < count; i++) {
            cr_assert(member_is_live(cast->core, picked[i]));
            cr_assert_neq(picked[i]->life->tag, cast->actors[7].tag);
            for (size_t k = 0; k < i; k++)
                cr_assert_neq(picked[i], picked[k]);
        }
    }
}

Test(members, a_pick_is_even)
{
    struct cast *cast = cast_new(NULL, 10, 10);
    size_t seen[10] = {0};
    for (int round = 0; round < 10000; round++) {
        struct member *picked;
        cr_assert_eq(members_pick(cast->core, &picked, 1, 0), 1);
        for (size_t i = 0; i < 10; i++)
            seen[i] += picked == cast_member(cast, i);
    }
    for (size_t i = 0; i < 10; i++)
        cr_assert(seen[i] > 850 && seen[i] < 1150, "actor %zu: %zu of 10000", i, seen[i]);
}

Test(members, equal_knowledge_has_an_equal_digest)
{
    struct cast *a = cast_new(NULL, 3, 3);
    struct cast *b = cast_new(NULL, 3, 0);
    /* The second core learns the members in reverse order, from their ALIVEs. */
    for (size_t i = 3; i-- > 0;)
        cast_give_alive(b, i, CAST_EPOCH, 1);
    cr_assert_eq(a->core->members->digest, b->core->members->digest);
    cast_give_alive(a, 1, CAST_EPOCH, 2);
    cr_assert_neq(a->core->members->digest, b->core->members->digest);
    cast_give_alive(b, 1, CAST_EPOCH, 2);
    cr_assert_eq(a->core->members->digest, b->core->members->digest);
}

Test(members, suspicion_is_not_in_the_digest_but_death_is)
{
    struct cast *cast = cast_new(NULL, 3, 3);
    uint64_t digest = cast->core->members->digest;
    cast_set_state(cast, 0, MEMBER_SUSPECT);
    cr_assert_eq(cast->core->members->digest, digest);
    cast_set_state(cast, 0, MEMBER_UNREACHABLE);
    cr_assert_eq(cast->core->members->digest, digest);
    cast_set_state(cast, 0, MEMBER_DEAD);
    uint64_t dead = cast->core->members->digest;
    cr_assert_neq(dead, digest);
    cast_set_state(cast, 0, MEMBER_LEFT);
    cr_assert_neq(cast->core->members->digest, dead);
    cast_set_state(cast, 0, MEMBER_ALIVE);
    cr_assert_eq(cast->core->members->digest, digest);
}

Test(members, each_change_of_state_is_an_event)
{
    struct cast *cast = cast_new(NULL, 3, 3);
    cast_set_state(cast, 0, MEMBER_SUSPECT);
    cast_set_state(cast, 0, MEMBER_SUSPECT);
    cr_assert_eq(cast_event_count(cast, GOSSIP_EVENT_MEMBER), 1);
    const struct gossip_event *event = cast_event(cast, GOSSIP_EVENT_MEMBER);
    cr_assert_eq(event->member.tag, cast->actors[0].tag);
    cr_assert_eq(event->member.state, MEMBER_SUSPECT);
    cr_assert_eq(event->member.epoch, CAST_EPOCH);
    cr_assert_not_null(event->member.alive);
    cr_assert_not(event->member.is_self);
}

Test(members, two_keys_with_one_tag_are_a_conflict)
{
    struct cast *cast = cast_new(NULL, 1, 1);
    /* Simulate two keys with the same tag, which is the first eight bytes of a key. In reality,
     * nobody can compute a key with a given tag. */
    cast_member(cast, 0)->life->id.bytes[31] ^= 1;
    cr_assert_eq(cast_give(cast, cast_alive(cast, 0, CAST_EPOCH, 2)), NEWS_BAD);
    cr_assert_eq(cast->core->stats.drops[DROP_CONFLICT], 1);
}

/* Adds a second member with the same name as the first. */
static struct cast *namesakes(void)
{
    struct cast *cast = cast_new(NULL, 2, 1);
    cr_assert_eq(
        cast_give(cast, cast_alive_at(cast, 1, CAST_EPOCH, 1, "actor-0", &cast->actors[1].addr)),
        NEWS_NEW);
    return cast;
}

Test(members, two_live_members_of_one_name_are_shown_and_nothing_stops)
{
    struct cast *cast = namesakes();
    cast_answer_all(cast, true);
    cast_run(cast, 3000);
    const struct gossip_event *event = cast_event(cast, GOSSIP_EVENT_CONFLICT);
    cr_assert_eq(event->conflict.what, CONFLICT_NAME);
    cr_assert_not(cast->core->is_stopped);
    cr_assert_eq(members_n(cast->core->members), 3);
    size_t told = cast_event_count(cast, GOSSIP_EVENT_CONFLICT);
    cast_run(cast, 10000);
    cr_assert_eq(cast_event_count(cast, GOSSIP_EVENT_CONFLICT), told, "once");
}

Test(members, a_name_that_a_member_has_taken_later_is_its_own)
{
    struct cast *cast = cast_new(NULL, 3, 2);
    const struct addr *first = &cast->actors[0].addr, *last = &cast->actors[2].addr;
    cast_give(cast, cast_alive_at(cast, 0, CAST_EPOCH, 2, "another", first));
    cast_give(cast, cast_alive_at(cast, 2, CAST_EPOCH, 1, "another", last));
    cast_answer_all(cast, true);
    cast_run(cast, 3000);
    cr_assert_eq(cast_event(cast, GOSSIP_EVENT_CONFLICT)->conflict.what, CONFLICT_NAME);
}

/* The first member died unnoticed, and the second one is its replacement. This is not a name
 * conflict. */
Test(members, the_name_of_one_that_does_not_answer_is_free)
{
    struct cast *cast = namesakes();
    cast->actors[1].answers = true;
    cast_run(cast, 30000);
    cr_assert_eq(cast_event_count(cast, GOSSIP_EVENT_CONFLICT), 0);
}

Test(members, our_own_name_in_use_is_shown_at_once)
{
    struct cast *cast = cast_new(NULL, 1, 0);
    cast_answer_all(cast, true);
    cr_assert_eq(
        cast_give(cast, cast_alive_at(cast, 0, CAST_EPOCH, 1, "core", &cast->actors[0].addr)),
        NEWS_NEW);
    cast_run(cast, OBSERVER_JITTER_MS + 1);
    const struct gossip_event *event = cast_event(cast, GOSSIP_EVENT_CONFLICT);
    cr_assert_eq(event->conflict.what, CONFLICT_NAME);
    cr_assert_eq(event->conflict.tag, cast->actors[0].tag);
}

Test(members, the_name_of_the_dead_is_free)
{
    struct cast *cast = cast_new(NULL, 2, 1);
    cast_set_state(cast, 0, MEMBER_DEAD);
    cast_answer_all(cast, true);
    cr_assert_eq(
        cast_give(cast, cast_alive_at(cast, 1, CAST_EPOCH, 1, "actor-0", &cast->actors[1].addr)),
        NEWS_NEW);
    cast->actors[0].answers = false;
    cast_run(cast, 30000);
    cr_assert_eq(cast_event_count(cast, GOSSIP_EVENT_CONFLICT), 0);
}

Test(members, the_forgotten_are_gone_and_not_revived_by_a_stale_alive)
{
    struct cast *cast = cast_new(NULL, 2, 2);
    uint64_t digest = cast->core->members->digest - member_digest(cast_member(cast, 0));
    cast_set_state(cast, 0, MEMBER_DEAD);
    members_forget(cast->core, cast_member(cast, 0), false);
    cr_assert_eq(cast_event(cast, GOSSIP_EVENT_MEMBER)->member.state, MEMBER_FORGOTTEN);
    cr_assert_eq(cast->core->members->digest, digest);
    cr_assert_eq(cast->core->members->count, 2);
    cr_assert_eq(cast_give_alive(cast, 0, CAST_EPOCH, 1), NEWS_STALE);
    cr_assert_null(cast_member(cast, 0));
    cr_assert_eq(cast_give_alive(cast, 0, CAST_EPOCH + 1, 1), NEWS_NEW, "a new life is welcome");
}

Test(members, who_is_gone_is_forgotten_on_demand)
{
    struct cast *cast = cast_new(NULL, 2, 2);
    uint64_t tag = cast->actors[0].tag;
    cr_assert_not(gossip_forget(cast->core, cast->now, tag, CAST_EPOCH), "it is alive");
    cast_set_state(cast, 0, MEMBER_DEAD);
    cr_assert_not(gossip_forget(cast->core, cast->now, tag, CAST_EPOCH - 1), "in a later life");
    cr_assert(gossip_forget(cast->core, cast->now, tag, CAST_EPOCH));
    cr_assert_null(cast_member(cast, 0));
    cast_drain(cast);
    cr_assert(cast_event(cast, GOSSIP_EVENT_MEMBER)->member.is_dismissed);
    cr_assert_eq(cast_give_alive(cast, 0, CAST_EPOCH, 1), NEWS_STALE, "others may remember it");
    cr_assert(gossip_forget(cast->core, cast->now, tag, CAST_EPOCH), "nobody knows it");
}

Test(members, one_that_is_dismissed_counts_no_more_until_it_is_back)
{
    struct cast *cast = cast_new(NULL, 2, 2);
    struct members *members = cast->core->members;
    struct member *member = cast_member(cast, 0);
    struct gossip_member_info info;
    struct gossip_status status;
    uint64_t digest = members->digest - member_digest(member);
    cast_set_state(cast, 0, MEMBER_UNREACHABLE);
    members_dismiss(cast->core, member);
    cast_drain(cast);
    cr_assert_eq(members->digest, digest, "as if it were forgotten");
    cr_assert_eq(members_n(cast->core->members), 2);
    cr_assert_not(gossip_member_find(cast->core, cast->actors[0].tag, &info));
    gossip_status_now(cast->core, &status);
    cr_assert_eq(status.members, 2);
    cr_assert_eq(cast_event(cast, GOSSIP_EVENT_MEMBER)->member.state, MEMBER_FORGOTTEN);
    cast_set_state(cast, 0, MEMBER_DEAD);
    cr_assert_eq(cast_event(cast, GOSSIP_EVENT_MEMBER)->member.state, MEMBER_FORGOTTEN, "no news");
    cr_assert_eq(cast_give_alive(cast, 0, CAST_EPOCH + 1, 1), NEWS_NEW);
    cr_assert_eq(members_n(cast->core->members), 3);
    cr_assert_eq(cast_event(cast, GOSSIP_EVENT_MEMBER)->member.state, MEMBER_ALIVE);
}

Test(members, of_two_families_we_use_the_one_that_we_have)
{
    struct cast *cast = cast_new(NULL, 1, 0);
    struct addr v6 = {.family = ADDR_IPV6, .ip = {0xfd}, .port = 1};
    struct alive alive = sample_alive(&cast->actors[0].pair);
    struct addr used;
    alive.addresses[0] = v6;
    alive.addresses[alive.address_count++] = cast->actors[0].addr;
    cr_assert_eq(cast_give(cast, statement_of_alive(&alive, &cast->actors[0].pair, &cast->scope)),
                 NEWS_NEW);
    cr_assert(link_address(cast->core, cast_member(cast, 0), &used));
    cr_assert(addr_equal(&used, &cast->actors[0].addr));
}

static int compare_tags(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

/* Checks lookups in a member table whose tags are evenly spread, as hashes are, or crowded, as an
 * attacker might choose them. */
static void check_places(struct prng *prng, size_t count, unsigned shift)
{
    uint64_t tags[300];
    struct members members = {.tags = tags, .count = count};
    for (size_t i = 0; i < count; i++)
        tags[i] = (prng_next(prng) >> shift) + (i % 3 == 0 ? prng_next(prng) >> 2 : 0);
    qsort(tags, count, sizeof *tags, compare_tags);
    for (size_t i = 0; i < 200; i++) {
        uint64_t tag = i % 2 == 0 || count == 0 ? prng_next(prng) >> (i % 64) : tags[i % count];
        size_t expected = 0;
        while (expected < count && tags[expected] < tag)
            expected++;
        cr_assert_eq(members_index(&members, tag), expected, "%zu tags, shift %u", count, shift);
    }
    cr_assert_eq(members_index(&members, 0), 0);
    if (count > 0 && tags[count - 1] < UINT64_MAX)
        cr_assert_eq(members_index(&members, UINT64_MAX), count);
}

Test(members, a_place_on_the_ring_is_found_however_tags_lie)
{
    struct prng prng;
    uint8_t seed[32] = {9};
    prng_seed(&prng, seed);
    for (size_t count = 0; count < 300; count += 1 + count / 4)
        for (unsigned shift = 0; shift < 64; shift += 7)
            check_places(&prng, count, shift);
}

Test(members, a_newcomers_address_is_nobody_elses)
{
    struct cast *cast = cast_new(NULL, 9, 8);
    struct gossip *core = cast->core;
    struct member *before = cast_member(cast, 3), *picked[9];
    struct addr addr = life_address(before->life, &core->config);
    cast_give(cast, cast_alive_at(cast, 8, before->life->epoch, 1, "new", &addr));
    cr_assert_eq(members_pick(core, picked, 9, 0), 8, "all but the one before");
    for (size_t i = 0; i < 8; i++)
        cr_assert_neq(picked[i], before);
    cast_run(cast, OBSERVER_JITTER_MS + 1);
    cr_assert_eq(before->probes, 1, "asked out of turn");
    cast_say(cast, 3, &(struct wire_message){.type = WIRE_PING, .probe.random = UINT64_MAX});
    cr_assert_eq(members_pick(core, picked, 9, 0), 9, "it is there after all");
}
