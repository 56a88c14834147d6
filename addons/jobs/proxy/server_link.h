// SPDX-License-Identifier: Apache-2.0
/* server_link.h - connections to the HTTP server behind `aurora serve --http`
 *
 * libcurl only resolves the name, connects and encrypts. It never sees a request, because it has
 * rules of its own for headers and retries, which would differ from those of lent connections. */
#pragma once

#include <curl/curl.h>
#include <stdbool.h>
#include <sys/queue.h>

#include "addons/jobs/proxy/http_target.h"
#include "addons/jobs/proxy/lending.h"

struct links;

struct link {
    LIST_ENTRY(link) next;
    struct links *links;
    CURL *curl;
    int socket;       /* -1 until connected */
    unsigned watched; /* EPOLLIN, EPOLLOUT or both */
    bool was_idle;
    bool is_spare; /* opened while the server was answering on another connection */
    long ends_ms;  /* when the link times out, or 0 */
    /* Called when the link has connected, is ready, or has failed. NULL if the link is idle. */
    void (*on_ready)(void *owner, CURLcode);
    void *owner;
};

struct links {
    const struct http_target *target;
    struct lending lending;
    CURLM *multi;
    int events; /* epoll descriptor, which is readable when links_turn has work */
    int timer;  /* timerfd for libcurl's timeouts */
    int tick;   /* timerfd for link.ends_ms */
    bool is_ticking;
    LIST_HEAD(, link) all;
};

void links_open(struct links *, const struct http_target *);
void links_close(struct links *);
/* Handles one pending event, and returns its descriptor, or -1. The caller may add descriptors of
 * its own to `events`. */
int links_turn(struct links *);
/* Opens a connection for the next request, and lends it to the node if possible. */
void links_add_spare(struct links *);
/* Adds spare connections until we have `count` connections, including busy ones. */
void links_prepare(struct links *, size_t count);

/* Returns an idle link, unless `is_fresh`, or else a new one. It may still be connecting. */
struct link *link_take(struct links *, bool is_fresh, void (*on_ready)(void *, CURLcode),
                       void *owner);
void link_watch(struct link *, bool reads, bool writes);
/* Makes the link fail with CURLE_OPERATION_TIMEDOUT in about this time. */
void link_limit(struct link *, long ms);
/* Keeps the link for a later request, or passes it to the node if `lends` and that is possible.
 * `idle_ms` is how long it may be reused, or 0 for the default. */
void link_release(struct link *, bool lends, long idle_ms);
void link_close(struct link *);
