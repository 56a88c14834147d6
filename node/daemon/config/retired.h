// SPDX-License-Identifier: Apache-2.0
/* retired.h - the table of options and values that only earlier releases have
 *
 * Configuration files and units outlive a release. A retired setting is ignored if it names what is
 * now the only behaviour. If it names a deleted behaviour, the node does not start. */
#pragma once

#include "node/daemon/config/options.h"

struct retired_setting {
    const char *name;  /* of the option; NULL in the last row */
    const char *value; /* NULL for all values that no earlier row has */
    const char *step;  /* what the user must do, or NULL if the setting still loads */
};

/* Tests point this to their own table. */
extern const struct retired_setting *retired_settings;

/* Returns the first row for this setting, or NULL. If `value` is NULL, any value matches. */
const struct retired_setting *retired_find(const char *name, const char *value);
/* Like option_find, but for a deleted option, returns `room` with only its name set. */
const struct option *retired_or_current(const char *name, struct option *room);
