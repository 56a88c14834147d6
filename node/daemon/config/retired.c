// SPDX-License-Identifier: Apache-2.0
/* retired.c - the table of options and values that only earlier releases have */
#include "node/daemon/config/retired.h"

#include <strings.h>

/* See "Retire an option or a value" in RECIPES.md. */
static const struct retired_setting table[] = {
    {"advertise", "cluster-network", NULL},
    {"consul-mode", "strict", NULL},
    {"consul-mode", NULL,
     "remove this setting, and query a peer's further archetypes as tags of its first one"},
    {"consul-verify-names", "on", NULL},
    {"consul-verify-names", "true", NULL},
    {"consul-verify-names", NULL,
     "remove this setting, use Traefik 2.11 or later, and write auth instead of auth@docker for "
     "another host's middleware"},
    {"strict-models", "on", NULL},
    {"strict-models", "true", NULL},
    {"strict-models", NULL,
     "remove this setting, and declare each placeholder for a model's name with aurora serve "
     "--archetype NAME"},
    {NULL, NULL, NULL},
};
const struct retired_setting *retired_settings = table;

const struct retired_setting *retired_find(const char *name, const char *value)
{
    for (const struct retired_setting *row = retired_settings; row->name != NULL; row++)
        if (strcasecmp(row->name, name) == 0 &&
            (row->value == NULL || value == NULL || strcasecmp(row->value, value) == 0))
            return row;
    return NULL;
}

const struct option *retired_or_current(const char *name, struct option *room)
{
    const struct retired_setting *row = retired_find(name, NULL);

    if (row == NULL || option_find(name) != NULL)
        return option_find(name);
    *room = (struct option){.name = row->name, .value = "VALUE"};
    return room;
}
