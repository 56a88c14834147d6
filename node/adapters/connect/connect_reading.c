// SPDX-License-Identifier: Apache-2.0
/* connect_reading.c - parses clients' large messages on another thread */
#include "base/mem.h"
#include "node/adapters/connect/connect.h"
#include "node/jobs/job_json.h"

struct reading {
    struct json_object message;
    bool is_object;
    struct job_content job; /* owned; only set if the message contains a job or a result */
    const char *job_fault;  /* return value of job_json_read */
};

static bool has_type(const struct json_object *message, const char *name)
{
    return json_scan_equals(json_object_member(message, "type"), span_of_text(name));
}

void *connect_read_begin(struct websocket *websocket)
{
    (void)websocket;
    return mem_alloc(sizeof(struct reading));
}

void connect_read(void *read, struct span text)
{
    struct reading *reading = read;

    reading->is_object = json_object_read(&reading->message, text);
    if (reading->is_object &&
        (has_type(&reading->message, "ask") || has_type(&reading->message, "result")))
        reading->job_fault = job_json_read(&reading->job, &reading->message);
}

void connect_read_free(void *read)
{
    struct reading *reading = read;

    job_content_free(&reading->job);
    mem_free(reading);
}

bool connect_read_object(const struct connect *connect, struct json_object *message,
                         struct span text)
{
    const struct reading *reading = connect->conn.websocket.read_text;

    if (reading == NULL)
        return json_object_read(message, text);
    *message = reading->message;
    return reading->is_object;
}

const char *connect_read_job(const struct connect *connect, struct job_content *job,
                             const struct json_object *message)
{
    struct reading *reading = connect->conn.websocket.read_text;

    if (reading == NULL)
        return job_json_read(job, message);
    *job = reading->job;
    reading->job = (struct job_content){0}; /* the caller owns it now */
    return reading->job_fault;
}
