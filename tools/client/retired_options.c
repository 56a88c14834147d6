// SPDX-License-Identifier: Apache-2.0
/* retired_options.c - the table of command options that only earlier releases have */
#include "tools/client/retired_options.h"

#include <string.h>

static const struct retired_option table[] = {
    {"invite", "--cluster-network", NULL},
    {"run", "--port-wait", "remove it, and omit the command if that does not start the server"},
};

const struct retired_option *retired_options_find(const struct command *command, const char *word)
{
    for (size_t i = 0; command != NULL && i < sizeof table / sizeof *table; i++)
        if (strcmp(table[i].command, command->name) == 0 && strcmp(table[i].option, word) == 0)
            return &table[i];
    return NULL;
}
