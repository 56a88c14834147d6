// SPDX-License-Identifier: Apache-2.0
/* label.c - finds one of a container's labels, and reads it as Traefik does */
#include "tools/containers/label.h"

#include <string.h>
#include <strings.h>

#include "tools/containers/spelling.h"

bool label_is(const char *label, const char *pattern)
{
    const char *rest = spelling_after(label, pattern);

    return rest != NULL && *rest == '\0';
}

const char *label_find(json_t *labels, const char *name)
{
    const char *key;
    json_t *value;

    json_object_foreach(labels, key, value) {
        if (label_is(key, name))
            return json_is_string(value) ? json_string_value(value) : "";
    }
    return NULL;
}

bool label_is_boolean(const char *text, bool wanted)
{
    return text != NULL &&
           (strcasecmp(text, wanted ? "true" : "false") == 0 ||
            strcasecmp(text, wanted ? "t" : "f") == 0 || strcmp(text, wanted ? "1" : "0") == 0);
}

const char *label_find_misspelt_enable(json_t *labels)
{
    const char *key;
    json_t *value;

    if (label_find(labels, "traefik.enable") != NULL)
        return NULL;
    json_object_foreach(labels, key, value) {
        struct spelling spelling = spelling_check(key);
        const char *meant = spelling.is_unknown && spelling.meant != NULL ? spelling.meant : "";

        if ((label_is(key, "traefik.*") && strcmp(meant, "enable") == 0) ||
            (label_is(key, "*.enable") && strcmp(meant, "traefik") == 0))
            return key;
    }
    return NULL;
}
