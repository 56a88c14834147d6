// SPDX-License-Identifier: Apache-2.0
/* origin.c - decides which web pages this node answers */
#include "node/registry/api/origin.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/digits.h"
#include "node/cluster/view/view.h"
#include "node/http/http_query.h"
#include "node/system/net.h"

static bool text_is_same(struct span a, struct span b)
{
    return a.len == b.len && strncasecmp((const char *)a.data, (const char *)b.data, a.len) == 0;
}

static bool text_ends_with(struct span text, struct span end)
{
    return text.len >= end.len &&
           text_is_same(span_of(text.data + text.len - end.len, end.len), end);
}

static bool text_begins_with(struct span text, const char *start)
{
    size_t len = strlen(start);

    return text.len >= len && text_is_same(span_of(text.data, len), span_of_text(start));
}

/* --- Sites --- */

struct site {
    struct span host; /* empty if the URL is invalid */
    uint64_t port;
};

/* Parses "host:port". The port is optional. */
static struct site site_of(struct span authority, uint64_t usual_port)
{
    const uint8_t *colon = authority.len > 0 ? memrchr(authority.data, ':', authority.len) : NULL;
    struct site site = {authority, usual_port};

    if (colon == NULL)
        return site;
    size_t len = (size_t)(colon - authority.data);
    if (digits_read(span_of(colon + 1, authority.len - len - 1), UINT16_MAX, &site.port))
        site.host.len = len;
    return site;
}

static uint64_t url_usual_port(struct span url)
{
    return url.len > 6 && strncasecmp((const char *)url.data, "https:", 6) == 0 ? 443 : 80;
}

/* Parses "http://host:port/path". */
static struct site site_of_url(struct span url)
{
    const uint8_t *mark = url.len > 0 ? memmem(url.data, url.len, "://", 3) : NULL;

    if (mark == NULL)
        return (struct site){0};
    size_t at = (size_t)(mark - url.data) + 3, end = at;
    while (end < url.len && url.data[end] != '/')
        end++;
    return site_of(span_of(url.data + at, end - at), url_usual_port(url));
}

static bool site_is_same(const struct site *a, const struct site *b)
{
    return a->host.len > 0 && a->port == b->port && text_is_same(a->host, b->host);
}

/* --- Host names --- */

/* Returns true for an IPv6 address in brackets, and for any name whose last label is a number,
 * because browsers only accept such names as IPv4 addresses. */
static bool host_is_ip(struct span host)
{
    size_t at = host.len;

    while (at > 0 && isdigit(host.data[at - 1]))
        at--;
    return host.len > 0 && (host.data[host.len - 1] == ']' ||
                            (at < host.len && (at == 0 || host.data[at - 1] == '.')));
}

/* Returns true for 127.0.0.1 and [::1], and also for 0.0.0.0, because development servers often
 * print it as their address. */
static bool host_is_loopback(struct span host)
{
    char text[NET_TEXT_BYTES];
    struct addr addr;

    if (!host_is_ip(host) || host.len >= sizeof text)
        return false;
    snprintf(text, sizeof text, "%.*s", (int)host.len, (const char *)host.data);
    return net_parse(text, 0, &addr) && (net_is_loopback(&addr) || net_is_wildcard(&addr));
}

/* Browsers never look these names up in the DNS. */
static bool host_is_localhost(struct span host)
{
    return text_is_same(host, span_of_text("localhost")) ||
           text_ends_with(host, span_of_text(".localhost"));
}

/* Returns true for this node's names, which no other site can use. */
static bool host_is_named(struct span host, const struct origin_names *names)
{
    return host.len > 0 &&
           (host_is_localhost(host) || text_is_same(host, span_of_text(names->host_name)) ||
            text_is_same(host, site_of_url(span_of_text(names->own_url)).host));
}

/* Returns true if another site could have pointed this name at the node. */
static bool host_is_foreign(struct span host, const struct origin_names *names)
{
    return host.len > 0 && !host_is_ip(host) && !host_is_named(host, names);
}

/* --- Requests without Origin --- */

static bool agent_mentions(struct span agent, const char *part)
{
    return agent.len > 0 && memmem(agent.data, agent.len, part, strlen(part)) != NULL;
}

/* Over plain HTTP, a page's GET request to its own site has neither Origin nor Sec-Fetch-Site. In
 * Firefox, the page can also replace User-Agent, but it cannot remove Priority. Sec-Fetch-Mode
 * proves nothing, because Node.js sends it. PowerShell and monitors call themselves Mozilla. */
static bool is_browser(const struct http_request *request)
{
    const struct span *headers = request->headers, agent = headers[HEADER_USER_AGENT];

    return headers[HEADER_FETCH_SITE].len > 0 || headers[HEADER_PRIORITY].data != NULL ||
           (text_begins_with(agent, "Mozilla/") && !agent_mentions(agent, "PowerShell/") &&
            !agent_mentions(agent, "compatible;"));
}

/* Returns true if a browser may have sent this request without saying for which site. Browsers send
 * Sec-Fetch-Site only to 127.0.0.0/8, [::1] and localhost, although other spellings and this
 * machine's name also reach a node on loopback. Programs use those, too, so there only User-Agent
 * tells, which a page cannot change without sending Origin. */
static bool host_hides_site(const struct http_request *request, const struct origin_names *names)
{
    /* This runs for every GET, and parsing the address would cost a third of a small lookup. */
    if (names->port == 0 || text_begins_with(request->headers[HEADER_HOST], "127.0.0.1:"))
        return false;
    const struct site called = site_of(request->headers[HEADER_HOST], 80);
    const struct span host = called.host;

    if (called.port != names->port || host.len == 0 ||
        !text_begins_with(request->headers[HEADER_USER_AGENT], "Mozilla/"))
        return false;
    if (host_is_ip(host) && host_is_loopback(host))
        return !text_begins_with(host, "127.") && !text_is_same(host, span_of_text("[::1]"));
    return !host_is_localhost(host);
}

/* Returns true for a GET request that any page could have caused, although it names no site. */
static bool is_unattributed(const struct http_request *request, const struct origin_names *names)
{
    const struct span *headers = request->headers;

    /* Browsers add Origin to all other methods, and to WebSockets. */
    if (headers[HEADER_ORIGIN].len > 0 || headers[HEADER_UPGRADE].len > 0 ||
        (request->method != METHOD_GET && request->method != METHOD_HEAD))
        return false;
    if (headers[HEADER_FETCH_SITE].len == 0)
        return headers[HEADER_PURPOSE].len > 0 || host_hides_site(request, names);
    /* "none" means that the user opened a URL, which may have redirected here. Chromium also says
     * it for the URLs that a page prefetches. */
    return text_is_same(headers[HEADER_FETCH_SITE], span_of_text("none")) &&
           (headers[HEADER_PURPOSE].len > 0 ||
            text_begins_with(headers[HEADER_ACCEPT], "text/html"));
}

/* --- Pages --- */

/* Returns true if the request names a page's site, or shows that another site has caused it. */
static bool is_from_page(const struct http_request *request)
{
    return request->headers[HEADER_ORIGIN].len > 0 ||
           text_is_same(request->headers[HEADER_FETCH_SITE], span_of_text("cross-site"));
}

/* Returns true if the page comes from the address that it calls. */
static bool page_calls_its_site(const struct http_request *request, const struct site *page)
{
    const struct site called =
        site_of(request->headers[HEADER_HOST], url_usual_port(request->headers[HEADER_ORIGIN]));

    return site_is_same(page, &called);
}

/* Returns true for the node's own pages and, unless sites are listed, for those from localhost. If
 * only this machine can reach the node, the machine's other names count as localhost. */
static bool page_is_ours(const struct http_request *request, const struct site *page,
                         const char *allowed, const struct origin_names *names)
{
    const struct site own = site_of_url(span_of_text(names->own_url));

    if (site_is_same(page, &own) ||
        (page_calls_its_site(request, page) && !host_is_foreign(page->host, names)))
        return true;
    return (allowed[0] == '\0' || strcmp(allowed, "null") == 0) &&
           (host_is_localhost(page->host) || host_is_loopback(page->host) ||
            (names->port != 0 && host_is_named(page->host, names)));
}

/* Returns true if a running member has served the page, at its URL or under its name. */
static bool page_is_members(const struct site *page, const struct view *view)
{
    for (size_t i = 0; i < view->member_count; i++) {
        const struct view_member *member = view->members[i];
        const struct site at_url = site_of_url(member->alive.http_url);
        const struct site by_name = {member->alive.name, at_url.port};

        if (member->state < MEMBER_DEAD && at_url.host.len > 0 &&
            (site_is_same(page, &at_url) || site_is_same(page, &by_name)))
            return true;
    }
    return false;
}

const char *origin_match(const char *allowed, struct span origin)
{
    for (struct span rest = span_of_text(allowed); rest.len > 0;) {
        struct span entry = take_until(&rest, ',');

        if (text_is_same(entry, origin))
            return (const char *)entry.data;
    }
    return NULL;
}

enum origin_verdict origin_judge(const struct http_request *request, const char *allowed,
                                 const struct origin_names *names, const struct view *view,
                                 bool has_token)
{
    bool allows_all = allowed[0] == '*';

    if (!is_from_page(request)) {
        if (has_token)
            return ORIGIN_TRUSTED;
        if (!allows_all && is_browser(request) &&
            host_is_foreign(site_of(request->headers[HEADER_HOST], 80).host, names))
            return ORIGIN_UNKNOWN_HOST;
        return is_unattributed(request, names) ? ORIGIN_STRANGER : ORIGIN_TRUSTED;
    }
    if (has_token && (allows_all || allowed[0] == '\0'))
        return ORIGIN_TRUSTED;
    const struct span origin = request->headers[HEADER_ORIGIN];
    const struct site page = site_of_url(origin);
    bool is_listed = origin_match(allowed, origin) != NULL;

    if ((is_listed && page.host.len > 0) || page_is_ours(request, &page, allowed, names))
        return ORIGIN_TRUSTED;
    if (allows_all || is_listed || page_is_members(&page, view))
        return has_token ? ORIGIN_TRUSTED : ORIGIN_STRANGER;
    return page_calls_its_site(request, &page) ? ORIGIN_UNKNOWN_HOST : ORIGIN_UNKNOWN_PAGE;
}

bool origin_is_this_machine(const struct http_request *request, const char *allowed,
                            const struct origin_names *names)
{
    const struct addr *client = http_request_client(request);
    const struct span host = site_of(request->headers[HEADER_HOST], 80).host;
    const struct site page = site_of_url(request->headers[HEADER_ORIGIN]);

    return client != NULL && net_is_loopback(client) &&
           (host_is_loopback(host) || text_is_same(host, span_of_text("localhost"))) &&
           (!is_from_page(request) || page_is_ours(request, &page, allowed, names));
}

/* Returns the value of a header in HEADER_REST, or an empty span. */
static struct span origin_header(const struct http_request *request, const char *name)
{
    struct span lines = request->headers[HEADER_REST];

    while (lines.len > 0) {
        struct span value = take_until(&lines, '\n');

        if (text_is_same(take_until(&value, ':'), span_of_text(name)))
            return value;
    }
    return span_of("", 0);
}

enum origin_link origin_link_of(const struct http_request *request)
{
    if (request->method != METHOD_GET || request->headers[HEADER_PURPOSE].len > 0 ||
        !span_equal(origin_header(request, "Sec-Fetch-Dest"), span_of_text("document")))
        return ORIGIN_LINK_NONE;
    /* Referer is of no use: it still names the first site after another one has redirected. */
    return text_is_same(request->headers[HEADER_FETCH_SITE], span_of_text("none"))
               ? ORIGIN_LINK_TRUSTED
               : ORIGIN_LINK_FOREIGN;
}

bool origin_is_rebound_to_loopback(const struct http_request *request,
                                   const struct origin_names *names)
{
    const struct site called = site_of(request->headers[HEADER_HOST], 80);

    return names->port != 0 && called.port == names->port && host_is_foreign(called.host, names);
}

bool origin_url_is_loopback(struct span url)
{
    const struct span host = site_of_url(url).host;

    return host_is_loopback(host) || text_is_same(host, span_of_text("localhost"));
}
