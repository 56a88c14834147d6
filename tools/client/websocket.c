// SPDX-License-Identifier: Apache-2.0
/* websocket.c - a WebSocket connection to a node
 *
 * Curl opens the connection, so that proxies and TLS work as for all other requests. */
#include "tools/client/websocket.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/websocket_frame.h"
#include "crypto/key.h"
#include "crypto/websocket_key.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/stop.h"

#define ANSWER_MAX_BYTES  16384
#define MESSAGE_MAX_BYTES (4u << 20) /* nodes never send messages that are nearly this long */
#define CONTROL_MAX_BYTES 125        /* maximum data of a ping, pong or close frame */
#define PIECE_BYTES       16384

/* Buffer for outgoing bytes. */
struct unsent {
    uint8_t *bytes;
    size_t len, sent, size;
};

struct websocket {
    CURL *curl;
    curl_socket_t fd;
    struct frame frame; /* the frame being received */
    bool is_in_frame;   /* the header of `frame` is complete */
    uint8_t control[CONTROL_MAX_BYTES + 1];
    char *message; /* all data of the message so far, with room for a NUL, or NULL */
    size_t message_len;
    bool is_text, has_closed;          /* has_closed: a close frame was sent or received */
    char answer[ANSWER_MAX_BYTES + 1]; /* the handshake response, and any bytes received after it */
    size_t answer_len, answer_taken;
    struct unsent sending; /* being sent; TLS libraries do not allow it to change */
    struct unsent waiting; /* to be sent after `sending` */
    long heard_ms;
    char reason[128];           /* from the node's close frame */
    websocket_on_text *on_text; /* receives the messages during websocket_transfer() */
    void *context;
};

/* --- Sending and receiving bytes --- */

static CURLcode receive(struct websocket *websocket, void *room, size_t size, size_t *len)
{
    CURLcode code = curl_easy_recv(websocket->curl, room, size, len);
    if (code == CURLE_OK && *len == 0)
        return CURLE_RECV_ERROR; /* the connection has ended */
    if (code == CURLE_OK)
        websocket->heard_ms = client_now_ms();
    return code;
}

/* Waits until the socket is ready. Returns false on a timeout, or if the user stopped the
 * program. */
static bool wait_for(const struct websocket *websocket, short events, long until_ms)
{
    struct pollfd fds[] = {{.fd = websocket->fd, .events = events},
                           {.fd = stop_fd(), .events = POLLIN}};
    long left_ms = until_ms - client_now_ms();
    return left_ms > 0 && poll(fds, 2, (int)left_ms) > 0 && fds[1].revents == 0;
}

/* Grows the buffer by `len` bytes, and returns a pointer to them. */
static uint8_t *unsent_room(struct unsent *unsent, size_t len)
{
    if (unsent->size - unsent->len < len) {
        unsent->size = 2 * (unsent->len + len);
        unsent->bytes = memory_own(realloc(unsent->bytes, unsent->size));
    }
    unsent->len += len;
    return unsent->bytes + unsent->len - len;
}

static bool has_unsent(const struct websocket *websocket)
{
    return websocket->sending.sent < websocket->sending.len || websocket->waiting.len > 0;
}

/* Sends as much as possible without blocking. Returns false if the connection has failed. */
static bool send_more(struct websocket *websocket)
{
    struct unsent *sending = &websocket->sending;
    CURLcode code = CURLE_OK;
    size_t len;
    while (code == CURLE_OK && has_unsent(websocket)) {
        if (sending->sent == sending->len) {
            const struct unsent sent = *sending;
            *sending = websocket->waiting;
            websocket->waiting = (struct unsent){.bytes = sent.bytes, .size = sent.size};
        }
        code = curl_easy_send(websocket->curl, sending->bytes + sending->sent,
                              sending->len - sending->sent, &len);
        sending->sent += code == CURLE_OK ? len : 0;
    }
    return code == CURLE_OK || code == CURLE_AGAIN;
}

/* Queues a frame with the text followed by the bytes. */
static void send_frame(struct websocket *websocket, enum frame_opcode opcode, const char *text,
                       size_t text_len, const char *bytes, size_t len)
{
    uint8_t head[FRAME_HEAD_MAX_BYTES], mask[FRAME_MASK_BYTES];
    if (websocket->has_closed)
        return;
    key_random(mask, sizeof mask);
    size_t head_len = frame_write_head(head, opcode, text_len + len, mask);
    uint8_t *frame = unsent_room(&websocket->waiting, head_len + text_len + len);
    memcpy(frame, head, head_len);
    frame += head_len;
    if (text_len > 0)
        memcpy(frame, text, text_len);
    if (len > 0)
        memcpy(frame + text_len, bytes, len);
    frame_mask(mask, 0, frame, text_len + len);
    websocket->has_closed = opcode == OPCODE_CLOSE;
}

/* --- Receiving messages --- */

/* Reads the header of a frame. Returns false if the node may not send it, or if the message gets
 * too long. */
static bool frame_begin(struct websocket *websocket)
{
    const struct frame *frame = &websocket->frame;
    enum frame_opcode opcode = frame_opcode(frame);
    bool continues = opcode == OPCODE_CONTINUATION;
    websocket->is_in_frame = true;
    if (frame_is_masked(frame) || frame_is_extended(frame))
        return false;
    if (frame_is_control(frame))
        return opcode <= OPCODE_PONG;
    if (opcode > OPCODE_BINARY || continues != (websocket->message != NULL) ||
        frame->data_bytes > MESSAGE_MAX_BYTES - websocket->message_len)
        return false;
    if (!continues)
        websocket->is_text = opcode == OPCODE_TEXT;
    size_t size = websocket->message_len + (size_t)frame->data_bytes + 1;
    websocket->message = memory_own(realloc(websocket->message, size));
    return true;
}

static void control_take(struct websocket *websocket, enum frame_opcode opcode, size_t len)
{
    const char *data = (const char *)websocket->control;
    if (opcode == OPCODE_PING)
        send_frame(websocket, OPCODE_PONG, data, len, NULL, 0);
    if (opcode != OPCODE_CLOSE)
        return;
    if (len > 2)
        snprintf(websocket->reason, sizeof websocket->reason, "%.*s", (int)len - 2, data + 2);
    send_frame(websocket, OPCODE_CLOSE, data, len < 2 ? len : 2, NULL, 0);
    websocket->has_closed = true;
}

static void frame_end(struct websocket *websocket)
{
    const struct frame frame = websocket->frame;
    char *message = websocket->message;
    websocket->frame = (struct frame){0};
    websocket->is_in_frame = false;
    if (frame_is_control(&frame)) {
        control_take(websocket, frame_opcode(&frame), (size_t)frame.data_bytes);
        return;
    }
    websocket->message_len += (size_t)frame.data_bytes;
    if (!frame_is_last(&frame))
        return;
    message[websocket->message_len] = '\0';
    websocket->message = NULL;
    websocket->message_len = 0;
    if (websocket->is_text)
        websocket->on_text(websocket->context, message);
    free(message);
}

/* Handles received bytes. Returns false if they break the protocol. */
static bool take_bytes(struct websocket *websocket, const uint8_t *bytes, size_t len)
{
    struct frame *frame = &websocket->frame;
    while (!websocket->has_closed) {
        if (!websocket->is_in_frame) {
            enum frame_state state = frame_read_head(frame, &bytes, &len);
            if (state == FRAME_IS_SHORT)
                return true;
            if (state == FRAME_IS_MALFORMED || !frame_begin(websocket))
                return false;
        }
        uint8_t *room = frame_is_control(frame)
                            ? websocket->control
                            : (uint8_t *)websocket->message + websocket->message_len;
        frame_read_data(frame, &bytes, &len, room + frame->at, SIZE_MAX);
        if (frame->at < frame->data_bytes)
            return true;
        frame_end(websocket);
    }
    return true;
}

/* Receives as much as possible without blocking. Returns false if the connection has failed. */
static bool receive_more(struct websocket *websocket)
{
    uint8_t piece[PIECE_BYTES];
    size_t len = websocket->answer_len - websocket->answer_taken;
    const char *after = websocket->answer + websocket->answer_taken;
    CURLcode code = CURLE_OK;
    websocket->answer_taken = websocket->answer_len;
    if (!take_bytes(websocket, (const uint8_t *)after, len))
        return false;
    while (!websocket->has_closed &&
           (code = receive(websocket, piece, sizeof piece, &len)) == CURLE_OK)
        if (!take_bytes(websocket, piece, len))
            return false;
    return code == CURLE_OK || code == CURLE_AGAIN;
}

/* --- Opening the connection --- */

static int on_progress(void *context, curl_off_t down, curl_off_t down_now, curl_off_t up,
                       curl_off_t up_now)
{
    (void)context;
    (void)down;
    (void)down_now;
    (void)up;
    (void)up_now;
    return stop_wait(0) ? 1 : 0;
}

static CURLcode dial(struct websocket *websocket, const struct client *client)
{
    CURL *curl = websocket->curl;
    curl_easy_setopt(curl, CURLOPT_CONNECT_ONLY, 1L);
    curl_easy_setopt(curl, CURLOPT_HTTPPROXYTUNNEL, 1L);
    /* prevent HTTP/2, which does not support this handshake */
    curl_easy_setopt(curl, CURLOPT_SSL_ENABLE_ALPN, 0L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, client->timeout_ms);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    CURLcode code = curl_easy_perform(curl);
    if (code == CURLE_OK)
        code = curl_easy_getinfo(curl, CURLINFO_ACTIVESOCKET, &websocket->fd);
    return code;
}

/* Returns a component of the URL, or NULL. The caller frees it with curl_free. */
static char *url_part_of(CURLU *url, CURLUPart what, unsigned flags)
{
    char *part = NULL;
    return curl_url_get(url, what, &part, flags) == CURLUE_OK ? part : NULL;
}

/* Writes an Authorization header if the URL contains a password, since curl does not do that for
 * this handshake. */
static void put_password(FILE *out, CURLU *url)
{
    char *user = url_part_of(url, CURLUPART_USER, CURLU_URLDECODE), *plain;
    char *password = url_part_of(url, CURLUPART_PASSWORD, CURLU_URLDECODE);
    if (user != NULL) {
        int len = asprintf(&plain, "%s:%s", user, password != NULL ? password : "");
        size_t size = BASE64_SIZE((size_t)len);
        auto_free char *coded = len < 0 ? NULL : malloc(size);
        if (coded == NULL)
            abort();
        base64_encode(BASE64_STANDARD, plain, (size_t)len, coded, size);
        fprintf(out, "Authorization: Basic %s\r\n", coded);
        free(plain);
    }
    curl_free(user);
    curl_free(password);
}

/* Returns the handshake request. The caller frees it. */
static char *ask_text(CURL *curl, const char *key)
{
    CURLU *url = curl_url();
    char *whole, *text, line[CLIENT_KEY_BYTES];
    size_t len;
    FILE *out = open_memstream(&text, &len);
    if (url == NULL || out == NULL)
        abort();
    curl_easy_getinfo(curl, CURLINFO_EFFECTIVE_URL, &whole);
    curl_url_set(url, CURLUPART_URL, whole, 0);
    char *path = url_part_of(url, CURLUPART_PATH, 0), *host = url_part_of(url, CURLUPART_HOST, 0);
    char *port = url_part_of(url, CURLUPART_PORT, 0), *query = url_part_of(url, CURLUPART_QUERY, 0);
    fprintf(out, "GET %s%s%s", path, query != NULL ? "?" : "", query != NULL ? query : "");
    fprintf(out, " HTTP/1.1\r\nHost: %s%s%s\r\n", host, port != NULL ? ":" : "",
            port != NULL ? port : "");
    put_password(out, url);
    fputs(client_key_header(line, "\r\n"), out);
    fprintf(out,
            "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
            "Sec-WebSocket-Key: %s\r\n\r\n",
            key);
    curl_free(path);
    curl_free(host);
    curl_free(port);
    curl_free(query);
    curl_url_cleanup(url);
    fclose(out);
    return text;
}

static bool send_all(struct websocket *websocket, const char *text, long until_ms)
{
    size_t left = strlen(text), len;
    for (; left > 0; text += len, left -= len) {
        CURLcode code;
        while ((code = curl_easy_send(websocket->curl, text, left, &len)) == CURLE_AGAIN)
            if (!wait_for(websocket, POLLOUT, until_ms))
                return false;
        if (code != CURLE_OK)
            return false;
    }
    return true;
}

/* Reads more of the handshake response. Returns false if the connection has ended, or on a
 * timeout. */
static bool read_more(struct websocket *websocket, long until_ms)
{
    size_t len, room = ANSWER_MAX_BYTES - websocket->answer_len;
    CURLcode code;
    if (room == 0)
        return false;
    while ((code = receive(websocket, websocket->answer + websocket->answer_len, room, &len)) ==
           CURLE_AGAIN)
        if (!wait_for(websocket, POLLIN, until_ms))
            return false;
    if (code != CURLE_OK)
        return false;
    websocket->answer_len += len;
    websocket->answer[websocket->answer_len] = '\0';
    return true;
}

/* Reads the error message from a node that refused the handshake: {"error": ...}. */
static void read_refusal(struct websocket *websocket, const char *body, long until_ms,
                         struct websocket_fault *fault)
{
    json_auto_t *said = NULL;
    while ((said = json_text_read(body, 0)) == NULL && read_more(websocket, until_ms))
        ;
    const char *error = json_text_of(said, "error");
    snprintf(fault->text, sizeof fault->text, "%s",
             error != NULL ? error : "no reason given; is this an Aurora node?");
}

static bool has_accepted(const char *head, const char *key)
{
    static const char name[] = "\r\nSec-WebSocket-Accept:";
    char accept[WEBSOCKET_ACCEPT_SIZE];
    const char *value = strcasestr(head, name);
    websocket_key_accept(key, accept);
    if (value == NULL)
        return false;
    value += sizeof name - 1;
    value += strspn(value, " \t");
    return strncmp(value, accept, sizeof accept - 1) == 0;
}

static bool shake_hands(struct websocket *websocket, long until_ms, struct websocket_fault *fault)
{
    uint8_t random[WEBSOCKET_KEY_BYTES];
    char key[WEBSOCKET_KEY_TEXT_BYTES + 1], *end;
    key_random(random, sizeof random);
    base64_encode(BASE64_STANDARD, random, sizeof random, key, sizeof key);
    char *text = ask_text(websocket->curl, key);
    bool is_asked = send_all(websocket, text, until_ms);
    free(text);
    snprintf(fault->text, sizeof fault->text, "no response was received");
    while (is_asked && (end = strstr(websocket->answer, "\r\n\r\n")) == NULL)
        is_asked = read_more(websocket, until_ms);
    if (!is_asked)
        return false;
    end += 4;
    websocket->answer_taken = (size_t)(end - websocket->answer);
    if (sscanf(websocket->answer, "HTTP/1.%*d %ld", &fault->status) != 1)
        fault->status = 0;
    if (fault->status != 101) {
        read_refusal(websocket, end, until_ms, fault);
        return false;
    }
    snprintf(fault->text, sizeof fault->text, "the server does not support WebSocket");
    fault->status = 0;
    return has_accepted(websocket->answer, key);
}

struct websocket *websocket_open(const struct client *client, const char *url, const char *path,
                                 struct websocket_fault *fault)
{
    long until_ms = client_now_ms() + client->timeout_ms;
    struct websocket *websocket = calloc(1, sizeof *websocket);
    if (websocket == NULL || !key_library_init())
        abort();
    websocket->curl = client_handle(url, path);
    *fault = (struct websocket_fault){0};
    CURLcode code = dial(websocket, client);
    if (code == CURLE_OK && shake_hands(websocket, until_ms, fault))
        return websocket;
    if (code != CURLE_OK)
        snprintf(fault->text, sizeof fault->text, "%s", client_fault(url, code, ""));
    websocket_close(websocket);
    return NULL;
}

/* --- Using the connection --- */

void websocket_close(struct websocket *websocket)
{
    static const char normal[] = {1000 >> 8, (char)(1000 & 0xff)};
    if (websocket->heard_ms != 0) {
        send_frame(websocket, OPCODE_CLOSE, normal, sizeof normal, NULL, 0);
        (void)send_more(websocket);
    }
    curl_easy_cleanup(websocket->curl);
    free(websocket->message);
    free(websocket->sending.bytes);
    free(websocket->waiting.bytes);
    free(websocket);
}

void websocket_send(struct websocket *websocket, const char *text)
{
    send_frame(websocket, OPCODE_TEXT, text, strlen(text), NULL, 0);
}

void websocket_send_bytes(struct websocket *websocket, const char *text, const char *bytes,
                          size_t len)
{
    send_frame(websocket, OPCODE_BINARY, text, strlen(text) + 1, bytes, len);
}

int websocket_fd(const struct websocket *websocket)
{
    return websocket->fd;
}

short websocket_events(const struct websocket *websocket)
{
    return has_unsent(websocket) ? POLLIN | POLLOUT : POLLIN;
}

bool websocket_transfer(struct websocket *websocket, websocket_on_text *on_text, void *context)
{
    websocket->on_text = on_text;
    websocket->context = context;
    return receive_more(websocket) && send_more(websocket) &&
           (!websocket->has_closed || has_unsent(websocket));
}

const char *websocket_close_reason(const struct websocket *websocket)
{
    return websocket->reason;
}

long websocket_heard_ms(const struct websocket *websocket)
{
    return websocket->heard_ms;
}
