// SPDX-License-Identifier: Apache-2.0
/* connect_groups.c - groups over GET /v1/connect: joining, leaving, publishing and receiving
 * messages */

#include "addons/messaging/node/addons.h"
#include "addons/messaging/node/groups/local_groups.h"
#include "base/mem.h"
#include "base/text.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/api/visitor.h"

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

    if (!read_group(connect, exchange, message, room, &name) ||
        !caller_may(api, exchange, &caller, RIGHT_READ) || !api_is_ready(api, exchange))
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

static void connect_ask_publish(struct connect *connect, struct http_exchange *exchange,
                                const struct json_object *message)
{
    struct api *api = connect->conn.api;
    struct caller caller = client_conn_caller(&connect->conn);
    char room[GROUP_TEXT_MAX_BYTES + 2];
    struct span name, data;

    if (!read_group(connect, exchange, message, room, &name) ||
        !connect_value(connect, exchange, message, "data", &data) ||
        !caller_may(api, exchange, &caller, RIGHT_SEND) ||
        !caller_rate_ok(api, exchange, &caller, RATE_MESSAGES))
        return;
    if (data.data == NULL) {
        api_error(api, exchange, 400, "data: this field is required; it can be any JSON value");
    } else if (connect->conn.request_count > CONNECT_SENT_MAX) {
        api_error(api, exchange, 429, "too many messages are awaiting delivery receipts");
    } else {
        connect_unblock(connect);
        group_publish(api, exchange, name, client_of(connect), connect->heartbeat.peer_id, data);
    }
}

/* --- Hooks --- */

static const struct connect_type types[] = {
    {"join", connect_ask_join, "joined", connect_answered_join,
     CONNECT_FOR_VISITORS | CONNECT_ANNOUNCES},
    {"leave", connect_ask_leave, "left", NULL, CONNECT_FOR_VISITORS},
    {"publish", connect_ask_publish, "published", NULL, CONNECT_LARGE},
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
    mem_free(groups_of(connect));
}

const struct connect_hooks connect_groups_hooks = {.types = types,
                                                   .on_change = connect_groups_on_change};
