// SPDX-License-Identifier: Apache-2.0
/* watch_size.h - limits the watches of public tokens to PUBLIC_LIST_MAX matching peers
 *
 * Counting the events that a client was sent would not work: a resumed watch has no snapshot, and
 * the changes after a snapshot may repeat its contents. So this counts the matching peers in the
 * view, in steps, and then follows the ring of changes. The filter serving=true is not applied. */
#pragma once

#include "node/cluster/view/watch_filter.h"

struct api;
struct caller;
struct http_exchange;

/* The error message, for a refused watch as well as for one that is ended. */
extern const char watch_size_error[];

/* Zeroed memory starts a count. */
struct watch_size {
    size_t count;    /* matching peers up to `after`, as they were before change number `next` */
    uint64_t next;   /* number of the next change in the ring */
    bool is_counted; /* the count has passed the last peer */
    size_t after_len;
    char after[PEER_ID_MAX_BYTES];
};

enum watch_size_result { WATCH_SIZE_FITS = 0, WATCH_SIZE_COUNTING, WATCH_SIZE_EXCEEDED };

/* Updates the count, for the rest of this step's time. The filter may be NULL. */
enum watch_size_result watch_size_check(struct watch_size *, const struct api *,
                                        const struct watch_filter *);
/* Responds with 403 and returns false if api->query matches too many peers for this caller. Must
 * finish in one step, so it examines a limited number of peers. watch_size_check finds the rest. */
bool watch_size_admit(struct api *, struct http_exchange *, const struct caller *);
