// SPDX-License-Identifier: Apache-2.0
/* http_header.h - reads lists of headers, which are stored as lines such as "name:value\n" */
#pragma once

#include <stdbool.h>

#include "base/ascii.h"
#include "base/span.h"

/* Return true if HTTP allows this name or value (RFC 9110, section 5). */
bool header_name_is_valid(struct span name);
bool header_value_is_valid(struct span value);

static inline bool header_is(struct span name, const char *wanted)
{
    return ascii_equal_nocase(name, span_of_text(wanted));
}

/* Removes the next header from `lines`. Skips invalid headers. Returns false at the end. */
bool header_next(struct span *lines, struct span *name, struct span *value);
/* Returns the value of the first header with this name. Its data is NULL if there is none. */
struct span header_find(struct span lines, const char *name);

/* Returns true for headers that concern only one connection, which a proxy must not forward (RFC
 * 9110, section 7.6.1). `connection` is the value of the message's Connection header. */
bool header_is_hop_by_hop(struct span name, struct span connection);
/* Returns true for request headers that determine the destination or framing, which the proxy sets
 * itself. */
bool header_is_framing(struct span name);

/* Finds the URL in a response header that has one: Location, Content-Location or Refresh. Returns
 * false for other headers, and for a Refresh that only reloads the page. If a Refresh is so
 * irregular that browsers might read another URL from it, the URL's data is NULL. */
bool header_url(struct span name, struct span value, struct span *url);
