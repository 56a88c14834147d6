// SPDX-License-Identifier: Apache-2.0
/* url_answer.c - forwards a worker's answer to the HTTP client
 *
 * Workers are not trusted. An answer must not be able to affect this node's own pages in the
 * browser, or to inject a second response into the connection. */
#include "addons/jobs/node/proxy/url_answer.h"

#include "addons/jobs/node/job_request.h"
#include "addons/jobs/node/proxy/url_headers.h"
#include "addons/jobs/node/proxy/url_redirect.h"
#include "base/digits.h"
#include "node/http/http_query.h"

/* Keeps browsers from running a worker's answer as a page of this node, and other sites from
 * embedding it. */
#define UNTRUSTED_HEADERS                  \
    "X-Content-Type-Options: nosniff\r\n"  \
    "Content-Security-Policy: sandbox\r\n" \
    "Cross-Origin-Resource-Policy: same-site"

static void put_header(struct http_exchange *exchange, struct span name, struct span value)
{
    http_put(exchange, (const char *)name.data, name.len);
    HTTP_PUT(exchange, ": ");
    http_put(exchange, (const char *)value.data, value.len);
    HTTP_PUT_LINE(exchange, "");
}

/* Returns the answer's Content-Type. If the worker has sent none, derives it from the encoding of
 * the job's result. */
static struct span answer_type(const struct job_content *content)
{
    if (content->type.len > 0 && header_value_is_valid(content->type))
        return content->type;
    return content->kind == BODY_JSON   ? span_of_text("application/json")
           : content->kind == BODY_TEXT ? span_of_text("text/plain; charset=utf-8")
                                        : span_of("", 0);
}

/* Returns true if the header has a URL that the client must not follow. Refresh is for browsers,
 * which send no token in a header, so there is no reason to risk it with other clients. */
static bool is_unsafe_url(const struct http_exchange *exchange, struct span name, struct span value)
{
    const struct url_scope *scope = exchange->note;
    struct span url;

    return header_url(name, value, &url) &&
           (scope == NULL || url.data == NULL || !url_redirect_is_safe(scope, url) ||
            (scope->has_token && header_is(name, "refresh")));
}

/* Returns the body of an error if the answer cannot be forwarded, or else NULL. */
static const char *answer_fault(const struct http_exchange *exchange,
                                const struct job_content *content)
{
    struct span headers = content->headers, name, value;
    size_t bytes = content->type.len + headers.len;

    /* Each line has at least 3 bytes, and grows by 2. So most answers need no closer look. */
    if (content->status / 100 != 3 && bytes < HTTP_HEAD_MAX_BYTES / 2)
        return NULL;
    while (job_header_next(&headers, &name, &value)) {
        bytes += 2;
        if (content->status / 100 == 3 && header_is(name, "location") &&
            is_unsafe_url(exchange, name, value))
            return "{\"error\":\"Location: the peer redirects outside its own path. It may not "
                   "lead to the node's other routes, or to another server if the request has a "
                   "token in a header\"}\n";
    }
    return bytes > HTTP_HEAD_MAX_BYTES ? "{\"error\":\"the response's headers exceed 16 KiB\"}\n"
                                       : NULL;
}

/* Adds the access token of the request's URL, without which the client could not follow. */
static void put_location(struct http_exchange *exchange, struct span url)
{
    const struct url_scope *scope = exchange->note;
    size_t at = url_redirect_prefix_end(scope, url);

    HTTP_PUT(exchange, "location: ");
    http_put(exchange, (const char *)url.data, at);
    http_put(exchange, (const char *)scope->token_segment.data,
             at > 0 ? scope->token_segment.len : 0);
    http_put(exchange, (const char *)url.data + at, url.len - at);
    HTTP_PUT_LINE(exchange, "");
}

static void put_answer_headers(struct api *api, struct http_exchange *exchange,
                               const struct job_content *content)
{
    struct span headers = content->headers, type = answer_type(content), name, value;
    const struct url_scope *scope = exchange->note;
    bool adds_token = scope != NULL && scope->token_segment.len > 0;

    if (scope != NULL && scope->is_truncated)
        HTTP_PUT_LINE(exchange, "X-Aurora-Truncated: true");
    if (type.len > 0)
        put_header(exchange, span_of_text("Content-Type"), type);
    if (content->from.len > 0) {
        buffer_clear(&api->scratch);
        percent_encode(&api->scratch, content->from);
        put_header(exchange, span_of_text("Aurora-Peer"), buffer_span(&api->scratch));
    }
    while (job_header_next(&headers, &name, &value)) {
        if (!url_answer_header_passes(name) || is_unsafe_url(exchange, name, value))
            continue;
        if (adds_token && header_is(name, "location")) {
            put_location(exchange, value);
            adds_token = false; /* repeating the header must not multiply the response's size */
        } else {
            put_header(exchange, name, value);
        }
    }
    api_put_origin(api, exchange);
    HTTP_PUT_LINE(exchange, "Access-Control-Expose-Headers: *");
    HTTP_PUT_LINE(exchange, UNTRUSTED_HEADERS);
}

/* Returns the length from the worker's Content-Length header, or HTTP_LENGTH_UNKNOWN. */
static uint64_t answer_length(const struct job_content *content)
{
    struct span headers = content->headers, name, value;
    uint64_t length;

    while (job_header_next(&headers, &name, &value))
        if (span_equal(name, span_of_text("content-length")) &&
            digits_read(value, HTTP_LENGTH_UNKNOWN - 1, &length))
            return length;
    return HTTP_LENGTH_UNKNOWN;
}

/* Sends a complete error as a body of known length. http_answer_add then drops the worker's body,
 * so the job can end in the usual way. */
static void refuse_answer(struct api *api, struct http_exchange *exchange, const char *error)
{
    http_answer_begin(exchange, 502);
    http_answer_pass_on(exchange, strlen(error));
    HTTP_PUT_LINE(exchange, "Content-Type: application/json");
    api_put_origin(api, exchange);
    http_answer_end(exchange);
    (void)http_answer_add(exchange, span_of_text(error));
}

/* Sends the status and headers. A status below 200 is replaced with 502, except for 101 if the
 * client has asked for a WebSocket. */
static void answer_begin(struct api *api, struct http_exchange *exchange,
                         const struct job_content *content, uint64_t length)
{
    unsigned status = content->status == 0 ? 200 : content->status < 200 ? 502 : content->status;
    const char *fault = answer_fault(exchange, content);

    if (fault != NULL) {
        refuse_answer(api, exchange, fault);
        return;
    }
    if (content->status == 101 && exchange->may_switch) {
        http_answer_begin(exchange, 101);
        http_answer_switch(exchange, job_request_hear);
        HTTP_PUT_LINE(exchange, "Upgrade: websocket");
    } else {
        http_answer_begin(exchange, status);
        http_answer_pass_on(exchange, length);
    }
    put_answer_headers(api, exchange, content);
    http_answer_end(exchange);
}

bool url_answer_part(struct api *api, struct http_exchange *exchange,
                     const struct job_content *content)
{
    if (exchange->state != EXCHANGE_IN_PARTS)
        answer_begin(api, exchange, content, answer_length(content));
    return http_answer_add(exchange, content->body);
}

/* For HEAD, uses the worker's Content-Length, because the body itself is not sent. */
void url_answer(struct api *api, struct http_exchange *exchange, const struct job_content *content)
{
    if (exchange->state != EXCHANGE_IN_PARTS)
        answer_begin(api, exchange, content,
                     exchange->is_head_only ? answer_length(content) : content->body.len);
    http_answer_finish(exchange, http_answer_add(exchange, content->body));
}
