// SPDX-License-Identifier: Apache-2.0
/* new_node.h - configures a new node on this machine: the service from the Debian packages, or a
 * separate node */
#pragma once

#include <jansson.h>
#include <stdbool.h>

#include "crypto/invitation.h"

struct new_node {
    bool is_service;
    char *folder; /* absolute path of the data directory */
    char *key_file, *config_file;
    /* The host's name, which the node gets by default. Empty if the user has chosen another one. */
    char name[INVITATION_NAME_BYTES + 1];
};

/* Selects the packaged service if `data` is its data directory, or else a separate node in `data`.
 * NULL means a default directory in the user's home. Prints an error and returns false if the node
 * already belongs to a cluster, or the user may not configure it. Always call new_node_free
 * afterwards. */
bool new_node_choose(struct new_node *, const char *data);
void new_node_free(struct new_node *);
/* Writes the key file and the configuration from `welcome`, the inviting node's response
 * (welcome.h). On failure, prints an error and returns false. */
bool new_node_configure(const struct new_node *, const json_t *welcome);
/* Starts the new node. If it is not the packaged service, only prints the command that starts it.
 * Prints an error and returns false if the service does not start. */
bool new_node_start(const struct new_node *);
