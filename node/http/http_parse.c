// SPDX-License-Identifier: Apache-2.0
/* http_parse.c - parses requests
 *
 * http_syntax.c keeps its state between pieces of input. The handlers here collect the parts that
 * we need, and stop the parser where it is more lenient than we want to be. For responses, see
 * http_response.c. */
#include "node/http/http_parse.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "http/http_list.h"
#include "node/http/forwarded.h"

/* Headers that contain a list may be spread over several lines, which are joined (RFC 9110, section
 * 5.3). Requests that repeat any other header are rejected, since a proxy might use a different
 * value than we do. */
#define ONCE(header, name)                                                      \
    {                                                                           \
        header, name, sizeof name - 1, false, name ": specified more than once" \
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
    ONCE(HEADER_IDEMPOTENCY_KEY, "Idempotency-Key"),
    ONCE(HEADER_ORIGIN, "Origin"),
    ONCE(HEADER_FETCH_SITE, "Sec-Fetch-Site"),
    LIST(HEADER_PURPOSE, "Sec-Purpose"),
    LIST(HEADER_PRIORITY, "Priority"),
    LIST(HEADER_USER_AGENT, "User-Agent"),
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

#define HEAD_TOO_LARGE "the request headers exceed 16 KiB"
#define BAD_METHOD     "unknown method; HTTP methods are upper-case words, such as GET"
#define BAD_VERSION    "only HTTP/1.1 and HTTP/1.0 are supported"
#define BAD_LENGTH     "Content-Length: malformed, repeated, or combined with chunked encoding"

static int parse_refuse(struct http_parse *parse, unsigned status, const char *text)
{
    parse->refusal = status;
    parse->refusal_text = text;
    return -1;
}

/* --- Collecting the headers --- */

static int parse_collect(struct http_parse *parse, struct http_piece *piece, const void *data,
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

static void begin_message(struct http_parse *parse)
{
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
    parse->has_head = false;
}

static int on_target(void *owner, struct span text)
{
    struct http_parse *parse = owner;

    return parse_collect(parse, &parse->message.target, text.data, text.len);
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

static int on_field(void *owner, struct span text)
{
    struct http_parse *parse = owner;

    if (parse->is_in_value) {
        end_value(parse);
        parse->field_len = 0;
    }
    size_t room = sizeof parse->field - parse->field_len;
    memcpy(parse->field + parse->field_len, text.data, text.len < room ? text.len : room);
    parse->field_len += text.len < room ? text.len : room;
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

static int on_value(void *owner, struct span text)
{
    struct http_parse *parse = owner;

    if (!parse->is_in_value && begin_value(parse) != 0)
        return -1;
    if (parse->header == HEADER_OTHER)
        return 0;
    if (parse->message.header_end <= parse->header)
        parse->message.header_end = parse->header + 1;
    return parse_collect(parse, &parse->message.headers[parse->header], text.data, text.len);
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

/* Any method may be forwarded to another server. The node's own routes return 405 for the common
 * ones, and 501 for the rest (RFC 9110, section 9.1). */
static bool method_is_unknown(struct http_parse *parse)
{
    static const char *const common[] = {
        "GET",       "POST",        "DELETE",     "HEAD",       "OPTIONS", "PUT",      "PATCH",
        "QUERY",     "CONNECT",     "TRACE",      "COPY",       "LOCK",    "MKCOL",    "MOVE",
        "PROPFIND",  "PROPPATCH",   "SEARCH",     "UNLOCK",     "BIND",    "REBIND",   "UNBIND",
        "ACL",       "REPORT",      "MKACTIVITY", "CHECKOUT",   "MERGE",   "M-SEARCH", "NOTIFY",
        "SUBSCRIBE", "UNSUBSCRIBE", "PURGE",      "MKCALENDAR", "LINK",    "UNLINK",   "SOURCE"};

    for (size_t i = 0; i < sizeof common / sizeof common[0]; i++)
        if (strcmp(parse->syntax.head.method, common[i]) == 0)
            return false;
    return parse->message.target.len == 0 || !keeps_rest(parse);
}

static int check_head(struct http_parse *parse)
{
    const struct http_head *head = &parse->syntax.head;
    const struct http_piece *headers = parse->message.headers;

    if (method_is_unknown(parse))
        return parse_refuse(parse, 501, BAD_METHOD);
    if (headers[HEADER_TRANSFER_ENCODING].is_set && head->has_length)
        return parse_refuse(parse, 400, BAD_LENGTH);
    if (head->major != 1)
        return parse_refuse(parse, 505, BAD_VERSION);
    if (head->minor >= 1 && !headers[HEADER_HOST].is_set)
        return parse_refuse(parse, 400, "Host: missing");
    if (headers[HEADER_TRANSFER_ENCODING].is_set &&
        !is_chunked(parsed_header(parse, HEADER_TRANSFER_ENCODING)))
        return parse_refuse(parse, 501, "Transfer-Encoding: only chunked is supported");
    if (headers[HEADER_EXPECT].len > 0 &&
        !http_list_is_only(parsed_header(parse, HEADER_EXPECT), "100-continue"))
        return parse_refuse(parse, 417, "Expect: only 100-continue is supported");
    return 0;
}

/* Returns true if the connection must close after this request (RFC 9112, section 9.3). This
 * includes HTTP/1.0 requests with a chunked body, because a proxy in between may not have
 * understood the chunks (section 6.1). */
static bool ends_connection(struct http_parse *parse)
{
    const struct http_head *head = &parse->syntax.head;
    struct span options = parsed_header(parse, HEADER_CONNECTION);

    if (strcmp(head->method, "CONNECT") == 0 || http_list_has(options, "close"))
        return true;
    return head->minor == 0 && (head->is_chunked || !http_list_has(options, "keep-alive"));
}

static enum http_request_method method_of(const char *name)
{
    return strcmp(name, "GET") == 0       ? METHOD_GET
           : strcmp(name, "POST") == 0    ? METHOD_POST
           : strcmp(name, "HEAD") == 0    ? METHOD_HEAD
           : strcmp(name, "PUT") == 0     ? METHOD_PUT
           : strcmp(name, "DELETE") == 0  ? METHOD_DELETE
           : strcmp(name, "OPTIONS") == 0 ? METHOD_OPTIONS
                                          : METHOD_OTHER;
}

/* Fills in message->request. */
static void end_message(struct http_parse *parse)
{
    const char *method = parse->syntax.head.method;

    http_message_end(&parse->message, method_of(method));
    memcpy(parse->message.request.method_name, method, HTTP_METHOD_BYTES);
}

static int refuse_body(struct http_parse *parse)
{
    size_t max = parse->message.body.max;

    return parse_refuse(parse, 413,
                        max > HTTP_MESSAGE_MAX_BYTES ? HTTP_PASSED_TOO_LARGE
                        : max > HTTP_BODY_MAX_BYTES  ? HTTP_MESSAGE_TOO_LARGE
                                                     : "the request body exceeds 64 KiB");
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

static int on_head(void *owner)
{
    struct http_parse *parse = owner;
    struct http_head *head = &parse->syntax.head;
    struct http_piece *headers = parse->message.headers;

    end_value(parse);
    if (check_head(parse) != 0)
        return -1;
    head->is_chunked = headers[HEADER_TRANSFER_ENCODING].is_set;
    /* Ignore an Upgrade header that Connection does not list, because it was meant for a proxy (RFC
     * 9110, section 7.8). */
    if (!http_list_has(parsed_header(parse, HEADER_CONNECTION), "upgrade"))
        headers[HEADER_UPGRADE].is_set = false;
    bool has_body = head->is_chunked || head->length > 0;
    if (has_body && allow_body(parse, head->length) != 0)
        return -1;
    parse->wants_continue = has_body && head->minor >= 1 && headers[HEADER_EXPECT].len > 0;
    parse->message.is_last = ends_connection(parse);
    parse->has_head = true;
    return 0;
}

static int on_body(void *owner, struct span text)
{
    struct http_parse *parse = owner;
    struct buffer *body = &parse->message.body;

    if (text.len > body->max - body->len && parse->body_max != NULL) {
        size_t max = parse->body_max(parse, body->len + text.len);
        if (max == 0)
            return parse_refuse(parse, 503, HTTP_MESSAGES_BUSY);
        body->max = max;
    }
    buffer_add_span(body, text);
    return body->is_full ? refuse_body(parse) : 0;
}

/* --- Refusals --- */

/* Chooses the HTTP status and error message for a syntax error. */
static void parse_refuse_error(struct http_parse *parse)
{
    static const struct {
        unsigned status;
        const char *text;
    } refusals[] = {
        [SYNTAX_TOO_LARGE] = {431, HEAD_TOO_LARGE},
        [SYNTAX_NOT_HTTP] = {400, "not a valid HTTP request"},
        [SYNTAX_METHOD] = {501, BAD_METHOD},
        [SYNTAX_TARGET] = {400, "invalid URL: it must start with / and have no control characters"},
        [SYNTAX_VERSION] = {505, BAD_VERSION},
        [SYNTAX_LINE_END] = {400, "a line ends with a bare CR; use CRLF"},
        [SYNTAX_NAME_SPACE] = {400, "a header name contains a space"},
        [SYNTAX_HEADER] = {400, "invalid character in header"},
        [SYNTAX_LENGTH] = {400, BAD_LENGTH},
        [SYNTAX_CHUNK] = {400, "the chunked encoding of the body is malformed"},
    };
    enum http_syntax_error error = parse->syntax.error;

    if (parse->syntax.head.has_method && method_is_unknown(parse))
        error = SYNTAX_METHOD;
    if (error != SYNTAX_REJECTED)
        parse_refuse(parse, refusals[error].status, refusals[error].text);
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
    bool has_body = parse->syntax.head.is_chunked || parse->syntax.head.has_length;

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

static const struct http_syntax_handlers handlers = {
    .target = on_target,
    .name = on_field,
    .value = on_value,
    .head = on_head,
    .body = on_body,
};

/* Parses the next part of a request. The caller has already skipped blank lines before the
 * request. */
static enum http_parsed parse_some(struct http_parse *parse, const char *data, size_t len,
                                   size_t *taken)
{
    struct http_syntax *syntax = &parse->syntax;
    bool is_first = !parse->is_reading;

    if (is_first) {
        begin_message(parse);
        http_syntax_begin(syntax, SYNTAX_REQUEST, &handlers, parse);
    }
    *taken = http_syntax_feed(syntax, data, len);
    parse->is_reading = syntax->error == SYNTAX_OK && !syntax->is_complete;
    if (parse->is_reading)
        return PARSED_SOME;
    if (syntax->error != SYNTAX_OK) {
        parse_refuse_error(parse);
        return PARSED_WRONG;
    }
    end_message(parse);
    parse->message.is_http10 = syntax->head.minor == 0;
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
                     "received a PROXY header from an address that is not listed in --trust-proxy");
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

void http_parse_init(struct http_parse *parse)
{
    http_message_init(&parse->message);
    buffer_init(&parse->repeat, HTTP_REPEAT_MAX_BYTES);
}

void http_parse_free(struct http_parse *parse)
{
    http_message_free(&parse->message);
    buffer_free(&parse->repeat);
}
