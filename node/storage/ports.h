// SPDX-License-Identifier: Apache-2.0
/* ports.h - writes the addresses of a running node to DATA/ports.json, for programs that let the
 * node choose its ports */
#pragma once

#include <stdbool.h>

#include "crypto/key.h"
#include "gossip/base/addr.h"

#define PORTS_NAME "ports.json"

struct ports {
    const char *name;
    struct key_public id;
    struct addr gossip, http;
    const char *http_url;
    /* Path of the node's certificate file, "" if HTTP does not use TLS, or NULL to omit this
     * member. */
    const char *certificate;
};

/* Replaces the content of the file with one line, such as
 *  {"pid": .., "name": "..", "id": "..", "gossip": "127.0.0.1:4747", "http": "127.0.0.1:4780",
 *   "http_url": "..", "certificate": "/etc/aurora/chain.pem" or null}
 * Returns false and sets errno on failure. */
bool ports_write(int dir, const struct ports *);
void ports_remove(int dir);
