// SPDX-License-Identifier: Apache-2.0
/* requests.c - a page's HTTP requests, one at a time, each to one endpoint after another */
#include "tests/bench/pages/page.h"

#include <err.h>
#include <math.h>
#include <string.h>
#include <zlib.h>

/* A browser does not give up on a script as soon as the client gives up on a request. */
#define BUNDLE_TIMEOUT_MS 30000
#define FETCH_HEADERS                                                                        \
    "Connection: keep-alive\r\nAccept: */*\r\nsec-ch-ua-platform: \"Linux\"\r\n"             \
    "sec-ch-ua: \"Not:A-Brand\";v=\"8\", \"Chromium\";v=\"140\"\r\nsec-ch-ua-mobile: ?0\r\n" \
    "Sec-Fetch-Site: same-site\r\nSec-Fetch-Mode: cors\r\n"

static void write_request(struct page *page)
{
    enum request_kind kind = page->requests.kind;
    char path[200] = "/v1/ice", body[300] = "", more[200] = "", text[2000];
    if (kind == REQUEST_BUNDLE) {
        snprintf(path, sizeof path, "/clients/web/aurora.js");
    } else if (kind == REQUEST_SAMPLE) {
        snprintf(path, sizeof path,
                 "/discover?archetype=browser&exclude=" PEER_ID
                 "&with_health=true&limit=100000&sample=%d",
                 PEER_ID_OF(page->number), SAMPLE_SIZE);
    } else if (kind == REQUEST_REGISTER) {
        snprintf(path, sizeof path, "/v1/peers");
        snprintf(body, sizeof body, "{" PEER_FIELDS "}", PEER_ID_OF(page->number),
                 settings.ttl_seconds);
    } else if (kind == REQUEST_HEARTBEAT) {
        snprintf(path, sizeof path, "/v1/peers/" PEER_ID "/heartbeat", PEER_ID_OF(page->number));
        snprintf(body, sizeof body, "{\"peer_id\":\"" PEER_ID "\"}", PEER_ID_OF(page->number));
    }
    if (*body)
        snprintf(more, sizeof more,
                 "Authorization: Bearer %032x\r\nContent-Type: application/json\r\n"
                 "Content-Length: %zu\r\n",
                 page->number, strlen(body));
    const char *of_kind = kind == REQUEST_BUNDLE
                              ? "Sec-Fetch-Dest: script\r\nReferer: https://example.net/\r\n"
                              : "Sec-Fetch-Dest: empty\r\n" NO_CACHE_HEADERS;
    const char *host =
        kind == REQUEST_BUNDLE ? settings.host : endpoints_host(page->requests.connection.endpoint);
    snprintf(text, sizeof text, "%s %s HTTP/1.1\r\n" COMMON_HEADERS FETCH_HEADERS "%s%s\r\n%s",
             *body ? "POST" : "GET", path, host, of_kind, more, body);
    connection_write(&page->requests.connection, text, strlen(text));
    totals.requests++;
}

/* The bundle comes from the site's name, which has the addresses of all hosts. */
static int next_endpoint(struct page *page)
{
    struct endpoint_order by_name = {0};
    if (page->requests.kind != REQUEST_BUNDLE)
        return endpoints_next(&page->order, page->requests.tried);
    endpoints_shuffle(&by_name);
    return endpoints_next(&by_name, page->requests.tried);
}

/* Returns false if no endpoint or no time is left. */
static bool try_next_endpoint(struct page *page)
{
    struct requests *r = &page->requests;
    int endpoint = next_endpoint(page);
    double left_ms = r->began_at_ms + DEADLINE_MS - now_ms;
    if (endpoint < 0 || left_ms <= 0)
        return false;
    r->tried |= 1U << endpoint;
    r->sent_at_ms = now_ms;
    if (!r->connection.fd || r->connection.endpoint != endpoint)
        connection_open(&r->connection, endpoint);
    write_request(page);
    timer_set(&r->timer, fmin(TIMEOUT_MS, left_ms));
    return true;
}

static void start_queued(struct page *page)
{
    struct requests *r = &page->requests;
    if (r->is_active || !r->queued)
        return;
    r->kind = (enum request_kind)__builtin_ctz(r->queued);
    r->is_active = true;
    r->tried = 0;
    r->began_at_ms = now_ms;
    try_next_endpoint(page);
}

static void finish_attempt(struct page *page, int status, const char *body)
{
    static const char *const names[] = {"register", "heartbeat", "bundle", "sample", "ice"};
    struct requests *r = &page->requests;
    report_step(page, r->connection.endpoint, "%s request: status %d", names[r->kind], status);
    if (status / 100 != 2)
        report_problem(names[r->kind], status);
    if (r->kind != REQUEST_BUNDLE && is_node_fault(status))
        endpoints_note_failure(&page->order, r->connection.endpoint, 0);
    else if (r->kind != REQUEST_BUNDLE)
        endpoints_note_answer(&page->order, r->connection.endpoint);
    if (is_node_fault(status) && try_next_endpoint(page))
        return;
    timer_clear(&r->timer);
    r->is_active = false;
    r->queued &= ~(1U << r->kind);
    page_on_response(page, r->kind, status, body);
    start_queued(page);
}

/* Returns true if the chunked body is complete. Appends its data to `joined`, unless that is NULL.
 */
static bool read_chunks(const char *at, const char *end, struct buffer *joined)
{
    for (const char *line_end; (line_end = memchr(at, '\n', (size_t)(end - at)));) {
        size_t size = strtoul(at, NULL, 16), left = (size_t)(end - line_end - 1);
        if (left < 2 || left - 2 < size)
            return false;
        if (size == 0)
            return true;
        if (joined)
            buffer_append(joined, line_end + 1, size);
        at = line_end + 1 + size + 2;
    }
    return false;
}

/* Returns the text of a sample, which is valid until the next call. */
static const char *decompress(const struct buffer *body)
{
    static char text[65536];
    z_stream stream = {.next_in = (Bytef *)body->data,
                       .avail_in = (uInt)body->size,
                       .next_out = (Bytef *)text,
                       .avail_out = sizeof text - 1};
    if (inflateInit2(&stream, MAX_WBITS + 16) != Z_OK || inflate(&stream, Z_FINISH) != Z_STREAM_END)
        errx(2, "a sample is too long, or compressed with something other than gzip");
    text[stream.total_out] = '\0';
    inflateEnd(&stream);
    return text;
}

int status_of(const char *response)
{
    return (int)strtol(text_after(response, " "), NULL, 10);
}

static void on_input(struct connection *c)
{
    const struct requests *r = &c->page->requests;
    const char *head_end = strstr(c->input.data, "\r\n\r\n"), *end = c->input.data + c->input.size;
    if (!head_end || !r->is_active)
        return;
    char head[4096];
    snprintf(head, sizeof head, "%.*s", (int)(head_end - c->input.data), c->input.data);
    const char *start = head_end + 4, *length = strcasestr(head, "\ncontent-length:");
    bool is_chunked = strcasestr(head, "\ntransfer-encoding: chunked") != NULL;
    size_t size = length ? strtoul(text_after(length, ":"), NULL, 10) : 0;
    if (is_chunked ? !read_chunks(start, end, NULL) : (size_t)(end - start) < size)
        return;

    struct buffer body = {0};
    if (r->kind == REQUEST_SAMPLE && is_chunked)
        read_chunks(start, end, &body);
    else if (r->kind == REQUEST_SAMPLE)
        buffer_append(&body, start, size);
    buffer_consume(&c->input, c->input.size);
    if (strcasestr(head, "\nconnection: close"))
        connection_close(c);
    bool is_compressed = body.size > 0 && strcasestr(head, "\ncontent-encoding:");
    finish_attempt(c->page, status_of(head), is_compressed ? decompress(&body) : body.data);
    free(body.data);
}

static void on_lost(struct connection *c)
{
    if (c->page->requests.is_active)
        finish_attempt(c->page, 0, NULL);
}

static void on_timeout(void *owner)
{
    struct page *page = owner;
    struct requests *r = &page->requests;
    double left_ms = r->sent_at_ms + BUNDLE_TIMEOUT_MS - now_ms;
    if (r->kind == REQUEST_BUNDLE && r->connection.is_connected && left_ms > 0) {
        timer_set(&r->timer, left_ms);
        return;
    }
    connection_close(&r->connection);
    finish_attempt(page, 0, NULL);
}

void requests_init(struct page *page)
{
    page->requests = (struct requests){
        .connection = {.page = page, .on_input = on_input, .on_lost = on_lost},
        .timer = {.run = on_timeout, .owner = page},
    };
}

void requests_add(struct page *page, enum request_kind kind)
{
    page->requests.queued |= 1U << kind;
    start_queued(page);
}

void requests_destroy(struct page *page)
{
    timer_clear(&page->requests.timer);
    connection_destroy(&page->requests.connection);
}
