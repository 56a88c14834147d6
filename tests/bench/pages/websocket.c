// SPDX-License-Identifier: Apache-2.0
/* websocket.c - a page's open WebSocket: frames, the registration and heartbeats, as in socket.js
 */
#include "tests/bench/pages/page.h"

#include <assert.h>
#include <stdarg.h>
#include <string.h>

#define MESSAGE_MAX_BYTES       2048
#define PEERJS_HEARTBEAT_MS     5000
#define MASK                    0x55
#define HAS_TYPE(message, type) (strncmp(message, "{\"type\":\"" type "\"", sizeof(type) + 9) == 0)

enum { OPCODE_TEXT = 1, OPCODE_CLOSE = 8, OPCODE_PING = 9, OPCODE_PONG = 10 };
/* Causes of a loss, besides the close codes. */
enum { LOST_BY_SILENCE = 1, LOST_LEASE = 2 };

const char *text_after(const char *text, const char *prefix)
{
    const char *found = strstr(text, prefix);
    return found ? found + strlen(prefix) : "";
}

static unsigned number_after(const char *text, const char *prefix)
{
    return (unsigned)strtoul(text_after(text, prefix), NULL, 10);
}

/* --- Sending --- */

void websocket_request_upgrade(struct connection *c)
{
    char path[200] = "/v1/connect", text[1500];
    unsigned number = c->page->number;
    if (settings.is_peerjs)
        snprintf(path, sizeof path, "/peerjs?key=peerjs&id=" PEER_ID "&token=%010x&version=1.5.5",
                 PEER_ID_OF(number), number);
    snprintf(text, sizeof text,
             "GET %s HTTP/1.1\r\n" COMMON_HEADERS NO_CACHE_HEADERS
             "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
             "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
             "Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits\r\n\r\n",
             path, endpoints_host(c->endpoint));
    connection_write(c, text, strlen(text));
}

static void send_frame(struct connection *c, int opcode, const void *data, size_t size)
{
    uint8_t frame[8 + MESSAGE_MAX_BYTES];
    size_t at = 0;
    assert(size < MESSAGE_MAX_BYTES);
    frame[at++] = (uint8_t)(0x80 | opcode);
    frame[at++] = (uint8_t)(0x80 | (size < 126 ? size : 126));
    if (size >= 126) {
        frame[at++] = (uint8_t)(size >> 8);
        frame[at++] = (uint8_t)size;
    }
    memset(frame + at, MASK, 4);
    at += 4;
    for (size_t i = 0; i < size; i++)
        frame[at++] = ((const uint8_t *)data)[i] ^ MASK;
    connection_write(c, frame, at);
}

void websocket_send(struct page *page, const char *format, ...)
{
    char text[MESSAGE_MAX_BYTES];
    va_list arguments;
    va_start(arguments, format);
    int size = vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    send_frame(page->websocket.connection, OPCODE_TEXT, text, (size_t)size);
}

void websocket_close(struct page *page, int code)
{
    struct websocket *w = &page->websocket;
    if (!w->connection)
        return;
    if (w->connection->fd)
        send_frame(w->connection, OPCODE_CLOSE, &(uint16_t){htons((uint16_t)code)}, 2);
    connection_close(w->connection);
    timer_clear(&w->timer);
    w->connection = NULL;
    w->is_registered = false;
}

void websocket_request_ice(struct page *page)
{
    struct websocket *w = &page->websocket;
    if (!w->is_registered || !w->uses_cheaper_messages) {
        requests_add(page, REQUEST_ICE);
    } else if (!w->awaits_ice) {
        w->awaits_ice = true;
        websocket_send(page, "{\"type\":\"ice\",\"id\":\"%u\"}", ++w->last_id);
    }
}

static void give_up_ice(struct page *page)
{
    if (page->websocket.awaits_ice)
        requests_add(page, REQUEST_ICE);
    page->websocket.awaits_ice = false;
}

/* --- Heartbeats, and the loss of the WebSocket --- */

static double keepalive_ms(const struct websocket *w)
{
    return settings.is_peerjs ? PEERJS_HEARTBEAT_MS
                              : crowd_keepalive_ms(w->page_count, settings.max_keepalive_ms);
}

static void lose(struct page *page, int cause)
{
    struct websocket *w = &page->websocket;
    int endpoint = w->connection->endpoint;
    bool was_registered = w->is_registered, is_silent = cause == LOST_BY_SILENCE;
    websocket_close(page, cause < CLOSE_NORMAL ? CLOSE_NORMAL : cause);
    char code[16];
    snprintf(code, sizeof code, "%d", cause);
    const char *name = is_silent ? "silence" : cause == LOST_LEASE ? "lease" : code;
    report_step(page, endpoint, "lost (%s) in a crowd of %u", name, w->page_count);
    if (cause != LOST_LEASE) {
        double spread_ms = is_silent ? keepalive_ms(w) : 0;
        opening_note_crowd(page, w->page_count, cause == CLOSE_RESTART ? SPREAD_MAX_MS : spread_ms);
        endpoints_note_failure(&page->order, endpoint, is_silent ? QUIET_MS : 0);
    }
    give_up_ice(page);
    if (!was_registered) {
        opening_back_off(page, 1);
        return;
    }
    page_on_dropped(page, endpoint, name);
}

static void on_lost(struct connection *c)
{
    lose(c->page, CLOSE_BROKEN);
}

static void on_silence(void *owner)
{
    struct page *page = owner;
    struct websocket *w = &page->websocket;
    if (w->heartbeat_at_ms > 0) {
        lose(page, LOST_BY_SILENCE);
        return;
    }
    totals.heartbeats++;
    if (settings.is_peerjs) { /* PeerServer does not respond */
        websocket_send(page, "{\"type\":\"HEARTBEAT\"}");
        timer_set(&w->timer, keepalive_ms(w));
        return;
    }
    websocket_send(page, "{\"type\":\"%s\"}", w->uses_cheaper_messages ? "keepalive" : "heartbeat");
    w->heartbeat_at_ms = now_ms;
    timer_set(&w->timer, crowd_response_ms(w->page_count, w->round_trip_ms));
    calls_end_abandoned(page);
}

/* --- Receiving --- */

static void on_error(struct page *page, const char *message)
{
    int status = (int)number_after(message, "\"status\":");
    if (strstr(message, "\"of\":\"send\"")) {
        calls_on_receipt(page, number_after(message, "\"id\":\""), status);
        return;
    }
    report_problem("message", status);
    if (strstr(message, "\"of\":\"ice\""))
        give_up_ice(page);
    else if (strstr(message, "\"of\":\"register\""))
        lose(page, is_node_fault(status) ? CLOSE_NORMAL : LOST_LEASE);
    else if (page->websocket.is_registered && (status == 404 || status == 403))
        lose(page, LOST_LEASE);
}

/* Both servers write the type first, and JSON without spaces, so no parser is needed. */
static void on_message(struct page *page, const char *message)
{
    struct websocket *w = &page->websocket;
    bool is_registration = HAS_TYPE(message, "registered") || HAS_TYPE(message, "OPEN");
    bool is_renewal = HAS_TYPE(message, "renewed") || HAS_TYPE(message, "alive");
    bool is_error = HAS_TYPE(message, "error");
    if (is_registration || is_renewal || (is_error && strstr(message, "\"of\":\"heartbeat\""))) {
        w->page_count = number_after(message, "\"pages\":");
        w->uses_cheaper_messages = w->page_count > 0 && settings.max_keepalive_ms > QUIET_MS;
    }
    if (w->heartbeat_at_ms > 0)
        w->round_trip_ms = now_ms - w->heartbeat_at_ms;
    w->heartbeat_at_ms = 0;
    if (!settings.is_peerjs)
        timer_set(&w->timer, keepalive_ms(w));

    if (is_registration) {
        w->is_registered = true;
        w->accepts_reports = strstr(message, "\"call_reports\":true") != NULL;
        page_on_registered(page);
    } else if (is_error) {
        on_error(page, message);
    } else if (HAS_TYPE(message, "sent")) {
        calls_on_receipt(page, number_after(message, "\"id\":\""), 200);
    } else if (HAS_TYPE(message, "ice")) {
        w->awaits_ice = false;
        calls_on_ice_response(page, 200);
    } else if (!is_renewal) {
        calls_on_signal(page, message);
    }
}

/* Returns the size of the frame's header, or 0 if the frame is incomplete. */
static size_t parse_header(const uint8_t *frame, size_t available, size_t *size)
{
    if (available < 2)
        return 0;
    size_t header = frame[1] < 126 ? 2 : frame[1] == 126 ? 4 : 10;
    if (available < header)
        return 0;
    *size = header == 2 ? frame[1] : 0;
    for (size_t i = 2; i < header; i++)
        *size = *size << 8 | frame[i];
    return available - header >= *size ? header : 0;
}

static void on_input(struct connection *c)
{
    struct page *page = c->page;
    struct buffer input = c->input; /* a message may close the connection */
    size_t at = 0, header, size;
    c->input = (struct buffer){0};
    while (c->fd && at < input.size &&
           (header = parse_header((uint8_t *)input.data + at, input.size - at, &size))) {
        int opcode = input.data[at] & 15;
        uint8_t *data = (uint8_t *)input.data + at + header, next = data[size];
        data[size] = '\0';
        if (opcode == OPCODE_CLOSE)
            lose(page, size >= 2 ? data[0] << 8 | data[1] : CLOSE_NORMAL);
        else if (opcode == OPCODE_PING && size < 126)
            send_frame(c, OPCODE_PONG, data, size);
        else if (opcode == OPCODE_TEXT)
            on_message(page, (char *)data);
        data[size] = next;
        at += header + size;
    }
    buffer_consume(&input, c->fd ? at : input.size);
    c->input = input;
}

void websocket_start(struct page *page, struct connection *c, double handshake_ms)
{
    struct websocket *w = &page->websocket;
    w->connection = c;
    w->timer = (struct timer){.run = on_silence, .owner = page};
    w->round_trip_ms = handshake_ms;
    w->heartbeat_at_ms = 0;
    w->uses_cheaper_messages = false;
    c->on_input = on_input;
    c->on_lost = on_lost;
    timer_set(&w->timer, keepalive_ms(w));
    if (!settings.is_peerjs)
        websocket_send(
            page,
            "{\"type\":\"register\",\"ends_with_connection\":true,\"ends_with_page\":true,"
            "\"confirms\":true,\"listens\":false,\"protect\":true,"
            "\"lease_token\":\"%032x\"," PEER_FIELDS "}",
            page->number, PEER_ID_OF(page->number), settings.ttl_seconds);
    on_input(c);
}
