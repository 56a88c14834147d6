// SPDX-License-Identifier: Apache-2.0
/* secrets.h - hides tokens and passwords from other processes
 *
 * Every user of this machine can see our command line, and commands run by `aurora serve` could
 * also read our environment. So this program copies all secrets, and overwrites the originals with
 * asterisks. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* Overwrites the secret, and returns a copy that stays valid until the program ends. */
char *secret_take(char *value);
/* Returns the argument, after taking it with secret_take if it has a URL with a password. */
char *secret_take_url(char *value);
/* Replaces the user name and password of each URL in the text with an asterisk. Returns `text`. */
char *secrets_hide_in(char *text);
/* Copies all secrets in the environment, and overwrites the originals. Call this before any
 * getenv(), whose results would also be overwritten. */
void secrets_take_all(void);
/* Returns true if a variable "NAME=value" contains a secret. */
bool secret_is_in(const char *variable);
/* Returns up to 32 random bytes in hexadecimal. The caller frees the text. */
char *secret_random(size_t bytes);
