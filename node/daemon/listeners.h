// SPDX-License-Identifier: Apache-2.0
/* listeners.h - decides whether the node can listen on its addresses, at startup and for --check */
#pragma once

#include <stdbool.h>

#include "node/daemon/config/config.h"

/* Explains the errno of a failed bind(). */
const char *listeners_explain(int error);
/* Replaces an --http address that this host has lost to DHCP by its new one in the same subnet. In
 * another subnet, a frozen address becomes loopback: that network may not be trusted. */
bool listeners_http_successor(const struct node_config *, struct addr *);
/* Returns true if the node starts although this machine lacks some of its --http addresses. */
bool listeners_http_may_be_absent(const struct node_config *);
/* The same for --dns. */
bool listeners_dns_may_be_absent(const struct node_config *);
/* Returns true if this machine does not have the address now. */
bool listeners_is_absent(struct addr);
/* Returns false and sets `error` if an address would keep the node from starting. Adds a warning
 * for one that might. */
bool listeners_check(struct node_config *, char *error);
/* Warns if the API takes the TCP port of --bind. The node starts anyway, and uses only UDP. */
void listeners_warn_of_shared_port(struct node_config *);
/* Warns of interfaces without an address. Returns false if the node needs one of them to start. */
bool listeners_check_interfaces(struct node_config *, char error[ERROR_MAX_BYTES]);
