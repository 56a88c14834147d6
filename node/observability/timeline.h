// SPDX-License-Identifier: Apache-2.0
/* timeline.h - GET /v1/events: what happened in the cluster, grouped by cause
 *
 * Each event about a node is listed. Peers that register, move or disappear at the same node for
 * the same reason are counted in one event. GET /v1/why lists the single steps. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "gossip/gossip.h"

struct api;

void timeline_init(struct api *);
/* Saves the unfinished groups of events, and frees the timeline. */
void timeline_free(struct api *);
/* Returns true if a peer that has appeared is new. A restarted cluster also restores old ones. */
bool timeline_is_registration(const struct api *, const struct record *);
/* Records that this node's previous run is known to have lasted until `time` (ISO 8601). */
void timeline_keep_stop(struct api *, struct span time);
/* Records that this node has stalled between these times (monotonic clock), if that was long. */
void timeline_keep_pause(struct api *, uint64_t from_ms, uint64_t to_ms);
/* Counts an event about a peer. Call this before applying the event to the view. `record` is the
 * event's decoded record, or NULL if it has none. */
void timeline_count(struct api *, const struct gossip_event *, const struct record *record);
/* Saves the events about nodes that /v1/why has recorded. Call this after applying the event to the
 * view, which then knows the node's name. */
void timeline_keep(struct api *, const struct gossip_event *);
