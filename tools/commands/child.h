// SPDX-License-Identifier: Apache-2.0
/* child.h - runs a command with the given input, and collects its output
 *
 * Input and output are in-memory files, not pipes, so the command never blocks on this program. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct child {
    pid_t pid;
    int process;  /* pidfd, which becomes readable when the command exits */
    int out, err; /* in-memory files for standard output and standard error */
    size_t told;  /* bytes of standard error that child_news has returned or skipped */
};

/* Returns true if the program exists, either as a path or in PATH. */
bool child_is_found(const char *program);
/* Call this once, before the program opens any file, so that commands inherit neither its files nor
 * its secrets. */
void child_prepare(void);
/* Starts a command. `words` is its command line, and `variables` ("NAME=value", or "NAME=" to unset
 * it) override this program's environment; both end with NULL. Ctrl-C in the terminal does not
 * reach the command. Returns false and sets errno on failure. */
bool child_start(struct child *, const char *const *words, const char *const *variables,
                 const char *input, size_t len);
/* Returns the lines that the command has written to standard error since the last call, or only the
 * last of them if they are too long. Returns NULL if there are none. An unfinished line is returned
 * only if the command `has_ended`. The caller frees the text. */
char *child_news(struct child *, bool has_ended);
/* Sends SIGTERM to the command and the processes that it has started. */
void child_stop(const struct child *);
/* Call this after the command has ended. Returns its exit status, or 128 plus the number of the
 * signal that killed it. Sets *output, and copies its standard error to ours. If the command
 * failed, *error says why. The caller frees both. */
int child_end(struct child *, char **output, size_t *len, char **error);
