// SPDX-License-Identifier: Apache-2.0
/* signal_task.h - parses and encrypts a signalling client's messages; large ones on another thread
 */
#pragma once

#include "addons/signalling/node/signal_client.h"
#include "node/system/background.h"

/* A task for one client message, such as encrypting it. Embed this in a struct that holds the
 * message. */
struct signal_task {
    struct background_task task;  /* must be first. The owner sets only its `run`. */
    struct signal_client *client; /* NULL if the client has disconnected */
    LIST_ENTRY(signal_task) next;
    /* Called on the HTTP thread after `run`, to use the result and free the struct. */
    void (*end)(struct signal_task *);
};

/* Runs a task for a message of this size, on another thread if the message is large. A client's
 * tasks end in the order in which they began. The node reads no more from the client until all of
 * them have ended. */
void signal_task_begin(struct signal_client *, struct signal_task *, size_t bytes);
/* Sets `client` to NULL in all unfinished tasks. Call this when the client disconnects. */
void signal_tasks_leave(struct signal_client *);
