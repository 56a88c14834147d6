// SPDX-License-Identifier: Apache-2.0
/* new_node.h - configures a new node on this machine: the service, or a separate node */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <sys/types.h>

#include "crypto/invitation.h"
#include "tools/client/client.h"

struct new_node {
    json_t *service;              /* the service's present configuration (service.h), or NULL */
    char *folder;                 /* absolute path of the data directory */
    char *key_file, *config_file; /* of a separate node */
    /* The host's name, which the node gets by default. Empty if the user has chosen another one. */
    char name[INVITATION_NAME_BYTES + 1];
    char mark[48];      /* a comment in the configuration that identifies the invitation */
    bool is_configured; /* an earlier run has already used this invitation */
};

/* Returns the line of the service's configuration that makes it part of a cluster, or NULL. */
const char *new_node_cluster_line(const json_t *service);
/* Selects the service if `data` is its data directory, or else a separate node in `data`. NULL
 * means a default directory in the user's home. Prints an error and returns false if the node
 * belongs to a cluster through another invitation than the one with `secret`, or the user may not
 * configure it. Always call new_node_free afterwards. */
bool new_node_choose(struct new_node *, const char *data,
                     const uint8_t secret[INVITATION_SECRET_BYTES]);
void new_node_free(struct new_node *);
/* Writes the key file and the configuration from `welcome`, the inviting node's response
 * (welcome.h), and restarts the service. On failure, prints an error. */
enum exit_status new_node_configure(const struct new_node *, const json_t *welcome);
/* Starts a separate node for a moment, to prove that it can join. It uses free ports and a name of
 * its own, is hidden from local clients, and exits with 0 once it has joined. Returns its process
 * ID, or prints an error and returns -1. */
pid_t new_node_try(const struct new_node *);
