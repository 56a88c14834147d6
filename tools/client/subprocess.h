// SPDX-License-Identifier: Apache-2.0
/* subprocess.h - starts a program in a process group of its own, and ends that group
 *
 * A group's ID can be reused once its leader has been reaped, and this program can be killed at any
 * time. A signal that must arrive later is therefore sent through a tie, which refers to the group
 * itself. */
#pragma once

#include <signal.h>
#include <stdbool.h>
#include <sys/types.h>

struct subprocess_options {
    const char *const *words; /* the command line, which ends with NULL */
    const char *path;         /* NULL to look for words[0] in PATH */
    char *const *variables;
    int streams[3]; /* standard input, output and error; -1 passes on ours */
    bool has_own_session;
};

/* Starts the program with no signal blocked. Returns 0 or an errno value. */
int subprocess_start(pid_t *, struct subprocess_options);
/* Converts the result of waitpid() as a shell does: to the exit status, or 128 plus the signal. */
int subprocess_status(int status);

/* Makes the kernel send a signal to the process group when this process ends, even by SIGKILL.
 * group_untie cancels that. */
void group_tie(pid_t group, int number, int ends[2]);
void group_untie(const int ends[2]);
/* Kills what remains of the group at `kill_ms`. Takes ownership of `tie`, which group_tie has made
 * for SIGKILL. Returns at once. */
void leftovers_kill_at(pid_t group, const int tie[2], long kill_ms);
/* Waits until all those groups are empty or killed. Exiting any earlier would kill them at once. */
void leftovers_finish(void);
