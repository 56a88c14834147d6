// SPDX-License-Identifier: Apache-2.0
/* profile.h - reads a peer's capabilities from its record
 *
 * A profile consists of optional members of the peer's metadata: `name`, `about`, `keywords`, and
 * `examples`, a list of questions that the peer can answer. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "gossip/wire/blob.h"
#include "gossip/wire/statement.h"

#define PROFILE_EXAMPLES_MAX 5 /* the ARD specification allows no more */

/* A peer's profile, parsed from its record. The spans point into the record or into `room`. */
struct profile {
    struct record record;
    struct span name;     /* the peer's ID if the metadata contains no name */
    struct span about;    /* description of the peer; may be empty */
    struct span keywords; /* further words to search by, which are not shown */
    struct span examples[PROFILE_EXAMPLES_MAX];
    size_t example_count;
    size_t room_used;
    uint8_t room[PEER_METADATA_MAX_BYTES];
};

/* Returns false if the peer does not belong in the catalogue: it is unlisted, or has neither
 * `about` nor an archetype, so that nobody can tell what it does. */
bool profile_read(struct profile *, const struct blob *record);
