// SPDX-License-Identifier: Apache-2.0
/* origin.h - decides which web pages this node answers
 *
 * Any web page can make the browser send a request or open a WebSocket to any site. The `Origin`
 * header names the page's site. It is "null" for pages from local files and sandboxes, which any
 * site can create.
 *
 * `allowed` is the value of --cors-origin: "*", "null", or origins separated by commas. It is empty
 * by default. */
#pragma once

#include <stdbool.h>

#include "node/http/http_request.h"

struct view;

/* This node's host names, to recognise web pages that it has served itself. */
struct origin_names {
    uint16_t port; /* of the API, or 0 if other machines can reach it */
    const char *host_name;
    const char *own_url;
};

enum origin_verdict {
    ORIGIN_TRUSTED, /* a program, or a page that may do whatever a program may */
    /* Any site may have caused this request, so it must not reach agents (caller.is_stranger). */
    ORIGIN_STRANGER,
    ORIGIN_UNKNOWN_PAGE, /* refused */
    /* Refused: a browser calls the node by a name that may be another site's. That site could have
     * pointed its name at this node (DNS rebinding), so that its pages look like the node's own. */
    ORIGIN_UNKNOWN_HOST,
};

/* Trusts programs, the node's own pages, and those from listed origins. Unless there is a list, it
 * also trusts pages from localhost, and by default every page that has a valid access token.
 *
 * Pages that only "*" or "null" allows are strangers without a token. So are the pages of the
 * members in `view`, whose consoles ask this node. */
enum origin_verdict origin_judge(const struct http_request *, const char *allowed,
                                 const struct origin_names *, const struct view *, bool has_token);

/* Returns the entry of the comma-separated list `allowed` that equals `origin`, or NULL. */
const char *origin_match(const char *allowed, struct span origin);

/* Returns true if the request comes from this machine: from a program, or from a page that is
 * trusted without being listed. Returns false if headers show that a proxy has forwarded the
 * request, or if the page's site has pointed its own DNS name at this machine. */
bool origin_is_this_machine(const struct http_request *, const char *allowed,
                            const struct origin_names *);

enum origin_link {
    ORIGIN_LINK_NONE,    /* the request does not load a whole window or tab */
    ORIGIN_LINK_TRUSTED, /* the user has entered the URL */
    ORIGIN_LINK_FOREIGN, /* any link, redirect, or navigation by a script */
};

/* Classifies a stranger's request by its Sec-Fetch-* headers. Pages cannot fake these, but browsers
 * only send them to https:// sites and to this machine. Call this only if all headers of the
 * request were kept (HEADER_REST). */
enum origin_link origin_link_of(const struct http_request *);

/* Returns true if only this machine can reach the node, and the Host header has the node's port
 * with another site's name. No client has a reason to send that, so no path answers it. A name with
 * no port or a different one comes from a proxy on this machine. */
bool origin_is_rebound_to_loopback(const struct http_request *, const struct origin_names *);

/* Returns true if the URL's host is a loopback address or "localhost". */
bool origin_url_is_loopback(struct span url);
