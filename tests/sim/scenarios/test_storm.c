// SPDX-License-Identifier: Apache-2.0
/* test_storm.c - every fault in the `storm` scenario happens and ends, and the cluster recovers */
#include "sim/scenarios/storm.h"
#include "sim/scenarios/storm_impl.h"

#include <criterion/criterion.h>
#include <criterion/redirect.h>
#include <math.h>
#include <string.h>

extern const struct scenario scenario_storm;

struct lived {
    struct run run;
    struct outcome out;
    double value[STORM_VALUES];
};

static void prepare(struct lived *lived, size_t nodes, double faults_s)
{
    memset(lived, 0, sizeof(*lived));
    settings_default(&lived->run.settings);
    lived->run.scenario = &scenario_storm;
    lived->run.nodes = nodes;
    lived->out.value = lived->value;
    lived->run.settings.value[SET_FAULTS_S] = faults_s;
    lived->run.settings.value[SET_PEERS] = 6;
    lived->run.settings.value[SET_TTL_S] = 20;
    lived->run.settings.value[SET_HEARTBEAT_S] = 5;
    lived->run.settings.value[SET_ORPHAN_GRACE_S] = 10;
    lived->run.settings.value[SET_TRAITORS] = 0;
}

static void live(struct lived *lived, uint64_t seed)
{
    struct cell cell = {.run = &lived->run, .out = &lived->out};

    lived->run.seed = seed;
    cell_live(&cell);
}

static double times(const struct lived *lived, enum setting fault)
{
    return lived->value[STORM_FAULTS + (size_t)fault - SET_CUT];
}

static uint64_t broken(const struct lived *lived)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < INVARIANTS; i++)
        sum += lived->out.broken[i];
    return sum;
}

Test(storm, every_fault_that_can_be_set_has_one_row)
{
    for (enum setting i = 0; i < SETTINGS; i++) {
        size_t rows = 0;

        for (size_t k = 0; k < fault_kind_count; k++)
            rows += fault_kinds[k].setting == i;
        if (setting_info(i)->group == GROUP_FAULT)
            cr_assert_eq(rows, 1, "%s has %zu rows", setting_info(i)->name, rows);
    }
}

static void expect_fault(enum setting fault)
{
    struct lived lived;

    prepare(&lived, 5, 20);
    if (fault >= SET_FORGE && fault <= SET_REFLECT)
        lived.run.settings.value[SET_TRAITORS] = 1;
    if (fault >= SET_DISK_OLD && fault <= SET_DISK_NONE)
        lived.run.settings.value[SET_CRASH] = 30;
    if (fault == SET_LATER_WRITE || fault == SET_LATER_EARLY)
        lived.run.settings.value[SET_UPGRADE] = 20;
    if (fault >= SET_SERVICE_FAILURE && fault <= SET_SERVICE_WEIGHT)
        lived.run.settings.value[SET_SERVICES] = 4;
    lived.run.settings.value[fault] = setting_info(fault)->most >= 10 ? 20 : 0.8;
    live(&lived, 7);
    cr_assert_gt(times(&lived, fault), 0, "%s never happened", setting_info(fault)->name);
    for (enum setting i = SET_CUT; i < SETTINGS; i++)
        if (setting(&lived.run.settings, i) == 0)
            cr_assert_eq(times(&lived, i), 0, "%s happened", setting_info(i)->name);
    cr_assert_not(lived.out.is_late, "%s: %s", setting_info(fault)->name, lived.out.text);
    cr_assert_eq(broken(&lived), 0, "%s: %s", setting_info(fault)->name, lived.out.text);
    cr_assert_leq(lived.value[STORM_CONVERGED_MS], lived.value[STORM_BOUND_MS]);
}

Test(storm, each_fault_alone_happens_and_heals)
{
    for (enum setting i = 0; i < SETTINGS; i++)
        if (setting_info(i)->group == GROUP_FAULT)
            expect_fault(i);
}

/* Returns how many of the first seeds break an invariant in the scenario `writes`. */
static size_t count_failed_writes(uint64_t seeds)
{
    size_t failed = 0;

    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct lived lived = {.run = {.scenario = scenario_find("writes"), .nodes = 3 + seed % 3}};

        scenario_settings(lived.run.scenario, &lived.run.settings);
        lived.out.value = lived.value;
        live(&lived, seed);
        failed += broken(&lived) > 0 || lived.out.is_late;
    }
    return failed;
}

Test(storm, no_write_is_lost_with_several_writers)
{
    cr_assert_eq(count_failed_writes(24), 0);
}

/* The same seed must give the same simulation, even with all faults switched on. */
Test(storm, the_same_seed_is_the_same_world)
{
    struct lived once, again, other;

    prepare(&once, 6, 60);
    for (enum setting i = 0; i < SETTINGS; i++)
        if (setting_info(i)->group == GROUP_FAULT)
            once.run.settings.value[i] = setting_info(i)->most >= 10 ? 10 : 0.2;
    once.run.settings.value[SET_CRASH] = 60; /* disk faults only affect nodes that restart */
    once.run.settings.value[SET_TRAITORS] = 1;
    once.run.settings.value[SET_LOSS] = 0.1;
    once.run.settings.value[SET_LATENCY_SIGMA] = 1;
    once.run.settings.value[SET_LATENCY_PARETO] = 1.5;
    once.run.settings.value[SET_BANDWIDTH_KB_S] = 200;
    again = other = once;
    again.out.value = again.value;
    other.out.value = other.value;
    live(&once, 3);
    live(&again, 3);
    live(&other, 4);
    cr_assert_eq(once.out.trace_hash, again.out.trace_hash);
    cr_assert_neq(once.out.trace_hash, other.out.trace_hash);
    cr_assert_eq(memcmp(once.value + STORM_FAULTS, again.value + STORM_FAULTS,
                        (SETTINGS - SET_CUT) * sizeof(double)),
                 0);
}

/* When one kind of fault is switched off, all others must still happen at the same times. */
Test(storm, each_fault_has_a_generator_of_its_own)
{
    struct lived both, alone;

    prepare(&both, 6, 60);
    both.run.settings.value[SET_STALL] = 10;
    alone = both;
    alone.out.value = alone.value;
    both.run.settings.value[SET_CLOCK_SKEW] = 10;
    live(&both, 5);
    live(&alone, 5);
    cr_assert_gt(times(&both, SET_CLOCK_SKEW), 0);
    cr_assert_eq(times(&both, SET_STALL), times(&alone, SET_STALL));
}

/* Packets take up to 20 s, so no probe is answered in time, and the cluster cannot converge. The
 * simulation must report that. */
Test(storm, a_world_that_cannot_converge_is_late)
{
    struct lived lived;

    prepare(&lived, 3, 5);
    lived.run.settings.value[SET_LATENCY_MS] = 10000;
    lived.run.settings.value[SET_JITTER_MS] = 10000;
    live(&lived, 1);
    cr_assert(lived.out.is_late);
    cr_assert(isnan(lived.value[STORM_CONVERGED_MS]));
    cr_assert_neq(lived.out.text[0], '\0');
}

Test(storm, what_it_measures_is_there)
{
    struct lived lived;

    prepare(&lived, 5, 30);
    lived.run.settings.value[SET_OPERATIONS_PER_S] = 5;
    live(&lived, 2);
    cr_assert_gt(lived.value[STORM_LOOKED_AT], 0);
    cr_assert_leq(lived.value[STORM_VISIBLE_P50_MS], 10);
    cr_assert_gt(lived.value[STORM_BYTES_PER_NODE_S], 10);
    cr_assert_eq(lived.value[STORM_FALSE_DEATHS], 0);
    cr_assert_eq(lived.value[STORM_RUNNING + STORM_SAMPLES / 2], 5);
    cr_assert_eq(lived.value[STORM_ALIVE_LEAST + STORM_SAMPLES / 2], 5);
    /* The simulation begins with six clients, and every node must list all their peers. */
    cr_assert_geq(lived.value[STORM_PEERS_LEAST + STORM_SAMPLES / 2], 6);
}

Test(storm, settings_decide_which_classes_are_judged)
{
    static const struct {
        enum setting setting;
        double value;
        bool judges_clients, judges_bounds;
    } rows[] = {
        {SET_CLIENT_MOVE, 10, true, true},
        {SET_SCHEDULE, SCHEDULE_OVERLAPPING, true, false},
        {SET_CLOCK_JUMP_HOUR, 0.001, true, false},
        {SET_LOSS, 0.1, true, false},
        {SET_PROCESSOR, 0.5, true, false},
        {SET_DELETE_KEEP_S, 20, false, false},
        {SET_WITHHOLD, 0.001, false, false},
        {SET_DISK_COPIED, 0.001, false, false},
    };

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct lived lived;

        prepare(&lived, 3, 20);
        lived.run.settings.value[SET_SERVICES] = 1;
        lived.run.settings.value[SET_CRASH] = 0.001;
        lived.run.settings.value[SET_SCHEDULE] = SCHEDULE_SINGLE;
        lived.run.settings.value[rows[i].setting] = rows[i].value;
        live(&lived, 1);
        cr_assert(lived.out.asked[I1] > 0 && lived.out.asked[I6] > 0, "row %zu", i);
        cr_assert_eq(lived.out.asked[I39] > 0, rows[i].judges_clients, "row %zu", i);
        cr_assert_eq(lived.out.asked[I45] > 0, rows[i].judges_bounds, "row %zu", i);
    }
}

/* A stall counts as 8 s, so faults begin at about 30, 68 and 106 s. */
Test(storm, single_schedule_keeps_faults_apart)
{
    struct lived lived;

    prepare(&lived, 3, 140);
    lived.run.settings.value[SET_STALL] = 600;
    lived.run.settings.value[SET_SCHEDULE] = SCHEDULE_SINGLE;
    live(&lived, 1);
    cr_assert_eq(times(&lived, SET_STALL), 3);
    for (size_t i = 0; i < fault_kind_count; i++)
        cr_assert_leq(fault_kinds[i].most_s, (double)FAULT_MAX_S);
}
