// SPDX-License-Identifier: Apache-2.0
/* message.c - prints messages from other peers in readable form */
#include "addons/messaging/commands/message.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/output.h"

/* Prints text with all lines after the first indented, so that a sender cannot fake messages from
 * others. */
static void show_lines(const json_t *text)
{
    size_t left = json_string_length(text);
    const char *at = json_string_value(text);
    for (const char *end; (end = memchr(at, '\n', left)) != NULL && (size_t)(end - at) + 1 < left;
         left -= (size_t)(end + 1 - at), at = end + 1) {
        output_text(at, (size_t)(end - at));
        fputs("\n    ", stdout);
    }
    output_text(at, left > 0 && at[left - 1] == '\n' ? left - 1 : left);
}

/* Prints JSON from another peer on one line, with all digits of its numbers. */
static void show_json(const char *json)
{
    auto_free char *line = NULL;
    size_t len;
    FILE *out = memory_own(open_memstream(&line, &len));
    json_text_write(out, json, false);
    fclose(out);
    output_text(line, len);
}

/* Prints when the message was sent, with the date if that was not today. If the message has no
 * time, prints the current time instead. */
static void show_time(const char *sent)
{
    struct tm parts = {0}, now_parts;
    time_t now = time(NULL), then;
    char text[32];
    const char *rest = strptime(sent, "%Y-%m-%dT%H:%M:%S", &parts);
    if (rest == NULL || (then = timegm(&parts)) == -1) {
        output_clock();
        return;
    }
    localtime_r(&then, &parts);
    localtime_r(&now, &now_parts);
    bool is_today = parts.tm_yday == now_parts.tm_yday && parts.tm_year == now_parts.tm_year;
    strftime(text, sizeof text, is_today ? "%H:%M:%S" : "%Y-%m-%d %H:%M:%S", &parts);
    printf("%s%.4s ", text, *rest == '.' ? rest : ".000");
}

/* Prints an answer to a message: {"re": ID, "text": ...}, with "error" or "warning". */
static void show_reply(const json_t *answer)
{
    auto_free char *error = output_cell(json_object_get(answer, "error"));
    auto_free char *warning = output_cell(json_object_get(answer, "warning"));
    show_lines(json_object_get(answer, "text"));
    if (json_is_string(json_object_get(answer, "error")))
        printf(" (failed: %s)", error);
    if (json_is_string(json_object_get(answer, "warning")))
        printf(" (warning: %s)", warning);
}

static bool is_text_or_null(const json_t *value)
{
    return json_is_string(value) || json_is_null(value);
}

bool message_is_reply(const json_t *data)
{
    bool has_third =
        is_text_or_null(json_object_get(data, "error")) || json_text_of(data, "warning") != NULL;
    return is_text_or_null(json_object_get(data, "re")) && json_text_of(data, "text") != NULL &&
           json_object_size(data) == (has_third ? 3 : 2);
}

void message_show(const char *text, const json_t *message)
{
    const json_t *data = json_object_get(message, "data");
    const json_t *group = json_object_get(message, "group");
    auto_free char *from = output_cell(json_object_get(message, "from"));
    auto_free char *in = output_cell(group);
    show_time(json_text_in(message, "sent"));
    if (group != NULL)
        printf("[%s] ", in);
    printf("%s: ", from);
    if (json_is_string(data)) {
        show_lines(data);
    } else if (message_is_reply(data)) {
        show_reply(data);
    } else {
        auto_free char *value = json_text_member(text, "data");
        show_json(value != NULL ? value : "null");
    }
    putchar('\n');
}
