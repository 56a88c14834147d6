// SPDX-License-Identifier: Apache-2.0
/* past.h - stores the history that the console shows, in memory and on disk
 *
 * The history consists of JSON objects, which are copied into answers unchanged. Each kind has its
 * own limit, so that one busy hour does not push out yesterday's death of a node. The journal
 * `past` in the data directory preserves them across restarts. Only the first HTTP thread stores
 * and saves them, except that every thread has its own copy of PAST_DEATHS. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/json_writer.h"

struct api;
struct loop;

enum past_kind {
    PAST_SAMPLES, /* history samples, one every five minutes (history.h) */
    PAST_HOURS,   /* history samples, one per hour */
    PAST_NODES,   /* events about nodes (timeline.h) */
    PAST_PEERS,   /* events about groups of peers */
    PAST_DEATHS,  /* when nodes died or left (deaths.h) */
    PAST_KINDS
};

void past_init(struct api *);
/* Reads the journal, if the node has a data directory. */
void past_begin(struct api *, struct loop *);
void past_free(struct api *);
/* Adds a JSON object to the history, and removes the one with the same key, unless the key is 0. If
 * there are too many of its kind, drops the oldest, or for events the one that thinning.h
 * chooses. */
void past_keep(struct api *, enum past_kind, uint64_t key, struct span object);
/* Like past_keep, for an object that is still changing. past_put leaves it out until the node has
 * restarted, because the caller has a more recent version. */
void past_keep_draft(struct api *, enum past_kind, uint64_t key, struct span object);
/* Returns the object with this key, or an empty span. */
struct span past_find(const struct api *, enum past_kind, uint64_t key);
/* Returns the object of this kind that was added last, and its key, or an empty span. */
struct span past_latest(const struct api *, enum past_kind, uint64_t *key);
/* Returns the object that was added `age` objects before the latest one, like past_latest. */
struct span past_earlier(const struct api *, enum past_kind, size_t age, uint64_t *key);
/* Returns the value of an object's member, or 0 if it is not a whole number. */
uint64_t past_number(struct span object, const char *name);
/* Writes all objects of this kind into the open array, oldest first. */
void past_put(const struct api *, enum past_kind, struct json_writer *);
