// SPDX-License-Identifier: Apache-2.0
/* service_unit.h - asks systemd how it runs the node, so that --check sees the same settings */
#pragma once

#include "node/daemon/config/config.h"

/* Returns true if systemd is running, and the configuration file is that of its service. */
bool service_unit_owns(const struct node_config *);
/* Decides on a `problem` of this machine, such as a missing address. Returns true, and adds it as a
 * warning, if --check runs on a file that is not installed, and may be for another
 * machine. */
bool service_unit_excuses(struct node_config *, const char *problem);
/* If the service uses this configuration file, reads the configuration again with the unit's
 * environment and options, followed by `argv`. Otherwise returns `outcome`. */
enum config_outcome service_unit_apply(struct node_config *, enum config_outcome outcome, int argc,
                                       char **argv, char error[ERROR_MAX_BYTES]);
/* For --check-service (packaging/preflight): reads exactly the configuration that the service has
 * at its next start, as if with --check=local. Without a unit, assumes the one that we ship. */
enum config_outcome service_unit_parse(struct node_config *, char error[ERROR_MAX_BYTES]);
/* Adds the unit's groups to those of this process. Needs root. */
void service_unit_join_groups(void);
/* Returns the unit's user, or NULL if service_unit_apply has found no unit. */
const char *service_unit_user(void);
/* Makes a relative path absolute as the service would. Returns false if its sandbox hides it. */
bool service_unit_resolve(char *path, size_t size, char error[ERROR_MAX_BYTES]);
