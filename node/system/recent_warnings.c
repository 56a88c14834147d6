// SPDX-License-Identifier: Apache-2.0
/* recent_warnings.c - remembers the latest warning or error of each log event */
#include "node/system/recent_warnings.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "node/system/clock.h"
#include "node/system/net.h"
#include "node/system/time_text.h"

/* Room for the fields of any log line, even if each byte needs an escape sequence. */
#define FIELDS_MAX_BYTES (6 * LOG_LINE_MAX_BYTES)

struct warning {
    LIST_ENTRY(warning) others;
    uint64_t mono_ms, wall_us;
    enum log_level level;
    const char *message, *fields; /* in the same allocation, after `event`; `fields` is JSON */
    char event[];
};

/* Newest first. The list needs no limit, because the names of events are fixed in the source. */
static LIST_HEAD(, warning) warnings;
static pthread_mutex_t warnings_mutex = PTHREAD_MUTEX_INITIALIZER;

/* Returns the public fields as a JSON object. If they do not fit, marks that as the log does. */
static const char *fields_format(const struct log_field *field, char room[FIELDS_MAX_BYTES])
{
    char addr[NET_TEXT_BYTES];
    struct json_writer json;
    struct buffer out;

    buffer_init_in(&out, room, FIELDS_MAX_BYTES);
    writer_begin(&json, &out);
    writer_object_open(&json);
    for (; field != NULL && field->key != NULL; field++) {
        const char *text = field->addr != NULL ? net_text(field->addr, addr) : field->text;

        if (field->is_private)
            continue;
        if (text != NULL)
            writer_put_string(&json, field->key, text);
        else
            writer_put_number(&json, field->key, field->number);
    }
    writer_object_close(&json);
    buffer_add(&out, "", 1);
    return out.is_full ? "{\"cut\":true}" : room;
}

void recent_warnings_add(uint64_t now_ms, enum log_level level, const char *event,
                         const char *message, const struct log_field *fields)
{
    char room[FIELDS_MAX_BYTES];
    const char *json = fields_format(fields, room);
    size_t event_bytes = strlen(event) + 1, message_bytes = strlen(message) + 1;
    size_t json_bytes = strlen(json) + 1;
    /* Not mem_alloc, because logging must not end a process that is short of memory. */
    struct warning *warning = malloc(sizeof *warning + event_bytes + message_bytes + json_bytes);
    struct warning *previous;

    if (warning == NULL)
        return;
    *warning = (struct warning){.mono_ms = now_ms, .wall_us = clock_wall_us(), .level = level};
    memcpy(warning->event, event, event_bytes);
    warning->message = memcpy(warning->event + event_bytes, message, message_bytes);
    warning->fields = memcpy(warning->event + event_bytes + message_bytes, json, json_bytes);
    pthread_mutex_lock(&warnings_mutex);
    LIST_FOREACH(previous, &warnings, others)
        if (strcmp(previous->event, event) == 0)
            break;
    if (previous != NULL)
        LIST_REMOVE(previous, others);
    LIST_INSERT_HEAD(&warnings, warning, others);
    pthread_mutex_unlock(&warnings_mutex);
    free(previous);
}

void recent_warnings_put(uint64_t now_ms, struct json_writer *json)
{
    const struct warning *warning;
    char time[TIME_TEXT_ISO_BYTES];

    writer_put_array(json, "warnings");
    pthread_mutex_lock(&warnings_mutex);
    LIST_FOREACH(warning, &warnings, others) {
        /* Another thread may have logged since the caller read the clock. */
        uint64_t age_ms = now_ms > warning->mono_ms ? now_ms - warning->mono_ms : 0;

        if (age_ms > RECENT_WARNINGS_MS)
            continue;
        writer_object_open(json);
        writer_put_string(json, "time", time_text_iso(warning->wall_us, time));
        writer_put_number(json, "age_seconds", age_ms / 1000);
        writer_put_string(json, "level", warning->level == LOG_LEVEL_ERROR ? "error" : "warning");
        writer_put_string(json, "event", warning->event);
        writer_put_string(json, "message", warning->message);
        writer_put_raw(json, "fields", span_of_text(warning->fields));
        writer_object_close(json);
    }
    pthread_mutex_unlock(&warnings_mutex);
    writer_array_close(json);
}
