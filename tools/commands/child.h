// SPDX-License-Identifier: Apache-2.0
/* child.h - runs a command with the given input, and collects its output
 *
 * Its standard streams are pipes, as in a shell. Like `$(...)`, it counts as ended when it has
 * exited and all of its processes have closed standard output, or a few seconds after it has
 * exited. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct child_text {
    char *bytes;
    size_t len, size;
};

struct child {
    pid_t pid;
    int events; /* the epoll descriptor that watches the others */
    void *owner;
    /* A pidfd, our ends of the pipes, and a timerfd that limits the wait for output after the exit.
     * Each is -1 if there is nothing to wait for. */
    int process, in, out, err, timer;
    int in_reader; /* kept open while we write, because a write would otherwise raise SIGPIPE */
    struct child_text input, output, errors;
    size_t written; /* bytes of `input` */
    size_t told;    /* bytes of standard error that child_news has returned or skipped */
    long kill_ms;   /* after child_stop: when to send SIGKILL; otherwise 0 */
    int tie[2];     /* after child_stop: closing these sends SIGKILL (group_tie) */
    bool is_too_large;
    bool is_output_open; /* it counts as ended, but a background process may write more output */
};

/* Returns true if the program exists, either as a path or in PATH. */
bool child_is_found(const char *program);
/* Call this once, before the program opens any file, so that commands inherit neither its files nor
 * its secrets. */
void child_prepare(void);
/* Gives all later commands a file as their input, in which they can seek. */
void child_use_input_files(void);
/* Starts a command. `words` is its command line, and `variables` ("NAME=value", or "NAME=" to unset
 * it) override this program's environment; both end with NULL. Ctrl-C in the terminal does not
 * reach the command. Takes ownership of `input`. `events` reports `owner` whenever child_pump has
 * something to do. Returns false and sets errno on failure. */
bool child_start(struct child *, const char *const *words, const char *const *variables,
                 char *input, size_t len, int events, void *owner);
/* Moves data through the pipes, for up to `wait_ms`. Returns true if the command has ended. After
 * child_stop, also call this regularly. */
bool child_pump(struct child *, long wait_ms);
/* Returns the lines that the command has written to standard error since the last call, or only the
 * last of them if they are too long. Returns NULL if there are none. An unfinished line is returned
 * only if the command `has_ended`. The caller frees the text. */
char *child_news(struct child *, bool has_ended);
/* Sends SIGTERM to the command and the processes that it has started. Those that remain after
 * CHILD_STOP_MS get SIGKILL, even after child_end (leftovers_kill_at). */
#define CHILD_STOP_MS 5000
void child_stop(struct child *);
/* Sends SIGKILL to the command's process group, and stops reading its output. */
void child_kill(struct child *);
/* Call this after the command has ended. Returns its exit status, or 128 plus the number of the
 * signal that killed it. Sets *output, and copies its standard error to ours. If the command
 * failed, *error says why. The caller frees both. */
int child_end(struct child *, char **output, size_t *len, char **error);
