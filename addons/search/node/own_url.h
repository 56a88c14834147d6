// SPDX-License-Identifier: Apache-2.0
/* own_url.h - determines the URL that a client uses to reach this node
 *
 * A node may have several names, or a proxy in front of it. Cards and catalogues therefore contain
 * the URL that the client itself used for the request. */
#pragma once

#include "node/registry/api/api.h"

#define OWN_URL_BYTES 384

/* Writes the URL without a trailing slash, such as http://127.0.0.1:4780/prefix. */
void own_url_write(char out[OWN_URL_BYTES], const struct api *, const struct http_request *);
/* Returns the URL's host. For an IPv6 address, which ARD forbids, returns "localhost". */
struct span own_url_host(const char *own_url);
