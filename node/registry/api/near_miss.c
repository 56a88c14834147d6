// SPDX-License-Identifier: Apache-2.0
/* near_miss.c - finds the field or query parameter that an unknown name was meant to be */
#include "node/registry/api/near_miss.h"

#include <stdio.h>
#include <string.h>

#include "base/suggestion.h"

#define NAME_MAX_BYTES 40

/* Other registries' names, each with ours for it in a registration and in a query. */
static const char *const aliases[][3] = {{"tag", "archetypes", "archetype"},
                                         {"tags", "archetypes", "archetype"},
                                         {"service", "archetypes", "archetype"},
                                         {"name", "archetypes", "archetype"},
                                         {"labels", "metadata", "meta.KEY"},
                                         {"metadata", "", "meta.KEY"},
                                         {"host", "address", ""},
                                         {"hostname", "address", ""},
                                         {"passing", "", "serving"}};

const char *near_miss_find(struct span name, const char *const *known, size_t count)
{
    char typed[NAME_MAX_BYTES + 1];

    if (name.len == 0 || name.len > NAME_MAX_BYTES)
        return NULL;
    snprintf(typed, sizeof typed, "%.*s", (int)name.len, (const char *)name.data);
    struct suggestion suggestion = suggestion_begin(typed);
    for (size_t i = 0; i < count; i++) {
        suggestion_offer(&suggestion, known[i]);
        for (size_t j = 0; j < sizeof aliases / sizeof *aliases; j++)
            if (strcmp(known[i], aliases[j][1]) == 0 || strcmp(known[i], aliases[j][2]) == 0)
                suggestion_offer_alias(&suggestion, aliases[j][0], known[i]);
    }
    return suggestion.best;
}
