// SPDX-License-Identifier: Apache-2.0
/* test_health.c - how our own health changes timeouts, and when a mass start is detected */
#include <criterion/criterion.h>

#include "gossip/base/limits.h"
#include "gossip/core/config.h"
#include "gossip/core/policy.h"
#include "gossip/inspect.h"
#include "gossip/membership/health.h"

static const struct gossip_config config = {.probe_interval_ms = 1000};
static struct policy policy;

static struct local_health health_of(enum gossip_detector detector)
{
    policy = policy_new(gossip_variant(detector));
    return (struct local_health){.policy = &policy, .config = &config};
}

Test(health, it_stays_within_its_bounds)
{
    struct local_health health = health_of(DETECTOR_AURORA);
    health_improve(&health);
    cr_assert_eq(health.doubts, 0);
    for (int i = 0; i < 20; i++)
        health_worsen(&health, 2);
    cr_assert_eq(health.doubts, HEALTH_MAX);
    health_improve(&health);
    cr_assert_eq(health.doubts, HEALTH_MAX - 1);
}

Test(health, doubts_stretch_interval_and_timeout)
{
    struct local_health health = health_of(DETECTOR_AURORA);
    cr_assert_eq(health_interval_ms(&health), 1000);
    cr_assert_eq(health_timeout_ms(&health, 100), 100);
    health_worsen(&health, 3);
    cr_assert_eq(health_interval_ms(&health), 4000);
    cr_assert_eq(health_timeout_ms(&health, 100), 400);
    cr_assert_eq(health_timeout_ms(&health, 900), 2000, "half of the interval at most");
}

static void answer(struct local_health *health, uint32_t rtt_ms)
{
    for (int i = 0; i < 40; i++)
        health_on_answer(health, rtt_ms * 1000);
}

Test(health, where_all_answer_late_everybody_has_longer)
{
    struct local_health health = health_of(DETECTOR_AURORA);
    health_on_answer(&health, 1000 * 1000);
    cr_assert_eq(health_slowness(&health), 1, "one may be late");
    answer(&health, 300);
    cr_assert_eq(health_slowness(&health), 2);
    cr_assert_eq(health_interval_ms(&health), 2000);
    answer(&health, 5000);
    cr_assert_eq(health_slowness(&health), SLOWNESS_MAX);
    answer(&health, 1);
    cr_assert_eq(health_slowness(&health), 1);
}

Test(health, swim_knows_no_health)
{
    struct local_health health = health_of(DETECTOR_SWIM);
    health_worsen(&health, 5);
    answer(&health, 5000);
    cr_assert_eq(health_interval_ms(&health), 1000);
}

Test(health, being_cut_off_has_an_aftermath)
{
    struct local_health health = health_of(DETECTOR_AURORA);
    health.is_cut_off = true;
    health_worsen(&health, 1);
    cr_assert_eq(health.doubts, 0, "we know what is wrong");
    cr_assert(health_is_frozen(&health, 1000));
    health.is_cut_off = false;
    health.heard_ms = health.silence_ended_ms = 1000;
    cr_assert(health_is_frozen(&health, 1000 + CUT_OFF_AFTERMATH_MS - 1));
    cr_assert_not(health_is_frozen(&health, 1000 + CUT_OFF_AFTERMATH_MS));
}

/* --- Mass starts --- */

/* Reports `count` starts, `gap_ms` apart. Returns the time of the last one. */
static uint64_t start_members(struct policy *p, int count, uint64_t gap_ms, bool is_busy)
{
    uint64_t now_ms = 1000;
    for (int i = 0; i < count; i++) {
        now_ms += gap_ms;
        if (is_busy)
            policy_on_busy(p, now_ms);
        policy_on_start(p, (size_t)i + 2, now_ms);
    }
    return now_ms;
}

Test(health, a_mass_start_on_a_busy_machine_suspends_accusations_until_it_ends)
{
    struct local_health health = health_of(DETECTOR_AURORA);
    uint64_t now_ms = start_members(&policy, 2 * MASS_START_MEMBERS, 10, true);

    cr_assert_eq(health_slowness(&health), SLOWNESS_MAX);
    cr_assert(policy.load->ignores_silence);
    policy_on_busy(&policy, now_ms + MASS_START_AFTER_MS);
    cr_assert_eq(health_slowness(&health), 1);
    cr_assert_not(policy.load->ignores_silence);
}

Test(health, a_mass_start_needs_many_starts_in_a_short_time_and_a_busy_machine)
{
    struct policy few = policy_new(&variant_aurora), slow = few, idle = few;

    start_members(&few, MASS_START_MEMBERS, 0, true);
    start_members(&slow, 1000, MASS_START_GAP_MS, true);
    start_members(&idle, 1000, 1, false);
    cr_assert_not(few.load->ignores_silence || slow.load->ignores_silence ||
                  idle.load->ignores_silence);
}

Test(health, a_mass_start_that_the_seed_reported_continues_only_on_a_busy_machine)
{
    struct policy idle = policy_new(&variant_aurora), busy = idle;

    policy_on_offer(&idle, 2, 1000);
    policy_on_offer(&busy, 2, 1000);
    policy_on_busy(&busy, 1000);
    policy_on_start(&idle, MASS_START_MEMBERS - 1, 9000);
    cr_assert(idle.load->ignores_silence);
    policy_on_start(&idle, MASS_START_MEMBERS, 9000);
    policy_on_start(&busy, MASS_START_MEMBERS, 9000);
    cr_assert(busy.load->ignores_silence && !idle.load->ignores_silence);
}

Test(health, different_tables_prolong_a_mass_start_for_a_limited_time)
{
    policy = policy_new(&variant_aurora);
    uint64_t last_ms = start_members(&policy, 2 * MASS_START_MEMBERS, 10, true), now_ms = last_ms;

    while (policy.load->ignores_silence && now_ms < last_ms + 2 * MASS_START_AGE_MS) {
        policy_on_digest(&policy, false, now_ms);
        policy_on_busy(&policy, now_ms += 1000);
    }
    cr_assert_geq(now_ms, last_ms + MASS_START_AGE_MS);
    cr_assert_leq(now_ms, last_ms + MASS_START_AGE_MS + MASS_START_AFTER_MS);
}
