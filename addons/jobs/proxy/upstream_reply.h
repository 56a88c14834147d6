// SPDX-License-Identifier: Apache-2.0
/* upstream_reply.h - the state of `aurora serve --http`, and its messages to the node about jobs */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/queue.h>

#include "addons/jobs/proxy/http_target.h"
#include "addons/jobs/proxy/server_link.h"
#include "addons/jobs/proxy/server_watch.h"
#include "base/span.h"
#include "tools/client/session.h"

struct transfer;

/* An HTTP server, and our session with the node that sends us requests for it. */
struct upstream {
    struct session *session;
    struct http_target target;
    char *peer_id; /* our peer's id */
    bool is_inference_only;
    struct links links;
    LIST_HEAD(, transfer) transfers;
    long websockets; /* how many of the transfers are open WebSockets */
    /* Called if a request has failed or got 503. If `is_down`, no connection could be made. */
    void (*on_trouble)(struct upstream *, bool is_down);
    struct server_watch *watch;
    unsigned known_swaps; /* how many of watch->swaps the node knew of when it sent its last job */
    void (*on_checked)(struct upstream *); /* called if `watch` may have new results */
};

/* Sends a message to the node if we are connected to one. Always frees the message. */
void upstream_reply(const struct upstream *, json_t *message);
/* Sends a part of a job's answer: the members of `message`, which it frees, and `body` unless its
 * data is NULL. Returns how many bytes the node counts as unread for it. */
size_t upstream_reply_result(const struct upstream *, json_int_t job, json_t *message,
                             struct span body);
/* Reports that there is no response, or that it was cut short. */
void upstream_reply_failure(const struct upstream *, json_int_t job, unsigned status,
                            const char *why);
/* Returns the members for a response's status, Content-Type and header lines. JSON cannot express
 * repeated names, or bytes that are not UTF-8. If `is_exact`, these are added in base64. */
json_t *upstream_head(unsigned status, struct span type, struct span headers, bool is_exact);
