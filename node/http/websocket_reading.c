// SPDX-License-Identifier: Apache-2.0
/* websocket_reading.c - parses large messages on another thread */
#include "node/http/websocket_reading.h"

#include "base/mem.h"
#include "base/utf8.h"
#include "node/http/http.h"
#include "node/http/websocket.h"
#include "node/system/background.h"
#include "node/system/clock.h"
#include "node/system/limits.h"

struct websocket_reading {
    struct background_task task;
    struct websocket *websocket; /* NULL if the connection has been closed */
    const struct websocket_functions *functions;
    struct buffer message; /* owned by this struct once `websocket` is NULL */
    bool is_binary;
    bool is_done;
    bool is_text;    /* the message is valid UTF-8 */
    void *read_text; /* owned: from functions->read_begin, or NULL */
};

static struct websocket_reading *websocket_reading_of(struct background_task *task)
{
    return (struct websocket_reading *)(void *)task;
}

static void message_read(struct background_task *task)
{
    struct websocket_reading *reading = websocket_reading_of(task);
    struct span text = websocket_text(&reading->message, reading->is_binary);

    reading->is_text = utf8_is_valid(text);
    if (reading->is_text && reading->read_text != NULL)
        reading->functions->read(reading->read_text, text);
}

void websocket_reading_end(struct websocket *websocket)
{
    struct websocket_reading *reading = websocket->reading;

    if (reading == NULL || !reading->is_done || websocket->stream.is_busy)
        return;
    bool is_text = reading->is_text;
    websocket->read_text = reading->read_text;
    websocket->reading = NULL;
    websocket->stream.is_reading = false;
    mem_free(reading);
    if (websocket->close_code == 0)
        websocket_hear(websocket, is_text);
    http_stream_wake(&websocket->stream); /* to read more input */
}

static void message_is_read(struct background_task *task)
{
    struct websocket_reading *reading = websocket_reading_of(task);
    struct websocket *websocket = reading->websocket;

    reading->is_done = true;
    if (websocket != NULL) {
        http_set_time(websocket->http, clock_mono_ms(), clock_wall_us());
        websocket_reading_end(websocket);
        return;
    }
    if (reading->read_text != NULL)
        reading->functions->read_free(reading->read_text);
    buffer_free(&reading->message);
    mem_free(reading);
}

bool websocket_reading_begin(struct websocket *websocket)
{
    if (websocket->message.len <= BACKGROUND_TEXT_BYTES || websocket->http->background == NULL)
        return false;
    struct websocket_reading *reading = mem_alloc(sizeof *reading);
    reading->task = (struct background_task){message_read, message_is_read};
    reading->websocket = websocket;
    reading->functions = websocket->functions;
    reading->message = websocket->message;
    reading->is_binary = websocket->is_binary;
    if (reading->functions->read != NULL)
        reading->read_text = reading->functions->read_begin(websocket);
    if (!background_begin(websocket->http->background, &reading->task)) {
        if (reading->read_text != NULL)
            reading->functions->read_free(reading->read_text);
        mem_free(reading);
        return false;
    }
    websocket->reading = reading;
    websocket->stream.is_reading = true;
    return true;
}

void websocket_reading_leave(struct websocket *websocket)
{
    struct websocket_reading *reading = websocket->reading;

    if (reading == NULL)
        return;
    buffer_init(&websocket->message, 0);
    websocket->reading = NULL;
    reading->websocket = NULL;
    if (reading->is_done)
        message_is_read(&reading->task);
}
