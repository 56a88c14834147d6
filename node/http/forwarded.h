// SPDX-License-Identifier: Apache-2.0
/* forwarded.h - finds the real client behind trusted proxies
 *
 * A proxy names its client either at the start of the connection (PROXY protocol, version 1 or 2)
 * or in the headers X-Forwarded-For, Forwarded (RFC 7239) and X-Real-IP. Clients can forge all of
 * these. We therefore start with the nearest proxy and follow the chain outwards. The first address
 * that is not a trusted proxy is the client, and anything it claims about other addresses is
 * ignored. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "node/http/http_request.h"
#include "node/system/network.h"

/* If the request comes from a trusted proxy, replaces its source address with the client named in
 * the proxy's headers. If the headers name no client, or contradict each other, the request keeps
 * the proxy's address (see http_request_client). */
void forwarded_resolve(struct http_request *, const struct network *trusted, size_t count);

#define PROXY_HEADER_MAX_BYTES 1024

/* Parses the PROXY header at the start of a connection and stores the client's address in *from.
 * Leaves *from unchanged if the header names no client. Returns the header's length, 0 if there is
 * none, or -1 if it is malformed or incomplete. */
ssize_t proxy_header_read(const void *data, size_t len, struct addr *from);
