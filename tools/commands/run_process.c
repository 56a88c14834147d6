// SPDX-License-Identifier: Apache-2.0
/* run_process.c - starts the command of `aurora run`, passes signals to it, and cleans up after
 * it */
#include "tools/commands/run_process.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/client/client.h"
#include "tools/client/output.h"
#include "tools/commands/run_monitor.h"
#include "tools/commands/run_terminal.h"

/* Time between the stop signal and SIGKILL for processes that the command has left behind. */
#define LEFTOVER_GRACE_MS 5000

bool process_start(struct process *process, char *const *words)
{
    sigset_t all, inherited;
    pid_t parent = getpid();
    int report[2];

    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &inherited);
    signal(SIGCHLD, SIG_DFL); /* if it were ignored, the exit status would be lost */
    if (words == NULL)
        return true;
    terminal_open();
    if (pipe2(report, O_CLOEXEC) != 0 || (process->monitor = fork()) < 0) {
        process->pid = -errno;
    } else if (process->monitor == 0) {
        monitor_run(words, &inherited, parent, report[1],
                    process->stop_signal != 0 ? process->stop_signal : SIGTERM,
                    process->after_kill);
    } else {
        close(report[1]);
        process->report = report[0];
        if (read(report[0], &process->pid, sizeof process->pid) <= 0)
            process->pid = -ECHILD;
        fcntl(report[0], F_SETFL, O_NONBLOCK);
    }
    if (process->pid > 0) {
        terminal_start();
        return true;
    }
    output_say("cannot run %s: %s", words[0], strerror(-process->pid));
    process->status = W_EXITCODE(process->pid == -ENOENT ? 127 : 126, 0); /* as in a shell */
    return false;
}

siginfo_t process_wait(struct process *process, long until_ms)
{
    long left_ms = until_ms - client_now_ms();
    struct timespec left = {0};
    siginfo_t received;
    sigset_t all;
    struct monitor_exit end = {.status = SIGKILL}; /* the command dies with the monitor */

    if (left_ms > 0)
        left = (struct timespec){left_ms / 1000, left_ms % 1000 * 1000000};
    sigfillset(&all);
    if (sigtimedwait(&all, &received, until_ms < 0 ? NULL : &left) < 0 ||
        received.si_signo == SIGCHLD)
        received.si_signo = 0;
    else if (received.si_signo == SIGINT && received.si_code == SI_KERNEL)
        terminal_echo("^C");
    /* __WNOTHREAD leaves the status of --check-command to the thread that has started it. */
    for (pid_t pid; (pid = waitpid(-1, NULL, WNOHANG | __WNOTHREAD)) > 0;)
        if (pid == process->monitor)
            process->monitor = 0;
    if (process->pid > 0 && !process->has_exited && read(process->report, &end, sizeof end) >= 0) {
        process->has_exited = true;
        process->has_leftovers = end.has_leftovers;
        process->status = end.status;
    }
    return received;
}

/* Lets the signal have its default effect on this program. It has none on PID 1. */
static void signal_raise(int number)
{
    sigset_t one;

    sigemptyset(&one);
    sigaddset(&one, number);
    signal(number, SIG_DFL);
    raise(number);
    pthread_sigmask(SIG_UNBLOCK, &one, NULL);
    pthread_sigmask(SIG_BLOCK, &one, NULL);
}

void process_signal(struct process *process, const siginfo_t *received)
{
    int number = received->si_signo;

    if (process->pid == 0) {
        struct sigaction action; /* under nohup, SIGHUP must stay ignored */

        if (number != SIGPIPE && sigaction(number, NULL, &action) == 0 &&
            action.sa_handler == SIG_DFL)
            signal_raise(number);
    } else if (number == SIGTSTP || number == SIGTTIN || number == SIGTTOU) {
        kill(-process->pid, SIGSTOP);
        terminal_pause();
        signal_raise(number);
        terminal_resume();
        kill(-process->pid, SIGCONT);
    } else if (number != 0 && !process->has_exited) {
        /* A terminal signals the whole process group, and kill(1) only one process. */
        kill(received->si_code == SI_KERNEL ? -process->pid : process->pid, number);
        sigaddset(&process->sent, number);
    }
}

bool process_is_dying(const struct process *process)
{
    static const char field[] = "\nShdPnd:"; /* the pending signals, as hexadecimal bits */
    char path[32], text[4096] = "";

    snprintf(path, sizeof path, "/proc/%d/status", process->pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    const char *at = fd >= 0 && read(fd, text, sizeof text - 1) > 0 ? strstr(text, field) : NULL;
    if (fd >= 0)
        close(fd);
    if (at != NULL)
        return (strtoull(at + strlen(field), NULL, 16) >> (SIGKILL - 1) & 1) != 0;
    return process->pid > 0 && kill(process->pid, 0) != 0 && errno == ESRCH;
}

/* Waits until all descendants have exited. Returns false at `until_ms`, or on SIGTERM or SIGINT. */
static bool leftovers_wait(struct process *process, long until_ms)
{
    while (process->monitor > 0) {
        int number = process_wait(process, until_ms).si_signo;
        if (number == SIGTERM || number == SIGINT || (until_ms >= 0 && client_now_ms() >= until_ms))
            break;
    }
    return process->monitor <= 0;
}

void process_clean_up(struct process *process, bool was_stopped)
{
    long until_ms = client_now_ms() + LEFTOVER_GRACE_MS;

    if (!was_stopped && process->status == 0 && process->has_leftovers)
        output_say("the command has exited, so its background processes are being stopped; if it "
                   "is a daemon, run it in the foreground, as with nginx -g 'daemon off;'");
    if (leftovers_wait(process, until_ms))
        return;
    if (was_stopped && client_now_ms() >= until_ms) {
        output_say("waiting for the processes that the command has started; another SIGTERM or "
                   "Ctrl-C kills them");
        if (leftovers_wait(process, -1))
            return;
    }
    output_say("killing the processes that the command has left behind");
    kill(process->monitor, MONITOR_KILL);
    /* The limit is for processes that even SIGKILL does not end, as on a hung network mount. */
    leftovers_wait(process, client_now_ms() + LEFTOVER_GRACE_MS);
}

_Noreturn void process_exit(const struct process *process)
{
    terminal_pause();
    if (!WIFSIGNALED(process->status))
        _exit(WEXITSTATUS(process->status));
    /* systemd and shells treat death by SIGTERM or SIGINT differently from the status 128 + N. */
    setrlimit(RLIMIT_CORE, &(struct rlimit){0});
    prctl(PR_SET_DUMPABLE, 0);
    signal_raise(WTERMSIG(process->status));
    _exit(128 + WTERMSIG(process->status));
}
