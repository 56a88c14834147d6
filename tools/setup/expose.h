// SPDX-License-Identifier: Apache-2.0
/* expose.h - lets other machines reach the service, for `aurora invite --bind` and --advertise */
#pragma once

#include <stdbool.h>

/* Opens the HTTP port at the address `bind`, opens gossip, and sets `advertise`. Either may be
 * NULL. Restarts the service, unless it is already configured like this. Unless the user has set
 * `access`, clients will need a token to change anything, and with a public address also to
 * read. On failure, prints an error, changes nothing and returns false. */
bool expose_apply(const char *bind, const char *advertise);
/* Returns true if --bind or --advertise, which may be NULL, may lead here from the internet. */
bool expose_is_public(const char *bind, const char *advertise);
