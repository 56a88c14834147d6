// SPDX-License-Identifier: Apache-2.0
/* signal_identity.h - derives a signalling client's archetype, peer id and keys from its names
 *
 * Often the only thing that keeps strangers out is that they do not know a name, such as a room's
 * name or a torrent's info hash. So the registry contains only hashes of the names, and messages
 * are encrypted with a key derived from them. Listing all peers reveals neither the rooms nor the
 * messages. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "crypto/seal.h"
#include "node/registry/api/token.h"

#define SIGNAL_TEXT_SIZE 48 /* the protocol's name, 22 characters of base64url, and NUL */

struct signal_identity {
    char archetype[SIGNAL_TEXT_SIZE];
    char peer_id[SIGNAL_TEXT_SIZE];
    /* Name of the room's group, which nobody can derive from the registry. */
    char group[SIGNAL_TEXT_SIZE];
    uint8_t key[SEAL_KEY_BYTES];
};

/* Derives the identity of a client in a room. For protocols without rooms, `room` is empty. The
 * archetype is then the protocol's name, and the key is derived from the client's name. */
void signal_identity_derive(struct signal_identity *, const char *protocol, struct span room,
                            struct span member);
/* Encrypts a text into `out`, which must be SEAL_OVERHEAD bytes larger than the text. */
struct span signal_identity_seal(const struct signal_identity *, struct span text, uint8_t *out);
/* Decrypts a message into `out`, which must be as large as the message. Returns false if the sender
 * did not know the name that the key is derived from. */
bool signal_identity_open(const struct signal_identity *, struct span letter, uint8_t *out,
                          struct span *text);

/* Derives a lease token from the identity, for protocols where knowing the names is enough to act
 * for the client. This lets a client reclaim its peer after reconnecting to any node. */
void signal_identity_token(const struct signal_identity *, char out[TOKEN_TEXT_BYTES]);
/* Copies a peer id to a NUL-terminated string. Returns false if it is too long to be a signalling
 * client's id. */
bool signal_identity_member(struct span peer_id, char out[SIGNAL_TEXT_SIZE]);
