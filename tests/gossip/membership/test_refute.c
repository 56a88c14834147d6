// SPDX-License-Identifier: Apache-2.0
/* test_refute.c - a node refutes reports of its own death immediately if others receive its
 * packets, and waits otherwise */
#include <criterion/criterion.h>

#include "tests/gossip/cast.h"

TestSuite(refute, .fini = cast_end);

#define ACTORS 16
/* Number of actors that answer the core's PINGs. This is enough to refute a few accusations
 * immediately, but not those of a quorum. */
#define HARDLY 6

#define SEEDS 40 /* seeds to try, since the result depends on which members are asked */

/* Returns a core that has probed for three seconds, with or without answers. */
static struct cast *cast_by_seed(uint8_t seed, enum gossip_detector detector, bool answers)
{
    struct gossip_config config;
    cast_config(&config);
    config.variant = gossip_variant(detector);
    config.seed[0] = seed;
    struct cast *cast = cast_new(&config, ACTORS, ACTORS);
    cast_answer_all(cast, answers);
    cast_run(cast, 3000);
    return cast;
}

static struct cast *cast_heard_or_not(enum gossip_detector detector, bool answers)
{
    return cast_by_seed(5, detector, answers);
}

static uint64_t incarnation(const struct cast *cast)
{
    return cast->core->members->self->life->incarnation;
}

static bool is_held(const struct cast *cast)
{
    struct gossip_queues queues;
    gossip_queues_now(cast->core, &queues);
    return queues.refutations == 1;
}

/* Makes actor 0 tell the core that the core itself is dead, with a quorum of accusations as
 * evidence. */
static void show_death(struct cast *cast)
{
    uint8_t bytes[MESSAGE_MAX_BYTES];
    struct wire_writer entries = {bytes, 0, sizeof bytes, false};
    struct blob *death[1 + QUORUM_MAX] = {blob_retain(cast->core->members->self->life->statement)};
    for (size_t i = 1; i <= QUORUM_MAX; i++)
        death[i] = cast_accusation(cast, i, cast->core->tag, cast->core->epoch, incarnation(cast),
                                   cast->core->now.wall_ms);
    cast_put_entry(&entries, CLASS_DEAD, 1000, death, 1 + QUORUM_MAX);
    struct wire_message message = {.type = WIRE_MEMBERS,
                                   .members.entries = wire_list_of(&entries, 1)};
    cr_assert_eq(cast_hand_over(cast, 0, &cast->actors[0].addr, &message), DROP_NONE);
}

static bool is_converged(const struct cast *cast)
{
    struct gossip_status status;
    gossip_status_now(cast->core, &status);
    return status.converged;
}

Test(refute, whose_pings_are_answered_objects_at_once)
{
    struct cast *cast = cast_heard_or_not(DETECTOR_AURORA, true);
    cr_assert_eq(cast_accuse_core(cast, 1, 1), NEWS_NEW);
    cr_assert_eq(incarnation(cast), 2);
    cr_assert(!is_held(cast));
}

Test(refute, whose_pings_are_not_waits_until_they_are)
{
    struct cast *cast = cast_heard_or_not(DETECTOR_AURORA, false);
    cr_assert_eq(cast_accuse_core(cast, 1, 1), NEWS_NEW);
    cast_run(cast, 500);
    cr_assert_eq(incarnation(cast), 1);
    cr_assert(is_held(cast));
    cr_assert_eq(cast_accuse_core(cast, 1, 2), NEWS_KNOWN, "no news: nobody is told again");
    cast_answer_all(cast, true);
    cast_run(cast, DAMPING_ROUND_MS + 500);
    cr_assert_eq(incarnation(cast), 2);
    cr_assert(!is_held(cast));
}

/* Returns true if the core refutes an accusation immediately, although nobody answers its PINGs.
 * `accused` other members are accused at the same time. */
static bool objects_at_once(size_t accused)
{
    struct cast *cast = cast_heard_or_not(DETECTOR_AURORA, false);
    for (size_t i = 1; i <= accused; i++)
        cr_assert_eq(cast_accuse(cast, 0, i, i), NEWS_NEW);
    cast_accuse_core(cast, ACTORS - 1, 1);
    return incarnation(cast) == 2;
}

Test(refute, where_a_third_is_in_trouble_nobody_waits_to_be_heard)
{
    size_t third = (ACTORS + 1 + 2) / 3;
    cr_assert(objects_at_once(third));
    cr_assert(!objects_at_once(third - 1));
}

Test(refute, the_published_detectors_know_nothing_of_it)
{
    static const enum gossip_detector others[] = {DETECTOR_LIFEGUARD, DETECTOR_SWIM};
    for (size_t i = 0; i < 2; i++) {
        struct cast *cast = cast_heard_or_not(others[i], false);
        cr_assert_eq(cast_accuse_core(cast, 1, 1), NEWS_NEW);
        cr_assert_eq(incarnation(cast), 2);
    }
}

Test(refute, one_accuser_is_no_death_and_a_quorum_is)
{
    struct cast *cast = cast_heard_or_not(DETECTOR_AURORA, false);
    cast_accuse_core(cast, 1, 1);
    cast_run(cast, 10000);
    cr_assert(!cast->core->damping->is_declared_dead);
    cast_accuse_core(cast, 2, 1);
    cast_accuse_core(cast, 3, 1);
    cast_run(cast, detector_terms(cast->core).min_ms / 2 - 200);
    cr_assert(!cast->core->damping->is_declared_dead);
    cast_run(cast, 400);
    cr_assert(cast->core->damping->is_declared_dead);
    cr_assert(!is_converged(cast));
    cr_assert_eq(incarnation(cast), 1);
}

static void some_answer(struct cast *cast, size_t count)
{
    for (size_t i = 0; i < count; i++)
        cast->actors[i].answers = true;
}

/* Runs one core for each random seed, with only a few members answering its PINGs. Returns how many
 * of the cores refute an accusation within a second. */
static uint32_t objections_of_hardly_heard(size_t accusers)
{
    uint32_t count = 0;
    for (uint8_t seed = 1; seed <= SEEDS; seed++) {
        struct cast *cast = cast_by_seed(seed, DETECTOR_AURORA, false);
        some_answer(cast, HARDLY);
        for (size_t i = 1; i <= accusers; i++)
            cast_accuse_core(cast, i, 1);
        cast_run(cast, 1000);
        cr_assert(!cast->core->damping->is_declared_dead);
        count += incarnation(cast) == 2;
    }
    return count;
}

/* Only a few members receive the core's packets, but those always answer. So with most random
 * seeds, the core finds one of them in time to refute the accusation. */
Test(refute, a_node_that_some_members_hear_objects_in_time)
{
    uint32_t before = objections_of_hardly_heard(1), after = objections_of_hardly_heard(QUORUM_MAX);
    cr_assert_gt(before, SEEDS * 3 / 4, "%u", before);
    cr_assert_gt(after, SEEDS * 3 / 4, "%u", after);
}

Test(refute, the_dead_come_back_when_one_member_hears_them_well)
{
    for (uint8_t seed = 1; seed <= SEEDS; seed++) {
        struct cast *cast = cast_by_seed(seed, DETECTOR_AURORA, false);
        show_death(cast);
        cr_assert(cast->core->damping->is_declared_dead);
        cast_run(cast, 10000);
        cr_assert_eq(incarnation(cast), 1);
        some_answer(cast, 1);
        cast_run(cast, 10000);
        cr_assert_eq(incarnation(cast), 2);
    }
}

Test(refute, two_that_are_always_silent_are_excused)
{
    struct cast *cast = cast_heard_or_not(DETECTOR_AURORA, false);
    show_death(cast);
    cast_answer_all(cast, true);
    cast->actors[4].answers = false;
    cast->actors[9].answers = false;
    cast_run(cast, 2 * DAMPING_ROUND_MS + 1500);
    cr_assert_eq(incarnation(cast), 2);
}

Test(refute, a_third_death_soon_after_takes_longer)
{
    struct cast *cast = cast_heard_or_not(DETECTOR_AURORA, false);
    for (int deaths = 1; deaths <= 3; deaths++) {
        cast_answer_all(cast, false);
        cast_run(cast, 5000);
        show_death(cast);
        cast_answer_all(cast, true);
        cast_run(cast, 2 * DAMPING_ROUND_MS + 1500);
        cr_assert_eq(incarnation(cast), deaths == 1 ? 2 : 3, "two at once, the third not yet");
    }
    cast_run(cast, READMIT_HOLD_MS);
    cr_assert_eq(incarnation(cast), 4);
}

/* Lets half of the actors answer. `lossy` actors skip some packet counters, as if packets from them
 * had been lost. */
static void answer_with_gaps(struct cast *cast, size_t lossy)
{
    some_answer(cast, ACTORS / 2);
    for (int tick = 0; tick < 10; tick++) {
        for (size_t i = 0; i < lossy; i++)
            cast->actors[i].counter += 3;
        cast_run(cast, 50);
    }
}

/* Runs one core for each random seed, with only half of the members answering its PINGs. Returns
 * how many of the cores refute their own death. */
static uint32_t objections_of_half_heard(size_t lossy)
{
    uint32_t count = 0;
    for (uint8_t seed = 1; seed <= SEEDS; seed++) {
        struct cast *cast = cast_by_seed(seed, DETECTOR_AURORA, true);
        cast_answer_all(cast, false);
        cast_run(cast, 3000);
        show_death(cast);
        answer_with_gaps(cast, lossy);
        count += incarnation(cast) == 2;
    }
    return count;
}

Test(refute, losses_that_everybody_has_are_held_against_nobody)
{
    uint32_t alone = objections_of_half_heard(0), together = objections_of_half_heard(ACTORS / 2);
    cr_assert_lt(alone, SEEDS / 8, "%u", alone);
    cr_assert_gt(together, SEEDS * 3 / 4, "%u", together);
}

/* Nearly all packets from one member get lost. That must not be taken to explain why the other
 * members are silent. */
Test(refute, losses_of_one_say_nothing_about_the_others)
{
    struct cast *cast = cast_heard_or_not(DETECTOR_AURORA, true);
    cast_answer_all(cast, false);
    cast_run(cast, 3000);
    show_death(cast);
    answer_with_gaps(cast, 1);
    cr_assert_eq(incarnation(cast), 1);
}

Test(refute, a_node_that_leaves_waits_for_nothing)
{
    struct cast *cast = cast_heard_or_not(DETECTOR_AURORA, false);
    cast_accuse_core(cast, 1, 1);
    cr_assert(is_held(cast));
    gossip_leave(cast->core, cast->now);
    cast_run(cast, 2000);
    cr_assert_eq(incarnation(cast), 1);
}
