// SPDX-License-Identifier: Apache-2.0
/* retired_options.h - the table of command options that only earlier releases have
 *
 * Units and scripts are stored data. See "Retire an option or a value" in
 * RECIPES.md. */
#pragma once

#include "tools/client/command.h"

struct retired_option {
    const char *command, *option;
    const char *step; /* what the user must do, or NULL for a flag that is ignored */
};

/* Returns the row for this word of the command line, or NULL. The command may be NULL. */
const struct retired_option *retired_options_find(const struct command *, const char *word);
