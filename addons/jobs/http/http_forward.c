// SPDX-License-Identifier: Apache-2.0
/* http_forward.c - the rules for forwarding a request to the HTTP server behind a worker */
#include "addons/jobs/http/http_forward.h"

#include <stdio.h>

#include "addons/jobs/http/http_header.h"
#include "base/digits.h"
#include "http/http_list.h"

/* If an idle connection fails within this time, the server had probably closed it before it got the
 * request. If it is closed later, the request may be what made the server crash. A reset then still
 * suggests that a busy server has closed it without reading. */
#define STALE_MS 500

/* --- Paths and URLs --- */

/* Removes `start` from the text if the text begins with it, ignoring case. */
static bool forward_skip(struct span *text, struct span start)
{
    if (text->len < start.len || !ascii_equal_nocase(span_of(text->data, start.len), start))
        return false;
    if (start.len > 0)
        *text = span_of(text->data + start.len, text->len - start.len);
    return true;
}

static bool forward_skip_text(struct span *text, const char *start)
{
    return forward_skip(text, span_of_text(start));
}

/* Returns true if the rest of a URL is empty, or starts a new segment, query or fragment. */
static bool url_is_at_boundary(struct span rest)
{
    return rest.len == 0 || rest.data[0] == '/' || rest.data[0] == '?' || rest.data[0] == '#';
}

/* Removes `folder` from the path if the path is that folder, or below it. */
static bool path_skip_folder(struct span *path, struct span folder)
{
    struct span rest = *path;

    if (!forward_skip(&rest, folder) || !span_equal(span_of(path->data, folder.len), folder) ||
        !url_is_at_boundary(rest))
        return false;
    *path = rest;
    return true;
}

/* Some servers ignore what follows a semicolon or NUL in a segment, or treat "\" as "/". */
static bool path_skip_separator(struct span *path)
{
    static const char *const separators[] = {"/",   "\\",  ";",   "#",  "%2f",
                                             "%5c", "%3b", "%23", "%00"};

    for (size_t i = 0; i < sizeof separators / sizeof separators[0]; i++)
        if (forward_skip_text(path, separators[i]))
            return true;
    return false;
}

bool forward_path_climbs(struct span path)
{
    path = take_until(&path, '?');
    for (size_t dots = 0, others = 0;;) {
        bool is_end = path.len == 0;

        if (is_end || path_skip_separator(&path)) {
            if (is_end || (dots == 2 && others == 0))
                return dots == 2 && others == 0;
            dots = others = 0;
        } else if (forward_skip_text(&path, ".") || forward_skip_text(&path, "%2e")) {
            dots++;
        } else {
            others++;
            path = span_of(path.data + 1, path.len - 1);
        }
    }
}

size_t forward_path_overlap(struct span base_path, struct span path)
{
    bool is_repeated = base_path.len >= 3 && path.len > 3 &&
                       memcmp(base_path.data + base_path.len - 3, "/v1", 3) == 0 &&
                       memcmp(path.data, "/v1/", 4) == 0;

    return is_repeated ? 3 : 0;
}

static const char *server_scheme(const struct forward_server *server)
{
    return server->is_https ? "https:" : "http:";
}

/* Removes the scheme, host and port from a URL if they are the server's. The default port may be
 * written or not. */
static bool url_skip_server(struct span *url, const struct forward_server *server)
{
    struct span rest = *url, host = server->host;
    struct span port = span_of_text(server->is_https ? ":443" : ":80");

    if (host.len > port.len && span_equal(span_of(host.data + host.len - port.len, port.len), port))
        host.len -= port.len;
    (void)forward_skip_text(&rest, server_scheme(server));
    if (!forward_skip_text(&rest, "//") || !forward_skip(&rest, host))
        return false;
    (void)forward_skip(&rest, port);
    if (!url_is_at_boundary(rest))
        return false;
    *url = rest;
    return true;
}

static bool url_is_path(struct span url)
{
    return url.len > 0 && url.data[0] == '/' && (url.len == 1 || url.data[1] != '/');
}

/* Returns the path under which the client reaches the server, such as "/to/wiki". */
static struct span request_prefix(const struct forward_request *request)
{
    return header_find(request->headers, "x-forwarded-prefix");
}

/* Removes the scheme and host from a URL that the server has built from X-Forwarded-Host. */
static bool url_skip_forwarded_host(struct span *url, const struct forward_request *request)
{
    struct span scheme = *url;
    const struct forward_server called = {.host = header_find(request->headers, "x-forwarded-host"),
                                          .is_https = forward_skip_text(&scheme, "https:")};

    return called.host.len > 0 && url_skip_server(url, &called);
}

/* Writes a URL of the server's so that it leads through the node. Leaves it unchanged if it is
 * relative, or outside the shared part of the server. */
static void url_put_for_client(struct buffer *out, struct span url,
                               const struct forward_server *server,
                               const struct forward_request *request)
{
    struct span path = url, prefix = request_prefix(request), rest;
    bool is_direct = url_is_path(url) || url_skip_server(&path, server);
    bool is_own = is_direct || url_skip_forwarded_host(&path, request);

    rest = path;
    if (is_own && prefix.len > 0 && path_skip_folder(&rest, prefix)) {
        url = is_direct ? path : url; /* the server has used X-Forwarded-Prefix */
    } else if (is_own && path_skip_folder(&path, server->path)) {
        buffer_add_span(out, prefix);
        url = path;
    }
    buffer_add_span(out, url);
}

/* --- Requests --- */

static bool method_is(struct span method, const char *name)
{
    return span_equal(method, span_of_text(name));
}

bool forward_is_websocket(const struct forward_request *request)
{
    return method_is(request->method, "GET") && request->length == 0 &&
           header_is(header_find(request->headers, "upgrade"), "websocket");
}

bool forward_is_card(const struct forward_request *request)
{
    static const char *const names[] = {"/.well-known/agent-card.json", "/.well-known/agent.json"};
    struct span query = request->target, path = take_until(&query, '?');

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct span name = span_of_text(names[i]);
        if (path.len >= name.len &&
            span_equal(span_of(path.data + path.len - name.len, name.len), name))
            return method_is(request->method, "GET");
    }
    return false;
}

/* A space or a control character could end the request line early. */
static bool target_is_valid(struct span target)
{
    for (size_t i = 0; i < target.len; i++)
        if (target.data[i] <= ' ' || target.data[i] == 0x7f)
            return false;
    return target.len > 0 && target.data[0] == '/';
}

/* Returns true for the WebDAV methods that name a second URL (RFC 4918, section 10.3). */
static bool request_has_destination(const struct forward_request *request)
{
    return method_is(request->method, "COPY") || method_is(request->method, "MOVE");
}

/* Reduces a Destination to the path that follows the client's prefix. Returns false, and leaves it
 * unchanged, if it is not below that prefix. */
static bool destination_take_path(struct span *url, const struct forward_request *request)
{
    struct span path = *url;

    if (forward_skip_text(&path, "http://") || forward_skip_text(&path, "https://"))
        while (!url_is_at_boundary(path))
            path = span_of(path.data + 1, path.len - 1);
    if (!url_is_path(path) || !path_skip_folder(&path, request_prefix(request)))
        return false;
    *url = path;
    return true;
}

static bool destination_leaves(const struct forward_request *request)
{
    struct span lines = request->headers, name, value;

    while (request_has_destination(request) && header_next(&lines, &name, &value))
        if (header_is(name, "destination") &&
            (!destination_take_path(&value, request) || forward_path_climbs(value)))
            return true;
    return false;
}

static struct forward_refusal request_check(const struct forward_server *server,
                                            const struct forward_request *request)
{
    if (!header_name_is_valid(request->method) || method_is(request->method, "CONNECT"))
        return (struct forward_refusal){400, "method: the proxy does not forward this method"};
    if (!target_is_valid(request->target))
        return (struct forward_refusal){
            400, "path: must begin with \"/\", and contain no spaces or control characters"};
    if (server->path.len > 0 && forward_path_climbs(request->target))
        return (struct forward_refusal){400, "path: may not contain \"..\""};
    if (server->path.len > 0 && destination_leaves(request))
        return (struct forward_refusal){400, "Destination: must be a path of the same peer"};
    if (server->headers.len > 0 && header_is(request->method, "TRACE"))
        return (struct forward_refusal){
            403,
            "method: TRACE is not forwarded, because it would reveal the server's credentials"};
    return (struct forward_refusal){0, NULL};
}

static void request_put_path(struct buffer *out, const struct forward_server *server,
                             struct span path)
{
    size_t skipped = forward_path_overlap(server->path, path);

    buffer_add_span(out, server->path);
    buffer_add(out, path.data + skipped, path.len - skipped);
}

static void request_put_header(struct buffer *out, struct span name, struct span value)
{
    buffer_add_span(out, name);
    buffer_add_text(out, ": ");
    buffer_add_span(out, value);
    buffer_add_text(out, "\r\n");
}

static void request_put_destination(struct buffer *out, const struct forward_server *server,
                                    struct span path)
{
    buffer_add_text(out, "Destination: ");
    buffer_add_text(out, server_scheme(server));
    buffer_add_text(out, "//");
    buffer_add_span(out, server->host);
    request_put_path(out, server, path);
    buffer_add_text(out, "\r\n");
}

static bool server_sets(const struct forward_server *server, struct span wanted)
{
    struct span lines = server->headers, name, value;

    while (header_next(&lines, &name, &value))
        if (ascii_equal_nocase(name, wanted))
            return true;
    return false;
}

static void request_put_headers(struct buffer *out, const struct forward_server *server,
                                const struct forward_request *request)
{
    struct span lines = server->headers, name, value;
    bool is_card = forward_is_card(request); /* a compressed card could not be rewritten */
    bool has_destination = request_has_destination(request);

    while (header_next(&lines, &name, &value))
        request_put_header(out, name, value);
    for (lines = request->headers; header_next(&lines, &name, &value);) {
        if (header_is_framing(name) || server_sets(server, name) ||
            (is_card && header_is(name, "accept-encoding")))
            continue;
        if (has_destination && header_is(name, "destination") &&
            destination_take_path(&value, request))
            request_put_destination(out, server, value);
        else
            request_put_header(out, name, value);
    }
}

/* A server that ignores a request's body reads it as the next request, which nobody has checked. So
 * the connection ends with this request where that matters, or is likely. */
static bool request_closes(const struct forward_server *server,
                           const struct forward_request *request)
{
    return request->length > 0 &&
           (request->is_filtered || server->path.len > 0 || method_is(request->method, "GET") ||
            method_is(request->method, "HEAD"));
}

static void request_put_framing(struct buffer *out, const struct forward_server *server,
                                const struct forward_request *request)
{
    struct span method = request->method;
    char length[24];

    if (request->type.len > 0 && header_value_is_valid(request->type))
        request_put_header(out, span_of_text("Content-Type"), request->type);
    if (request->length > 0 || method_is(method, "POST") || method_is(method, "PUT") ||
        method_is(method, "PATCH") || method_is(method, "QUERY")) {
        snprintf(length, sizeof length, "%zu", request->length);
        request_put_header(out, span_of_text("Content-Length"), span_of_text(length));
    }
    if (forward_is_websocket(request))
        buffer_add_text(out, "Connection: Upgrade\r\nUpgrade: websocket\r\n");
    else if (request_closes(server, request))
        buffer_add_text(out, "Connection: close\r\n");
}

struct forward_refusal forward_request_write(struct buffer *out,
                                             const struct forward_server *server,
                                             const struct forward_request *request)
{
    struct forward_refusal refusal = request_check(server, request);

    if (refusal.status != 0)
        return refusal;
    buffer_add_span(out, request->method);
    buffer_add_text(out, " ");
    request_put_path(out, server, request->target);
    buffer_add_text(out, " HTTP/1.1\r\n");
    request_put_header(out, span_of_text("Host"), server->host);
    request_put_headers(out, server, request);
    request_put_framing(out, server, request);
    buffer_add_text(out, "\r\n");
    if (out->is_full)
        refusal = (struct forward_refusal){431, "the request's headers are too large"};
    return refusal;
}

/* --- Responses --- */

void forward_response_begin(struct http_response *response, const struct forward_request *request)
{
    http_response_begin(response, method_is(request->method, "HEAD"));
    response->may_switch = forward_is_websocket(request);
}

/* Only an orderly close completes a response without a length (RFC 9112, section 8). */
const char *forward_response_end(struct http_response *response, bool was_reset)
{
    if ((!was_reset || response->has_switched) && http_response_end(response))
        return NULL;
    return response->has_head ? "the response was truncated"
                              : "the server closed the connection without a response";
}

const char *forward_response_feed(struct http_response *response, const char *data, size_t len)
{
    if (!http_response_feed(response, data, len))
        return response->syntax.error == SYNTAX_TOO_LARGE ? "the response's headers exceed 16 KiB"
                                                          : "the response is not valid HTTP";
    /* The request has no TE header, so the server may use only chunked (RFC 9110, 10.1.4). */
    return response->is_encoded ? "the response has a Transfer-Encoding other than chunked" : NULL;
}

/* Headers without a length are passed on at once, because an event stream or a WebSocket may stay
 * silent for long. */
bool forward_response_has_part(const struct http_response *response, bool has_begun)
{
    return response->has_head && (response->body.len > 0 || (!response->has_length && !has_begun));
}

/* Joins the values of all Connection headers. */
static void response_put_options(struct buffer *out, struct span lines)
{
    for (struct span value; (value = header_find(lines, "connection")).data != NULL;) {
        buffer_add_span(out, value);
        buffer_add_text(out, ",");
        lines = span_of(value.data + value.len,
                        lines.len - (size_t)(value.data + value.len - lines.data));
    }
}

struct span forward_response_headers(struct buffer *out, const struct forward_server *server,
                                     const struct forward_request *request,
                                     const struct http_response *response)
{
    struct span lines = buffer_span(&response->headers), type = span_of("", 0), name, value, url;
    char room[HTTP_HEAD_MAX_BYTES];
    struct buffer options;

    buffer_init_in(&options, room, sizeof room);
    response_put_options(&options, lines);
    if (header_is(buffer_span(&options), "keep-alive,"))
        buffer_clear(&options); /* the usual value, which names no further header */
    while (header_next(&lines, &name, &value)) {
        if (header_is_hop_by_hop(name, buffer_span(&options)) || header_is(name, "set-cookie"))
            continue; /* nodes forward no cookies, so they need not leave this machine */
        if (header_is(name, "content-type")) {
            type = value;
            continue;
        }
        buffer_add_span(out, name);
        buffer_add_text(out, ":");
        if (header_url(name, value, &url) && url.data != NULL) {
            size_t before = (size_t)(url.data - value.data);
            buffer_add(out, value.data, before);
            url_put_for_client(out, url, server, request);
            value = span_of(url.data + url.len, value.len - before - url.len);
        }
        buffer_add_span(out, value);
        buffer_add_text(out, "\n");
    }
    return type;
}

/* --- Connections --- */

/* llama.cpp closes the connection after an event stream without having announced it, so a POST that
 * follows at once would be lost. */
static bool response_is_event_stream(const struct http_response *response)
{
    struct span type = header_find(buffer_span(&response->headers), "content-type");

    return forward_skip_text(&type, "text/event-stream");
}

/* A 503 may mean that the server is restarting. */
bool forward_keeps(const struct forward_server *server, const struct forward_request *request,
                   const struct http_response *response)
{
    return response->keeps && response->status != 503 && !request_closes(server, request) &&
           !response_is_event_stream(response);
}

/* Stops early, so that no request is on its way when the server's timer expires. */
uint32_t forward_idle_ms(const struct http_response *response)
{
    struct span options = header_find(buffer_span(&response->headers), "keep-alive"), option;
    uint64_t seconds;

    while (http_list_next(&options, &option))
        if (forward_skip_text(&option, "timeout=") &&
            digits_read(option, UINT32_MAX / 1000, &seconds) && seconds > 0)
            return seconds > 1 ? (uint32_t)(seconds - 1) * 1000 : 500;
    return 0;
}

size_t forward_spares(const struct forward_server *server, const struct forward_request *request,
                      const struct http_response *response)
{
    if (!response->is_persistent || !response_is_event_stream(response) ||
        request_closes(server, request))
        return 0;
    /* The second one serves a request that arrives before the first has been replaced. It could
     * block a server that handles one connection at a time, unless that has an idle timeout. */
    return header_find(buffer_span(&response->headers), "keep-alive").data != NULL ? 2 : 1;
}

bool forward_is_idempotent(struct span method)
{
    static const char *const names[] = {"GET", "HEAD", "OPTIONS", "PUT", "DELETE", "QUERY"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (method_is(method, names[i]))
            return true;
    return false;
}

/* A FIN acknowledges all that its sender has received. A reset proves nothing: it also follows if
 * the server has acted on a request without reading all of it. */
static bool loss_is_unreceived(const struct forward_loss *loss)
{
    return loss->sent == 0 || (!loss->was_reset && loss->unacknowledged > 0 &&
                               (size_t)loss->unacknowledged >= loss->sent);
}

bool forward_may_fail_over(const struct forward_request *request, const struct forward_loss *loss,
                           bool runs_model)
{
    return !loss->has_response &&
           (loss_is_unreceived(loss) || (loss->waited_ms <= STALE_MS + loss->port_delay_ms &&
                                         (runs_model || forward_is_idempotent(request->method))));
}

bool forward_may_repeat(const struct forward_request *request, const struct forward_loss *loss,
                        bool runs_model)
{
    return loss->was_idle && !loss->has_response &&
           (loss_is_unreceived(loss) || ((runs_model || forward_is_idempotent(request->method)) &&
                                         (loss->was_reset || loss->waited_ms <= STALE_MS)));
}
