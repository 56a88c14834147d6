// SPDX-License-Identifier: Apache-2.0
/* connect_groups.c - groups over GET /v1/connect: joining, leaving, publishing and receiving
 * messages
 *
 * A room is a group whose name begins with ROOM_PREFIX. The rest of the name is the secret that
 * admits its members, so it must appear only in what its sender and subscribers receive. */

#include <assert.h>
#include <string.h>

#include "addons/messaging/node/addons.h"
#include "addons/messaging/node/groups/local_groups.h"
#include "base/mem.h"
#include "base/text.h"
#include "node/http/http_conn.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/api/visitor.h"

#define ROOM_PREFIX "aurora-room-"

/* The client's membership in one group. */
struct connect_group {
    struct group_member member; /* must be first, because member_hears casts to this struct */
    LIST_ENTRY(connect_group) next;
    struct connect *connect;
};

struct connect_groups {
    LIST_HEAD(, connect_group) groups;
    size_t group_count;
    /* the client's number for joining and publishing to groups (groups_client), or 0 if it has none
     * yet */
    uint64_t client;
    /* The message for a room whose subscribers are being counted. The next message is not read
     * meanwhile, so there is only one. */
    struct buffer room_data;
    size_t room_message_bytes;
};

static struct connect_groups *groups_of(const struct connect *connect)
{
    return connect->addon_states[local_groups_slot];
}

static size_t *address_group_count(const struct connect *connect)
{
    return &http_stream_client(&connect->conn.websocket.stream)->group_count;
}

static bool member_hears(struct group_member *member, struct shared_text *text)
{
    struct connect *connect = ((struct connect_group *)(void *)member)->connect;

    return !connect->must_go && client_conn_offer(&connect->conn, text);
}

/* Reads the message's id and group name. Returns false after answering with 400. */
static bool read_group(struct connect *connect, struct http_exchange *exchange,
                       const struct json_object *message, char room[GROUP_TEXT_MAX_BYTES + 2],
                       struct span *name)
{
    if (!connect_take_id(connect, exchange, message) ||
        !connect_text(connect, exchange, message, "group", name, room, GROUP_TEXT_MAX_BYTES + 2))
        return false;
    if (text_is_clean(*name, 1, GROUP_TEXT_MAX_BYTES))
        return true;
    api_error(connect->conn.api, exchange, 400,
              "group: must be a string of 1 to 128 bytes without control characters");
    return false;
}

static bool group_is_room(struct span name)
{
    return name.len >= sizeof ROOM_PREFIX - 1 &&
           memcmp(name.data, ROOM_PREFIX, sizeof ROOM_PREFIX - 1) == 0;
}

static struct connect_group *group_in(const struct connect *connect, struct span name)
{
    const struct local_group *local = group_find_local(connect->conn.api, name);
    struct connect_group *group = LIST_FIRST(&groups_of(connect)->groups);

    while (group != NULL && (local == NULL || group->member.group != local))
        group = LIST_NEXT(group, next);
    return group;
}

static void group_drop(struct connect *connect, struct connect_group *group)
{
    group_leave(connect->conn.api, &group->member);
    LIST_REMOVE(group, next);
    groups_of(connect)->group_count--;
    (*address_group_count(connect))--;
    mem_free(group);
}

static uint64_t client_of(struct connect *connect)
{
    if (groups_of(connect)->client == 0)
        groups_of(connect)->client = groups_client(local_groups_of(connect->conn.api));
    return groups_of(connect)->client;
}

/* --- Joining and leaving --- */

/* Joins a group. Reads the next message without waiting for the answer to this one, so that a
 * client can join a thousand groups quickly. */
static void connect_ask_join(struct connect *connect, struct http_exchange *exchange,
                             const struct json_object *message)
{
    struct api *api = connect->conn.api;
    struct caller caller = client_conn_caller(&connect->conn);
    char room[GROUP_TEXT_MAX_BYTES + 2];
    struct span name;

    if (!read_group(connect, exchange, message, room, &name))
        return;
    bool needs_rooms = group_is_room(name) && !caller_can_read(api, &caller);
    if (!caller_may(api, exchange, &caller, needs_rooms ? RIGHT_ROOMS : RIGHT_READ) ||
        !api_is_ready(api, exchange))
        return;
    if (group_in(connect, name) != NULL) {
        group_respond(connect->conn.api, exchange, name, NULL);
        return;
    }
    if (groups_of(connect)->group_count >= CONNECT_GROUPS_MAX) {
        api_error(api, exchange, 429, "this connection has joined too many groups");
        return;
    }
    if (!visitor_check_limit(api, exchange, &caller, *address_group_count(connect),
                             "group subscriptions"))
        return;
    struct connect_group *group = mem_alloc(sizeof *group);
    group->connect = connect;
    group->member.hear = member_hears;
    group->member.hears_missed = true;
    group->member.number = client_of(connect);
    if (!group_join(api, exchange, &group->member, name)) {
        mem_free(group);
        return;
    }
    LIST_INSERT_HEAD(&groups_of(connect)->groups, group, next);
    groups_of(connect)->group_count++;
    (*address_group_count(connect))++;
    connect_unblock(connect);
}

static bool connect_answered_join(struct connect *connect, struct http_exchange *exchange,
                                  unsigned status)
{
    const struct pending *pending = pending_of(exchange);
    /* The request is also refused if groups are off, in which case they have no state. */
    struct connect_group *group =
        status == 200 || groups_of(connect) == NULL
            ? NULL
            : group_in(connect, span_of(pending->peer_id, pending->peer_id_bytes));

    if (group != NULL)
        group_drop(connect, group);
    return true;
}

static void connect_ask_leave(struct connect *connect, struct http_exchange *exchange,
                              const struct json_object *message)
{
    char room[GROUP_TEXT_MAX_BYTES + 2];
    struct span name;

    if (!read_group(connect, exchange, message, room, &name))
        return;
    struct connect_group *group = group_in(connect, name);
    if (group != NULL)
        group_drop(connect, group);
    group_respond(connect->conn.api, exchange, name, NULL);
}

/* --- Publishing --- */

static void room_on_counted(struct api *api, struct http_exchange *exchange, struct span name,
                            const struct gossip_reply *reply)
{
    struct http_stream *stream = exchange->conn->stream;
    struct connect *connect = (struct connect *)(void *)stream;
    struct connect_groups *groups = groups_of(connect);
    struct caller caller = client_conn_caller(&connect->conn);
    char name_copy[GROUP_TEXT_MAX_BYTES]; /* the next command overwrites `name` */

    static_assert(offsetof(struct connect, conn.websocket.stream) == 0, "for the cast above");
    memcpy(name_copy, name.data, name.len);
    if (visitor_check_room_rate(api, exchange, &caller, groups->room_message_bytes,
                                reply->members)) {
        connect_unblock(connect);
        http_stream_wake(stream);
        group_publish(api, exchange, span_of(name_copy, name.len), client_of(connect),
                      connect->heartbeat.peer_id, buffer_span(&groups->room_data));
    }
    buffer_free(&groups->room_data);
}

/* Publishes with the permission `rooms`, which pays for every recipient. Only the gossip thread
 * knows their number. It is requested first, although the reply to the message contains it too: a
 * client could send many messages before the first reply, and then disconnect without paying. */
static void room_publish(struct connect *connect, struct http_exchange *exchange, struct span name,
                         struct span data, size_t message_bytes)
{
    struct connect_groups *groups = groups_of(connect);

    if (message_bytes > HTTP_BODY_MAX_BYTES) {
        api_error(connect->conn.api, exchange, 413,
                  "data: the `rooms` permission allows messages of at most 64 KiB");
        return;
    }
    buffer_free(&groups->room_data);
    buffer_init(&groups->room_data, data.len);
    buffer_add_span(&groups->room_data, data);
    groups->room_message_bytes = message_bytes;
    group_count_members(connect->conn.api, exchange, name, room_on_counted);
}

/* Returns the permission that publishing needs. `send` covers all groups, except for visitors. */
static enum right publish_right(const struct api *api, const struct caller *caller,
                                struct span name)
{
    bool covers_all = !caller_is_public(caller) && caller_sends_anywhere(api, caller);

    return group_is_room(name) && !covers_all ? RIGHT_ROOMS : RIGHT_SEND;
}

static void connect_ask_publish(struct connect *connect, struct http_exchange *exchange,
                                const struct json_object *message)
{
    struct api *api = connect->conn.api;
    struct caller caller = client_conn_caller(&connect->conn);
    char room[GROUP_TEXT_MAX_BYTES + 2];
    struct span name, data;

    if (!read_group(connect, exchange, message, room, &name) ||
        !connect_value(connect, exchange, message, "data", &data) ||
        !visitor_check_unused(api, exchange, &caller, !group_is_room(name), "group",
                              "publish to this group; with the `rooms` permission, it can publish "
                              "to " ROOM_PREFIX "*"))
        return;
    enum right right = publish_right(api, &caller, name);
    if (!caller_may(api, exchange, &caller, right) ||
        !caller_rate_ok(api, exchange, &caller, RATE_MESSAGES))
        return;
    if (data.data == NULL) {
        api_error(api, exchange, 400, "data: this field is required; it can be any JSON value");
    } else if (connect->conn.request_count > CONNECT_SENT_MAX) {
        api_error(api, exchange, 429, "too many messages are awaiting delivery receipts");
    } else if (right == RIGHT_ROOMS) {
        room_publish(connect, exchange, name, data, message->text.len);
    } else {
        connect_unblock(connect);
        group_publish(api, exchange, name, client_of(connect), connect->heartbeat.peer_id, data);
    }
}

/* --- Hooks --- */

static const struct connect_type types[] = {
    {"join", connect_ask_join, "joined", connect_answered_join,
     CONNECT_FOR_VISITORS | CONNECT_ANNOUNCES | CONNECT_COUNTS_PAGES},
    {"leave", connect_ask_leave, "left", NULL, CONNECT_FOR_VISITORS},
    {"publish", connect_ask_publish, "published", NULL, CONNECT_LARGE | CONNECT_FOR_VISITORS},
    {0},
};

static void connect_groups_on_change(struct connect *connect, enum connect_change change)
{
    if (change == CONNECT_OPENED)
        connect->addon_states[local_groups_slot] = mem_alloc(sizeof(struct connect_groups));
    if (change != CONNECT_CLOSED)
        return;
    while (!LIST_EMPTY(&groups_of(connect)->groups))
        group_drop(connect, LIST_FIRST(&groups_of(connect)->groups));
    buffer_free(&groups_of(connect)->room_data);
    mem_free(groups_of(connect));
}

const struct connect_hooks connect_groups_hooks = {.types = types,
                                                   .on_change = connect_groups_on_change};
