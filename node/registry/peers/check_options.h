// SPDX-License-Identifier: Apache-2.0
/* check_options.h - parses the options of the health check in a registration */
#pragma once

#include "node/registry/peers/registration_body.h"

/* Reads a member of the `check` object. If it is absent or null, yields an empty string. */
bool check_options_text(struct registration_body *, const char *key, struct span *out);
/* Reads all members except `port` and `path`, which must already be in `health`. Returns false and
 * sets the body's error if one is invalid. */
bool check_options_read(struct registration_body *, struct health *);
