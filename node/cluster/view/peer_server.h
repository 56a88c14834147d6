// SPDX-License-Identifier: Apache-2.0
/* peer_server.h - what a record says about the HTTP server behind a worker */
#pragma once

#include "gossip/wire/statement.h"

enum peer_server {
    PEER_SERVER_NONE = 0,
    PEER_SERVER_OTHER,   /* an HTTP server without models */
    PEER_SERVER_UNKNOWN, /* it has not responded yet, or its `aurora serve` is of release 1.3.0 */
    PEER_SERVER_MODELS,
};
#define PEER_SERVERS (PEER_SERVER_MODELS + 1)

enum peer_server peer_server_of(const struct record *);
