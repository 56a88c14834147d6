// SPDX-License-Identifier: Apache-2.0
/* listed_peer.h - parses a peer that publishes an entry of the token list */
#pragma once

#include "node/registry/access/access.h"

/* A peer with which another node has published an entry of its token list, so that all nodes have
 * the same list. `hidden` is the encrypted entry, and `text` the decrypted one. */
struct listed_peer {
    char name[sizeof ACCESS_LISTED_PREFIX - 1 + CLAIMS_ID_SIZE];
    const char *id; /* points into `name` */
    uint8_t tag[HIDDEN_TAG_BYTES];
    uint8_t hidden[LISTED_TEXT_SIZE];
    size_t len;
    char text[LISTED_TEXT_SIZE];
};

/* Parses the ID of a peer that publishes a token (NAME-TAG), and decodes its encrypted entry for
 * the token list. Returns false if either is malformed or the token is too old to be listed. */
bool listed_peer_read(struct listed_peer *, struct span peer_id, struct span hidden,
                      uint64_t now_s);
