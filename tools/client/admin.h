// SPDX-License-Identifier: Apache-2.0
/* admin.h - the access token that commands send to nodes with --access
 *
 * Anyone who can open a node's data directory is an administrator, so that node creates a token on
 * demand. Members of the service's group get one, too, but only a client's. Other users must
 * provide their own. */
#pragma once

#include <stdbool.h>

/* Environment variable that names a file with the access token. CLIENT_API_KEY overrides it. */
#define ADMIN_TOKEN_FILE "AURORA_API_KEY_FILE"

/* Sets the data directory of the local node that creates tokens, or NULL if no node runs here. */
void admin_ask_node(const char *data, long timeout_ms);
/* Returns true if the user has provided an access token. */
bool admin_has_token(void);
/* Returns the token that the user provided, or else the one that the local node created. Returns
 * NULL if there is neither. */
const char *admin_token(void);
/* Returns true if the token file has a new token, which a connection must reconnect to use. */
bool admin_token_reload(void);
/* Goes back to the file's previous token, so that a wrong new one does not end a service. Returns
 * false if there is none. */
bool admin_token_revert(void);

enum admin_need {
    ADMIN_ONCE,  /* an administrator's token, valid for a minute */
    ADMIN_STREAM /* a client's token for a long-lived connection, valid for a day or two */
};
/* Call this after a node has refused the access token. Returns true if the token file or the local
 * node has provided another one, so that the request can be retried. */
bool admin_renew_token(enum admin_need);
/* Returns true if the local node has given this user a client's token instead of an
 * administrator's. */
bool admin_is_limited(void);
/* Returns true if the node refused the request because its access token was missing or invalid. */
bool admin_is_refused(long http, const char *error);
/* Prints how to get a token, or why the local node could not create one. */
void admin_explain(void);
