// SPDX-License-Identifier: Apache-2.0
/* sighting.h - a member's signed report that an outdated node (outdated.h) is running
 *
 * Encoded as [96, signer, epoch, age_ms, ALIVE]. Release 1.11.0 forwards this kind without reading
 * it, whereas a bare ALIVE would make it admit a node that may have stopped. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

struct blob;
struct gossip;

struct sighting {
    uint64_t age_ms; /* time since the sign of life */
    struct span alive;
};

/* Returns a statement that the caller owns, or NULL if the ALIVE is too long. */
struct blob *sighting_sign(struct gossip *, const struct sighting *);
/* Returns false for any other statement. Does not verify signatures. */
bool sighting_read(struct span statement, struct sighting *);
/* Handles a sighting whose outer signature has been verified (outdated.c). */
void outdated_on_sighting(struct gossip *, const struct sighting *);
