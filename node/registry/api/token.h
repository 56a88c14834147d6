// SPDX-License-Identifier: Apache-2.0
/* token.h - lease tokens, which clients use to renew and end their leases
 *
 * A token is 128 random bits, encoded as text. Records contain only its hash, because anyone can
 * read them. */
#pragma once

#include "base/span.h"
#include "gossip/base/limits.h"

#define TOKEN_TEXT_BYTES 23  /* 22 characters of base64url, and a NUL */
#define TOKEN_MAX_BYTES  128 /* maximum length of a token sent by a client */

void token_new(char text[TOKEN_TEXT_BYTES]);
/* Hashes a token. Accepts any text, since a wrong token's hash will simply not match the record. */
void token_hash(struct span text, uint8_t hash[LEASE_TOKEN_HASH_BYTES]);
