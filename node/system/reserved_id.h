// SPDX-License-Identifier: Apache-2.0
/* reserved_id.h - the peer IDs that are reserved for signalling clients
 *
 * Visitors may neither see nor use these IDs, or they could block a PeerJS ID without knowing it.
 * This is not part of the signalling add-on, because a node without it lists these peers too. */
#pragma once

#include <stdbool.h>
#include <string.h>

#include "base/span.h"

#define RESERVED_ID_HASH_CHARACTERS 22

/* Returns true for a protocol's name, followed by "-" and as many characters as a hash has. */
static inline bool reserved_id_matches(struct span peer_id)
{
    static const char *const prefixes[] = {"peerjs-", "y-webrtc-", "trystero-", "webtorrent-"};

    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++) {
        size_t len = strlen(prefixes[i]);

        if (peer_id.len == len + RESERVED_ID_HASH_CHARACTERS &&
            memcmp(peer_id.data, prefixes[i], len) == 0)
            return true;
    }
    return false;
}
