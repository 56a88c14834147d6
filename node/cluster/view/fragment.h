// SPDX-License-Identifier: Apache-2.0
/* fragment.h - a bounded cache of peers as JSON, complete except for `last_seen` */
#pragma once

#include "base/json_writer.h"
#include "node/cluster/view/view.h"

/* A peer as JSON. The text is
 *  "peer_id":...,"address":...,"port":...,"archetypes":[...],"last_seen":"","metadata":{...}
 * without braces around it, so that the caller can add more members. */
struct fragment {
    struct view_peer *peer;
    TAILQ_ENTRY(fragment) by_age;
    size_t len, hole; /* `hole` is the offset at which to insert the value of last_seen */
    char text[];
};

/* Returns the peer's JSON text from the cache, or creates it. The result is valid until the next
 * event or the next call. */
const struct fragment *fragment_of(struct view *, struct view_peer *);
/* Removes the peer's JSON text from the cache. Call this when the peer is removed. */
void fragment_drop(struct view *, struct view_peer *);

/* Writes a peer's id, address, port, archetypes and metadata into an open JSON object. */
void fragment_put_description(struct json_writer *, const struct peer_description *);
/* Writes the cached peer into an open JSON object. `last_seen` is an ISO 8601 time. */
void fragment_put(struct json_writer *, const struct fragment *, const char *last_seen);
