// SPDX-License-Identifier: Apache-2.0
/* signal_task.c - parses and encrypts a signalling client's messages; large ones on another thread
 */
#include "addons/signalling/node/signal_task.h"

static void signal_task_done(struct background_task *done)
{
    struct signal_task *task = (struct signal_task *)(void *)done;

    if (task->client != NULL) {
        LIST_REMOVE(task, next);
        http_stream_wake(&task->client->conn.websocket.stream);
    }
    task->end(task);
}

void signal_task_begin(struct signal_client *client, struct signal_task *task, size_t bytes)
{
    /* A short message must not overtake a large one. */
    bool must_wait = bytes > BACKGROUND_TEXT_BYTES || !LIST_EMPTY(&client->tasks);

    task->task.done = signal_task_done;
    task->client = client;
    LIST_INSERT_HEAD(&client->tasks, task, next);
    if (must_wait && background_begin(client->conn.api->http.background, &task->task))
        return;
    task->task.run(&task->task);
    signal_task_done(&task->task);
}

void signal_tasks_leave(struct signal_client *client)
{
    struct signal_task *task;

    while ((task = LIST_FIRST(&client->tasks)) != NULL) {
        LIST_REMOVE(task, next);
        task->client = NULL;
    }
}
