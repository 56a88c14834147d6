// SPDX-License-Identifier: Apache-2.0
/* url_answer.c - forwards a worker's answer to the HTTP client
 *
 * Workers are not trusted. An answer must not be able to affect this node's own pages in the
 * browser, or to inject a second response into the connection. */
#include "node/jobs/proxy/url_answer.h"

#include <strings.h>

#include "base/digits.h"
#include "base/text.h"
#include "node/http/http_query.h"
#include "node/jobs/job_request.h"
#include "node/jobs/proxy/url_headers.h"
#include "node/jobs/proxy/url_redirect.h"

/* Keeps browsers from running a worker's answer as a page of this node, and other sites from
 * embedding it. */
#define UNTRUSTED_HEADERS                  \
    "X-Content-Type-Options: nosniff\r\n"  \
    "Content-Security-Policy: sandbox\r\n" \
    "Cross-Origin-Resource-Policy: same-site"

/* Adds a header to the response. Returns false if there is no room for it. */
static bool put_header(struct http_exchange *exchange, struct span name, struct span value)
{
    /* Leave room for the headers that the node adds. */
    if (exchange->more_head.len + name.len + value.len > HTTP_HEAD_MAX_BYTES)
        return false;
    http_put(exchange, (const char *)name.data, name.len);
    HTTP_PUT(exchange, ": ");
    http_put(exchange, (const char *)value.data, value.len);
    HTTP_PUT_LINE(exchange, "");
    return true;
}

/* Returns the answer's Content-Type. If the worker has sent none, derives it from the encoding of
 * the job's result. */
static struct span answer_type(const struct job_content *content)
{
    if (content->type.len > 0 && text_plain_end(content->type, 0) == content->type.len)
        return content->type;
    return content->kind == BODY_JSON   ? span_of_text("application/json")
           : content->kind == BODY_TEXT ? span_of_text("text/plain; charset=utf-8")
                                        : span_of("", 0);
}

static bool is_unsafe_location(const struct http_exchange *exchange, struct span name,
                               struct span value)
{
    return name.len == 8 && strncasecmp((const char *)name.data, "location", 8) == 0 &&
           (exchange->note == NULL || !url_redirect_is_safe(exchange->note, value));
}

/* Returns true if the answer is a redirect that the client must not follow. */
static bool answer_misleads(const struct http_exchange *exchange, const struct job_content *content)
{
    struct span headers = content->headers, name, value;

    while (content->status / 100 == 3 && job_header_next(&headers, &name, &value))
        if (is_unsafe_location(exchange, name, value))
            return true;
    return false;
}

static void put_answer_headers(struct api *api, struct http_exchange *exchange,
                               const struct job_content *content)
{
    struct span headers = content->headers, type = answer_type(content), name, value;

    if (type.len > 0)
        (void)put_header(exchange, span_of_text("Content-Type"), type);
    if (content->from.len > 0) {
        buffer_clear(&api->scratch);
        percent_encode(&api->scratch, content->from);
        (void)put_header(exchange, span_of_text("Aurora-Peer"), buffer_span(&api->scratch));
    }
    while (job_header_next(&headers, &name, &value))
        if (url_answer_header_passes(name) && !is_unsafe_location(exchange, name, value) &&
            !put_header(exchange, name, value))
            break;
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
static void refuse_redirect(struct api *api, struct http_exchange *exchange)
{
    static const char error[] =
        "{\"error\":\"Location: the peer redirects outside its own path. It may not lead to the "
        "node's other routes, or to another server if the request has a token in a header\"}\n";

    http_answer_begin(exchange, 502);
    http_answer_pass_on(exchange, sizeof error - 1);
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

    if (answer_misleads(exchange, content)) {
        refuse_redirect(api, exchange);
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
