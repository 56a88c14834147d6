// SPDX-License-Identifier: Apache-2.0
/* options_use.c - finds, sets and describes the options in the table of options.c */
#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/duration.h"
#include "base/fnv.h"
#include "base/input.h"
#include "base/mem.h"
#include "base/suggestion.h"
#include "base/text.h"
#include "node/daemon/config/options.h"

/* --- Common types of values --- */

bool option_take_text(char *out, uint32_t least, uint32_t most, const char *value)
{
    if (!text_is_clean(span_of_text(value), least, most))
        return false;
    memcpy(out, value, strlen(value) + 1);
    return true;
}

/* Expands a leading "~" as a shell would. Releases up to 1.3.0 created a directory named "~"
 * instead, so a path that exists as written is kept. */
static bool take_path(char *out, uint32_t most, const char *value)
{
    const char *home = getenv("HOME");
    bool has_tilde = value[0] == '~' && (value[1] == '/' || value[1] == '\0');

    if (!option_take_text(out, 1, most, value))
        return false;
    if (!has_tilde || access(value, F_OK) == 0)
        return true;
    return home != NULL && home[0] != '\0' &&
           snprintf(out, most + 1, "%s%s", home, value + 1) <= (int)most;
}

static bool take_number(uint32_t *out, const struct option *option, struct span value)
{
    uint64_t number = 0;
    bool is_valid = option->kind == OPTION_NUMBER ? input_number(value, option->most, &number)
                    : option->kind == OPTION_SECONDS
                        ? duration_read_ms(value, option->most, &number)
                        : duration_read_s(value, option->most, &number);

    if (!is_valid || number < option->least)
        return false;
    *out = (uint32_t)number;
    return true;
}

/* --- Names --- */

/* What Consul, Serf and etcd call our options. */
static const char *const option_aliases[][2] = {
    {"join", "seed"},
    {"retry-join", "seed"},
    {"start-join", "seed"},
    {"data-dir", "data"},
    {"encrypt", "key-file"},
    {"keyring-file", "key-file"},
    {"node", "name"},
    {"node-name", "name"},
    {"datacenter", "zone"},
    {"client", "http"},
    {"http-port", "http"},
    {"http-addr", "http"},
    {"listen", "http"},
    {"port", "http"},
    {"dns-port", "dns"},
    {"domain", "dns-domain"},
    {"bind-addr", "bind"},
    {"serf-lan-port", "bind"},
    {"config-file", "config"},
    {"config-dir", "config"},
    {"advertise-addr", "advertise"},
    {"ui", "pages"},
    {"log-json", "log-format"},
    {"cert-file", "tls-cert"},
    {"acl", "access"},
    {"reconnect-timeout", "forget-after"},
    {"retry-interval", "rejoin-interval"},
};

const char *option_suggest(const char *name)
{
    struct suggestion suggestion = suggestion_begin(name);

    for (size_t i = 0; i < options_count; i++)
        suggestion_offer(&suggestion, options[i].name);
    for (size_t i = 0; i < sizeof option_aliases / sizeof option_aliases[0]; i++)
        suggestion_offer_alias(&suggestion, option_aliases[i][0], option_aliases[i][1]);
    return suggestion.best;
}

const char *option_variable(const char *name, char out[OPTION_TEXT_BYTES])
{
    snprintf(out, OPTION_TEXT_BYTES, OPTION_VARIABLE_PREFIX "%.64s", name);
    for (char *at = out; *at != '\0'; at++)
        *at = (char)(*at == '-' ? '_' : toupper((unsigned char)*at));
    return out;
}

const struct option *option_find(const char *name)
{
    for (size_t i = 0; i < options_count; i++) {
        if (strcasecmp(options[i].name, name) == 0)
            return &options[i];
    }
    return NULL;
}

/* --- Values --- */

/* Adds a value to an option's hash (FNV-1a), which config_changed uses to detect changes. */
static void option_hash_add(uint64_t *hash, const char *value, bool is_first)
{
    *hash = fnv64_add(is_first ? FNV64_START : *hash, span_of(value, strlen(value) + 1));
}

static bool set_one(const struct option *option, struct node_config *config, const char *value,
                    bool is_first)
{
    void *field = (char *)config + option->field;

    option_hash_add(&config->option_hashes[option - options], value, is_first);
    switch (option->kind) {
    case OPTION_TEXT:
        return option->is_path ? take_path(field, option->most, value)
                               : option_take_text(field, option->least, option->most, value);
    case OPTION_NUMBER:
    case OPTION_WHOLE_SECONDS:
    case OPTION_SECONDS:
        if (!take_number(field, option, span_of_text(value)))
            return false;
        /* Hash the number instead of its spelling, so that 5m is no change from 300. */
        config->option_hashes[option - options] =
            fnv64_add(FNV64_START, span_of(field, sizeof(uint32_t)));
        return true;
    case OPTION_OTHER: break;
    }
    return option->set(config, value, is_first);
}

/* Stores the rejected value for the error message. For a list, also checks whether the value itself
 * is valid: if so, the list has too many values. */
static bool option_refuse(const struct option *option, struct node_config *config,
                          const char *value, bool is_first)
{
    struct node_config *alone = mem_alloc(sizeof *alone);

    snprintf(config->refused, sizeof config->refused, "%.*s", CONFIG_HOST_MAX_BYTES, value);
    config->is_one_too_many = !is_first && set_one(option, alone, value, true);
    mem_free(alone);
    return false;
}

bool option_set(const struct option *option, struct node_config *config, const char *value,
                bool is_first)
{
    char item[SERVICE_TEXT_MAX_BYTES + 1];
    const char *all = value;

    if (!option->is_list)
        return set_one(option, config, value, is_first) ||
               option_refuse(option, config, value, true);
    for (size_t len; is_first || *value != '\0'; is_first = false) {
        len = strcspn(value, ",");
        struct span text = input_trim(span_of(value, len));
        if (text.len >= sizeof item || (text.len == 0 && len < strlen(all)))
            return option_refuse(option, config, all, true);
        memcpy(item, text.data, text.len);
        item[text.len] = '\0';
        if (!set_one(option, config, item, is_first))
            return option_refuse(option, config, item, is_first);
        value += len + (value[len] == ',');
    }
    return true;
}

/* Writes seconds without trailing zeros, such as "1" or "0.05". */
static const char *seconds_text(uint32_t ms, char out[OPTION_TEXT_BYTES])
{
    int len = snprintf(out, OPTION_TEXT_BYTES, "%u.%03u", ms / 1000, ms % 1000);

    while (out[len - 1] == '0')
        len--;
    out[out[len - 1] == '.' ? len - 1 : len] = '\0';
    return out;
}

const char *option_default(const struct option *option, char out[OPTION_TEXT_BYTES])
{
    if (option->unset != NULL)
        snprintf(out, OPTION_TEXT_BYTES, "%s", option->unset);
    else if (option->absent != NULL || option->preset != NULL)
        snprintf(out, OPTION_TEXT_BYTES, "%s", option->preset ? option->preset : option->absent);
    else if (option->kind == OPTION_SECONDS)
        seconds_text(option->usual, out);
    else
        snprintf(out, OPTION_TEXT_BYTES, "%u", option->usual);
    return out;
}

void option_set_default(const struct option *option, struct node_config *config)
{
    char text[OPTION_TEXT_BYTES];
    char *field = (char *)config + option->field;

    if (option->absent != NULL)
        return;
    if (option->unset == NULL || option->preset != NULL) {
        const char *value = option->preset != NULL ? option->preset : option_default(option, text);
        bool is_set = option_set(option, config, value, true);
        assert(is_set);
        (void)is_set;
    } else if (option->kind == OPTION_OTHER || option->kind == OPTION_TEXT) {
        memset(field, 0, option->kind == OPTION_TEXT ? option->most : option->size);
    } else {
        memcpy(field, &option->usual, sizeof option->usual);
    }
    if (option->unset != NULL)
        config->option_hashes[option - options] = 0;
}

/* Earlier releases took the word as a path, so a file of that name is still used. */
bool option_is_unset(const struct option *option, const char *value)
{
    return option->unset != NULL && strcasecmp(value, option->unset) == 0 &&
           !(option->is_path && access(value, F_OK) == 0);
}

const char *option_expected(const struct option *option, char out[OPTION_TEXT_BYTES])
{
    char least[OPTION_TEXT_BYTES], most[OPTION_TEXT_BYTES];

    if (option->expected != NULL || option->kind == OPTION_OTHER)
        return option->expected != NULL ? option->expected : option->about;
    if (option->kind == OPTION_TEXT)
        snprintf(out, OPTION_TEXT_BYTES, "%u to %u bytes of text without control characters",
                 option->least, option->most);
    else if (option->kind == OPTION_NUMBER)
        snprintf(out, OPTION_TEXT_BYTES, "a whole number from %u to %u", option->least,
                 option->most);
    else if (option->kind == OPTION_WHOLE_SECONDS)
        snprintf(out, OPTION_TEXT_BYTES, "a duration of %u to %u whole seconds, such as 90 or 5m",
                 option->least, option->most);
    else
        snprintf(out, OPTION_TEXT_BYTES,
                 "a duration of %.20s to %.20s seconds, such as 1.5 or 500ms",
                 seconds_text(option->least, least), seconds_text(option->most, most));
    return out;
}

const char *config_changed(const struct node_config *was, const struct node_config *now,
                           char out[ERROR_MAX_BYTES])
{
    size_t len = 0;

    out[0] = '\0';
    for (size_t i = 0; i < options_count && len < ERROR_MAX_BYTES; i++)
        if (!options[i].is_live && was->option_hashes[i] != now->option_hashes[i])
            len += (size_t)snprintf(out + len, ERROR_MAX_BYTES - len, "%s%s", len > 0 ? ", " : "",
                                    options[i].name);
    return out;
}

const char *option_advice(const char *name)
{
    static const char no_roles[] = "all nodes have the same role and elect no leader, so leave it "
                                   "out; use --seed to join a cluster";
    static const char *const advice[][2] = {
        {"agent", "aurora-node has no subcommands, so leave it out"},
        {"dev", "for development, run aurora-node without options: it then listens only on "
                "localhost and stores nothing"},
        {"server", no_roles},
        {"bootstrap", no_roles},
        {"bootstrap-expect", no_roles},
        {"bootstrap_expect", no_roles},
        {"v", "did you mean --version, or --log-level debug?"},
        {"verbose", "did you mean --log-level debug?"},
        {"version", "did you mean --version?"},
        {"validate", "did you mean --check?"},
    };

    for (size_t i = 0; i < sizeof advice / sizeof *advice; i++)
        if (strcmp(name, advice[i][0]) == 0)
            return advice[i][1];
    return NULL;
}
