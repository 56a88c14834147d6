// SPDX-License-Identifier: Apache-2.0
/* warnings.c - prints the recent warnings and errors of nodes */
#include "tools/commands/warnings.h"

#include <string.h>
#include <unistd.h>

#include "tools/client/json_text.h"
#include "tools/client/output.h"

/* Prints on which node the warning was logged, how long ago, and its fields. */
static void occurrence_show(const char *name, const json_t *warning)
{
    long long age_s = json_integer_value(json_object_get(warning, "age_seconds"));
    long long unit_s = age_s < 120 ? 1 : age_s < 7200 ? 60 : 3600;
    json_t *fields = json_object_get(warning, "fields"), *value;
    auto_free char *shown_name = output_clean(name);
    const char *key;

    printf("    on %s, %lld %s ago", shown_name, age_s / unit_s,
           unit_s == 1    ? "s"
           : unit_s == 60 ? "min"
                          : "h");
    json_object_foreach(fields, key, value) {
        auto_free char *shown_key = output_clean(key);
        auto_free char *cell = output_cell(value);

        if (strcmp(key, "repeated") != 0 || json_integer_value(value) != 0)
            printf("  %s=%s", shown_key, cell);
    }
    puts("");
}

/* Returns {heading: [{"name": a node's, "warning": ..}]}. One fault often makes every node log the
 * same message, which is then printed only once. */
static json_t *warnings_group(const json_t *nodes)
{
    json_t *groups = json_object(), *node, *warning;
    size_t node_index, index;

    json_array_foreach(nodes, node_index, node) {
        const json_t *status = json_object_get(node, "status");

        json_array_foreach(json_object_get(status, "warnings"), index, warning) {
            auto_free char *heading =
                memory_format("%s %s: %s", json_text_in(warning, "level"),
                              json_text_in(warning, "event"), json_text_in(warning, "message"));

            if (json_object_get(groups, heading) == NULL)
                json_object_set_new(groups, heading, json_array());
            json_array_append_new(
                json_object_get(groups, heading),
                json_pack("{s:s, s:O}", "name", json_text_in(status, "name"), "warning", warning));
        }
    }
    return groups;
}

void warnings_show(const json_t *nodes)
{
    json_auto_t *groups = warnings_group(nodes);
    json_t *group, *entry;
    const char *heading;
    size_t index;

    if (!isatty(STDOUT_FILENO) || json_object_size(groups) == 0)
        return;
    puts("\nRecent warnings and errors (the latest of each event; the cause may be over):");
    json_object_foreach(groups, heading, group) {
        output_tell("  %s", heading);
        json_array_foreach(group, index, entry) {
            occurrence_show(json_text_in(entry, "name"), json_object_get(entry, "warning"));
        }
    }
}
