// SPDX-License-Identifier: Apache-2.0
/* listed_peer.c - parses a peer that publishes an entry of the token list */
#include "node/registry/access/listed_peer.h"

#include <string.h>

bool listed_peer_read(struct listed_peer *listed_peer, struct span peer_id, struct span hidden,
                      uint64_t now_s)
{
    const size_t prefix = sizeof ACCESS_LISTED_PREFIX - 1, name_len = sizeof listed_peer->name - 1;
    const char *text = (const char *)peer_id.data;
    uint64_t ends_s;

    if (peer_id.len != name_len + 1 + 2 * HIDDEN_TAG_BYTES ||
        memcmp(text, ACCESS_LISTED_PREFIX, prefix) != 0)
        return false;
    memcpy(listed_peer->name, text, name_len);
    listed_peer->name[name_len] = '\0';
    listed_peer->id = listed_peer->name + prefix;
    return claims_id_read(span_of_text(listed_peer->id), &ends_s) &&
           ends_s + LISTED_EXPIRED_S > now_s &&
           hex_decode(text + name_len + 1, 2 * HIDDEN_TAG_BYTES, listed_peer->tag,
                      sizeof listed_peer->tag) &&
           base64_decode(BASE64_URL, (const char *)hidden.data, hidden.len, listed_peer->hidden,
                         sizeof listed_peer->hidden - 1, &listed_peer->len);
}
