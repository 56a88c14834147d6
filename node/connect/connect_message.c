// SPDX-License-Identifier: Apache-2.0
/* connect_message.c - reads the parts that messages of several types have in common */
#include <stdio.h>
#include <string.h>

#include "base/json_scan.h"
#include "node/connect/connect.h"
#include "node/registry/api/visitor.h"
#include "node/registry/peers/registration_body.h"

bool connect_value(struct connect *connect, struct http_exchange *exchange,
                   const struct json_object *message, const char *name, struct span *value)
{
    char error[80];
    bool is_twice;

    *value = json_object_find(message, name, &is_twice);
    if (!is_twice)
        return true;
    snprintf(error, sizeof error, "%s: specified more than once", name);
    api_error(connect->conn.api, exchange, 400, error);
    return false;
}

bool connect_text(struct connect *connect, struct http_exchange *exchange,
                  const struct json_object *message, const char *name, struct span *text,
                  void *room, size_t size)
{
    struct span value;
    char error[80];

    *text = span_of(NULL, 0);
    if (!connect_value(connect, exchange, message, name, &value))
        return false;
    if (value.data == NULL || span_equal(value, span_of_text("null")))
        return true;
    if (value.len <= size && json_scan_text(value, room, text))
        return true;
    snprintf(error, sizeof error, "%s: must be a string of at most %zu bytes", name, size - 2);
    api_error(connect->conn.api, exchange, 400, error);
    return false;
}

bool connect_take_id(struct connect *connect, struct http_exchange *exchange,
                     const struct json_object *message)
{
    char room[CONNECT_ID_MAX_BYTES + 2];
    struct span id;

    if (!connect_text(connect, exchange, message, "id", &id, room, sizeof room))
        return false;
    if (id.len > 0)
        memcpy(connect->asked->id, id.data, id.len);
    return true;
}

void connect_unblock(struct connect *connect)
{
    connect->asked = NULL;
    connect->conn.websocket.stream.is_busy = false;
}

bool connect_read_from(struct connect *connect, struct http_exchange *exchange,
                       const struct caller *caller, const struct json_object *message,
                       struct span *from, char from_room[PEER_ID_MAX_BYTES + 2])
{
    struct api *api = connect->conn.api;
    struct span own = connect->heartbeat.peer_id, shown;
    char room[TOKEN_MAX_BYTES + 2];

    if (!connect_text(connect, exchange, message, "from", from, from_room, PEER_ID_MAX_BYTES + 2) ||
        !connect_text(connect, exchange, message, "lease_token", &shown, room, sizeof room))
        return false;
    if (from->len == 0 || span_equal(*from, own)) {
        *from = own;
        return true;
    }
    if (peer_id_is_fine(*from))
        return visitor_check_sender(api, exchange, caller, *from) &&
               caller_may_be(api, exchange, caller, *from,
                             shown.len > 0 ? shown : span_of_text(connect->token));
    api_error(api, exchange, 400, "from: must be a valid peer ID of at most 128 bytes");
    return false;
}
