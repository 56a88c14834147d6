// SPDX-License-Identifier: Apache-2.0
/* trust.h - verifies a node on this machine before anything is sent to it
 *
 * While a node is down, any local process can take its port, and would then receive tokens and hand
 * out jobs. So each new connection over plain HTTP is checked:
 *
 * - If we know the node's data directory, a node must be running there, at this address.
 * - The port must belong to root, to our own user or to the node's. The node's user is the owner of
 *   its data directory, or else whoever had the port when we first connected.
 *
 * Over HTTPS, the certificate identifies the node. */
#pragma once

#include <curl/curl.h>

/* Records that the node with this data directory listens at this address, "IP:PORT". We need not
 * be allowed to open the directory. */
void trust_expect(const char *address, const char *folder);
/* Makes a request fail, before it sends a byte, if its connection does not lead to the node. */
void trust_guard(CURL *);
/* Returns why the last connection that was checked was refused, or NULL. */
const char *trust_fault(void);
