// SPDX-License-Identifier: Apache-2.0
/* battery.h - tells laptops from machines that are always on */
#pragma once

#include <stdbool.h>

#define BATTERY_FOLDER "/sys/class/power_supply"

/* Returns true if this machine has a battery. `folder` is BATTERY_FOLDER, except in tests. */
bool battery_is_there(const char *folder);
