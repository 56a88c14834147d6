// SPDX-License-Identifier: Apache-2.0
/* url_redirect.c - decides where a worker may redirect its requester */
#include "addons/jobs/node/proxy/url_redirect.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "addons/jobs/http/http_forward.h"
#include "base/digits.h"
#include "base/mem.h"

struct url_scope *url_scope_copy(const struct url_scope *scope)
{
    struct url_scope *copy = mem_alloc(sizeof *copy + scope->host.len + scope->public_host.len +
                                       scope->prefix.len + scope->token_segment.len);
    struct span *texts[] = {&copy->host, &copy->public_host, &copy->prefix, &copy->token_segment};
    uint8_t *at = (uint8_t *)(copy + 1);

    *copy = *scope;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (texts[i]->len > 0)
            memcpy(at, texts[i]->data, texts[i]->len);
        texts[i]->data = at;
        at += texts[i]->len;
    }
    return copy;
}

/* Removes `start` from the text if the text begins with it, ignoring case. */
static bool url_skip(struct span *text, const char *start)
{
    size_t len = strlen(start);

    if (text->len < len || strncasecmp((const char *)text->data, start, len) != 0)
        return false;
    *text = span_of(text->data + len, text->len - len);
    return true;
}

/* Returns the text before the first of these characters. */
static struct span text_before(struct span text, const char *ends)
{
    size_t len = 0;

    while (len < text.len && strchr(ends, text.data[len]) == NULL)
        len++;
    return span_of(text.data, len);
}

/* --- Paths --- */

static bool path_is_below(struct span path, struct span prefix)
{
    return prefix.len > 1 && path.len >= prefix.len &&
           memcmp(path.data, prefix.data, prefix.len) == 0 &&
           (path.len == prefix.len || path.data[prefix.len] == '/') && !forward_path_climbs(path);
}

/* A relative path replaces the last segment of the request's, and each "../" removes one more. */
static bool relative_is_below(const struct url_scope *scope, struct span path)
{
    unsigned removed = 1;

    if (path.len == 0)
        return true;
    for (;;) {
        if (url_skip(&path, "../") || (path.len == 2 && url_skip(&path, "..")))
            removed++;
        else if (!url_skip(&path, "./"))
            break;
    }
    return removed <= scope->depth && !forward_path_climbs(path);
}

/* --- Sites --- */

/* Returns the port of "host:port", and leaves the host. */
static uint64_t port_take(struct span *site, bool is_https)
{
    const uint8_t *colon = site->len > 0 ? memrchr(site->data, ':', site->len) : NULL;
    size_t len = colon != NULL ? (size_t)(colon - site->data) : site->len;
    uint64_t port;

    if (colon == NULL || !digits_read(span_of(colon + 1, site->len - len - 1), UINT16_MAX, &port))
        return is_https ? 443 : 80;
    site->len = len;
    return port;
}

static bool host_is_same(struct span a, struct span b)
{
    return a.len == b.len && a.len > 0 &&
           strncasecmp((const char *)a.data, (const char *)b.data, a.len) == 0;
}

/* Returns true if the site is certainly not the one that the client called. A host has many
 * spellings, so any host counts as the node if it has the node's port, unless that is 80 or 443. */
static bool site_is_other(struct span site, bool is_https, struct span called, bool is_called_https)
{
    uint64_t port = port_take(&site, is_https), called_port = port_take(&called, is_called_https);

    while (site.len > 0 && site.data[site.len - 1] == '.')
        site.len--;
    if (port != 80 && port != 443)
        return port != called_port;
    return !host_is_same(site, called) || (called_port != 80 && called_port != 443);
}

/* Refuses user names, percent-encoding, and ports that are empty or begin with a zero. */
static bool site_is_plain(struct span site)
{
    for (size_t i = 0; i < site.len; i++)
        if (!isalnum(site.data[i]) && strchr(".-_:[]", site.data[i]) == NULL)
            return false;
    const uint8_t *colon = site.len > 0 ? memrchr(site.data, ':', site.len) : NULL;
    const uint8_t *last = site.data + site.len - 1;
    return site.len > 0 && (colon == NULL || *last == ']' || (colon < last && colon[1] != '0'));
}

/* `url` is what follows "//". */
static bool absolute_is_safe(const struct url_scope *scope, struct span url, bool is_https)
{
    struct span site = text_before(url, "/");

    if (!site_is_plain(site))
        return false;
    if (host_is_same(site, scope->public_host))
        return (is_https || !scope->is_https) &&
               path_is_below(span_of(url.data + site.len, url.len - site.len), scope->prefix);
    return !scope->has_token && site_is_other(site, is_https, scope->host, scope->is_https) &&
           site_is_other(site, is_https, scope->public_host, scope->is_https);
}

bool url_redirect_is_safe(const struct url_scope *scope, struct span location)
{
    struct span url = text_before(location, "?#");

    /* Browsers read a backslash as a slash, and skip leading spaces, tabs and line breaks. */
    for (size_t i = 0; i < url.len; i++)
        if (url.data[i] == '\\' || url.data[i] < ' ' ||
            (i == 0 && (url.data[i] == ' ' || url.data[i] > '~')))
            return false;
    if (url.len > 0 && url.data[url.len - 1] == ' ')
        return false;
    if (url_skip(&url, "https://"))
        return absolute_is_safe(scope, url, true);
    if (url_skip(&url, "http://"))
        return absolute_is_safe(scope, url, false);
    if (url_skip(&url, "//"))
        return absolute_is_safe(scope, url, scope->is_https);
    if (url.len > 0 && url.data[0] == '/')
        return path_is_below(url, scope->prefix);
    /* Another scheme, such as an app's own. "http:x" is none: clients take it for a path. */
    if (text_before(url, ":").len < text_before(url, "/").len)
        return !scope->has_token && !url_skip(&url, "http:") && !url_skip(&url, "https:");
    return relative_is_below(scope, url);
}

size_t url_redirect_prefix_end(const struct url_scope *scope, struct span location)
{
    struct span url = text_before(location, "?#");

    if (url_skip(&url, "https://") || url_skip(&url, "http://") || url_skip(&url, "//")) {
        struct span site = text_before(url, "/");
        if (!host_is_same(site, scope->public_host))
            return 0;
        url = span_of(url.data + site.len, url.len - site.len);
    }
    return path_is_below(url, scope->prefix)
               ? (size_t)(url.data - location.data) + scope->prefix.len
               : 0;
}
