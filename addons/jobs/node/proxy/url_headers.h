// SPDX-License-Identifier: Apache-2.0
/* url_headers.h - filters the headers between a client and the HTTP server behind a worker
 *
 * All headers are forwarded except these: headers about the connection, the client's credentials
 * for this node, and response headers that would affect this node's own site. */
#pragma once

#include <stdbool.h>

#include "base/buffer.h"
#include "base/span.h"
#include "node/http/http_request.h"

/* Maximum number of headers in a request. */
#define URL_HEADERS_MAX 100

/* How a request has reached the proxy. */
struct url_route {
    const char *own_url; /* the node's URL */
    struct span prefix;  /* the start of the path, which selects the worker, such as "/at/gpu" */
    bool is_http10;
};

/* Writes the request's headers as lines for job_header_next, combining headers with the same name.
 * Adds Via and X-Forwarded-For, and X-Forwarded-Host, -Proto and -Prefix, which the server needs to
 * generate correct links to itself. Returns false if there are too many headers. */
bool url_request_headers(struct buffer *lines, const struct http_request *,
                         const struct url_route *);

/* Returns true if this header from a worker's answer may be forwarded to the client. */
bool url_answer_header_passes(struct span name);

/* Appends "?" and the request's query, if it has one. Leaves out parameters that repeat the access
 * token of the headers, such as the `key` of some SDKs. */
void url_request_query(struct buffer *target, const struct http_request *);
