// SPDX-License-Identifier: Apache-2.0
/* work.h - a job or message for `aurora serve`, and the command that handles it */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/queue.h>

#include "addons/jobs/client/result.h"
#include "tools/client/command.h"
#include "tools/commands/child.h"

struct work {
    TAILQ_ENTRY(work) next;
    bool is_message;
    json_int_t job;       /* number that the node assigned to the job */
    char *from, *message; /* the sender, and the message's id, or NULL */
    json_int_t attempts;  /* how often the message has been rejected */
    char *context;        /* the contextId of an A2A message, or NULL */
    char *input;          /* the command's input, or NULL once it has started */
    size_t input_len;
    struct child child;
    struct output output; /* the command's output, set when it ends */
    char *error;          /* for a message: why its command failed, or NULL */
    char *reply;          /* the `send` request with a queued message's reply, or NULL */
    long reply_due_ms;    /* when to send it next */
    long refused_ms;      /* since when the sender's mailbox has taken no reply, or 0 */
    bool is_reply_sent;   /* the node's receipt is pending */
    bool is_reply_saved;  /* the next start will find the reply */
    bool is_unwanted;     /* the requester has given up, so drop the result */
    bool is_lost;         /* the node that sent the job is gone */
    char *ticket;         /* ticket for resuming the job on the next node, or NULL */
    bool owes_part;       /* send the answer's next part once the job has moved to the new node */
};

/* Applies --stdin. Prints an error and returns false if it is invalid. */
bool work_read_stdin_option(const struct request *);
/* Creates a job or message from the node's message. `said` is the parsed `text`. */
struct work *work_new(const char *text, const json_t *said, bool is_message);
void work_free(struct work *);
/* Starts the command, with the peer's name, unless it is NULL, in the environment variable
 * AURORA_ID. The epoll descriptor `events` reports the work when work_has_ended must be called.
 * On failure, logs the cause, sets work->error and an empty output, and returns false. */
bool work_run(struct work *, const char *const *words, const char *name, int events);
/* Serves the command's pipes for up to `wait_ms`. Returns true if it has ended, and child_end has
 * not been called yet. */
bool work_has_ended(struct work *, long wait_ms);
/* Call this after the command has ended. Sets work->output, and otherwise is like child_end. */
int work_collect(struct work *, char **error);
/* Returns true if a queued message must stay queued, because something else has ended its command:
 * the kernel for lack of memory, or systemd, which signals all processes of a unit. */
bool work_is_interrupted(const struct work *, int status, bool is_leaving);
/* The output's warning, if a successful command has left it open. */
#define OPEN_OUTPUT_WARNING \
    "the output may be incomplete: a background process kept it open after the command exited"
/* Returns true for a message that the node keeps until we acknowledge it. */
static inline bool work_is_kept(const struct work *work)
{
    return work->message != NULL;
}
static inline bool work_is_running(const struct work *work)
{
    return work->input == NULL && work->output.bytes == NULL;
}

TAILQ_HEAD(works, work);

/* Finds a command that has ended without an event: while offline, or because it was killed. */
struct work *works_find_ended(const struct works *works);
/* Stops all commands, waits until they have ended or been killed, and frees the list. */
void works_stop_all(struct works *works);
/* Returns true if more messages may wait for their commands. */
bool works_have_room(const struct works *works);
bool works_have_message(const struct works *works, const char *id);
/* Returns the job that the node's message is about, or NULL. */
struct work *works_find_job(const struct works *works, const json_t *said);
/* Forgets a queued message, or all of them if `id` is NULL, unless its command has started. The
 * node delivers it again if it has not been deleted. */
void works_drop_backlog(struct works *works, const char *id);
