// SPDX-License-Identifier: Apache-2.0
/* websocket_key.h - computes the server's response to the client's key in a WebSocket handshake
 * (RFC 6455, section 4). The response only proves that the server supports WebSockets. */
#pragma once

#include "base/base64.h"
#include "crypto/sha1.h"

#define WEBSOCKET_KEY_BYTES      16
#define WEBSOCKET_KEY_TEXT_BYTES (BASE64_SIZE(WEBSOCKET_KEY_BYTES) - 1)
#define WEBSOCKET_ACCEPT_SIZE    BASE64_SIZE(SHA1_BYTES)

/* Computes the response to a client's key. `key` must be WEBSOCKET_KEY_TEXT_BYTES long. */
void websocket_key_accept(const void *key, char out[WEBSOCKET_ACCEPT_SIZE]);
