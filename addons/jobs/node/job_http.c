// SPDX-License-Identifier: Apache-2.0
/* job_http.c - converts jobs and answers to and from HTTP messages
 *
 * The content of an answer comes from an untrusted worker. The headers added here keep browsers
 * from treating it as a page of this node. */
#include "addons/jobs/node/job_http.h"

#include <ctype.h>
#include <string.h>

#include "base/json_scan.h"
#include "base/text.h"
#include "node/http/http_query.h"

#define UNTRUSTED_HEADERS                 \
    "X-Content-Type-Options: nosniff\r\n" \
    "Content-Security-Policy: sandbox\r\n"
#define TYPE_MAX_BYTES 1024
#define LINES_TYPE     "application/x-ndjson"

/* --- Requests --- */

static void add_header(struct buffer *lines, struct span name, struct span value)
{
    if (value.len == 0)
        return;
    for (size_t i = 0; i < name.len; i++) {
        char small = (char)tolower(name.data[i]);
        buffer_add(lines, &small, 1);
    }
    buffer_add_text(lines, ":");
    buffer_add_span(lines, value);
    buffer_add_text(lines, "\n");
}

void job_http_read(struct job_content *content, const struct http_request *request,
                   struct buffer *room)
{
    struct span agents = request->headers[HEADER_AGENTS];

    *content = (struct job_content){.body = request->body};
    if (request->headers[HEADER_CONTENT_TYPE].len < TYPE_MAX_BYTES)
        content->type = request->headers[HEADER_CONTENT_TYPE];
    add_header(room, span_of_text("accept"), request->headers[HEADER_ACCEPT]);
    add_header(room, span_of_text("last-event-id"), request->headers[HEADER_LAST_EVENT_ID]);
    (void)take_until(&agents, '\n');
    while (agents.len > 0) {
        struct span value = take_until(&agents, '\n'), name = take_until(&value, ':');
        add_header(room, name, value);
    }
    content->headers = buffer_span(room);
}

/* --- Answers --- */

/* Returns the worker's Content-Type. If it is missing or invalid, chooses one that fits the
 * body. */
static const char *type_of(const struct job_content *content, char room[TYPE_MAX_BYTES])
{
    struct span type = content->type;

    if (type.len > 0 && type.len < TYPE_MAX_BYTES && text_plain_end(type, 0) == type.len) {
        memcpy(room, type.data, type.len);
        room[type.len] = '\0';
        return room;
    }
    switch (content->kind) {
    case BODY_JSON: return "application/json";
    case BODY_TEXT: return "text/plain; charset=utf-8";
    default: return "application/octet-stream";
    }
}

static bool worker_header_passes(struct span name)
{
    return http_is_agents_header(name) || header_is(name, "x-worker-warning");
}

/* Writes the id of the answering peer, the worker's warning, and its headers for MCP and A2A.
 * Lets web pages read these headers (CORS). Drops the worker's other headers, because browsers and
 * proxies might act on them. */
static void put_headers(struct buffer *lines, const struct job_content *content)
{
    struct span headers = content->headers, all = headers, name, value;

    if (content->from.len > 0) {
        buffer_add_text(lines, "Aurora-Peer: ");
        percent_encode(lines, content->from);
        buffer_add_text(lines, "\r\n");
    }
    while (job_header_next(&all, &name, &value)) {
        if (!worker_header_passes(name))
            continue;
        buffer_add_span(lines, name);
        buffer_add_text(lines, ": ");
        buffer_add_span(lines, value);
        buffer_add_text(lines, "\r\n");
    }
    buffer_add_text(lines, "Access-Control-Expose-Headers: Aurora-Peer");
    while (job_header_next(&headers, &name, &value)) {
        if (!worker_header_passes(name))
            continue;
        buffer_add_text(lines, ",");
        buffer_add_span(lines, name);
    }
    buffer_add_text(lines, "\r\n");
}

/* Returns the worker's status, or 200 if HTTP does not allow that status here. A status below 200
 * would not complete the response. One without a body, such as 204, is no use for an answer in
 * parts. */
static unsigned status_of(const struct job_content *content, bool has_parts)
{
    unsigned status = content->status;
    bool has_no_body = status == 204 || status == 205 || status == 304;

    return status >= 200 && status < HTTP_STATUS_END && !(has_parts && has_no_body) ? status : 200;
}

static void answer(struct api *api, struct http_exchange *exchange,
                   const struct job_content *content, struct api_answer answer)
{
    char type[TYPE_MAX_BYTES];
    struct buffer lines;

    /* Limit these headers to half of what http_put_more accepts, to leave room for the headers that
     * the node adds. */
    buffer_init(&lines, HTTP_HEAD_MAX_BYTES);
    buffer_add_text(&lines, UNTRUSTED_HEADERS);
    put_headers(&lines, content);
    buffer_add(&lines, "", 1);
    answer.status = status_of(content, answer.grows);
    answer.type = type_of(content, type);
    answer.headers = lines.is_full ? UNTRUSTED_HEADERS : lines.data;
    api_answer(api, exchange, &answer);
    buffer_free(&lines);
}

void job_http_answer(struct api *api, struct http_exchange *exchange,
                     const struct job_content *content)
{
    answer(api, exchange, content,
           (struct api_answer){.body = shared_text_new(&api->http.bodies, content->body)});
}

void job_http_begin(struct api *api, struct http_exchange *exchange,
                    const struct job_content *content)
{
    struct job_content lines = *content;

    if (content->type.len == 0 && content->kind == BODY_JSON)
        lines.type = span_of_text(LINES_TYPE);
    answer(api, exchange, &lines, (struct api_answer){.grows = true});
}

void job_http_begin_lines(struct api *api, struct http_exchange *exchange)
{
    const struct job_content lines = {.type = span_of_text(LINES_TYPE)};

    answer(api, exchange, &lines, (struct api_answer){.grows = true});
}
