// SPDX-License-Identifier: Apache-2.0
/* service.h - configures the node that the Debian packages run as a service
 *
 * All functions that may fail print an error, except service_add. */
#pragma once

#include <stdbool.h>

#define SERVICE_FOLDER "/etc/aurora"
#define SERVICE_CONFIG SERVICE_FOLDER "/node.conf"

/* Returns the first of these options that the configuration sets, or NULL. The list ends with
 * NULL. */
const char *service_sets(const char *const *names);
/* Returns true if the user may edit the configuration, and it sets none of these options. */
bool service_lacks(const char *const *names);
/* Adds lines to the configuration. Returns false and sets errno on failure. */
bool service_add(const char *settings);
/* Lets other machines reach the node at this IP address, and restarts the service. `closed` is the
 * option that has prevented this: "bind" (for nodes and clients) or "http" (for clients). Clients
 * will need a token to change anything, unless the user has already configured access. */
bool service_open(const char *address, const char *closed);
/* Restarts the service, and waits until the node is up. */
bool service_restart(void);
