// SPDX-License-Identifier: Apache-2.0
/* welcome.h - invitations to a cluster, and the configuration that they give a new node
 *
 * An invitation is "HOST:PORT/SECRET", or "HOST:PORT,HOST:PORT/SECRET" if the inviting node has
 * several addresses. */
#pragma once

#include <jansson.h>
#include <stdbool.h>

#include "crypto/invitation.h"
#include "tools/client/nodes.h"

/* Returns an invitation from the node with these URLs. The caller frees it. */
char *welcome_invitation(const json_t *urls, const char *secret);
/* Parses an invitation. Returns false if it is malformed. The caller frees `nodes`. */
bool welcome_read_invitation(const char *text, struct nodes *, uint8_t secret[]);

/* Converts the inviting node's response to the lines "cluster = ...", "access = ...", "name = ..."
 * and "seed = ..." of a configuration file. Returns NULL if it is malformed. The caller frees the
 * text. */
char *welcome_settings(const json_t *answer);
/* Returns the content of the new node's key file, or NULL if the response is malformed. The caller
 * wipes and frees it. */
char *welcome_keys(const json_t *answer);
