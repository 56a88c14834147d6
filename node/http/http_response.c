// SPDX-License-Identifier: Apache-2.0
/* http_response.c - parses HTTP responses with the http-parser library */
#include "node/http/http_response.h"

#include <http_parser.h>

#include "node/http/http_stats.h"
#include "node/http/limits.h"

static http_parser *response_parser(struct http_response *response)
{
    return (http_parser *)(void *)response->opaque;
}

/* Returns true for an interim response, such as "103 Early Hints", which another one follows. */
static bool response_is_interim(const http_parser *parser)
{
    return parser->status_code < 200;
}

/* --- Headers --- */

/* Ends a header line. Strips whitespace after the value (RFC 9112, section 5.1). */
static void response_end_value(struct http_response *response)
{
    struct buffer *headers = &response->headers;

    if (!response->is_in_value)
        return;
    while (headers->len > 0 &&
           (headers->data[headers->len - 1] == ' ' || headers->data[headers->len - 1] == '\t'))
        headers->len--;
    buffer_add_text(headers, "\n");
    response->is_in_value = false;
}

static int on_response_begin(http_parser *parser)
{
    struct http_response *response = parser->data;

    buffer_clear(&response->headers);
    response->is_in_value = false;
    return 0;
}

static int on_response_field(http_parser *parser, const char *data, size_t len)
{
    struct http_response *response = parser->data;

    if (response->has_head) /* ignore trailers, which follow the body */
        return 0;
    response_end_value(response);
    buffer_add_lower(&response->headers, span_of(data, len));
    return 0;
}

static int on_response_value(http_parser *parser, const char *data, size_t len)
{
    struct http_response *response = parser->data;

    if (response->has_head)
        return 0;
    if (!response->is_in_value)
        buffer_add_text(&response->headers, ":");
    response->is_in_value = true;
    buffer_add(&response->headers, data, len);
    return 0;
}

/* Called when the headers are complete. Returns 1 for a response to HEAD, which tells http-parser
 * to expect no body even though the headers describe one. */
static int on_response_head(http_parser *parser)
{
    struct http_response *response = parser->data;

    if (parser->status_code == 101) /* we have not asked for another protocol */
        return -1;
    if (response_is_interim(parser))
        return 0;
    response_end_value(response);
    /* A status above 599 is invalid, and must be treated as a server error (RFC 9110, section
     * 15). */
    response->status = parser->status_code < HTTP_STATUS_END ? parser->status_code : 502;
    response->has_head = true;
    response->has_length = (parser->flags & F_CONTENTLENGTH) != 0;
    return response->is_for_head ? 1 : 0;
}

/* --- Body --- */

static int on_response_body(http_parser *parser, const char *data, size_t len)
{
    struct http_response *response = parser->data;

    /* Do not copy the first piece of the body: usually it is the only one in this input. */
    if (response->body.len == 0) {
        response->body = span_of(data, len);
        return 0;
    }
    if (response->joined.len == 0)
        buffer_add_span(&response->joined, response->body);
    buffer_add(&response->joined, data, len);
    response->body = buffer_span(&response->joined);
    return 0;
}

/* Stops the parser, to notice if the server sends anything after the response. */
static int on_response_complete(http_parser *parser)
{
    struct http_response *response = parser->data;

    if (response_is_interim(parser))
        return 0;
    response->is_whole = true;
    response->keeps = http_should_keep_alive(parser) != 0;
    http_parser_pause(parser, 1);
    return 0;
}

static const http_parser_settings settings = {
    .on_message_begin = on_response_begin,
    .on_header_field = on_response_field,
    .on_header_value = on_response_value,
    .on_headers_complete = on_response_head,
    .on_body = on_response_body,
    .on_message_complete = on_response_complete,
};

/* --- Whole responses --- */

void http_response_begin(struct http_response *response, bool is_for_head)
{
    struct buffer headers = response->headers, joined = response->joined;

    if (headers.max == 0) {
        buffer_init(&headers, 2 * HTTP_HEAD_MAX_BYTES);
        buffer_init(&joined, HTTP_READ_BYTES);
    }
    *response =
        (struct http_response){.is_for_head = is_for_head, .headers = headers, .joined = joined};
    http_parser_init(response_parser(response), HTTP_RESPONSE);
    response_parser(response)->data = response;
}

void http_response_free(struct http_response *response)
{
    buffer_free(&response->headers);
    buffer_free(&response->joined);
}

bool http_response_feed(struct http_response *response, const char *data, size_t len)
{
    http_parser *parser = response_parser(response);

    buffer_clear(&response->joined);
    response->body = span_of(NULL, 0);
    size_t taken = http_parser_execute(parser, &settings, data, len);
    if (response->is_whole && taken < len)
        response->keeps = false;
    return response->is_whole || HTTP_PARSER_ERRNO(parser) == HPE_OK;
}

bool http_response_end(struct http_response *response)
{
    response->body = span_of(NULL, 0);
    if (!response->is_whole)
        (void)http_parser_execute(response_parser(response), &settings, NULL, 0);
    response->keeps = false;
    return response->is_whole;
}
