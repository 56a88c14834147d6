// SPDX-License-Identifier: Apache-2.0
/* url_redirect.h - decides where a worker may redirect its requester
 *
 * HTTP clients follow redirects and send their headers again: Authorization to the same site, and
 * X-Api-Key anywhere. A worker could thus use the requester's token at the node, or collect it at
 * another server. The requester's node checks this, because the worker is not trusted. */
#pragma once

#include <stdbool.h>

#include "base/span.h"

/* The request as its client sees it. */
struct url_scope {
    struct span host, public_host; /* Host, and X-Forwarded-Host if a proxy has changed it */
    struct span prefix;            /* the path that selects the worker, such as "/to/wiki" */
    struct span token_segment;     /* "/access_token=TOKEN" if that follows the prefix */
    unsigned depth;                /* number of slashes in the path after the prefix */
    bool is_https;
    bool has_token;    /* an access token is in the headers */
    bool is_truncated; /* the URL has too many workers to choose among them by more than records */
};

/* Returns a copy that contains its texts. Free it with mem_free. */
struct url_scope *url_scope_copy(const struct url_scope *);

/* Returns true if a Location stays below the worker's prefix, or, for a request without a token,
 * leads to another server. Refuses spellings that clients resolve in different ways. */
bool url_redirect_is_safe(const struct url_scope *, struct span location);
/* Returns the position after the prefix in a Location that stays below it, or else 0. A relative
 * path has no prefix. */
size_t url_redirect_prefix_end(const struct url_scope *, struct span location);
