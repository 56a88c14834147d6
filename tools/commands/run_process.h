// SPDX-License-Identifier: Apache-2.0
/* run_process.h - starts the command of `aurora run`, passes signals to it, and cleans up after it
 *
 * The command runs in a session of its own, so that Ctrl-C reaches only this program, which must
 * take the peer out of service first. See run_monitor.h and run_terminal.h. */
#pragma once

#include <signal.h>
#include <stdbool.h>
#include <sys/types.h>

struct process {
    void (*after_kill)(void); /* set by the caller; see monitor_run */
    int stop_signal;          /* set by the caller: --stop-signal, or 0 */
    pid_t pid;                /* also the ID of its process group; 0 without a command */
    pid_t monitor;            /* 0 once all descendants have exited */
    int report;               /* the pipe from the monitor */
    bool has_exited, has_leftovers;
    int status;    /* from waitpid() */
    sigset_t sent; /* the signals that have been passed on */
};

/* Blocks all signals, and starts the command, if any. Call this before starting any thread. On
 * failure, prints an error and returns false. */
bool process_start(struct process *, char *const *words);
/* Waits for a signal until the client_now_ms() time `until_ms`, or without limit if that is
 * negative. Reaps all children that have exited. `si_signo` is 0 if there is nothing to pass on. */
siginfo_t process_wait(struct process *, long until_ms);
/* Passes on a signal. For Ctrl-Z, suspends both programs, and returns when they are resumed. */
void process_signal(struct process *, const siginfo_t *);
/* Returns true if the command has got SIGKILL or is gone, even if `has_exited` is still false. The
 * kernel reports an exit only after it has freed the memory, which can take seconds. */
bool process_is_dying(const struct process *);
/* Waits for the processes that the command has left behind, and kills them after a grace period. If
 * the command `was_stopped`, only a signal ends the wait: it may be a start script, whose server is
 * still finishing requests. */
void process_clean_up(struct process *, bool was_stopped);
/* Ends this program in the same way as the command has ended. */
_Noreturn void process_exit(const struct process *);
