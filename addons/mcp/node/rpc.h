// SPDX-License-Identifier: Apache-2.0
/* rpc.h - parses JSON-RPC messages of the Model Context Protocol (MCP)
 *
 * There are two generations of MCP. Up to version 2025-11-25, clients start a session with
 * `initialize`. Newer versions, called "modern" in this code, have no sessions: each message names
 * its version in params._meta, and HTTP headers repeat some of the fields for proxies. */
#pragma once

#include <stdbool.h>

#include "base/json_object.h"
#include "node/http/http.h"

struct rpc_arguments {
    struct json_object object; /* has no members if the message has no arguments */
    /* decoded value of each member, with NULL data if it is not a string */
    struct span texts[JSON_OBJECT_MEMBERS_MAX];
    bool is_malformed; /* `arguments` is not an object, or has too many members */
};

struct rpc_message {
    struct span id; /* JSON; empty for a notification, which gets no response */
    struct span method;
    struct span tool; /* this and `arguments` are only set for tools/call */
    struct rpc_arguments arguments;
    struct span wanted_version; /* only set for `initialize` */
    /* JSON, or empty if the client does not want progress notifications */
    struct span progress_token;
    struct span cancelled; /* JSON: the id of the request that notifications/cancelled names */
    struct span client;    /* name of the client's program, or empty */
    bool is_modern;        /* protocol version 2026-07-28 or later */
};

struct rpc_error {
    int code; /* 0 if there is no error */
    const char *text;
    /* protocol version that the client wants but this node does not support, or empty */
    struct span version;
};

/* The body of a request. */
struct rpc_body {
    struct rpc_message message; /* its spans point into the request or `room` */
    struct rpc_error error;
    uint8_t *room; /* owned: decoded strings */
};

/* Parses the body of a request, unless another thread has already done so (http_body_reader). Free
 * it with rpc_body_free. */
struct rpc_body *rpc_body_of(const struct http_request *);
void rpc_body_free(const struct http_request *, struct rpc_body *);
extern const struct http_body_reader rpc_body_reader;

/* Returns an argument as JSON, or an empty span. */
static inline struct span rpc_argument(const struct rpc_arguments *arguments, const char *name)
{
    return json_object_member(&arguments->object, name);
}
/* Returns an argument's text, with NULL data if there is none or if it is not a string. */
struct span rpc_argument_text(const struct rpc_arguments *, const char *name);
static inline bool rpc_argument_is_true(const struct rpc_arguments *arguments, const char *name)
{
    return span_equal(rpc_argument(arguments, name), span_of_text("true"));
}

/* Returns true for the supported versions that begin with `initialize`. */
bool rpc_is_legacy_version(struct span version);
