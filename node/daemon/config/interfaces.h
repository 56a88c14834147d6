// SPDX-License-Identifier: Apache-2.0
/* interfaces.h - turns the interface names in --bind, --http, --stun and --dns into addresses
 *
 * Options are validated with the names still in them, so that their validity does not depend on
 * the state of the machine. */
#pragma once

#include "node/daemon/config/config.h"

/* The family of a listener's address whose `ip` holds the name of an interface. */
#define ADDR_INTERFACE UINT8_MAX

/* Makes such an address. Returns false if the name is more likely a host name or a mistyped IP
 * address. */
bool interfaces_parse(const char *name, struct addr *out);
/* Replaces all names by addresses, and records them in config->interfaces. Leaves out an interface
 * that has no address. */
void interfaces_resolve(struct node_config *);
/* Returns true if the interface now has an address that should replace the recorded one. */
bool interfaces_has_changed(const struct config_interface *);
