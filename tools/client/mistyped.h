// SPDX-License-Identifier: Apache-2.0
/* mistyped.h - reports unknown commands, subcommands and options, and suggests what was meant */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "tools/client/command.h"

/* Options of all commands, in the format of `struct command`. */
#define GLOBAL_OPTIONS \
    "node token data timeout ca-file api-key access-token access-token-file lease-token "
#define GLOBAL_FLAGS "json help version "

/* Returns true if `names`, which may be NULL, contains `name`. Spaces separate the names. */
bool has_option_name(const char *names, const char *name);

/* Prints advice and returns true if the two words are a command of another program. `next` may be
 * NULL. */
bool mistyped_pair(const char *typed, const char *next);
void mistyped_command(const char *typed, const struct command *const *commands, size_t count);
/* Reports a first argument that is none of `names`, which spaces separate. */
enum exit_status mistyped_subcommand(const struct request *, const char *names);
/* `typed` includes its dashes, but no value. */
void mistyped_option(const struct request *, const char *typed,
                     const struct command *const *commands, size_t count);
/* Call this if no peer has the ID. Prints a hint if it is the name of a service. */
void mistyped_peer(const struct client *, const char *id);
/* Reports the first argument beyond those that the command takes. */
enum exit_status mistyped_argument(const struct request *);
