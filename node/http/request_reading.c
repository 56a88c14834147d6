// SPDX-License-Identifier: Apache-2.0
/* request_reading.c - parses large request bodies on another thread */
#include "node/http/request_reading.h"

#include "base/mem.h"
#include "node/http/http_conn.h"
#include "node/system/background.h"
#include "node/system/limits.h"

struct request_reading {
    struct background_task task;
    struct http_conn *conn;       /* NULL if the connection has been closed */
    struct http_message *message; /* owned until passed to `go_on` */
    void (*go_on)(struct http_conn *, struct http_message *);
    const struct http_body_reader *reader;
    void *result; /* owned: the parsed body, returned by reader->read */
};

static struct request_reading *request_reading_of(struct background_task *task)
{
    return (struct request_reading *)(void *)task;
}

static void body_read_now(struct background_task *task)
{
    struct request_reading *reading = request_reading_of(task);

    reading->result = reading->reader->read(&reading->message->request);
}

static void body_is_read(struct background_task *task)
{
    struct request_reading *reading = request_reading_of(task);

    if (reading->conn != NULL) {
        reading->conn->reading = NULL;
        reading->message->request.read_body = reading->result;
        reading->go_on(reading->conn, reading->message);
    } else {
        http_message_free(reading->message);
        mem_free(reading->message);
    }
    reading->reader->free(reading->result);
    mem_free(reading);
}

bool request_reading_begin(struct http_conn *conn,
                           void (*go_on)(struct http_conn *, struct http_message *))
{
    struct http_message *message = &conn->parse.message;
    struct http *http = conn->http;

    if (message->body.len <= BACKGROUND_TEXT_BYTES || http->background == NULL)
        return false;
    const struct http_body_reader *reader =
        http->functions->body_reader(http->application, &message->request);
    if (reader == NULL)
        return false;
    struct request_reading *reading = mem_alloc(sizeof *reading);
    reading->task = (struct background_task){body_read_now, body_is_read};
    reading->conn = conn;
    reading->go_on = go_on;
    reading->reader = reader;
    reading->message = mem_alloc(sizeof *message);
    *reading->message = *message;
    if (!background_begin(http->background, &reading->task)) {
        mem_free(reading->message);
        mem_free(reading);
        return false;
    }
    http_message_init(message); /* the old message's buffers now belong to `reading` */
    conn->reading = reading;
    return true;
}

void request_reading_leave(struct http_conn *conn)
{
    if (conn->reading != NULL)
        conn->reading->conn = NULL;
    conn->reading = NULL;
}
