// SPDX-License-Identifier: Apache-2.0
/* http_request.h - a complete, valid HTTP request */
#pragma once

#include <stdbool.h>

#include "base/buffer.h"
#include "base/span.h"
#include "gossip/base/addr.h"
#include "http/limits.h"
#include "node/http/limits.h"

enum http_request_method {
    METHOD_OTHER = 0,
    METHOD_GET,
    METHOD_HEAD,
    METHOD_POST,
    METHOD_PUT,
    METHOD_DELETE,
    METHOD_OPTIONS
};

/* The headers that the server and the application use. All others are ignored. */
enum http_header {
    HEADER_OTHER = 0,
    HEADER_HOST,
    HEADER_AUTHORIZATION,
    HEADER_API_KEY,
    HEADER_CONTENT_TYPE,
    HEADER_CONTENT_ENCODING,
    HEADER_EXPECT,
    HEADER_ACCEPT,
    HEADER_ACCEPT_ENCODING,
    HEADER_TRANSFER_ENCODING,
    HEADER_IF_NONE_MATCH,
    HEADER_LAST_EVENT_ID,
    HEADER_IDEMPOTENCY_KEY,
    HEADER_ORIGIN,
    HEADER_FETCH_SITE,
    HEADER_PURPOSE,
    HEADER_PRIORITY, /* only used to detect a browser */
    HEADER_USER_AGENT,
    HEADER_FORWARDED_FOR,
    HEADER_FORWARDED,
    HEADER_REAL_IP,
    HEADER_VIA, /* only used to detect a proxy */
    HEADER_PREFLIGHT_METHOD,
    HEADER_PREFLIGHT_NETWORK,
    HEADER_CONNECTION,
    HEADER_UPGRADE, /* only set if Connection also lists it */
    HEADER_WEBSOCKET_KEY,
    HEADER_WEBSOCKET_VERSION,
    /* All headers of agent protocols (MCP, A2A), each stored as a newline, its name, ":" and its
     * value. */
    HEADER_AGENTS,
    /* All headers that are not in this enum, stored like HEADER_AGENTS. Only stored if the
     * application needs them (http_application.passes_on). */
    HEADER_REST,
    HEADERS
};

/* A parsed request. Its spans are only valid until the request is answered or has to wait for its
 * response. */
struct http_request {
    enum http_request_method method;
    char method_name[HTTP_METHOD_BYTES]; /* "PUT", for example; also set if the method is
                                            METHOD_OTHER */
    struct span path;                    /* still percent-encoded; begins with "/", or is "*" */
    struct span query;                   /* the part after "?", still percent-encoded */
    struct span headers[HEADERS];        /* data is NULL for missing headers */
    struct span body;
    struct addr from;
    /* True if a trusted proxy has named the client in `from`. Otherwise `from` is the address that
     * connected to us. */
    bool is_named;
    /* For the application: a value to cache, such as the route. Reused if the next request on this
     * connection is identical. */
    const void **known;
    /* For the application: result of its `read` callback for a large body, or NULL. */
    void *read_body;
};

/* Position of a string in a message's headers. `is_set` is true even if the string is empty. */
struct http_piece {
    size_t at, len;
    bool is_set;
};

/* A request and the bytes that it points to. It can be passed to another thread. */
struct http_message {
    /* Only valid once the message is complete, except for `from` and `known`. */
    struct http_request request;
    const void *known; /* value that http_request.known points to */
    bool is_http10;
    bool is_last; /* the client wants the connection to close after this request */
    struct buffer head, body;
    struct http_piece target, headers[HEADERS];
    size_t header_end; /* no header is present at or after this index */
};

/* Initialises an empty message. Its buffers grow as needed, up to their limits. */
void http_message_init(struct http_message *);
void http_message_free(struct http_message *);
/* Returns the header's value, or a span with NULL data if the header is missing. */
struct span http_message_header(const struct http_message *, enum http_header);
/* Fills in message->request once all bytes have arrived. The request is valid as long as the
 * message is not changed. */
void http_message_end(struct http_message *, enum http_request_method);
/* Returns true for headers of agent protocols. Only checks the prefix (Mcp-, A2A- or, in A2A 0.3,
 * X-A2A-), because these protocols have many headers and tools add more. */
bool http_is_agents_header(struct span name);
/* Returns the value of such a header, or an empty span if it is missing. */
struct span http_request_agent_header(const struct http_request *, const char *name);
/* Returns the client's address, or NULL if the request came through a proxy that we do not trust to
 * name its client. */
const struct addr *http_request_client(const struct http_request *);
/* Returns the path and query of a request target, which may be a complete URL such as
 * "http://host/path?query" (RFC 9112, section 3.2). */
struct span http_target_path(struct span target);
