// SPDX-License-Identifier: Apache-2.0
/* http_parse.c - parses requests with the http-parser library
 *
 * The library keeps its state between pieces of input. Its callbacks collect the parts that we
 * need, and stop the parser where it is more lenient than we want to be. For responses, see
 * http_response.c. */
#include "node/http/http_parse.h"

#include <assert.h>
#include <ctype.h>
#include <http_parser.h>
#include <string.h>
#include <strings.h>

#include "node/http/forwarded.h"
#include "node/http/http_list.h"

static_assert(sizeof(http_parser) <= HTTP_PARSER_BYTES, "room for the parser");
static_assert(alignof(http_parser) <= 8, "alignment of the parser");

/* Headers that contain a list may be spread over several lines, which are joined (RFC 9110, section
 * 5.3). Requests that repeat any other header are rejected, since a proxy might use a different
 * value than we do. */
#define ONCE(header, name)                                         \
    {                                                              \
        header, name, sizeof name - 1, false, name ": given twice" \
    }
#define LIST(header, name)                        \
    {                                             \
        header, name, sizeof name - 1, true, NULL \
    }
static const struct known_header {
    enum http_header header;
    const char *name;
    size_t len; /* precomputed, because each header received is compared with all names */
    bool is_list;
    const char *refusal;
} known_headers[] = {
    ONCE(HEADER_HOST, "Host"),
    ONCE(HEADER_AUTHORIZATION, "Authorization"),
    ONCE(HEADER_API_KEY, "X-Api-Key"),
    ONCE(HEADER_CONTENT_TYPE, "Content-Type"),
    LIST(HEADER_CONTENT_ENCODING, "Content-Encoding"),
    LIST(HEADER_EXPECT, "Expect"),
    LIST(HEADER_ACCEPT, "Accept"),
    LIST(HEADER_ACCEPT_ENCODING, "Accept-Encoding"),
    LIST(HEADER_TRANSFER_ENCODING, "Transfer-Encoding"),
    LIST(HEADER_IF_NONE_MATCH, "If-None-Match"),
    ONCE(HEADER_LAST_EVENT_ID, "Last-Event-ID"),
    ONCE(HEADER_ORIGIN, "Origin"),
    ONCE(HEADER_FETCH_SITE, "Sec-Fetch-Site"),
    LIST(HEADER_FORWARDED_FOR, "X-Forwarded-For"),
    LIST(HEADER_FORWARDED, "Forwarded"),
    LIST(HEADER_REAL_IP, "X-Real-IP"),
    LIST(HEADER_VIA, "Via"),
    ONCE(HEADER_PREFLIGHT_METHOD, "Access-Control-Request-Method"),
    ONCE(HEADER_PREFLIGHT_NETWORK, "Access-Control-Request-Private-Network"),
    LIST(HEADER_CONNECTION, "Connection"),
    LIST(HEADER_UPGRADE, "Upgrade"),
    ONCE(HEADER_WEBSOCKET_KEY, "Sec-WebSocket-Key"),
    ONCE(HEADER_WEBSOCKET_VERSION, "Sec-WebSocket-Version"),
};

/* Returns the library's parser. Always use this function, since C's aliasing rules forbid reading
 * the opaque bytes through another type. */
static http_parser *parser_of(struct http_parse *parse)
{
    return (http_parser *)(void *)parse->opaque;
}

#define HEAD_TOO_LARGE "the request's head is over 16 KiB"

static int parse_refuse(struct http_parse *parse, unsigned status, const char *text)
{
    parse->refusal = status;
    parse->refusal_text = text;
    return -1;
}

/* --- Collecting the headers --- */

static int parse_collect(struct http_parse *parse, struct http_piece *piece, const char *data,
                         size_t len)
{
    struct buffer *head = &parse->message.head;

    if (!piece->is_set) {
        piece->is_set = true;
        piece->at = head->len;
    }
    buffer_add(head, data, len);
    piece->len = head->len - piece->at;
    return head->len > HTTP_HEAD_MAX_BYTES ? parse_refuse(parse, 431, HEAD_TOO_LARGE) : 0;
}

static int on_begin(http_parser *parser)
{
    struct http_parse *parse = parser->data;
    struct http_message *message = &parse->message;

    buffer_clear(&message->head);
    buffer_clear(&message->body);
    message->body.max = HTTP_BODY_MAX_BYTES;
    memset(message->headers, 0, message->header_end * sizeof message->headers[0]);
    message->header_end = 0;
    message->target = (struct http_piece){0};
    parse->header = HEADER_OTHER;
    parse->is_in_value = false;
    parse->field_len = 0;
    parse->rest = REST_UNDECIDED;
    return 0;
}

static int on_target(http_parser *parser, const char *data, size_t len)
{
    struct http_parse *parse = parser->data;

    return parse_collect(parse, &parse->message.target, data, len);
}

/* Strips whitespace after a value (RFC 9112, section 5.1). The library has already skipped the
 * whitespace before it. */
static void end_value(struct http_parse *parse)
{
    struct http_piece *piece = &parse->message.headers[parse->header];
    struct buffer *head = &parse->message.head;

    while (piece->len > 0 &&
           (head->data[head->len - 1] == ' ' || head->data[head->len - 1] == '\t')) {
        head->len--;
        piece->len--;
    }
    parse->is_in_value = false;
}

static int on_field(http_parser *parser, const char *data, size_t len)
{
    struct http_parse *parse = parser->data;

    if (parse->is_in_value) {
        end_value(parse);
        parse->field_len = 0;
    }
    /* The library accepts a space before the colon. A proxy in front of us may read "Content-Length
     * : 5" differently, and then disagree with us about where the request ends (request
     * smuggling). */
    if (memchr(data, ' ', len) != NULL)
        return parse_refuse(parse, 400, "a header's name contains a space");
    size_t room = sizeof parse->field - parse->field_len;
    memcpy(parse->field + parse->field_len, data, len < room ? len : room);
    parse->field_len += len < room ? len : room;
    return 0;
}

/* Returns the header being read, or NULL if we do not use it. */
static const struct known_header *known_header_find(const struct http_parse *parse)
{
    for (size_t i = 0; i < sizeof known_headers / sizeof known_headers[0]; i++)
        if (known_headers[i].len == parse->field_len &&
            strncasecmp(known_headers[i].name, parse->field, parse->field_len) == 0)
            return &known_headers[i];
    return NULL;
}

/* Moves a header's value to the end of the buffer, so that the value from another line can be
 * appended to it. */
static void piece_move_behind(struct http_message *message, struct http_piece *piece)
{
    struct buffer *head = &message->head;
    size_t at = piece->at, len = piece->len, end = at + len;

    if (end == head->len)
        return;
    char *copy = buffer_extend(head, len); /* cannot fail: http_message_init has reserved enough */
    assert(copy != NULL);
    memcpy(copy, head->data + at, len);
    memmove(head->data + at, head->data + end, head->len - end);
    head->len -= len;
    for (size_t i = 0; i < message->header_end; i++)
        if (message->headers[i].at > at)
            message->headers[i].at -= len;
    piece->at = head->len - len;
}

/* Returns true if the application needs all headers of this request. */
static bool keeps_rest(struct http_parse *parse)
{
    const struct http_message *message = &parse->message;

    if (parse->rest == REST_UNDECIDED)
        parse->rest =
            parse->keeps_rest != NULL &&
                    parse->keeps_rest(parse, span_of(message->head.data + message->target.at,
                                                     message->target.len))
                ? REST_KEPT
                : REST_DROPPED;
    return parse->rest == REST_KEPT;
}

/* Starts another line of HEADER_AGENTS or HEADER_REST, which contain several headers each. */
static int begin_line(struct http_parse *parse, enum http_header header)
{
    struct http_piece *piece = &parse->message.headers[header];

    parse->is_in_value = true;
    parse->header = header;
    if (piece->is_set)
        piece_move_behind(&parse->message, piece);
    return parse_collect(parse, piece, "\n", 1) != 0 ||
                   parse_collect(parse, piece, parse->field, parse->field_len) != 0
               ? -1
               : parse_collect(parse, piece, ":", 1);
}

static int begin_value(struct http_parse *parse)
{
    const struct known_header *known = known_header_find(parse);

    if (known == NULL && parse->field_len < sizeof parse->field) {
        if (http_is_agents_header(span_of(parse->field, parse->field_len)))
            return begin_line(parse, HEADER_AGENTS);
        if (keeps_rest(parse))
            return begin_line(parse, HEADER_REST);
    }
    struct http_message *message = &parse->message;

    parse->is_in_value = true;
    parse->header = known == NULL ? HEADER_OTHER : known->header;
    struct http_piece *piece = &message->headers[parse->header];
    if (!piece->is_set)
        return 0;
    if (!known->is_list)
        return parse_refuse(parse, 400, known->refusal);
    piece_move_behind(message, piece);
    return parse_collect(parse, piece, ", ", 2);
}

/* Ignores headers that follow a chunked body (trailers), because proxies do not check them (RFC
 * 9110, section 6.5.1). */
static int on_value(http_parser *parser, const char *data, size_t len)
{
    struct http_parse *parse = parser->data;

    if (parse->has_head)
        return 0;
    if (!parse->is_in_value && begin_value(parse) != 0)
        return -1;
    if (parse->header == HEADER_OTHER)
        return 0;
    if (parse->message.header_end <= parse->header)
        parse->message.header_end = parse->header + 1;
    return parse_collect(parse, &parse->message.headers[parse->header], data, len);
}

/* --- The end of the headers --- */

static struct span parsed_header(const struct http_parse *parse, enum http_header header)
{
    return http_message_header(&parse->message, header);
}

/* Accepts "chunked" only once. A proxy may interpret "chunked, chunked" differently, and then
 * disagree with us about where the request ends. */
static bool is_chunked(struct span codings)
{
    struct span coding, more;

    return http_list_is_only(codings, "chunked") && http_list_next(&codings, &coding) &&
           !http_list_next(&codings, &more);
}

static int check_head(struct http_parse *parse)
{
    const http_parser *parser = parser_of(parse);
    const struct http_piece *headers = parse->message.headers;

    if (parser->http_major != 1)
        return parse_refuse(parse, 505, "only HTTP/1.1 and HTTP/1.0 are spoken here");
    if (parser->http_minor >= 1 && !headers[HEADER_HOST].is_set)
        return parse_refuse(parse, 400, "Host: missing");
    if (headers[HEADER_TRANSFER_ENCODING].is_set &&
        !is_chunked(parsed_header(parse, HEADER_TRANSFER_ENCODING)))
        return parse_refuse(parse, 501, "Transfer-Encoding: only chunked is understood");
    if (headers[HEADER_EXPECT].len > 0 &&
        !http_list_is_only(parsed_header(parse, HEADER_EXPECT), "100-continue"))
        return parse_refuse(parse, 417, "Expect: only 100-continue is understood");
    return 0;
}

/* Returns true if the connection must close after this request (RFC 9112, section 9.3). This
 * includes HTTP/1.0 requests with a chunked body, because a proxy in between may not have
 * understood the chunks (section 6.1). */
static bool ends_connection(struct http_parse *parse)
{
    const http_parser *parser = parser_of(parse);
    struct span options = parsed_header(parse, HEADER_CONNECTION);

    if (parser->method == HTTP_CONNECT || http_list_has(options, "close"))
        return true;
    return parser->http_minor == 0 &&
           ((parser->flags & F_CHUNKED) || !http_list_has(options, "keep-alive"));
}

static enum http_request_method parser_method(const http_parser *parser)
{
    switch (parser->method) {
    case HTTP_GET: return METHOD_GET;
    case HTTP_HEAD: return METHOD_HEAD;
    case HTTP_POST: return METHOD_POST;
    case HTTP_DELETE: return METHOD_DELETE;
    case HTTP_OPTIONS: return METHOD_OPTIONS;
    default: return METHOD_OTHER;
    }
}

/* Fills in message->request. */
static void end_message(struct http_parse *parse)
{
    const http_parser *parser = parser_of(parse);

    http_message_end(&parse->message, parser_method(parser));
    parse->message.request.method_name = http_method_str((enum http_method)parser->method);
}

static int refuse_body(struct http_parse *parse)
{
    size_t max = parse->message.body.max;

    return parse_refuse(parse, 413,
                        max > HTTP_MESSAGE_MAX_BYTES ? HTTP_PASSED_TOO_LARGE
                        : max > HTTP_BODY_MAX_BYTES  ? HTTP_MESSAGE_TOO_LARGE
                                                     : "the body is over 64 KiB");
}

/* Checks whether a body of `len` bytes is allowed, where 0 means a chunked body. Asks the
 * application only about chunked and large bodies, which are rare. */
static int allow_body(struct http_parse *parse, uint64_t len)
{
    struct http_message *message = &parse->message;

    if (parse->body_max != NULL && (len == 0 || len > HTTP_BODY_MAX_BYTES)) {
        end_message(parse);
        message->body.max = parse->body_max(
            parse, len < HTTP_PASSED_MAX_BYTES ? (size_t)len : HTTP_PASSED_MAX_BYTES);
    }
    if (message->body.max == 0)
        return parse_refuse(parse, 503, HTTP_MESSAGES_BUSY);
    return len > message->body.max ? refuse_body(parse) : 0;
}

static int on_head(http_parser *parser)
{
    struct http_parse *parse = parser->data;
    struct http_piece *headers = parse->message.headers;

    end_value(parse);
    if (check_head(parse) != 0)
        return -1;
    if (headers[HEADER_TRANSFER_ENCODING].is_set)
        parser->flags |= F_CHUNKED; /* the library does not set this if the value contains a tab */
    /* The application decides about protocol upgrades, so keep the library from switching on its
     * own. Ignore an Upgrade header that Connection does not list, because it was meant for a proxy
     * (RFC 9110, section 7.8). */
    if (!http_list_has(parsed_header(parse, HEADER_CONNECTION), "upgrade"))
        headers[HEADER_UPGRADE].is_set = false;
    parser->upgrade = 0;
    bool is_chunked = (parser->flags & F_CHUNKED) != 0;
    bool has_body =
        is_chunked || (parser->content_length > 0 && parser->content_length != UINT64_MAX);
    if (has_body && allow_body(parse, is_chunked ? 0 : parser->content_length) != 0)
        return -1;
    parse->wants_continue = has_body && parser->http_minor >= 1 && headers[HEADER_EXPECT].len > 0;
    parse->message.is_last = ends_connection(parse);
    parse->has_head = true;
    return 0;
}

static int on_body(http_parser *parser, const char *data, size_t len)
{
    struct http_parse *parse = parser->data;

    struct buffer *body = &parse->message.body;

    if (len > body->max - body->len && parse->body_max != NULL) {
        size_t max = parse->body_max(parse, body->len + len);
        if (max == 0)
            return parse_refuse(parse, 503, HTTP_MESSAGES_BUSY);
        body->max = max;
    }
    buffer_add(body, data, len);
    return body->is_full ? refuse_body(parse) : 0;
}

/* Stops the parser after each request, so that we answer it before parsing the next one. */
static int on_complete(http_parser *parser)
{
    struct http_parse *parse = parser->data;

    end_message(parse);
    parse->message.is_http10 = parser->http_minor == 0;
    http_parser_pause(parser, 1);
    return 0;
}

/* --- Refusals --- */

/* Chooses the HTTP status and error message for a syntax error. `has_method` is true if the request
 * starts with at least one letter. */
static enum http_parsed parse_refuse_error(struct http_parse *parse, bool has_method)
{
    enum http_errno error = HTTP_PARSER_ERRNO(parser_of(parse));

    parse->is_reading = false;
    if (parse->refusal != 0)
        return PARSED_WRONG;
    switch (error) {
    case HPE_INVALID_METHOD:
        parse_refuse(parse, has_method ? 501 : 400,
                     has_method
                         ? "the method is unknown; methods are words in capitals, such as GET"
                         : "this is no HTTP request");
        break;
    case HPE_HEADER_OVERFLOW: parse_refuse(parse, 431, HEAD_TOO_LARGE); break;
    case HPE_INVALID_VERSION:
        parse_refuse(parse, 505, "only HTTP/1.1 and HTTP/1.0 are spoken here");
        break;
    case HPE_INVALID_TRANSFER_ENCODING:
        parse_refuse(parse, 501, "Transfer-Encoding: only chunked is understood");
        break;
    case HPE_INVALID_CONTENT_LENGTH:
    case HPE_UNEXPECTED_CONTENT_LENGTH:
        parse_refuse(parse, 400, "Content-Length: malformed, repeated, or beside chunks");
        break;
    case HPE_INVALID_CHUNK_SIZE: parse_refuse(parse, 400, "the body's chunks are malformed"); break;
    default: parse_refuse(parse, 400, http_errno_description(error)); break;
    }
    return PARSED_WRONG;
}

/* --- Repeated requests --- */

/* Returns true if the client has repeated its last request byte for byte, as most clients with a
 * persistent connection do. We then reuse the parsed message, which saves a tenth of the CPU time
 * of a short response. Only safe for requests without a body, since they end with their headers. */
static bool parse_is_repeated(const struct http_parse *parse, const char *data, size_t len)
{
    const struct buffer *last = &parse->repeat;

    return last->len > 0 && len >= last->len && memcmp(data, last->data, last->len) == 0;
}

/* Saves the bytes of a request that arrived in one piece and has no body, so that an identical one
 * need not be parsed again. */
static void parse_remember(struct http_parse *parse, const char *data, size_t len)
{
    bool has_body = (parser_of(parse)->flags & (F_CHUNKED | F_CONTENTLENGTH)) != 0;

    buffer_clear(&parse->repeat);
    if (!has_body)
        buffer_add(&parse->repeat, data, len);
}

/* --- Input --- */

/* Skips blank lines between requests (RFC 9112, section 2.2). */
static size_t skip_blank(const struct http_parse *parse, const char *data, size_t len)
{
    size_t at = 0;

    while (!parse->is_reading && at < len && (data[at] == '\r' || data[at] == '\n'))
        at++;
    return at;
}

static const http_parser_settings settings = {
    .on_message_begin = on_begin,
    .on_url = on_target,
    .on_header_field = on_field,
    .on_header_value = on_value,
    .on_headers_complete = on_head,
    .on_body = on_body,
    .on_message_complete = on_complete,
};

/* Parses the next part of a request. The caller has already skipped blank lines before the
 * request. */
static enum http_parsed parse_some(struct http_parse *parse, const char *data, size_t len,
                                   size_t *taken)
{
    http_parser *parser = parser_of(parse);
    bool is_first = !parse->is_reading;

    if (is_first)
        parse->has_head = false;
    parse->is_reading = true;
    *taken = http_parser_execute(parser, &settings, data, len);
    if (HTTP_PARSER_ERRNO(parser) == HPE_OK)
        return PARSED_SOME;
    if (HTTP_PARSER_ERRNO(parser) != HPE_PAUSED)
        return parse_refuse_error(parse, *taken < len &&
                                             (isalpha((unsigned char)data[*taken]) ||
                                              (data[*taken] == ' ' && (*taken > 0 || !is_first))));
    http_parser_pause(parser, 0);
    parse->is_reading = false;
    parse_remember(parse, data, is_first ? *taken : 0);
    return PARSED_REQUEST;
}

enum http_parsed http_parse_feed(struct http_parse *parse, const char *data, size_t len,
                                 size_t *taken)
{
    size_t skipped = skip_blank(parse, data, len);
    bool is_first = !parse->is_reading;
    enum http_parsed parsed = PARSED_SOME;
    struct addr ignored;

    *taken = 0;
    if (skipped < len && !parse->is_reading &&
        parse_is_repeated(parse, data + skipped, len - skipped)) {
        *taken = parse->repeat.len;
        parsed = PARSED_REQUEST;
    } else if (skipped < len) {
        parsed = parse_some(parse, data + skipped, len - skipped, taken);
    }
    /* Suggest the likely cause: operators often enable the PROXY protocol in their proxy, but not
     * in the node. */
    if (parsed == PARSED_WRONG && is_first && proxy_header_read(data, len, &ignored) != 0)
        parse_refuse(parse, parse->refusal,
                     "a PROXY header from an address that --trust-proxy does not name");
    *taken += skipped;
    return parsed;
}

void http_parse_rest(struct http_parse *parse, bool is_last)
{
    if (is_last || parse->message.head.capacity > HTTP_KEEP_HEAD_BYTES) {
        buffer_free(&parse->message.head);
        buffer_free(&parse->repeat); /* the cached request relies on the headers just freed */
    }
    buffer_free(&parse->message.body);
    parse->is_reading = false;
}

void http_parse_library_init(void)
{
    /* This sets a global variable of the library, so call it only once. */
    http_parser_set_max_header_size(HTTP_HEAD_MAX_BYTES);
}

void http_parse_init(struct http_parse *parse)
{
    http_message_init(&parse->message);
    buffer_init(&parse->repeat, HTTP_REPEAT_MAX_BYTES);
    http_parser_init(parser_of(parse), HTTP_REQUEST);
    parser_of(parse)->data = parse;
}

void http_parse_free(struct http_parse *parse)
{
    http_message_free(&parse->message);
    buffer_free(&parse->repeat);
}
