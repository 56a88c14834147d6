// SPDX-License-Identifier: Apache-2.0
/* scenario.c - the list of all scenarios. To add one, add a line here and write its
 * scenario_*.c. */
#include "sim/scenarios/scenario.h"

#include <string.h>

/* All scenarios, in the order shown by `aurora-sim list`. The variable for scenario "long-outage"
 * is scenario_long_outage. */
// clang-format off
#define EACH_SCENARIO(IT) \
    IT(idle) \
    IT(storm) \
    IT(writes) \
    IT(operators) \
    IT(restarts) \
    IT(restore) \
    IT(services) \
    IT(converge) \
    IT(detect) \
    IT(limits) \
    IT(flood) \
    IT(home_crash) \
    IT(home_amnesia) \
    IT(home_clock) \
    IT(home_clone) \
    IT(mass_restart) \
    IT(long_outage) \
    IT(lossy_accuser) \
    IT(colluders) \
    IT(inflation) \
    IT(reflect) \
    IT(equivocate) \
    IT(repeat) \
    IT(ending) \
    IT(revoking) \
    IT(known) \
    IT(known_holder) \
    IT(ip_reuse) \
    IT(mixed) \
    IT(signal) \
    IT(groups) \
    IT(ask) \
    IT(reputation) \
    IT(regions) \
    IT(soak) \
    IT(swim_load) \
    IT(swim_detect) \
    IT(swim_false) \
    IT(lifeguard_threshold) \
    IT(lifeguard_interval) \
    IT(lifeguard_cpu) \
    IT(rapid_bootstrap) \
    IT(rapid_crash) \
    IT(rapid_flipflop) \
    IT(rapid_egress80) \
    /* This comment lets the line above end in a backslash like all others. */
// clang-format on

#define DECLARE(name) extern const struct scenario scenario_##name;
EACH_SCENARIO(DECLARE)

#define ENTRY(name) &scenario_##name,
const struct scenario *const scenarios[] = {EACH_SCENARIO(ENTRY) NULL};

const struct scenario *scenario_find(const char *name)
{
    for (size_t i = 0; scenarios[i] != NULL; i++)
        if (strcmp(scenarios[i]->name, name) == 0)
            return scenarios[i];
    return NULL;
}

void scenario_settings(const struct scenario *scenario, struct settings *settings)
{
    settings_default(settings);
    for (const struct taken *it = scenario->takes; it->setting != SETTINGS; it++)
        if (it->value > 0)
            settings->value[it->setting] = it->value;
}
