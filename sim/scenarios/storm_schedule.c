// SPDX-License-Identifier: Apache-2.0
/* storm_schedule.c - schedules a storm's events, and derives what its settings can cause */
#include "sim/scenarios/storm_impl.h"

#include "sim/checks/checks_impl.h"

#include <assert.h>
#include <math.h>

enum {
    FAULT_GAP_S = 30, /* between the faults of SCHEDULE_SINGLE */
};
/* How long a node may stay out of contact after the faults. */
static constexpr double REJOIN_S = 60;

void storm_schedule(struct storm *storm, struct storm_event *event, uint64_t at_us)
{
    assert(at_us >= storm->world->now_us);
    heap_insert(&storm->schedule, &event->entry, at_us);
}

uint64_t storm_wait_us(struct random *random, double per_minute)
{
    assert(per_minute > 0);
    return (uint64_t)(-log(1 - random_unit(random)) * 60e6 / per_minute);
}

void storm_count(struct storm *storm, enum setting kind)
{
    if (kind >= SET_CUT)
        storm->cell->out->value[STORM_FAULTS + (size_t)kind - SET_CUT]++;
}

bool storm_can_act(const struct storm *storm, size_t node)
{
    return world_is_present(storm->world, node) && !cluster_status(storm->cluster, node).leaving;
}

size_t storm_pick(const struct storm *storm, struct random *random)
{
    size_t first = random_below(random, storm->nodes);

    for (size_t i = 0; i < storm->nodes; i++) {
        size_t node = (first + i) % storm->nodes;

        if (storm_can_act(storm, node))
            return node;
    }
    return SIZE_MAX;
}

enum fault_severity storm_severity(enum setting which)
{
    if (which == SET_DISK_COPIED || (which >= SET_FORGE && which <= SET_REFLECT))
        return SEVERITY_DISHONEST;
    switch (which) {
    case SET_CLOCK_DRIFT_PPM:
    case SET_CLIENT_SILENT:
    case SET_CLIENT_MOVE:
    case SET_CLIENT_ANYWHERE:
    case SET_CLIENT_TWICE:
    case SET_CLIENT_TWO_NODES:
    case SET_SERVICE_WEIGHT: return SEVERITY_NONE;
    case SET_CUT:
    case SET_CUT_ONE_WAY:
    case SET_CUT_PARTIAL:
    case SET_NODE_LOSS:
    case SET_CRASH:
    case SET_CHURN_PER_MIN:
    case SET_LEAVE:
    case SET_PAUSE:
    case SET_STALL:
    case SET_BLOCK:
    case SET_SLOW_CPU:
    case SET_CLOCK_SKEW:
    case SET_CLIENT_BURST:
    case SET_UPGRADE:
    case SET_REPLACE:
    case SET_CRASH_ALL:
    case SET_POWER_CUT:
    case SET_DISK_SLOW:
    case SET_DISK_FULL:
    case SET_SERVICE_FAILURE:
    case SET_SERVICE_REPLACE:
    case SET_SERVICE_SECOND_ID:
    case SET_HOST_DEATH:
    case SET_HOST_ADDRESS:
    case SET_ROUTE_LOSS: return SEVERITY_ORDINARY;
    default: return setting_info(which)->group == GROUP_FAULT ? SEVERITY_SEVERE : SEVERITY_NONE;
    }
}

static bool is_spaced(const struct settings *settings, enum setting which)
{
    return setting_count(settings, SET_SCHEDULE) == SCHEDULE_SINGLE &&
           storm_severity(which) == SEVERITY_ORDINARY;
}

bool storm_try_fault(struct storm *storm, struct fault *fault, uint64_t length_us)
{
    const struct fault_kind *kind = fault->source->kind;
    bool must_wait = is_spaced(storm->settings, kind->setting);

    if (must_wait && storm->world->now_us < storm->fault_end_us + FAULT_GAP_S * BOUND_SECOND_US)
        return false;
    if (!kind->begin(storm, fault, &fault->source->random))
        return false;
    if (must_wait)
        storm->fault_end_us = storm->world->now_us + length_us;
    return true;
}

unsigned storm_hazards(const struct storm *storm)
{
    const struct settings *settings = storm->settings;
    unsigned hazards = 0;
    bool has_faults = false;

    for (enum setting i = 0; i < SETTINGS; i++) {
        if (setting(settings, i) == 0 || storm_severity(i) == SEVERITY_NONE)
            continue;
        has_faults = true;
        if (storm_severity(i) == SEVERITY_DISHONEST)
            hazards |= HAZARD_DISHONESTY;
        if (!is_spaced(settings, i))
            hazards |= HAZARD_SEVERE_FAULTS;
    }
    if (!calm_is_mild(storm->world, UINT64_MAX) || setting(settings, SET_PROCESSOR) > 0)
        hazards |= HAZARD_POOR_RESOURCES;
    /* Faults that overlap can keep a node away for as long as they are injected. */
    double absence_s = setting(settings, SET_FAULTS_S);
    if (hazards == 0)
        absence_s = fmin(absence_s, FAULT_MAX_S);
    if ((has_faults || hazards != 0) && absence_s + REJOIN_S > setting(settings, SET_DELETE_KEEP_S))
        hazards |= HAZARD_LONG_ABSENCE;
    return hazards;
}
