// SPDX-License-Identifier: Apache-2.0
/* stun_server.h - the STUN server's sockets and thread (--stun)
 *
 * The server's thread runs at low priority, so that a flood of STUN requests cannot delay the
 * cluster's failure detection. */
#pragma once

#include <stddef.h>

#include "gossip/base/addr.h"

struct stun_server;

/* Starts a server that listens on these addresses, at most NODE_ADDRESSES_MAX. Replaces port 0 with
 * the port that the system has chosen. On failure, returns NULL, sets errno, and stores the address
 * that failed in *failed. */
struct stun_server *stun_server_start(struct addr *, size_t count, struct addr *failed);
/* Stops and frees the server. Does nothing if it is NULL. */
void stun_server_stop(struct stun_server *);
