// SPDX-License-Identifier: Apache-2.0
/* http_response.c - parses HTTP responses */
#include "addons/jobs/http/http_response.h"

#include <string.h>

#include "http/http_list.h"
#include "http/limits.h"

/* Returns true for an interim response, such as "103 Early Hints", which another one follows. */
static bool response_is_interim(const struct http_response *response)
{
    return response->syntax.head.status < 200 && !response->has_switched;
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

static int on_response_field(void *owner, struct span text)
{
    struct http_response *response = owner;

    response_end_value(response);
    buffer_add_lower(&response->headers, text);
    return 0;
}

static int on_response_value(void *owner, struct span text)
{
    struct http_response *response = owner;

    if (!response->is_in_value)
        buffer_add_text(&response->headers, ":");
    response->is_in_value = true;
    buffer_add_span(&response->headers, text);
    return 0;
}

/* Finds the next header line that starts with `prefix`, and removes it and all before it from
 * `lines`. Returns false if there is none. */
static bool response_header_next(struct span *lines, const char *prefix, struct span *value)
{
    size_t skip = strlen(prefix);
    const uint8_t *end;

    while (lines->len > 0 && (end = memchr(lines->data, '\n', lines->len)) != NULL) {
        struct span line = span_of(lines->data, (size_t)(end - lines->data));

        *lines = span_of(end + 1, lines->len - line.len - 1);
        if (line.len >= skip && memcmp(line.data, prefix, skip) == 0) {
            *value = span_of(line.data + skip, line.len - skip);
            return true;
        }
    }
    return false;
}

static bool response_has_option(const struct http_response *response, const char *option)
{
    struct span lines = buffer_span(&response->headers), options;

    while (response_header_next(&lines, "connection:", &options))
        if (http_list_has(options, option))
            return true;
    return false;
}

/* The body is chunked if that is its last coding. Returns false if there is also a Content-Length,
 * which makes the end of the body ambiguous (RFC 9112, section 6.3). */
static bool response_read_codings(struct http_response *response)
{
    struct http_head *head = &response->syntax.head;
    struct span lines = buffer_span(&response->headers), codings, coding;

    while (response_header_next(&lines, "transfer-encoding:", &codings)) {
        if (head->has_length)
            return false;
        while (http_list_next(&codings, &coding)) {
            response->is_encoded |= head->is_chunked;
            head->is_chunked = http_list_has(coding, "chunked");
            response->is_encoded |= !head->is_chunked && !http_list_has(coding, "identity");
        }
    }
    return true;
}

static int on_response_head(void *owner)
{
    struct http_response *response = owner;
    const struct http_head *head = &response->syntax.head;

    if (head->status == 101 && !response->may_switch)
        return -1;
    response->has_switched = head->status == 101;
    if (response_is_interim(response))
        return 0;
    response_end_value(response);
    if (!response_read_codings(response))
        return -1;
    /* A status above 599 is invalid, and must be treated as a server error (RFC 9110, section
     * 15). */
    response->status = head->status < HTTP_STATUS_END ? head->status : 502;
    response->has_head = true;
    response->has_length = head->has_length && !response->has_switched;
    response->is_persistent =
        !response_has_option(response, "close") &&
        ((head->major > 0 && head->minor > 0) || response_has_option(response, "keep-alive"));
    return 0;
}

/* --- Body --- */

static int on_response_body(void *owner, struct span text)
{
    struct http_response *response = owner;

    /* Do not copy the first piece of the body: usually it is the only one in this input. */
    if (response->body.len == 0) {
        response->body = text;
        return 0;
    }
    if (response->joined.len == 0)
        buffer_add_span(&response->joined, response->body);
    buffer_add_span(&response->joined, text);
    response->body = buffer_span(&response->joined);
    return 0;
}

/* --- Whole responses --- */

static void response_begin_message(struct http_response *response)
{
    static const struct http_syntax_handlers handlers = {
        .name = on_response_field,
        .value = on_response_value,
        .head = on_response_head,
        .body = on_response_body,
    };

    buffer_clear(&response->headers);
    response->is_in_value = false;
    http_syntax_begin(&response->syntax,
                      response->is_for_head ? SYNTAX_RESPONSE_TO_HEAD : SYNTAX_RESPONSE, &handlers,
                      response);
}

void http_response_begin(struct http_response *response, bool is_for_head)
{
    struct buffer headers = response->headers, joined = response->joined;

    if (headers.max == 0) {
        buffer_init(&headers, 2 * HTTP_HEAD_MAX_BYTES);
        buffer_init(&joined, HTTP_READ_BYTES);
    }
    *response =
        (struct http_response){.is_for_head = is_for_head, .headers = headers, .joined = joined};
    response_begin_message(response);
}

void http_response_free(struct http_response *response)
{
    buffer_free(&response->headers);
    buffer_free(&response->joined);
}

bool http_response_feed(struct http_response *response, const char *data, size_t len)
{
    struct http_syntax *syntax = &response->syntax;

    buffer_clear(&response->joined);
    response->body = span_of(NULL, 0);
    size_t taken = http_syntax_feed(syntax, data, len);
    while (syntax->is_complete && response_is_interim(response)) {
        response_begin_message(response);
        taken += http_syntax_feed(syntax, data + taken, len - taken);
    }
    if (response->has_switched && syntax->is_complete) {
        response->body = span_of(data + taken, len - taken);
        return true;
    }
    response->is_whole = syntax->is_complete;
    response->keeps = syntax->is_complete && response->is_persistent && taken == len;
    return syntax->error == SYNTAX_OK;
}

bool http_response_end(struct http_response *response)
{
    response->body = span_of(NULL, 0);
    http_syntax_end(&response->syntax);
    response->is_whole = response->syntax.is_complete;
    response->keeps = false;
    return response->is_whole;
}
