// SPDX-License-Identifier: Apache-2.0
/* url_headers.c - filters the headers between a client and the HTTP server behind a worker */
#include "addons/jobs/node/proxy/url_headers.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "addons/jobs/http/http_header.h"
#include "http/http_list.h"
#include "node/registry/api/caller.h"
#include "node/registry/api/route.h"
#include "node/system/net.h"

/* Returns true if the list contains this name. An entry such as "Proxy-*" matches every name that
 * begins with "Proxy-". */
static bool list_has_name(const char *const *list, size_t count, struct span name)
{
    for (size_t i = 0; i < count; i++) {
        /* Fast path: most names already differ in the first letter, ignoring case. */
        if (name.len == 0 || ((name.data[0] ^ (uint8_t)list[i][0]) & ~0x20) != 0)
            continue;
        size_t len = strlen(list[i]);
        bool is_prefix = list[i][len - 1] == '*';

        len -= is_prefix;
        if ((is_prefix ? name.len >= len : name.len == len) &&
            strncasecmp((const char *)name.data, list[i], len) == 0)
            return true;
    }
    return false;
}
#define HAS_NAME(list, name) list_has_name(list, sizeof(list) / sizeof(list)[0], name)

/* Returns true for headers that concern only one connection, and for those that each hop sets
 * itself. */
static bool is_about_connection(struct span name, struct span connection)
{
    return header_is_hop_by_hop(name, connection) || header_is(name, "expect") ||
           header_is(name, "content-length");
}

/* --- Requests --- */

/* Headers to forward that the parser stores in fields of their own. Content-Type is not among them
 * because jobs have a field for it. Host, Authorization, X-Api-Key and Cookie are not, because they
 * are meant for this node. */
static const struct {
    enum http_header header;
    const char *name;
} known[] = {
    {HEADER_CONTENT_ENCODING, "content-encoding"},
    {HEADER_ACCEPT, "accept"},
    {HEADER_ACCEPT_ENCODING, "accept-encoding"},
    {HEADER_IF_NONE_MATCH, "if-none-match"},
    {HEADER_LAST_EVENT_ID, "last-event-id"},
    {HEADER_IDEMPOTENCY_KEY, "idempotency-key"},
    {HEADER_ORIGIN, "origin"},
    {HEADER_FETCH_SITE, "sec-fetch-site"},
    {HEADER_PURPOSE, "sec-purpose"},
    {HEADER_PRIORITY, "priority"},
    {HEADER_USER_AGENT, "user-agent"},
    {HEADER_FORWARDED_FOR, "x-forwarded-for"},
    {HEADER_FORWARDED, "forwarded"},
    {HEADER_REAL_IP, "x-real-ip"},
    {HEADER_VIA, "via"},
    {HEADER_WEBSOCKET_KEY, "sec-websocket-key"},
    {HEADER_WEBSOCKET_VERSION, "sec-websocket-version"},
    {HEADER_UPGRADE, "upgrade"}, /* set only if the client wants to switch protocols */
};

struct url_header {
    struct span name, value;
};

struct url_headers {
    size_t count;
    struct url_header all[URL_HEADERS_MAX + 6]; /* with those of headers_add_forwarded */
    char forwarded[NET_TEXT_BYTES + 8];
    char destination[HTTP_HEAD_MAX_BYTES];
};

static bool headers_add(struct url_headers *list, struct span name, struct span value)
{
    if (list->count == URL_HEADERS_MAX)
        return false;
    list->all[list->count++] = (struct url_header){name, value};
    return true;
}

static struct url_header *headers_find(struct url_headers *list, const char *name)
{
    for (size_t i = 0; i < list->count; i++)
        if (header_is(list->all[i].name, name))
            return &list->all[i];
    return NULL;
}

/* Removes all headers with this name, and returns the first one's value. */
static struct span headers_take(struct url_headers *list, const char *name)
{
    struct span first = span_of(NULL, 0);

    for (struct url_header *found; (found = headers_find(list, name)) != NULL; found->name.len = 0)
        first = first.data != NULL ? first : found->value;
    return first;
}

/* Adds the headers in `lines`, except for private ones. A line feed precedes each header. */
static bool headers_add_lines(struct url_headers *list, struct span lines, struct span connection)
{
    static const char *const secret[] = {"Cookie", "Cookie2"};

    (void)take_until(&lines, '\n');
    while (lines.len > 0) {
        struct span value = take_until(&lines, '\n'), name = take_until(&value, ':');
        if (!is_about_connection(name, connection) && !HAS_NAME(secret, name) &&
            !headers_add(list, name, value))
            return false;
    }
    return true;
}

/* Adds one of our own headers, for which there is always room. */
static void headers_put(struct url_headers *list, const char *name, struct span value)
{
    list->all[list->count++] = (struct url_header){span_of_text(name), value};
}

/* Remembers the last address, because formatting one with inet_ntop is slow. */
static struct span client_text(const struct addr *from)
{
    static _Thread_local struct addr last;
    static _Thread_local char text[NET_TEXT_BYTES];

    if (text[0] == '\0' || last.family != from->family ||
        memcmp(last.ip, from->ip, sizeof last.ip) != 0) {
        last = *from;
        net_host_text(from, text);
    }
    return span_of_text(text);
}

/* Names the client. Anything that the client itself claims comes before our entry, so a server that
 * trusts only the last one is not deceived. */
static void headers_add_client(struct url_headers *list, const struct http_request *request)
{
    struct span address = client_text(&request->from);
    bool is_ipv6 = request->from.family == ADDR_IPV6;

    if (request->is_named) /* the last entry may be a trusted proxy's */
        (void)headers_take(list, "x-forwarded-for");
    headers_put(list, "x-forwarded-for", address);
    if (headers_take(list, "x-real-ip").data != NULL)
        headers_put(list, "x-real-ip", address);
    if (!request->is_named && headers_find(list, "forwarded") != NULL) {
        snprintf(list->forwarded, sizeof list->forwarded, is_ipv6 ? "for=\"[%s]\"" : "for=%s",
                 (const char *)address.data);
        headers_put(list, "forwarded", span_of_text(list->forwarded));
    }
}

static void headers_add_forwarded(struct url_headers *list, const struct http_request *request,
                                  const struct url_route *route)
{
    bool is_https = strncasecmp(route->own_url, "https:", 6) == 0;

    headers_add_client(list, request);
    headers_put(list, "via", span_of_text(route->is_http10 ? "1.0 aurora" : "1.1 aurora"));
    if (headers_find(list, "x-forwarded-host") == NULL)
        headers_put(list, "x-forwarded-host", request->headers[HEADER_HOST]);
    if (headers_find(list, "x-forwarded-proto") == NULL)
        headers_put(list, "x-forwarded-proto", span_of_text(is_https ? "https" : "http"));
}

/* Writes our prefix after the `outer` one, which a proxy in front of the node has removed from the
 * path. Does not repeat a part that both have. */
static void write_prefix(struct buffer *lines, struct span outer, struct span own)
{
    while (outer.len > 0 && outer.data[outer.len - 1] == '/')
        outer.len--;
    bool has_own =
        outer.len >= own.len && span_equal(span_of(outer.data + outer.len - own.len, own.len), own);
    bool is_in_own = outer.len < own.len && own.data[outer.len] == '/' &&
                     span_equal(span_of(own.data, outer.len), outer);

    buffer_add_text(lines, "x-forwarded-prefix:");
    buffer_add(lines, outer.data, is_in_own ? 0 : outer.len);
    buffer_add(lines, own.data, has_own ? 0 : own.len);
    buffer_add_text(lines, "\n");
}

/* Writes a header, combined with all later headers that have the same name. */
static void write_header(struct buffer *lines, struct url_headers *list, size_t at)
{
    const struct span name = list->all[at].name;

    buffer_add_lower(lines, name);
    buffer_add_text(lines, ":");
    buffer_add_span(lines, list->all[at].value);
    for (size_t i = at + 1; i < list->count; i++) {
        struct url_header *other = &list->all[i];
        if (other->name.len != name.len ||
            strncasecmp((const char *)other->name.data, (const char *)name.data, name.len) != 0)
            continue;
        buffer_add_text(lines, ", ");
        buffer_add_span(lines, other->value);
        other->name.len = 0; /* already written as part of the combined header, so skip it later */
    }
    buffer_add_text(lines, "\n");
}

static bool text_has(struct span text, struct span part)
{
    return part.len > 0 && text.len >= part.len &&
           memmem(text.data, text.len, part.data, part.len) != NULL;
}

/* Returns true if a header would show the worker an access token: in a URL, as Referer and a
 * proxy's X-Original-URI do, or as a copy, since some clients send their key in several headers. */
static bool value_has_token(struct span value, struct span token)
{
    return text_has(value, span_of_text("access_token=")) || text_has(value, token);
}

/* A WebDAV client builds Destination from its base URL, which may have a segment with a token. */
static void destination_remove_token(struct url_headers *list)
{
    struct url_header *header = headers_find(list, "destination");
    struct span url = header != NULL ? header->value : span_of("", 0);
    const uint8_t *at = memmem(url.data, url.len, URL_TOKEN_SEGMENT, strlen(URL_TOKEN_SEGMENT));
    struct buffer plain;

    if (header == NULL || at == NULL)
        return;
    const uint8_t *end = url.data + url.len, *rest = memchr(at + 1, '/', (size_t)(end - at - 1));
    buffer_init_in(&plain, list->destination, sizeof list->destination);
    buffer_add(&plain, url.data, (size_t)(at - url.data));
    if (rest != NULL)
        buffer_add(&plain, rest, (size_t)(end - rest));
    header->value = buffer_span(&plain);
}

static struct span request_token(const struct http_request *request)
{
    struct span token = request->headers[HEADER_API_KEY].len > 0 ? request->headers[HEADER_API_KEY]
                                                                 : caller_bearer(request);

    return token.len > 0 && jws_is_one((const char *)token.data, token.len) ? token
                                                                            : span_of("", 0);
}

void url_request_query(struct buffer *target, const struct http_request *request)
{
    struct span token = request_token(request), rest = request->query;
    const char *separator = "?";

    if (rest.len > 0 && !text_has(rest, token)) {
        buffer_add_text(target, separator);
        buffer_add_span(target, rest);
        return;
    }
    while (rest.len > 0) {
        struct span parameter = take_until(&rest, '&');

        if (text_has(parameter, token))
            continue;
        buffer_add_text(target, separator);
        buffer_add_span(target, parameter);
        separator = "&";
    }
}

bool url_request_headers(struct buffer *lines, const struct http_request *request,
                         const struct url_route *route)
{
    struct span connection = request->headers[HEADER_CONNECTION];
    struct url_headers list;

    list.count = 0; /* leaves the large array uninitialised, to save time */

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (request->headers[known[i].header].len > 0 &&
            (known[i].header == HEADER_UPGRADE || !http_list_has(connection, known[i].name)))
            (void)headers_add(&list, span_of_text(known[i].name),
                              request->headers[known[i].header]);
    if (!headers_add_lines(&list, request->headers[HEADER_AGENTS], connection) ||
        !headers_add_lines(&list, request->headers[HEADER_REST], connection))
        return false;
    destination_remove_token(&list);
    struct span token = request_token(request);
    for (size_t i = 0; i < list.count; i++)
        if (value_has_token(list.all[i].value, token))
            list.all[i].name.len = 0;
    headers_add_forwarded(&list, request, route);
    write_prefix(lines, headers_take(&list, "x-forwarded-prefix"), route->prefix);
    for (size_t i = 0; i < list.count; i++)
        if (list.all[i].name.len > 0)
            write_header(lines, &list, i);
    return true;
}

/* --- Answers --- */

/* Blocks headers that would affect this node's own site in the browser: they could set cookies, ask
 * for a password on behalf of the node, or make browsers send reports to third parties. */
bool url_answer_header_passes(struct span name)
{
    static const char *const bind_browser[] = {
        "Set-*",
        "Access-Control-*",
        "Strict-Transport-Security",
        "Public-Key-Pins*",
        "Expect-CT",
        "Alt-Svc",
        "Clear-Site-Data",
        "Service-Worker-Allowed",
        "Origin-Agent-Cluster",
        "Accept-CH*",
        "Critical-CH",
        "Sec-Session-*",
        "NEL",
        "Report-To",
        "Reporting-Endpoints",
        "Use-As-Dictionary",
        "WWW-Authenticate",
    };
    /* Redirects that a proxy in front of the node would follow, with the client's headers. */
    static const char *const bind_proxy[] = {"X-Accel-Redirect", "X-Sendfile*", "X-Reproxy-*",
                                             "X-Lighttpd-*"};
    /* Headers that the node sets itself. */
    static const char *const own[] = {"Date",       "Content-Type",
                                      "Aurora-*",   "Cross-Origin-Resource-Policy",
                                      "X-Aurora-*", "X-Content-Type-Options"};

    return !is_about_connection(name, span_of(NULL, 0)) && !HAS_NAME(bind_browser, name) &&
           !HAS_NAME(bind_proxy, name) && !HAS_NAME(own, name);
}
