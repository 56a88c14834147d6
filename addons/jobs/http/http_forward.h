// SPDX-License-Identifier: Apache-2.0
/* http_forward.h - the rules for forwarding a request to the HTTP server behind a worker
 *
 * Requests and WebSockets reach the server through `aurora serve --http`, or from its node over a
 * lent connection. Both only move bytes. These functions decide what is sent, what is passed back,
 * and what happens if the connection fails; http_response.h parses the response. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "addons/jobs/http/http_response.h"
#include "base/buffer.h"
#include "base/span.h"
#include "http/limits.h"

/* Room for the head of a request, with the server's own headers, or for a response's headers with
 * rewritten URLs. */
#define FORWARD_HEAD_MAX_BYTES (4 * HTTP_HEAD_MAX_BYTES)

struct forward_server {
    struct span host;    /* name and port, for the Host header */
    struct span path;    /* the shared part of the server, such as "/wiki", or empty for all */
    struct span headers; /* credentials, as lines for header_next; they replace the client's */
    bool is_https;
};

/* A request from a job. Any cluster member can send a job, so none of this is trusted. */
struct forward_request {
    struct span method, target; /* `target` is the path and query */
    struct span type;           /* Content-Type, or empty */
    struct span headers;        /* lines for header_next */
    size_t length;              /* of the body */
    bool is_filtered;           /* only certain requests may reach the server (--inference-only) */
};

struct forward_refusal {
    unsigned status; /* 0 if the request is accepted */
    const char *why;
};

/* --- Requests --- */

/* Checks the request, and appends its head to `out`. */
struct forward_refusal forward_request_write(struct buffer *out, const struct forward_server *,
                                             const struct forward_request *);
bool forward_is_websocket(const struct forward_request *);
/* Returns true if the request is for an A2A agent card, in which the worker rewrites the URLs. */
bool forward_is_card(const struct forward_request *);
/* Returns how many bytes at the start of a request's path repeat the end of the server's base path.
 * People write "/v1" both in the server's address and in the client's, and mean it once. */
size_t forward_path_overlap(struct span base_path, struct span path);
/* Returns true if the path has a segment "..", in any spelling that some server or proxy
 * resolves. */
bool forward_path_climbs(struct span path);

/* --- Responses --- */

/* Prepares for the response to this request. */
void forward_response_begin(struct http_response *, const struct forward_request *);
/* Parses more of the response. Returns NULL, or else why it cannot be forwarded. */
const char *forward_response_feed(struct http_response *, const char *data, size_t len);
/* Does the same for the end of the connection. */
const char *forward_response_end(struct http_response *, bool was_reset);
/* Returns true if an incomplete response has something to pass on. `has_begun` says whether its
 * headers have been passed on. */
bool forward_response_has_part(const struct http_response *, bool has_begun);
/* Appends the response's end-to-end headers to `out`, with URLs that lead through the node. Returns
 * the Content-Type instead of appending it. */
struct span forward_response_headers(struct buffer *out, const struct forward_server *,
                                     const struct forward_request *, const struct http_response *);

/* --- Connections --- */

/* Returns true if the connection of a complete response can carry another request. The request
 * must have been sent completely. */
bool forward_keeps(const struct forward_server *, const struct forward_request *,
                   const struct http_response *);
/* Returns for how long a kept connection may be reused, or 0 if the server has announced no limit.
 */
uint32_t forward_idle_ms(const struct http_response *);
/* Returns how many idle connections should be open if this one will not be kept, so that the next
 * request need not wait for a new one. The worker opens them after the response's first part, which
 * is the one that users wait for. */
size_t forward_spares(const struct forward_server *, const struct forward_request *,
                      const struct http_response *);

/* What is known about a connection that ended before its response was complete. */
struct forward_loss {
    bool was_idle;      /* the connection had been open before the request, so it may be stale */
    bool has_response;  /* at least one byte has arrived */
    bool was_reset;     /* it ended with an error, and not with the server's FIN */
    size_t sent;        /* bytes of the request that were written to the socket */
    int unacknowledged; /* bytes that the server's kernel has not acknowledged (SIOCOUTQ) */
    uint64_t waited_ms; /* since the request began */
    /* How much of that is explained by a port that closes all connections after a delay. */
    uint64_t port_delay_ms;
};

/* Returns true if sending the request twice has the same effect as once (RFC 9110, 9.2.2). */
bool forward_is_idempotent(struct span method);
/* Returns true if another server may get the request, should this one turn out to be down. */
bool forward_may_fail_over(const struct forward_request *, const struct forward_loss *,
                           bool runs_model);
/* Returns true if the request should be sent again, on a new connection. */
bool forward_may_repeat(const struct forward_request *, const struct forward_loss *,
                        bool runs_model);
