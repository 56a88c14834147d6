// SPDX-License-Identifier: Apache-2.0
/* sources.c - records where each option was set, so that no setting is overridden in silence */
#include "node/daemon/config/sources.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/input.h"
#include "node/daemon/config/retired.h"

/* Appends as much as fits, in whole UTF-8 characters, and then "..." if the rest does not. */
static void text_append(char *out, size_t size, const char *more)
{
    size_t len = strlen(out);

    if ((size_t)snprintf(out + len, size - len, "%s", more) < size - len)
        return;
    for (len = size - sizeof "..."; (out[len] & 0xc0) == 0x80;)
        len--;
    memcpy(out + len, "...", sizeof "...");
}

void sources_record(struct node_config *config, const struct option *option, const char *value,
                    const char *source, bool is_first)
{
    struct config_history *history = &config->histories[option - options];

    if (is_first && history->count == CONFIG_HISTORY_MAX) {
        memmove(history->all, history->all + 1, --history->count * sizeof *history->all);
        history->has_more = true;
    }
    if (is_first)
        history->all[history->count++] = (struct config_setting){0};
    struct config_setting *setting = &history->all[history->count - 1];
    size_t len = strlen(source);

    /* The end of a long source is kept, because it has the file's name and the line number. */
    if (is_first)
        (void)snprintf(setting->source, sizeof setting->source, "%s",
                       source +
                           (len < sizeof setting->source ? 0 : len - sizeof setting->source + 1));
    text_append(setting->value, sizeof setting->value, is_first ? "" : ", ");
    text_append(setting->value, sizeof setting->value, value);
    setting->hash = config->option_hashes[option - options];
}

const struct config_setting *sources_setting(const struct node_config *config, const char *name)
{
    const struct config_history *history = &config->histories[option_find(name) - options];

    return &history->all[history->count > 0 ? history->count - 1 : 0];
}

static bool switch_setting(const struct node_config *config, const char *name, bool usual)
{
    const struct config_setting *setting = sources_setting(config, name);

    if (setting->source[0] == '\0')
        return usual;
    return strcasecmp(setting->value, "on") == 0 || strcasecmp(setting->value, "true") == 0;
}

bool config_has_addon(const struct node_config *config, const char *name)
{
    bool usual = switch_setting(config, "add-ons", true);

    if (strcmp(name, "mcp") == 0)
        usual &= switch_setting(config, "messages", true);
    return switch_setting(config, name, usual);
}

void sources_undo(struct node_config *config, const char *name)
{
    struct config_history *history = &config->histories[option_find(name) - options];

    if (history->count > 0)
        history->all[--history->count] = (struct config_setting){0};
}

bool sources_explain(const struct node_config *config, const struct option *option,
                     char out[ERROR_MAX_BYTES])
{
    const struct config_history *history = &config->histories[option - options];
    const struct config_setting *applied = sources_setting(config, option->name);
    char one[ERROR_MAX_BYTES];
    size_t ignored_count = 0;

    (void)snprintf(out, ERROR_MAX_BYTES, "%s = \"%s\" (%s) applies, and overrides", option->name,
                   applied->value, applied->source);
    for (size_t i = 0; i < history->count; i++) {
        if (history->all[i].hash == applied->hash)
            continue;
        (void)snprintf(one, sizeof one, "%s \"%s\" (%s)", ignored_count++ > 0 ? " and" : "",
                       history->all[i].value, history->all[i].source);
        text_append(out, ERROR_MAX_BYTES, one);
    }
    if (history->has_more)
        text_append(out, ERROR_MAX_BYTES,
                    ignored_count > 0 ? " and earlier settings" : " earlier settings");
    return ignored_count > 0 || history->has_more;
}

/* Returns true for the variables that the `aurora` command reads or sets, and for those that
 * Kubernetes adds for Services with names such as "aurora" or "aurora-http". */
static bool is_foreign_variable(const char *variable)
{
    return strcmp(variable, "AURORA_NODE") == 0 || strcmp(variable, "AURORA_MESSAGE") == 0 ||
           strstr(variable, "_PORT") != NULL || strstr(variable, "_SERVICE_") != NULL;
}

static bool is_retired_variable(const char *variable)
{
    for (const struct retired_setting *row = retired_settings; row->name != NULL; row++)
        if (strcmp(option_variable(row->name, (char[OPTION_TEXT_BYTES]){0}), variable) == 0)
            return true;
    return false;
}

/* Only warns about a variable that resembles an option, because other programs share the
 * environment and may use any name. */
void sources_warn_of_mistyped_variables(struct node_config *config)
{
    size_t prefix_len = strlen(OPTION_VARIABLE_PREFIX);
    char variable[OPTION_TEXT_BYTES], meant[OPTION_TEXT_BYTES];

    for (char **entry = environ; entry != NULL && *entry != NULL; entry++) {
        (void)snprintf(variable, sizeof variable, "%.*s", (int)strcspn(*entry, "="), *entry);
        if (strncmp(variable, OPTION_VARIABLE_PREFIX, prefix_len) != 0 ||
            is_foreign_variable(variable) || is_retired_variable(variable))
            continue;
        const char *nearest = option_suggest(variable + prefix_len);
        if (nearest != NULL && strcmp(option_variable(nearest, meant), variable) != 0)
            config_warn(config, "the environment variable %s is ignored; did you mean %s?",
                        variable, meant);
    }
}

void sources_log(const struct node_config *config)
{
    char text[ERROR_MAX_BYTES];

    /* --log-level error must not hide that a setting is ignored. */
    if (config->log_level > LOG_LEVEL_WARNING)
        log_configure(LOG_LEVEL_WARNING, config->log_format);
    for (size_t i = 0; i < config->warning_count; i++)
        log_say(LOG_LEVEL_WARNING, "config.warning", config->warnings[i]);
    for (size_t i = 0; i < options_count; i++)
        if (sources_explain(config, &options[i], text))
            log_say(LOG_LEVEL_WARNING, "config.overridden", text,
                    log_text("option", options[i].name));
    log_configure(config->log_level, config->log_format);
}

static void warn_of_none_in_list(struct node_config *config, const char *name, const char *list)
{
    for (const char *at = list; at != NULL && strchr(list, ',') != NULL; at = strchr(at, ',')) {
        at += *at == ',';
        if (span_equal(input_trim(span_of(at, strcspn(at, ","))), span_of_text("none")))
            config_warn(config, "%s = \"%.100s\": `none` removes no other value; use it alone",
                        name, list);
    }
}

/* The last value of a service's setting applies. Only archetypes add up. */
static void warn_of_repeated_setting(struct node_config *config, const char *service)
{
    static const char blanks[] = " \t";

    for (const char *word = service; word != NULL; word = strpbrk(word, blanks)) {
        word += strspn(word, blanks);
        size_t len = strcspn(word, blanks), key = strcspn(word, "=") + 1;
        if (key > len || strncasecmp(word, "archetype=", key) == 0 ||
            strncmp(word, "meta.", 5) == 0)
            continue;
        for (const char *later = word; (later = strpbrk(later, blanks)) != NULL;)
            if (strncasecmp(++later, word, key) == 0)
                config_warn(config, "service = \"%.60s\": %.*s overrides %.*s", service,
                            (int)strcspn(later, blanks), later, (int)len, word);
    }
}

void sources_warn_of_ignored_parts(struct node_config *config, const struct option *option,
                                   const char *value)
{
    if (option->is_list)
        warn_of_none_in_list(config, option->name, value);
    if (strcmp(option->name, "service") == 0)
        warn_of_repeated_setting(config, value);
    if (strcmp(option->name, "service") == 0 &&
        (strstr(value, "=\"") != NULL || strstr(value, "='") != NULL))
        config_warn(config, "service %.100s: the quotes become part of the value; leave them out",
                    value);
    if (strcmp(option->name, "cors-origin") == 0 && strchr(value, '*') != NULL &&
        strcmp(value, "*") != 0)
        config_warn(config,
                    "cors-origin = %.100s: a * within an origin matches no site; list each site, "
                    "separated by commas",
                    value);
    if (strstr(value, "${") != NULL)
        config_warn(config, "%s = %.100s: variables are not expanded, so the text is used as it is",
                    option->name, value);
}
