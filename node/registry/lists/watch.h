// SPDX-License-Identifier: Apache-2.0
/* watch.h - manages the clients of GET /v1/watch, and records the changes that they get
 *
 * Each change to the view is written once, into a ring buffer. A watcher (watcher.h) is a client
 * with a position in this buffer and a filter. Once it has received all changes, it is idle until
 * watch_round wakes it. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "base/buffer.h"
#include "base/json_writer.h"
#include "node/cluster/view/view.h"
#include "node/cluster/view/watch_ring.h"
#include "node/registry/lists/watch_pages.h"

struct api;
struct watcher;

/* The events of the changes from `from` up to but excluding `to`, for watchers with this filter. */
struct watch_joined {
    uint64_t filter, from, to, event_count;
    struct shared_text *text; /* owned, or NULL */
};

struct watchers {
    uint64_t stream; /* random id of this process, which is a part of each event id */
    struct watch_ring ring;
    struct watch_pages pages;
    struct watch_joined joined[WATCH_JOINED_FILTERS]; /* indexed by the hash of the filter */
    TAILQ_HEAD(, watcher) all;
    size_t count;
    uint64_t left_ms;  /* when the last watcher disconnected */
    uint64_t round_ms; /* when idle watchers were last woken */
    bool has_news;     /* there are changes since idle watchers were last woken */
    bool was_complete; /* api_has_all_peers after the last event */
    /* For watchers with serving=true: the peers that they hold, and when the first of the idle
     * ones is due, or UINT64_MAX. */
    size_t serving_count;
    uint64_t serving_due_ms;
    /* Generations of the view: after the last event, after the last change that the ring buffer
     * lacks, and after a record was last replaced by one with the same content. */
    uint64_t generation, unrecorded_generation, restamped_generation;
    struct buffer scratch; /* buffer for the event that is being written */
    /* Cached keep-alive event. It contains the id of change number keep_alive_of, so the next
     * change makes it outdated. */
    struct shared_text *keep_alive;
    uint64_t keep_alive_of;
};

void watch_init(struct api *);
/* Call this only after all watchers have been freed. */
void watch_free(struct api *);

/* Returns true if all running nodes have just started. Even a complete list then lacks the services
 * that have yet to register again. */
bool watch_is_cold_start(const struct api *);
struct shared_text *watch_completeness_text(struct api *, bool is_complete);

/* The state of the view before an event changed it. */
struct watch_before {
    struct watch_facts *peer; /* facts from the peer's old record, or NULL if the peer is new */
    uint64_t generation;
    bool home_was_gone, was_orphaned;
    bool was_synced; /* the view had the whole registry */
};
struct watch_before watch_capture(const struct watchers *, const struct view *,
                                  const struct gossip_event *);
/* Records the change that an event has made to the view, and frees the result of watch_capture.
 * Call this after view_apply. */
void watch_record(struct api *, const struct gossip_event *, struct watch_before);
/* Returns true if, since this generation of the view, only single peers have changed, and each
 * change has entered the ring buffer. */
bool watch_has_changes_since(const struct api *, uint64_t generation);
/* Disconnects watchers that have fallen too far behind, sends keep-alives, and frees the ring
 * buffer if there has been no watcher for a while. Call this regularly. */
void watch_on_time(struct api *);

/* Returns the time until idle watchers are woken next, or UINT64_MAX if there are no changes to
 * send. */
uint64_t watch_wait_ms(const struct watchers *, uint64_t now_ms);
/* Updates the gauges of /metrics. */
void watch_publish(struct api *);
/* Wakes all idle watchers if there are changes, unless they were woken only a moment ago. */
void watch_round(struct api *);

/* --- Called by watchers --- */

void watch_join(struct watchers *, struct watcher *);
void watch_leave(struct watchers *, struct watcher *, uint64_t now_ms);

/* Writes "id: <stream>-<number>\n" into the scratch buffer, which holds one event at a time. */
void watch_put_id(struct watchers *, uint64_t number);
/* Parses an event id. Returns false if the id comes from another process, or the number is too
 * large. */
bool watch_read_id(const struct watchers *, struct span text, uint64_t *number);
/* Writes "data: " and opens a JSON object. Returns a position to pass to watch_data_end. */
size_t watch_data_begin(struct watchers *, struct json_writer *);
/* Closes the object, removes its line breaks, and completes the event. */
void watch_data_end(struct json_writer *, size_t at);
/* Moves the content of the scratch buffer into a new text that all watchers can share. */
struct shared_text *watch_text(struct api *);
/* Returns a keep-alive event with the latest event id. It is valid until the next change. */
struct shared_text *watch_keep_alive(struct api *);
/* Returns a "down" event without its first line, for watchers whose filter the peer matched only
 * before the change. */
struct shared_text *watch_left_text(struct api *, uint64_t number);
/* Return an event without its first line, for a single watcher. The caller releases it. */
struct shared_text *watch_peer_text(struct api *, uint64_t number, struct view_peer *);
struct shared_text *watch_filtered_text(struct api *, uint64_t number, const struct blob *);
