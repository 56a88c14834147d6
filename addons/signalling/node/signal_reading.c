// SPDX-License-Identifier: Apache-2.0
/* signal_reading.c - parses messages from signalling clients; large ones on another thread */
#include <string.h>

#include "addons/signalling/node/signal_client.h"
#include "base/mem.h"

struct reading {
    const struct signal_protocol *protocol;
    struct json_object message;
    bool is_object;
    struct buffer sealed; /* result of protocol->seal */
    char name[];          /* copy of signal_client.name */
};

void *signal_read_begin(struct websocket *websocket)
{
    const struct signal_client *client = (const struct signal_client *)(const void *)websocket;
    const char *name = client->name != NULL ? client->name : "";
    struct reading *reading = mem_alloc(sizeof *reading + strlen(name) + 1);

    reading->protocol = client->protocol;
    buffer_init(&reading->sealed, SIZE_MAX);
    memcpy(reading->name, name, strlen(name));
    return reading;
}

void signal_read(void *read, struct span text)
{
    struct reading *reading = read;

    /* If a message has more members than fit into a json_object, only the first ones are used. */
    reading->is_object =
        json_object_read(&reading->message, text) ||
        (reading->message.count == JSON_OBJECT_MEMBERS_MAX && json_scan_is_valid(text, NULL));
    if (reading->is_object && reading->protocol->seal != NULL)
        reading->protocol->seal(reading->name, &reading->message, &reading->sealed);
}

void signal_read_free(void *read)
{
    struct reading *reading = read;

    buffer_free(&reading->sealed);
    mem_free(reading);
}

bool signal_is_object(struct signal_client *client, struct span text)
{
    struct websocket *websocket = &client->conn.websocket;

    if (websocket->read_text == NULL) {
        websocket->read_text = signal_read_begin(websocket);
        signal_read(websocket->read_text, text);
    }
    return ((const struct reading *)websocket->read_text)->is_object;
}

struct span signal_sealed(const struct signal_client *client)
{
    return buffer_span(&((const struct reading *)client->conn.websocket.read_text)->sealed);
}

struct span signal_value(const struct signal_client *client, struct span message, const char *name)
{
    const struct reading *reading = client->conn.websocket.read_text;

    if (reading == NULL || message.data != reading->message.text.data)
        return json_scan_member(message, name);
    struct span value = json_object_member(&reading->message, name);
    return value.data != NULL ? value : span_of("", 0);
}
