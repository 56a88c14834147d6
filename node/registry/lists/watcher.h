// SPDX-License-Identifier: Apache-2.0
/* watcher.h - a client of GET /v1/watch: keeps its position, and chooses what to send next
 *
 *      snapshot, in pages  -->  live: changes as they come  -->  end, perhaps with a last event
 *      resumed             -->
 *
 * Each page is written from the current view, as soon as the socket has room for it. Changes made
 * since the first page follow after the last one. This way, a watcher holds at most one page or
 * event in memory. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "node/http/http_exchange.h"
#include "node/registry/api/hold.h"
#include "node/registry/lists/watch.h"

struct watcher {
    struct http_stream stream; /* must be first, because watcher_of casts to this struct */
    struct api *api;
    struct hold hold;
    TAILQ_ENTRY(watcher) place;    /* entry in watch.all */
    struct watch_filter *filter;   /* owned, or NULL if the client wants all peers */
    struct serving_watch *serving; /* replaces the ring buffer if the filter has serving=true */
    struct watch_size *size;       /* owned, or NULL if the number of peers is not limited */
    bool is_too_large;             /* the stream is ending because of that limit */
    bool is_idle;                  /* there was nothing to send at the last attempt */
    bool is_early;                 /* the snapshot has to wait until the first sync is complete */
    bool is_complete;              /* what the client was last told about api_has_all_peers */
    /* the client now gets changes, because its snapshot is complete or was not needed */
    bool is_live;
    const char *reason; /* why the client gets a snapshot; sent with it */
    uint64_t next;      /* number of the next change to match against the filter */
    /* Used after a reconnect to count the changes that the client has missed. Changes up to
     * `counted` have been checked, and `missed` of them matched the filter. `counted` is 0 once the
     * client has been told. */
    uint64_t counted, missed;

    /* First line of the event that is being sent, as a constant string. `text` is the rest. */
    const char *line;
    struct shared_text *text; /* NULL if no event is being sent */
    size_t sent;              /* how many bytes of `line` and `text` have been sent */
    struct shared_text *last; /* final event to send before the stream ends */

    /* The last peer_id that the snapshot has reached, or NULL at the beginning. */
    char *cursor;
    size_t cursor_bytes;
    uint64_t spoke_ms; /* when something was last sent */
};

static inline struct watcher *watcher_of(struct http_stream *stream)
{
    return (struct watcher *)(void *)stream;
}

/* Creates a watcher that gets all changes after `last_event_id`, or a snapshot if its data is NULL.
 * Takes ownership of the filter. The caller either opens the watcher's stream, or calls the stream
 * functions (watcher_output and others) itself. */
struct watcher *watcher_new(struct api *, const struct caller *, struct watch_filter *,
                            struct span last_event_id);

/* Returns true if the client reads so slowly that the ring buffer has overwritten its next
 * changes, or if there is no room for the peers of its filter serving=true. */
bool watcher_is_too_slow(const struct watcher *, const struct watch_ring *);

/* Skips the changes that do not match an idle watcher's filter. Returns true if none is left, so
 * that the watcher need not be woken, which takes much longer. */
bool watcher_skip_changes(struct watcher *);

/* Functions of the watcher's event stream (struct http_stream_functions). */
int watcher_output(struct http_stream *, struct iovec *, int max);
void watcher_sent(struct http_stream *, size_t len);
void watcher_stop(struct http_stream *, bool is_slow);
void watcher_free(struct http_stream *);
