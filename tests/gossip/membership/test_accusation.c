// SPDX-License-Identifier: Apache-2.0
/* test_accusation.c - which accusations count, for how long, and when they are enough to declare a
 * member dead */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "tests/gossip/cast.h"

TestSuite(accusation, .fini = cast_end);

/* Makes actors that all answer PINGs, so that only what the test sends has an effect. */
static struct cast *quiet(size_t actors, enum gossip_detector detector)
{
    struct cast *cast = cast_of(detector, actors);
    cast_answer_all(cast, true);
    return cast;
}

/* Makes a core and actors that answer its PINGs, except for actor 0. */
static struct cast *with_silent_first(size_t actors)
{
    struct cast *cast = quiet(actors, DETECTOR_AURORA);
    cast->actors[0].answers = false;
    return cast;
}

/* Lets time pass while one actor keeps sending packets, so that the core does not consider itself
 * cut off. */
static void run_hearing_others(struct cast *cast, uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i += 100) {
        struct wire_message ping = {.type = WIRE_PING, .probe = {.random = i + 1}};
        cast_say(cast, cast->count - 1, &ping);
        cast_run(cast, ms - i < 100 ? ms - i : 100);
    }
}

Test(accusation, the_quorum_is_half_of_all_and_three_at_most)
{
    const size_t expected[] = {1, 1, 2, 2, 3, 3, 3};
    for (size_t others = 0; others < 7; others++) {
        struct cast *cast = cast_new(NULL, others, others);
        cr_assert_eq(detector_terms(cast->core).quorum, expected[others], "N = %zu", others + 1);
    }
}

Test(accusation, times_follow_the_logarithm_of_the_members)
{
    struct cast *cast = quiet(9, DETECTOR_AURORA);
    cr_assert_eq(detector_terms(cast->core).min_ms, 2500, "log10(10) is below the floor");
    cr_assert_eq(detector_terms(cast->core).max_ms, 15000);
    cast = quiet(9, DETECTOR_LIFEGUARD);
    cr_assert(detector_terms(cast->core).min_ms >= 4995 &&
              detector_terms(cast->core).min_ms <= 5000);
    cr_assert_eq(detector_terms(cast->core).max_ms, 6 * detector_terms(cast->core).min_ms);
    cast = quiet(9, DETECTOR_SWIM);
    cr_assert_eq(detector_terms(cast->core).max_ms, detector_terms(cast->core).min_ms, "fixed");
}

Test(accusation, one_accuser_makes_suspect_and_the_subject_is_told)
{
    struct cast *cast = with_silent_first(6);
    cr_assert_eq(cast_accuse(cast, 1, 0, 1), NEWS_NEW);
    cr_assert_eq(cast_state(cast, 0), MEMBER_SUSPECT);
    cast_drain(cast);
    cr_assert(cast_heard(cast, 0, WIRE_NEWS, 0, NULL));
    const struct gossip_event *event = cast_event(cast, GOSSIP_EVENT_ACCUSED);
    cr_assert_eq(event->accused.accuser, cast->actors[1].tag);
    cr_assert_eq(event->accused.subject, cast->actors[0].tag);
    cr_assert_eq(event->accused.accusers, 1);
}

Test(accusation, a_quorum_kills_after_the_minimum)
{
    struct cast *cast = with_silent_first(12);
    for (size_t i = 1; i <= 3; i++)
        cr_assert_eq(cast_accuse(cast, i, 0, 1), NEWS_NEW);
    run_hearing_others(cast, detector_terms(cast->core).min_ms - 1);
    cr_assert_eq(cast_state(cast, 0), MEMBER_SUSPECT);
    run_hearing_others(cast, 2);
    cr_assert_eq(cast_state(cast, 0), MEMBER_DEAD);
    cr_assert_geq(detector_accusers(cast->core, cast_member(cast, 0)), 3);
    cr_assert_eq(cast->core->stats.deaths_declared, 1);
}

/* A node that receives few packets may have missed a suspect's refutation. So it waits as long as
 * possible before declaring a death. */
Test(accusation, who_hears_few_takes_the_maximum_to_call_anybody_dead)
{
    struct cast *cast = with_silent_first(12);
    health_worsen(cast->core->health, HEALTH_MAX);
    uint64_t max_ms = detector_terms(cast->core).max_ms;
    for (size_t i = 1; i <= 3; i++)
        cr_assert_eq(cast_accuse(cast, i, 0, 1), NEWS_NEW);
    run_hearing_others(cast, max_ms - 1);
    cr_assert_eq(cast_state(cast, 0), MEMBER_SUSPECT);
    run_hearing_others(cast, 2);
    cr_assert_eq(cast_state(cast, 0), MEMBER_DEAD);
}

/* Keeps actor 0 accused for nearly the maximum suspicion time, while it still answers probes. If
 * `falls_silent` is set, it then stops answering. Returns after the suspicion has timed out. */
static struct cast *accused_for_long(size_t accusers, bool falls_silent)
{
    struct cast *cast = with_silent_first(12);
    cast->actors[0].answers = true;
    cast_run(cast, 1);
    uint64_t max_ms = detector_terms(cast->core).max_ms;
    for (uint64_t stamp = 1; stamp <= 6; stamp++) {
        for (size_t i = 1; i <= accusers; i++)
            cast_accuse(cast, i, 0, stamp);
        cr_assert_eq(cast_state(cast, 0), MEMBER_SUSPECT);
        run_hearing_others(cast, max_ms / 6 - 1);
    }
    cast->actors[0].answers = !falls_silent;
    run_hearing_others(cast, 1500);
    return cast;
}

Test(accusation, fewer_than_a_quorum_make_unreachable_and_not_dead)
{
    struct cast *cast = accused_for_long(1, true);
    cr_assert_eq(cast_state(cast, 0), MEMBER_UNREACHABLE);
    cr_assert_eq(cast->core->stats.deaths_declared, 0);
}

Test(accusation, nobody_is_unreachable_on_the_word_of_others_alone)
{
    struct cast *cast = accused_for_long(2, false);
    cr_assert_eq(cast_state(cast, 0), MEMBER_ALIVE);
    for (size_t i = 0; i < cast->event_count; i++)
        cr_assert(cast->events[i].kind != GOSSIP_EVENT_MEMBER ||
                  cast->events[i].member.state != MEMBER_UNREACHABLE);
}

Test(accusation, unreachable_ends_when_it_answers_us)
{
    struct cast *cast = with_silent_first(12);
    cast_accuse(cast, 1, 0, 1);
    run_hearing_others(cast, detector_terms(cast->core).max_ms + 1500);
    cr_assert_eq(cast_state(cast, 0), MEMBER_UNREACHABLE);
    cast->actors[0].answers = true;
    cast_run(cast, 1001); /* long enough for the core to probe the actor again */
    cr_assert_eq(cast_state(cast, 0), MEMBER_ALIVE);
}

Test(accusation, a_higher_incarnation_ends_it)
{
    struct cast *cast = with_silent_first(6);
    for (size_t i = 1; i <= 3; i++)
        cast_accuse(cast, i, 0, 1);
    cr_assert_eq(cast_give_alive(cast, 0, CAST_EPOCH, 2), NEWS_NEW);
    cr_assert_eq(cast_state(cast, 0), MEMBER_ALIVE);
    cr_assert_eq(detector_accusers(cast->core, cast_member(cast, 0)), 0);
    cast->actors[0].answers = true;
    run_hearing_others(cast, 20000);
    cr_assert_eq(cast_state(cast, 0), MEMBER_ALIVE);
}

Test(accusation, an_accusation_names_one_life)
{
    struct cast *cast = with_silent_first(6);
    cr_assert_eq(cast_give(cast, cast_accusation(cast, 1, cast->actors[0].tag, CAST_EPOCH, 2, 1)),
                 NEWS_STALE, "a pair that its subject never signed is void");
    cast_give_alive(cast, 0, CAST_EPOCH, 3);
    cr_assert_eq(cast_give(cast, cast_accusation(cast, 1, cast->actors[0].tag, CAST_EPOCH, 2, 2)),
                 NEWS_STALE);
    cr_assert_eq(cast_state(cast, 0), MEMBER_ALIVE);
}

Test(accusation, one_accuser_counts_once_whatever_it_says)
{
    struct cast *cast = with_silent_first(6);
    for (uint64_t stamp = 1; stamp <= 10; stamp++)
        cr_assert_eq(cast_accuse(cast, 1, 0, stamp), NEWS_NEW);
    cr_assert_eq(detector_accusers(cast->core, cast_member(cast, 0)), 1);
}

Test(accusation, a_repeated_stamp_is_known_and_an_older_one_stale)
{
    struct cast *cast = with_silent_first(6);
    cr_assert_eq(cast_accuse(cast, 1, 0, 5), NEWS_NEW);
    uint64_t verified = cast->core->stats.signatures_verified;
    cr_assert_eq(cast_accuse(cast, 1, 0, 5), NEWS_KNOWN);
    cr_assert_eq(cast_accuse(cast, 1, 0, 4), NEWS_STALE);
    cr_assert_eq(cast->core->stats.signatures_verified, verified);
}

Test(accusation, an_accusation_lapses_after_the_maximum)
{
    struct cast *cast = with_silent_first(12);
    cast->actors[0].answers = true;
    cast_accuse(cast, 1, 0, 1);
    uint64_t max_ms = detector_terms(cast->core).max_ms;
    run_hearing_others(cast, max_ms - 10);
    cr_assert_eq(detector_accusers(cast->core, cast_member(cast, 0)), 1);
    run_hearing_others(cast, 20);
    cr_assert_eq(detector_accusers(cast->core, cast_member(cast, 0)), 0);
}

/* Two accusations expired long ago. A new one must not complete a quorum with them, even if they
 * are replayed. */
Test(accusation, an_old_accusation_does_not_complete_a_quorum)
{
    struct cast *cast = with_silent_first(12);
    cast->actors[0].answers = true;
    cast_accuse(cast, 1, 0, 1000);
    cast_accuse(cast, 2, 0, 1000);
    run_hearing_others(cast, detector_terms(cast->core).max_ms + 3000);
    cr_assert_eq(cast_state(cast, 0), MEMBER_ALIVE, "it answers, and nobody accuses it any more");
    cr_assert_eq(cast_accuse(cast, 3, 0, 1000), NEWS_NEW);
    cr_assert_eq(cast_accuse(cast, 1, 0, 1000), NEWS_KNOWN);
    cr_assert_eq(cast_accuse(cast, 2, 0, 999), NEWS_STALE);
    cr_assert_eq(detector_accusers(cast->core, cast_member(cast, 0)), 1);
    run_hearing_others(cast, detector_terms(cast->core).min_ms + 100);
    cr_assert_neq(cast_state(cast, 0), MEMBER_DEAD);
}

Test(accusation, a_stamp_far_below_the_accusers_latest_is_stale_on_anybody)
{
    struct cast *cast = with_silent_first(6);
    uint64_t max_ms = detector_terms(cast->core).max_ms;
    cr_assert_eq(cast_accuse(cast, 1, 2, 100000), NEWS_NEW);
    cr_assert_eq(cast_accuse(cast, 1, 0, 100000 - max_ms - 1), NEWS_STALE);
    cr_assert_eq(cast_accuse(cast, 1, 0, 100000 - max_ms), NEWS_NEW);
}

Test(accusation, the_dead_and_the_gone_do_not_accuse)
{
    struct cast *cast = with_silent_first(12);
    for (size_t i = 1; i <= 3; i++)
        cast_accuse(cast, i, 0, 1);
    cr_assert_eq(detector_accusers(cast->core, cast_member(cast, 0)), 3);
    member_set_state(cast->core, cast_member(cast, 1), MEMBER_DEAD, 0);
    cast_give_left(cast, 2, CAST_EPOCH, 1);
    cr_assert_eq(detector_accusers(cast->core, cast_member(cast, 0)), 1);
    cr_assert_eq(cast_accuse(cast, 1, 0, 2), NEWS_STALE);
}

Test(accusation, nobody_accuses_in_anothers_name)
{
    struct cast *cast = with_silent_first(6);
    struct accusation accusation = {
        cast->actors[1].tag, cast->actors[0].tag, CAST_EPOCH, 1, 1, false};
    cr_assert_eq(
        cast_give(cast, statement_of_accusation(&accusation, &cast->actors[2].pair, &cast->scope)),
        NEWS_BAD);
    cr_assert_eq(cast_state(cast, 0), MEMBER_ALIVE);
    cr_assert_eq(cast_give(cast, cast_accusation(cast, 0, cast->actors[0].tag, CAST_EPOCH, 1, 1)),
                 NEWS_BAD, "nor oneself");
}

Test(accusation, we_repeat_ourselves_at_most_thrice_in_the_maximum)
{
    struct cast *cast = with_silent_first(12);
    struct member *subject = cast_member(cast, 0);
    uint64_t third_ms = detector_terms(cast->core).max_ms / 3;
    cast->core->health->heard_ms = cast->now.mono_ms;
    detector_accuse(cast->core, subject, false);
    detector_accuse(cast->core, subject, false);
    cr_assert_eq(cast->core->stats.accusations_made, 1);
    cast->now.mono_ms += third_ms;
    cast->core->now = cast->now;
    detector_accuse(cast->core, subject, false);
    cr_assert_eq(cast->core->stats.accusations_made, 2);
    cr_assert_eq(detector_accusers(cast->core, subject), 1);
}

Test(accusation, we_add_nothing_to_the_words_of_five)
{
    struct cast *cast = with_silent_first(12);
    cast->core->health->heard_ms = cast->now.mono_ms;
    for (size_t i = 1; i <= 5; i++)
        cr_assert_eq(cast_accuse(cast, i, 0, 1), NEWS_NEW);
    detector_accuse(cast->core, cast_member(cast, 0), false);
    cr_assert_eq(cast->core->stats.accusations_made, 0);
    detector_accuse(cast->core, cast_member(cast, 0), true);
    cr_assert_eq(cast->core->stats.accusations_made, 1, "that its host refuses us is news");
}

Test(accusation, our_stamps_rise_even_when_the_wall_clock_falls)
{
    struct cast *cast = with_silent_first(12);
    detector_accuse(cast->core, cast_member(cast, 0), false);
    uint64_t first = cast->core->stamp;
    cast->core->now.wall_ms -= 3600 * 1000;
    detector_accuse(cast->core, cast_member(cast, 1), false);
    cr_assert_gt(cast->core->stamp, first);
}

Test(accusation, a_suspect_that_is_told_always_answers_higher)
{
    struct cast *cast = with_silent_first(6);
    cr_assert_eq(cast_accuse_core(cast, 1, 1), NEWS_NEW);
    cr_assert_eq(cast->core->members->self->life->incarnation, 2);
    cast_drain(cast);
    struct wire_message told;
    cr_assert(cast_heard(cast, 1, WIRE_MEMBERS, 0, &told), "the accuser hears it from us");
    cr_assert_eq(cast_accuse_core(cast, 2, 1), NEWS_NEW);
    cr_assert_eq(cast->core->members->self->life->incarnation, 3);
}

Test(accusation, a_forged_accusation_of_ourselves_is_not_refuted)
{
    struct cast *cast = with_silent_first(6);
    struct accusation accusation = {cast->actors[1].tag, cast->core->tag, CAST_EPOCH, 1, 1, false};
    cr_assert_eq(
        cast_give(cast, statement_of_accusation(&accusation, &cast->actors[2].pair, &cast->scope)),
        NEWS_BAD);
    cr_assert_eq(cast->core->members->self->life->incarnation, 1);
}

Test(accusation, frozen_clocks_do_not_run)
{
    struct cast *cast = with_silent_first(12);
    for (size_t i = 1; i <= 3; i++)
        cast_accuse(cast, i, 0, 1);
    detector_pause(cast->core, 1500);
    run_hearing_others(cast, detector_terms(cast->core).min_ms + 1400);
    cr_assert_eq(cast_state(cast, 0), MEMBER_SUSPECT);
    run_hearing_others(cast, 200);
    cr_assert_eq(cast_state(cast, 0), MEMBER_DEAD);
}

Test(accusation, of_two_nodes_one_may_say_that_the_other_is_dead)
{
    struct cast *cast = quiet(1, DETECTOR_AURORA);
    cast_run(cast, 5000);
    cr_assert_eq(cast_state(cast, 0), MEMBER_ALIVE);
    cast->actors[0].answers = false;
    cast_run(cast, 8000);
    cr_assert_eq(cast_state(cast, 0), MEMBER_DEAD, "there is nobody else to ask");
}

/* --- Evidence of earlier deaths --- */

/* Gives the core accusations against a member, as evidence of its death. Returns true if the core
 * then considers the member dead. */
static bool give_evidence(struct cast *cast, size_t subject, size_t accusers, uint64_t age_ms)
{
    struct member *member = cast_member(cast, subject);
    struct span spans[CAST_MAX];
    struct blob *blobs[CAST_MAX];
    for (size_t i = 0; i < accusers; i++) {
        blobs[i] = cast_accusation(cast, i + 1, member->life->tag, member->life->epoch,
                                   member->life->incarnation, 1);
        spans[i] = blob_span(blobs[i]);
    }
    accusation_on_evidence(cast->core, member, spans, accusers, age_ms);
    for (size_t i = 0; i < accusers; i++)
        blob_release(blobs[i]);
    return cast_state(cast, subject) == MEMBER_DEAD;
}

Test(accusation, evidence_kills_whom_we_never_met_and_continues_its_age)
{
    struct cast *cast = cast_new(NULL, 8, 8);
    cr_assert(give_evidence(cast, 0, 3, 30000));
    cr_assert_eq(cast_state(cast, 0), MEMBER_DEAD);
    cr_assert_eq(cast_member(cast, 0)->since_ms, (int64_t)cast->now.mono_ms - 30000);
}

Test(accusation, evidence_needs_the_quorum)
{
    struct cast *cast = cast_new(NULL, 8, 8);
    cr_assert_not(give_evidence(cast, 0, 2, 30000));
    cr_assert_eq(cast_state(cast, 0), MEMBER_UNREACHABLE, "until it has answered a joiner");
    cr_assert_eq(detector_accusers(cast->core, cast_member(cast, 0)), 0,
                 "and what did not suffice is not kept");
}

Test(accusation, a_member_that_a_joiner_is_told_is_dead_lives_if_it_answers)
{
    struct cast *cast = cast_new(NULL, 8, 8);
    cast_answer_all(cast, true);
    cr_assert_not(give_evidence(cast, 0, 1, 30000));
    cast_run(cast, 5);
    cr_assert_eq(cast_state(cast, 0), MEMBER_ALIVE);
    cast = with_silent_first(8);
    cr_assert_not(give_evidence(cast, 0, 1, 30000));
    cr_assert_not(give_evidence(cast, 0, 1, 30000), "a liar may repeat itself");
    cast_run(cast, 2000);
    cr_assert_eq(cast_state(cast, 0), MEMBER_UNREACHABLE);
    cr_assert(give_evidence(cast, 0, 1, 30000), "one word suffices when it does not answer");
}

Test(accusation, accuser_that_has_left_does_not_count_after_an_unproven_report)
{
    struct cast *cast = with_silent_first(8);
    cr_assert_not(give_evidence(cast, 0, 1, 30000));
    cr_assert_eq(cast_accuse(cast, 1, 0, 2), NEWS_NEW);
    cr_assert_eq(detector_accusers(cast->core, cast_member(cast, 0)), 1);
    cr_assert_eq(cast_give_left(cast, 1, CAST_EPOCH, 1), NEWS_NEW);
    cr_assert_eq(detector_accusers(cast->core, cast_member(cast, 0)), 0);
}

/* If we cannot reach a member ourselves, one accusation by another member proves its death.
 * Otherwise a node that joins after a death in a cluster of two would never believe it. */
Test(accusation, one_word_suffices_about_a_member_that_we_cannot_reach)
{
    struct cast *cast = cast_new(NULL, 8, 8);
    link_of(cast->core, cast_member(cast, 0));
    member_set_state(cast->core, cast_member(cast, 0), MEMBER_UNREACHABLE, 0);
    cr_assert_not(give_evidence(cast, 0, 0, 30000));
    cr_assert(give_evidence(cast, 0, 1, 30000));
}

/* The others declared this death when the cluster was smaller, so they needed fewer accusers. They
 * do not accuse a dead member again, so our own accusation must count, too. */
Test(accusation, evidence_counts_together_with_our_own_word)
{
    for (size_t told = 1; told <= 2; told++) {
        struct cast *cast = with_silent_first(8);
        detector_accuse(cast->core, cast_member(cast, 0), false);
        cr_assert_not(give_evidence(cast, 0, told, 30000), "it may object");
        run_hearing_others(cast, 2600);
        cr_assert_eq(cast_state(cast, 0) == MEMBER_DEAD, told == 2, "%zu and we are %zu", told,
                     told + 1);
    }
}

Test(accusation, evidence_about_a_stranger_is_no_different_once_we_are_settled)
{
    struct cast *cast = cast_new(NULL, 8, 8);
    cast_answer_all(cast, true);
    cast_run(cast, 6000);
    cast_member(cast, 0)->link = NULL;
    cr_assert_not(give_evidence(cast, 0, 3, 30000));
    cr_assert_eq(cast_state(cast, 0), MEMBER_SUSPECT);
}

Test(accusation, a_member_that_we_know_may_object_to_evidence_first)
{
    struct cast *cast = with_silent_first(8);
    cast_run(cast, 10);
    link_of(cast->core, cast_member(cast, 0));
    cast_forget(cast);
    cr_assert_not(give_evidence(cast, 0, 3, 30000));
    cr_assert_eq(cast_state(cast, 0), MEMBER_SUSPECT);
    cast_drain(cast);
    struct wire_message news;
    cr_assert(cast_heard(cast, 0, WIRE_NEWS, 0, &news), "it is told");
    run_hearing_others(cast, detector_terms(cast->core).min_ms + 10);
    cr_assert_eq(cast_state(cast, 0), MEMBER_DEAD);
}

/* Lets the core suspect actor 0 for nearly the minimum time, and then gives it evidence of the
 * actor's death. Returns the actor's state. */
static enum member_state told_late(enum gossip_detector detector)
{
    struct cast *cast = quiet(8, detector);
    cast->actors[0].answers = false;
    detector_accuse(cast->core, cast_member(cast, 0), false);
    uint64_t min_ms = detector_terms(cast->core).min_ms;
    run_hearing_others(cast, min_ms - 500);
    give_evidence(cast, 0, 3, 0);
    run_hearing_others(cast, 600);
    enum member_state state = cast_state(cast, 0);
    return state;
}

Test(accusation, a_published_detector_does_not_wait_twice_for_a_death_that_it_is_told)
{
    cr_assert_eq(told_late(DETECTOR_LIFEGUARD), MEMBER_DEAD);
    cr_assert_eq(told_late(DETECTOR_SWIM), MEMBER_DEAD);
    cr_assert_eq(told_late(DETECTOR_AURORA), MEMBER_SUSPECT, "ours lets it object");
}

Test(accusation, evidence_by_those_who_are_dead_here_does_not_kill_whom_we_know)
{
    struct cast *cast = with_silent_first(8);
    cast_run(cast, 10);
    link_of(cast->core, cast_member(cast, 0));
    for (size_t i = 1; i <= 3; i++)
        member_set_state(cast->core, cast_member(cast, i), MEMBER_DEAD, 0);
    cast_forget(cast);
    cr_assert_not(give_evidence(cast, 0, 3, 30000));
    cr_assert_eq(cast_state(cast, 0), MEMBER_ALIVE);
    cast_drain(cast);
    struct wire_message news;
    cr_assert(cast_heard(cast, 0, WIRE_NEWS, 0, &news), "but it is told, to object over there");
    for (size_t i = 1; i <= 3; i++)
        member_set_state(cast->core, cast_member(cast, i), MEMBER_ALIVE, 0);
    cr_assert_eq(detector_accusers(cast->core, cast_member(cast, 0)), 0,
                 "nor does it count when they are back");
}
