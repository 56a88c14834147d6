// SPDX-License-Identifier: Apache-2.0
/* models.h - picks the peers for a request based on the model named in its body
 *
 * This works because `aurora serve --http` registers its server's model names as archetypes. */
#pragma once

#include "node/registry/api/api.h"

#define MODEL_ROOM_BYTES (PEER_ARCHETYPE_MAX_BYTES + 2) /* including quotes */

struct model_choice {
    struct span kind;  /* archetype that the peers must have */
    struct span model; /* model that the peers must have, or empty for any */
};

/* Chooses which peers get a request. `kinds` is one archetype, or several in order of preference,
 * such as "gpu,laptop". Picks the first archetype with a peer that has the model named in the body,
 * or else the first one that has any peers. */
struct model_choice model_choose(const struct api *, struct span kinds, struct span body,
                                 char room[MODEL_ROOM_BYTES]);
