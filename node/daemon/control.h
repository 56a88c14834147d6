// SPDX-License-Identifier: Apache-2.0
/* control.h - accepts commands for this node on a Unix socket in the data directory
 *
 * The client sends one line of JSON, the node answers with another and closes the connection:
 *
 *     {"command":"join","addresses":["host:port", ...]}     {"ok":true}
 *     {"command":"leave"}                                   {"ok":true,"stranded_messages":N}
 *                                                           and the node stops
 *     {"command":"drain","notice_seconds":15,               {"ok":true}   like leave, but first
 *      "wait_seconds":32}                                   gives load balancers notice, and then
 *                                                           waits for jobs that cannot move
 *     {"command":"reload"}                                  {"ok":true}
 *     {"command":"status"}                                  {"ok":true,"converged":true,...}
 *     {"command":"token","grant":{"can":["admin"],...}}     {"ok":true,"token":"...",...}
 *     {"command":"token","grant":{...},"reuse":true}        {"ok":true,"token":"..."}   the user's
 *                                                           previous token, while it is good
 *     {"command":"ports"}                                   {"ok":true,...}   as in ports.json
 *     {"command":"forget","node":ID,"epoch":N}              {"ok":true}   on this node only; ID
 *                                                           and N as in GET /v1/members
 *     {"command":"invite"}                                  {"ok":true,"secret":"...",
 *                                                           "urls":[...],...}
 *     {"command":"maintenance","on":true,"reason":"..."}    {"ok":true}   for the whole machine
 *     anything else                                         {"ok":false,"error":"..."}
 *
 * These commands are not available through HTTP, because any web page can send requests to an open
 * HTTP port, but none can open a file. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/buffer.h"
#include "gossip/core/config.h"
#include "node/daemon/config/config.h"
#include "node/system/limits.h"
#include "node/system/loop.h"

#define CONTROL_SOCKET_NAME      "control.sock"
#define CONTROL_LINE_MAX_BYTES   8192
#define CONTROL_CONNECTIONS_MAX  8
#define CONTROL_DEADLINE_MS      5000
#define CONTROL_ANSWER_MAX_BYTES 16384

enum control_command {
    CONTROL_WRONG = 0, /* `error` says what is invalid and what would be valid */
    CONTROL_JOIN,
    CONTROL_LEAVE,
    CONTROL_RELOAD,
    CONTROL_STATUS,
    CONTROL_TOKEN,
    CONTROL_DRAIN,
    CONTROL_FORGET,
    CONTROL_INVITE,
    CONTROL_PORTS,
    CONTROL_MAINTENANCE,
};

struct control_request {
    enum control_command command;
    struct config_endpoint endpoints[SEEDS_MAX];
    size_t endpoint_count;
    /* claims of the requested token, including the user who runs the command */
    struct claims claims;
    bool may_reuse;      /* the token need not be a new one */
    uint64_t tag, epoch; /* the member to forget, and the epoch of its last run */
    bool has_notice;
    /* time for load balancers to notice the shutdown before clients are sent away */
    uint64_t notice_s;
    uint64_t jobs_s; /* time to wait for running jobs that cannot move to another node */
    struct machine_maintenance maintenance; /* without its addresses */
    char error[ERROR_MAX_BYTES];
};

/* Parses one line, without its newline. */
void control_parse(struct control_request *, const char *line, size_t len);

/* Replaces the answer with {"ok":false,"error":...}. */
void control_refuse(struct buffer *answer, const char *error);

/* Writes the answer to CONTROL_TOKEN: a new token, or an error if the node has no key file. */
void control_grant(struct access *, const struct claims *, struct buffer *answer);

struct control;

/* Executes a request and writes the answer, a JSON object. If it writes nothing, the client gets
 * {"ok":true}. */
typedef void control_handler(void *context, const struct control_request *, struct buffer *answer);

/* Listens on a socket with mode 0600 in the directory `dir`, after removing any socket left by a
 * crash. Returns NULL and sets errno on failure. */
struct control *control_new(struct loop *, int dir, control_handler *, void *context);
/* Also accepts the commands status, ports and token from the members of a group (user_group.h).
 * Returns false and sets errno on failure. */
bool control_admit_group(struct control *);
/* Closes and removes the socket. NULL is allowed. */
void control_free(struct control *);
