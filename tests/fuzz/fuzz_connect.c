// SPDX-License-Identifier: Apache-2.0
/* fuzz_connect.c - WebSocket connections from untrusted clients, with valid frames or arbitrary
 * bytes
 *
 * The first byte selects a route. If it is odd, the rest is sent unchanged. Otherwise the rest is a
 * list of frames: first byte, length, and text. They are masked here, since a fuzzer would never
 * guess a valid mask. The input is sent once whole and once in pieces, whose length is given by the
 * second byte. Both connections must end in the same way, and every answer must be JSON. */
#include <stdlib.h>
#include <string.h>

#include "base/json_scan.h"
#include "tests/fuzz/fuzz.h"
#include "tests/node/frames.h"
#include "tests/node/http_stage.h"

#define END_BYTES 160

static struct http_stage *scene(void)
{
    static struct http_stage *stage;

    if (stage == NULL)
        stage = stage_new();
    if (view_peer_find(&stage->api.view, span_of("p", 1)) != NULL)
        stage_peer_gone(stage, "p", PEER_DOWN_DEREGISTERED);
    return stage;
}

static void check_line(const char *line, size_t len, char end[END_BYTES])
{
    if (strncmp(line, "text ", 5) == 0) {
        require(line[5] == '{');
        require(json_scan_is_valid(span_of(line + 5, len - 5), NULL));
    } else if (strncmp(line, "close ", 6) == 0) {
        require(len < END_BYTES);
        memcpy(end, line, len);
    }
}

/* Lets the node process its input, and checks what it sends. Returns false if neither side had
 * anything to do. */
static bool hear(struct http_stage *stage, struct http_conn *conn, char end[END_BYTES])
{
    bool has_asked = bridge_command_count(stage->api.options.bridge) > 0;

    stage_obey(stage);
    char *heard = frames_heard(conn);

    for (const char *line = heard, *next; (next = strchr(line, '\n')) != NULL; line = next + 1)
        check_line(line, (size_t)(next - line), end);
    bool has_said = heard[0] != '\0';
    free(heard);
    return has_asked || has_said;
}

static void feed(struct http_stage *stage, struct http_conn *conn, const uint8_t *data, size_t len,
                 char end[END_BYTES])
{
    uint8_t *copy = malloc(len);

    require(copy != NULL);
    memcpy(copy, data, len);
    for (size_t at = 0; (at += http_conn_feed(conn, copy + at, len - at)) < len;)
        (void)hear(stage, conn, end);
    free(copy);
}

static void play(const char *request, const struct buffer *bytes, size_t step, char end[END_BYTES])
{
    struct http_stage *stage = scene();
    struct http_conn *conn = stage_connect(stage);

    http_conn_feed(conn, request, strlen(request));
    (void)hear(stage, conn, end);
    for (size_t at = 0; at < bytes->len; at += step)
        feed(stage, conn, (const uint8_t *)bytes->data + at,
             step < bytes->len - at ? step : bytes->len - at, end);
    while (hear(stage, conn, end))
        ;
    require(http_conn_is_done(conn) == (end[0] != '\0'));
    stage_disconnect(conn);
    stage_obey(stage);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const requests[] = {
        "GET /v1/connect" FRAMES_REQUEST "\r\n",
        "GET /peerjs?key=peerjs&id=a&token=t" FRAMES_REQUEST "\r\n",
        "GET /y-webrtc" FRAMES_REQUEST "\r\n",
        "GET /tracker" FRAMES_REQUEST "\r\n",
        "GET /trystero" FRAMES_REQUEST "\r\n",
    };
    char whole[END_BYTES] = "", pieces[END_BYTES] = "";
    const char *request = size > 0 ? requests[data[0] / 2 % 5] : NULL;
    struct buffer bytes;

    if (size < 3)
        return 0;
    buffer_init(&bytes, SIZE_MAX);
    if (data[0] & 1)
        buffer_add(&bytes, data + 2, size - 2);
    for (size_t at = 2; (data[0] & 1) == 0 && at + 2 <= size;) {
        size_t len = data[at + 1] < size - at - 2 ? data[at + 1] : size - at - 2;

        frame_put(&bytes, data[at], data + at + 2, len);
        at += 2 + len;
    }
    if (bytes.len > 0) {
        play(request, &bytes, bytes.len, whole);
        play(request, &bytes, data[1] + 1u, pieces);
        require(strcmp(whole, pieces) == 0);
    }
    buffer_free(&bytes);
    return 0;
}
