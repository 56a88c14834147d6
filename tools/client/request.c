// SPDX-License-Identifier: Apache-2.0
/* request.c - functions that all commands share: access to the parsed command line, and simple
 * requests */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/duration.h"
#include "tools/client/command.h"
#include "tools/client/control.h"
#include "tools/client/memory.h"
#include "tools/client/piped.h"

#define FILE_MAX_BYTES (1u << 20)

char *request_text(const struct request *request, size_t from)
{
    size_t len;
    char *text;
    FILE *out = memory_own(open_memstream(&text, &len));
    for (size_t i = from; i < request->word_count; i++)
        fprintf(out, "%s%s", i > from ? " " : "", request->words[i]);
    fclose(out);
    return text;
}

/* Reads a file, or standard input if `path` is NULL or "-". */
static char *read_file(const struct request *request, const char *path, size_t *len)
{
    char *text;
    if (path != NULL && strcmp(path, "-") == 0)
        path = NULL;
    FILE *out = memory_own(open_memstream(&text, len));
    FILE *file = path != NULL ? fopen(path, "r") : stdin;
    for (int c; file != NULL && ftell(out) <= (long)FILE_MAX_BYTES && (c = getc(file)) != EOF;)
        putc(c, out);
    bool is_read = file != NULL && !ferror(file);
    int why = errno;
    if (file != NULL && file != stdin)
        fclose(file);
    fclose(out);
    if (is_read)
        return text;
    request_refuse(request, "%s%s cannot be read: %s", path != NULL ? "--file: " : "",
                   path != NULL ? path : "standard input", strerror(why));
    free(text);
    return NULL;
}

char *request_content(const struct request *request, size_t from, size_t *len)
{
    const char *file = request_option(request, "file");
    size_t more_len;
    if (request->word_count <= from)
        return read_file(request, file, len);
    auto_free char *text = request_text(request, from), *more = NULL;
    bool has_more = file != NULL || piped_is_given();
    if (has_more && (more = read_file(request, file, &more_len)) == NULL)
        return NULL;
    char *all;
    FILE *out = memory_own(open_memstream(&all, len));
    fputs(text, out);
    if (has_more && more_len > 0) {
        fputs("\n\n", out);
        fwrite(more, 1, more_len, out);
    }
    fclose(out);
    return all;
}

const char *request_option(const struct request *request, const char *name)
{
    const char *value = NULL;
    for (size_t i = 0; i < request->option_count; i++)
        if (strcmp(request->options[i].name, name) == 0)
            value = request->options[i].value;
    return value;
}

enum exit_status request_refuse(const struct request *request, const char *format, ...)
{
    const struct command *command = request->command;
    auto_free char *text = NULL;
    va_list arguments;
    va_start(arguments, format);
    int len = vasprintf(&text, format, arguments);
    va_end(arguments);
    if (len < 0)
        abort();
    auto_free char *clean = output_clean(text);
    fprintf(stderr, "aurora %s: %s\nusage: aurora %s%s%s; see `aurora help %s`\n", command->name,
            clean, command->name, command->arguments[0] != '\0' ? " " : "", command->arguments,
            command->name);
    return EXIT_USAGE;
}

bool request_is_text(const struct request *request, const char *what, const char *value)
{
    json_auto_t *text = json_string(value);
    if (text == NULL)
        request_refuse(request, "%s: the text is not valid UTF-8", what);
    return text != NULL;
}

bool request_number(const struct request *request, const char *name, long least, long most,
                    long *out)
{
    const char *text = request_option(request, name);
    char *end;
    if (text == NULL)
        return true;
    errno = 0;
    long value = strtol(text, &end, 10);
    if (errno != 0 || *text == '\0' || *end != '\0' || value < least || value > most) {
        request_refuse(request,
                       "--%s: \"%s\" is not valid; expected a whole number from %ld to %ld", name,
                       text, least, most);
        return false;
    }
    *out = value;
    return true;
}

bool request_seconds(const struct request *request, const char *name, long least_s, long most_s,
                     long *out_s)
{
    const char *text = request_option(request, name);
    char *end;
    uint64_t duration_s;
    if (text == NULL)
        return true;
    long value = strtol(text, &end, 10);
    if (end == text || *end != '\0')
        value = duration_read_s(span_of_text(text), (uint64_t)most_s, &duration_s)
                    ? (long)duration_s
                    : -1;
    if (value < least_s || value > most_s) {
        request_refuse(request,
                       "--%s: \"%s\" is not valid; expected a duration such as 30, 45s or 5m, from "
                       "%ld to %ld whole seconds",
                       name, text, least_s, most_s);
        return false;
    }
    *out_s = value;
    return true;
}

static bool append(const struct request *request, char *path, const char *key, const char *value)
{
    size_t len = strlen(path);
    auto_free char *escaped = client_escape(value), *name = client_escape(key);
    int wrote = snprintf(path + len, REQUEST_PATH_BYTES - len, "&%s=%s", name, escaped);
    if (wrote > 0 && (size_t)wrote < REQUEST_PATH_BYTES - len)
        return true;
    request_refuse(request, "the combined filter options are too long");
    return false;
}

/* Converts --meta key=value to meta.key=value. */
static bool append_meta(const struct request *request, char *path, const char *pair)
{
    const char *equals = strchr(pair, '=');
    char key[128];
    if (equals == NULL || equals == pair || (size_t)(equals - pair) >= sizeof key - 5) {
        request_refuse(request, "--meta: \"%s\" is not valid; expected key=value", pair);
        return false;
    }
    snprintf(key, sizeof key, "meta.%.*s", (int)(equals - pair), pair);
    return append(request, path, key, equals + 1);
}

bool request_query(const struct request *request, char *path)
{
    size_t path_len = strlen(path);
    for (size_t i = 0; i < request->option_count; i++) {
        const char *name = request->options[i].name;
        const char *value = request->options[i].value;
        if (strcmp(name, "exec") == 0)
            continue;
        if (strcmp(name, "archetype") == 0 && strchr(value, ',') != NULL)
            output_say("warning: \"%s\" is a single archetype; for several, repeat --archetype",
                       value);
        if (strcmp(name, "serving") == 0)
            value = "true";
        if (strcmp(name, "min-reputation") == 0)
            name = "min_reputation";
        bool fits = strcmp(name, "meta") == 0 ? append_meta(request, path, value)
                                              : append(request, path, name, value);
        if (!fits)
            return false;
    }
    if (path[path_len] == '&')
        path[path_len] = '?';
    return true;
}

enum exit_status request_ask(const struct request *request, const char *method, const char *path,
                             const char *body, json_t **answer)
{
    auto_free char *text = NULL;
    *answer = NULL;
    enum exit_status status = client_call(&request->client, method, path, body, &text, answer);
    if (text != NULL && request->wants_json) {
        output_json(text);
        json_decref(*answer);
        *answer = NULL;
    }
    return status;
}

enum exit_status request_change(const struct request *request, const char *method,
                                const char *place, const char *id, const char *suffix,
                                const char *body, const char *done)
{
    json_auto_t *answer = NULL;
    auto_free char *escaped = client_escape(id);
    auto_free char *path = memory_format("%s/%s%s", place, escaped, suffix);
    enum exit_status status = request_ask(request, method, path, body, &answer);
    if (answer != NULL)
        output_tell("%s %s", id, done);
    return status;
}

enum exit_status request_tell(const struct request *request, const char *command, char **said)
{
    const char *node = getenv("AURORA_NODE");
    *said = NULL;
    if (request->data == NULL && node != NULL && node[0] != '\0') {
        output_say(
            "AURORA_NODE is set, but `aurora %s` controls only a node on this machine. Run it "
            "on that node's machine, without AURORA_NODE or with --data DIR",
            request->command->name);
        return EXIT_USAGE;
    }
    if (request->data == NULL) {
        output_say("--data DIR is missing: `aurora %s` controls a node on this machine through its "
                   "data directory. Pass the same --data as to aurora-node, or set AURORA_DATA",
                   request->command->name);
        return EXIT_USAGE;
    }
    enum exit_status status = control_ask(request->data, request->client.timeout_ms, command, said);
    if (status != EXIT_DONE) {
        output_say("%s", *said);
        free(*said);
        *said = NULL;
    }
    return status;
}

void request_conclude(const struct request *request, char *said, const char *done)
{
    if (request->wants_json)
        output_json(said);
    else
        puts(done);
    free(said);
}
