// SPDX-License-Identifier: Apache-2.0
/* project.c - finds the middlewares that a container takes from its Compose project, without any
 * I/O
 */
#include "tools/containers/project.h"

#include <string.h>

#include "tools/client/json_text.h"
#include "tools/containers/label.h"
#include "tools/containers/labels.h"
#include "tools/containers/spelling.h"

#define DEFINITION "traefik.*.middlewares."

static bool project_is_reference(const char *key)
{
    return label_is(key, "traefik.*.*.*.middlewares") ||
           label_is(key, DEFINITION "*.chain.middlewares");
}

const char *project_to_search(const json_t *container)
{
    json_t *value, *labels = labels_member(container, "Config", "Labels");
    const char *key;

    json_object_foreach(labels, key, value) {
        if (project_is_reference(key) && labels_select(container))
            return label_find(labels, PROJECT_LABEL);
    }
    return NULL;
}

bool project_defines_middleware(json_t *labels)
{
    const char *key;
    json_t *value;

    json_object_foreach(labels, key, value) {
        if (spelling_after(key, DEFINITION) != NULL)
            return true;
    }
    return false;
}

/* Returns PROTOCOL.NAME, which the caller frees. The protocol is that of the label `key`. */
static char *project_name(const char *key, const char *name, size_t len)
{
    const char *protocol = spelling_after(key, "traefik.http.") != NULL ? "http" : "tcp";

    return memory_format("%s.%.*s", protocol, (int)len, name);
}

/* Appends the middlewares that a label names, unless they are another provider's. */
static void project_add_references(json_t *names, const char *key, const json_t *value)
{
    const char *item = project_is_reference(key) ? json_string_value(value) : NULL;

    for (; item != NULL && *(item += strspn(item, ", ")) != '\0'; item += strcspn(item, ", ")) {
        size_t len = strcspn(item, ", @");
        auto_free char *name = project_name(key, item, len);

        if (item[len] != '@' || spelling_after(item + len, "@consulcatalog") != NULL)
            json_array_append_new(names, json_string(name));
    }
}

/* Gives `defined` a member for each middleware in the labels: the array of its chain's members. */
static void project_add_definitions(json_t *defined, json_t *labels)
{
    const char *key;
    json_t *value;

    json_object_foreach(labels, key, value) {
        const char *rest = spelling_after(key, DEFINITION);
        auto_free char *name = rest != NULL ? project_name(key, rest, strcspn(rest, ".")) : NULL;

        if (name == NULL)
            continue;
        if (json_object_get(defined, name) == NULL)
            json_object_set_new(defined, name, json_array());
        project_add_references(json_object_get(defined, name), key, value);
    }
}

/* Returns the definitions of the project's containers that Traefik would read if they ran. */
static json_t *project_definitions(const char *project, const json_t *list)
{
    json_t *entry, *defined = json_object();
    size_t i;

    json_array_foreach(list, i, entry) {
        json_t *labels = json_object_get(entry, "Labels");

        if (strcmp(json_text_in(labels, PROJECT_LABEL), project) == 0 &&
            label_is_boolean(label_find(labels, "traefik.enable"), true) &&
            !label_is_boolean(label_find(labels, "com.docker.compose.oneoff"), true))
            project_add_definitions(defined, labels);
    }
    return defined;
}

json_t *project_middlewares(const json_t *container, const json_t *list)
{
    const char *key, *project = project_to_search(container);

    if (project == NULL)
        return NULL;
    json_t *value, *labels = labels_member(container, "Config", "Labels");
    json_auto_t *defined = project_definitions(project, list), *own = json_object();
    json_auto_t *used = json_array(), *found = json_array();

    project_add_definitions(own, labels);
    json_object_foreach(labels, key, value) {
        project_add_references(used, key, value);
    }
    for (size_t i = 0; i < json_array_size(used); i++) {
        json_t *name = json_array_get(used, i);
        json_t *members = json_object_get(defined, json_string_value(name));

        if (members == NULL || json_object_get(own, json_string_value(name)) != NULL)
            continue;
        json_array_append(found, name);
        json_array_extend(used, members);
        json_object_del(defined, json_string_value(name)); /* chains can form a cycle */
    }
    return json_array_size(found) > 0 ? json_incref(found) : NULL;
}

static bool project_lists(const json_t *names, const json_t *name)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        if (json_equal(json_array_get(names, i), name))
            return true;
    return false;
}

bool project_merge_middlewares(json_t **kept, const json_t *names)
{
    size_t i, before = json_array_size(*kept);
    json_t *name;

    json_array_foreach(names, i, name) {
        if (!json_is_string(name) || project_lists(*kept, name))
            continue;
        if (*kept == NULL)
            *kept = memory_own(json_array());
        json_array_append(*kept, name);
    }
    return json_array_size(*kept) > before;
}
