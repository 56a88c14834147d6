// SPDX-License-Identifier: Apache-2.0
/* result.h - creates the messages with which `aurora serve` reports results to the node */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* Longest reply to a message. It must fit in a single message, even if each character needs a
 * six-byte JSON escape. */
#define REPLY_MAX_BYTES ((1u << 20) / 6)

/* The output of a command, and how much of it has been sent. */
struct output {
    char *bytes; /* ends with a NUL */
    size_t len, sent;
    const char *type;    /* media type, or NULL */
    const char *warning; /* for the requester, or NULL; must need no escapes in JSON */
};

/* The functions below return a message for the node. The caller frees it. */

/* Returns a job's output, either all at once or just the next part, and advances output->sent. */
char *result_next(long long job, struct output *);
/* Reports that a job has failed. `status` is the command's exit status. */
char *result_failure(long long job, int status, const char *why);
/* Confirms that a cancelled job has ended. */
char *result_nothing(long long job);
/* Reports a job's progress. `text` may contain any bytes. */
char *result_progress(long long job, const char *text);
/* Answers a message from another peer. `message` is its id, and `why` the reason for a failure;
 * both may be NULL. */
char *result_reply(const char *to, const char *message, const struct output *, const char *why);
