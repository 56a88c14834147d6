// SPDX-License-Identifier: Apache-2.0
/* dependency.c - the table of settings that depend on others */
#include "sim/cluster/dependency.h"

enum { DEPENDENCIES_MAX = 9 };

/* Settings that have no effect unless at least one of their dependencies is set. Each list of
 * dependencies ends with 0. SET_DETECTOR is 0 as well, so it cannot be listed, but no setting
 * depends on it. */
static const struct {
    enum setting setting, dependencies[DEPENDENCIES_MAX];
} table[] = {
    {SET_BURST_LEAVE, {SET_BURST_ENTER}},
    {SET_BURST_LOSS, {SET_BURST_ENTER}},
    {SET_QUEUE_PACKETS, {SET_BANDWIDTH_KB_S}},
    {SET_TRAITORS,
     {SET_FORGE, SET_REPLAY, SET_INFLATE, SET_ACCUSE, SET_COLLUDE, SET_EQUIVOCATE, SET_WITHHOLD,
      SET_FLOOD, SET_REFLECT}},
    {SET_DISK_OLD, {SET_CRASH, SET_LEAVE, SET_CHURN_PER_MIN, SET_ADDRESS_REUSE, SET_UPGRADE}},
    {SET_DISK_TORN, {SET_CRASH, SET_LEAVE, SET_CHURN_PER_MIN, SET_ADDRESS_REUSE, SET_UPGRADE}},
    {SET_DISK_KEY_ONLY, {SET_CRASH, SET_LEAVE, SET_CHURN_PER_MIN, SET_ADDRESS_REUSE, SET_UPGRADE}},
    {SET_DISK_NONE, {SET_CRASH, SET_LEAVE, SET_CHURN_PER_MIN, SET_ADDRESS_REUSE, SET_UPGRADE}},
};

enum setting setting_without_dependency(const struct settings *settings, enum setting *dependency)
{
    for (size_t i = 0; i < sizeof(table) / sizeof(*table); i++) {
        bool has_one = !settings->is_given[table[i].setting];

        for (size_t k = 0; k < DEPENDENCIES_MAX && table[i].dependencies[k] != 0; k++) {
            enum setting other = table[i].dependencies[k];

            /* Accept a dependency that the user set to 0, because 0 may be the first value of a
             * range. */
            has_one |= settings->is_given[other] || setting(settings, other) > 0;
        }
        if (has_one)
            continue;
        *dependency = table[i].dependencies[0];
        return table[i].setting;
    }
    return SETTINGS;
}
