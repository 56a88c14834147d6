// SPDX-License-Identifier: Apache-2.0
/* exposure.h - keeps a node that other machines can reach from being open by accident
 *
 * Unless the user has set --access open, gossip beyond loopback needs a key, and HTTP beyond
 * loopback needs --access. */
#pragma once

#include <stdbool.h>

#include "node/daemon/config/config.h"

/* Returns true if gossip needs a key, and the configuration has no key file. */
bool exposure_lacks_key(const struct node_config *);
/* Returns false and sets `error` if the node must not run with this configuration. */
bool exposure_check(const struct node_config *, char error[ERROR_MAX_BYTES]);
/* Like exposure_check, for a reload. The running node keeps its addresses and its --access, but
 * takes the key file of `next`. */
bool exposure_check_reload(const struct node_config *running, const struct node_config *next,
                           char error[ERROR_MAX_BYTES]);
/* After exposure_check has failed, prints the settings to add on standard error.
 * `has_members` means that the data directory has saved members. */
void exposure_print_advice(const struct node_config *, bool has_members);
