// SPDX-License-Identifier: Apache-2.0
/* mixture.h - detects whether members run different releases, and whether these are compatible
 *
 * During a rolling upgrade, members run different releases. That is fine as long as each member can
 * read everything that the others write. */
#pragma once

#include <stdint.h>

#include "gossip/gossip.h"

/* The release and protocol versions that a member announces. */
struct dialect {
    char release[NODE_RELEASE_MAX_BYTES + 1];
    uint64_t reads; /* highest protocol version that the member can read, or 0 if unknown */
    uint64_t needs; /* lowest protocol version that can read everything the member writes */
};

struct dialect dialect_of(const struct alive *);
bool dialects_differ(const struct dialect *, const struct dialect *);

enum mixture_kind {
    MIXTURE_NONE = 0,     /* all members run the same release */
    MIXTURE_COMPATIBLE,   /* releases differ, but are compatible */
    MIXTURE_INCOMPATIBLE, /* some member cannot read what another one writes */
};

/* The result for all cluster members passed to mixture_add so far: whether their releases differ,
 * and whether these are compatible. Initialise it with zeros. */
struct mixture {
    enum mixture_kind kind;
    struct dialect first;
    uint64_t reads_least, needs_most;
};

/* Adds a member. Ignores it if it is dead, or if its release is unknown. */
void mixture_add(struct mixture *, enum member_state, const struct dialect *);

#define OUTDATED_STEP                                                                           \
    "upgrade it to Aurora 1.11.0 first, and then to this release; if it has stopped for good, " \
    "run `aurora forget` for it on a node that runs 1.11.0"
#define OUTDATED_TEXT_BYTES (NODE_NAME_MAX_BYTES + NODE_RELEASE_MAX_BYTES + 256)
/* Writes a sentence that names a node which is too old to be a member. Returns `out`. */
const char *mixture_describe_outdated(const struct gossip_outdated *, bool with_step,
                                      char out[OUTDATED_TEXT_BYTES]);
