// SPDX-License-Identifier: Apache-2.0
/* view_samples.h - decides from repeated samples whether nodes list the same peers
 *
 * One sample is not enough, because nodes are queried at slightly different times, and changes are
 * in flight. Each node is compared with a reference node, and the first rule that applies decides:
 *
 * 1. It is equal if both had the same view digest in any round.
 * 2. It is different if the digests differed by the same amount in two rounds that were
 *    VIEW_LASTING_MS apart. A digest is a sum over all peers, so changes that both nodes have
 *    applied cancel out, and only a lasting difference gives the same amount again.
 * 3. It is behind if it still lacks log entries that the reference had VIEW_LASTING_MS earlier.
 * 4. Otherwise, the peers are changing too quickly to compare digests, and the node keeps up. */
#pragma once

#include <jansson.h>
#include <stdint.h>

/* Changes normally spread within milliseconds. This also allows for several lost packets. */
#define VIEW_LASTING_MS 2000

enum view_verdict {
    VIEW_UNKNOWN, /* the node or the reference has not reported a digest */
    VIEW_EQUAL,
    VIEW_DIFFERENT,
    VIEW_BEHIND,
    VIEW_CHANGING,
};

/* Appends a round to the array `rounds`: the status of each node, as survey_ask() has collected it
 * between the two times. */
void view_samples_add(json_t *rounds, const json_t *nodes, int64_t began_ms, int64_t ended_ms);

/* Returns the id of the reference node, or NULL if no node has reported a digest. It belongs to
 * the largest group that had the same digest in any round. In a tie, the earlier round counts, and
 * then the node that has applied the most changes. */
const char *view_samples_reference(const json_t *rounds);

enum view_verdict view_samples_judge(const json_t *rounds, const char *reference, const char *id);

/* Returns the latest status of a node, or NULL. */
const json_t *view_samples_latest(const json_t *rounds, const char *id);
