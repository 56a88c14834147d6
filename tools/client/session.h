// SPDX-License-Identifier: Apache-2.0
/* session.h - registers a peer over GET /v1/connect for as long as a command runs
 *
 * Commands that only send requests need no peer. Without a registration, a session is ready as soon
 * as it is connected.
 *
 * If the node fails, the session re-registers the peer with the next node, using the same lease
 * token, so that the peer never disappears from the registry. At the end, the session removes the
 * peer. */
#pragma once

#include <jansson.h>
#include <stdbool.h>

#include "tools/client/command.h"
#include "tools/client/handled.h"
#include "tools/client/rounds.h"

struct session;

struct session_functions {
    /* Called when a node has registered the peer: at the start, and after each switch to another
     * node. */
    void (*ready)(struct session *, const char *text, const json_t *registered);
    /* Called for each message from the node that the session does not handle itself. */
    void (*hear)(struct session *, const char *text, const json_t *message);

    /* The callbacks below may be NULL. */

    /* Called when the connection has ended. All pending requests are lost. With has_new_token, the
     * node has refused them, and `ready` must repeat them. */
    void (*lost)(struct session *);
    /* Called when a node has refused the registration. Returns another one to try, or NULL. */
    char *(*refused)(struct session *);
    /* `input` returns another file descriptor to watch, or -1 for none. `read` is called when that
     * is readable. */
    int (*input)(struct session *);
    void (*read)(struct session *);
    /* Called on Ctrl-C and SIGTERM. Returns true to stop now, or false to continue until
     * session_end() or the next signal. */
    bool (*stop)(struct session *);
    /* Called often while the session waits to reconnect. It may call session_confirm. */
    void (*offline)(struct session *);
    /* Called last, without a connection, however the session has ended. It may still call
     * session_confirm. */
    void (*over)(struct session *);
    /* Returns true if the command is still handling the message with this id, and will call
     * session_confirm. Other messages are confirmed after `hear`, unless that ends the session. */
    bool (*has_queued)(struct session *, const char *id);
};

/* A command's connection to the cluster. Each command embeds this in its own struct, and sets the
 * fields up to `is_agent`. */
struct session {
    const struct request *request;
    const struct session_functions *functions;
    char *registration;       /* owned; the body of POST /v1/peers, or NULL to register no peer */
    const char *wait;         /* --wait for registering and removing the peer (write.h), or NULL */
    const char *_Atomic exit; /* how the service has ended, for the goodbye, or NULL */
    const char *service;      /* the name under which nodes log a refused start, or NULL */
    bool takes_messages;      /* the command uses and confirms messages; otherwise they wait */
    bool ends_at_once;    /* if the connection breaks, the node removes the peer without delay */
    bool is_agent;        /* web pages of other sites may send the peer no jobs or messages */
    struct rounds rounds; /* chooses the node; the caller may set `is_hasty` to give up early */

    const char *url;
    struct websocket *websocket;
    /* owned; the lease token, which the caller may set, or NULL if there is none yet */
    char *token;
    bool is_ready;  /* the current node has registered the peer */
    bool was_ready; /* the current node has registered the peer at least once */
    bool is_update; /* the last registration only changed the record of a ready session */
    bool awaits;    /* a request is pending: use the short timeout for the node's answer */
    long asked_ms;
    long silence_ms; /* if not 0, a node that is silent for this long counts as dead */
    bool is_ending, is_over;
    bool was_refused;        /* a node has refused the session since its last registration */
    json_t *ended;           /* owned; the response of the node that removed the peer, or NULL */
    bool has_new_token;      /* reconnect to the same node with the new access token */
    enum exit_status status; /* result of session_run */
    struct handled handled;  /* to drop messages that are delivered again */
    bool has_rejected;       /* `hear` has called session_reject, so its message is not confirmed */
};

/* TTL of a command's peer, long enough to survive an outage of 10 s. The node renews the lease
 * while the connection lasts. */
#define SESSION_TTL_S 15

/* Sets the lease token: from --token, or derived from the user's secret. `peer_id` is NULL for a
 * peer with a random name, which needs no token. */
void session_take_token(struct session *, const char *peer_id);
/* Makes the session drop messages that earlier runs have handled. `peer_id` is NULL for a peer with
 * a random name, which has no earlier runs. */
void session_recall(struct session *, const char *peer_id);
/* Runs until the session ends, and frees `registration`. */
enum exit_status session_run(struct session *);
/* Registers a peer during a session, or updates its record. Takes ownership of `registration`.
 * Unless it is an update, do not send anything until `ready` has been called again. */
void session_register(struct session *, char *registration);
/* Sends a message. Call this only while is_ready is true. */
void session_send(struct session *, const char *text);
/* Sends a message with attached bytes. */
void session_send_bytes(struct session *, const char *text, const char *bytes, size_t len);
/* Records a message as handled, and acknowledges it. Does nothing if `id` is NULL. Without a
 * connection, the message is delivered again later, and then acknowledged as a duplicate. */
void session_confirm(struct session *, const char *id);
/* Has a queued message delivered again after a growing delay. Without a connection, the next
 * connection gets it. */
void session_reject(struct session *, const char *id);
/* Ends the session and removes the peer. */
void session_end(struct session *, enum exit_status);
/* Call this if the node refuses `work`. Ends the session, unless the lease has only expired. */
void session_on_work_refused(struct session *, const json_t *error);
/* Switches to the next node, because the current one cannot handle the request. If there is none,
 * the session ends with this status. */
void session_pass(struct session *, enum exit_status);

/* Buffer size for session_name, which creates a random peer name. */
#define SESSION_NAME_SIZE 16
void session_name(char name[SESSION_NAME_SIZE]);
