// SPDX-License-Identifier: Apache-2.0
/* run_monitor.h - the process between `aurora run` and its command, which ends all descendants
 *
 * Only an ancestor can find the descendants that have left the command's process group, and
 * `aurora run` can do nothing once it has been killed. The monitor also leads the command's
 * session: if a start script did, its exit would send SIGHUP to a server that is still shutting
 * down. */
#pragma once

#include <signal.h>
#include <sys/types.h>

/* Makes the monitor kill all descendants, if its parent sends it. The parent's death does too. */
#define MONITOR_KILL SIGUSR1

struct monitor_exit {
    int status;        /* from waitpid() */
    int has_leftovers; /* 1 if the command has left processes behind */
};

/* Call this in a new child of `parent`, with all signals blocked. Starts the command with the
 * signal mask `mask`, and writes to `report` an int with its process ID or a negative errno value,
 * and later a struct monitor_exit, followed by SIGCHLD. Then sends `stop_signal` to the remaining
 * descendants, and exits when none is left. If it had to kill them, it calls `after_kill` first. */
_Noreturn void monitor_run(char *const *words, const sigset_t *mask, pid_t parent, int report,
                           int stop_signal, void (*after_kill)(void));
