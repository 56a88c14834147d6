// SPDX-License-Identifier: Apache-2.0
/* options.h - the table of the daemon's options, with their names, values, defaults and
 * descriptions
 *
 * The command line, the environment, the configuration file, --help and error messages all use it.
 * `make reference` writes it into docs/reference/options.md. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "node/daemon/config/config.h"

#define OPTION_TEXT_BYTES      128 /* buffer size for option_default and option_expected */
#define OPTION_VARIABLE_PREFIX "AURORA_"

enum option_kind {
    OPTION_OTHER = 0, /* parsed by the function `set` */
    OPTION_TEXT,
    OPTION_NUMBER,
    OPTION_SECONDS,       /* duration, stored as milliseconds */
    OPTION_WHOLE_SECONDS, /* duration, stored as seconds */
};

struct option {
    /* heading above this option in --help, or NULL if it belongs to the previous group */
    const char *heading;
    const char *name;
    const char *value; /* placeholder for the value in --help, as in "--name VALUE" */
    const char *about;
    const char *preset; /* default as users write it, with ", " between the items of a list */
    const char *absent; /* description of a default that depends on the machine */
    /* The word that stands for the default, such as "auto", if no ordinary value does. For example,
     * --client-requests with any number also applies rate limits to clients on this machine. */
    const char *unset;
    /* Description of a valid value for error messages, or NULL to derive it from the limits or
     * `about`. */
    const char *expected;
    bool is_list;    /* accepts several values: "a, b" is the same as giving the option twice */
    bool is_path;    /* a text in which a leading "~" is the home directory */
    bool is_live;    /* can change on SIGHUP, without a restart */
    bool is_for_all; /* setting this option also applies rate limits to clients on this machine */
    enum option_kind kind;
    /* Offset of the value in struct node_config. For OPTION_OTHER, `unset` clears `size` bytes. */
    size_t field, size;
    /* smallest and largest valid value: a text's length in bytes, a number, or milliseconds */
    uint32_t least, most;
    uint32_t usual; /* default value of a number or duration */
    /* Parses OPTION_OTHER. */
    bool (*set)(struct node_config *, const char *value, bool is_first);
};

extern const struct option options[];
extern const size_t options_count;

/* Finds an option by its name, ignoring case. Returns NULL if there is none. */
const struct option *option_find(const char *name);
/* Returns the option that an unknown name probably means, or NULL. */
const char *option_suggest(const char *name);
/* Returns advice for words from Consul's command line that have no similar option, or NULL. */
const char *option_advice(const char *name);
/* Writes the name of an option's environment variable, such as AURORA_KEY_FILE. Returns `out`. */
const char *option_variable(const char *name, char out[OPTION_TEXT_BYTES]);
/* Copies a text of `least` to `most` bytes without control characters, or returns false. */
bool option_take_text(char *out, uint32_t least, uint32_t most, const char *value);
/* Sets an option. If `is_first` is true, the value replaces a list instead of being appended.
 * Returns false if the value is invalid. */
bool option_set(const struct option *, struct node_config *, const char *value, bool is_first);
void option_set_default(const struct option *, struct node_config *);
/* Returns true if the value is the option's word for its default. */
bool option_is_unset(const struct option *, const char *value);
/* Writes the default as users write it, or a description of it. Returns `out`. */
const char *option_default(const struct option *, char out[OPTION_TEXT_BYTES]);
/* Describes a valid value, for error messages. Returns `out` or a constant string. */
const char *option_expected(const struct option *, char out[OPTION_TEXT_BYTES]);

/* Prints the text of --help: the common options, and optionally all others. */
void options_print_help(FILE *, bool wants_all);
/* Prints the option reference of docs/reference/options.md. */
void options_print_markdown(FILE *);
