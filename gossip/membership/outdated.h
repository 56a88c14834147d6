// SPDX-License-Identifier: Apache-2.0
/* outdated.h - running nodes whose protocol version is below PROTOCOL_VERSION_MIN
 *
 * Such a node is not admitted as a member, so this node lacks its peers, and must not claim to have
 * converged. The failure detector does not watch it either. Instead, it counts as running for
 * OUTDATED_SILENCE_MS after its signed ALIVE last arrived, from itself or from a member that lists
 * it as alive, here or at another member (sighting.h). JOINs make a silent one repeat it. */
#pragma once

#include <stdint.h>

#include "base/span.h"
#include "gossip/core/verdict.h"

/* One is enough to report. Further nodes are found when these have been upgraded. */
#define OUTDATED_MAX 8

struct alive;
struct gossip;
struct life;
struct member;

struct outdated_node {
    struct life *life; /* owns a reference to the statement; NULL if the entry is free */
    uint64_t heard_ms, asked_ms;
};

/* Handles the ALIVE of such a node. Never returns NEWS_NEW, because it is not spread. */
enum news_verdict outdated_on_alive(struct gossip *, struct span statement, const struct alive *);
/* Returns the ALIVE of one that is running, or NULL. */
const struct life *outdated_first(const struct gossip *);
/* Sends a sighting of it to a joining member, which would not find it in our member list. */
void outdated_pass_on(struct gossip *, struct member *to);
/* Called about once a second. Sends the JOINs, and drops nodes that have stopped or been upgraded.
 */
void outdated_check(struct gossip *);
void outdated_free(struct gossip *);
