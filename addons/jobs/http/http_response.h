// SPDX-License-Identifier: Apache-2.0
/* http_response.h - parses HTTP responses from other servers, which arrive in arbitrary pieces */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/buffer.h"
#include "http/http_syntax.h"

struct http_response {
    struct http_syntax syntax;
    bool is_for_head;  /* the response to a HEAD request, which has no body */
    bool may_switch;   /* set this after http_response_begin if the request was for a WebSocket */
    bool has_switched; /* the status is 101, and the body is all that follows on the connection */
    bool is_encoded;   /* the body has a transfer coding other than chunked */
    /* Status and headers, which are complete once has_head is true. The headers are lines such as
     * "name:value\n", with names in lower case. */
    unsigned status;
    struct buffer headers;
    bool has_head;
    bool has_length; /* the server has announced the length of the body */
    /* The part of the body in the latest input. Valid until the next input is parsed or this one is
     * freed. */
    struct span body;
    struct buffer joined; /* memory for `body` if it came in several chunks */
    bool is_whole;
    bool keeps;         /* the connection can be used for another request */
    bool is_persistent; /* the headers allow that */
    bool is_in_value;
};

/* Prepares for a new response. The struct must be zeroed before the first call, and must not be
 * moved afterwards. */
void http_response_begin(struct http_response *, bool is_for_head);
void http_response_free(struct http_response *);
/* Parses more of the response. Returns false if it is malformed. */
bool http_response_feed(struct http_response *, const char *data, size_t len);
/* Call this at the end of the connection, which may also be the end of the body. Returns true if
 * the response is complete. */
bool http_response_end(struct http_response *);
