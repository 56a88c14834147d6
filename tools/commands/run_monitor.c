// SPDX-License-Identifier: Apache-2.0
/* run_monitor.c - the process between `aurora run` and its command, which ends all descendants */
#include "tools/commands/run_monitor.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "tools/client/memory.h"
#include "tools/client/subprocess.h"
#include "tools/commands/run_terminal.h"

/* No signal announces an adopted process, so the monitor looks for them at this interval. */
#define ADOPTION_POLL_MS 50

/* The process groups that have got the stop signal. */
static struct signalled_group {
    pid_t group;
    uint64_t ticks;
} * signalled;
static size_t signalled_count;

static void number_write(int fd, int number)
{
    ssize_t ignored = write(fd, &number, sizeof number);
    (void)ignored;
}

static void exit_write(int fd, int status)
{
    siginfo_t state;
    const struct monitor_exit end = {status,
                                     waitid(P_ALL, 0, &state, WEXITED | WNOHANG | WNOWAIT) == 0};
    ssize_t ignored = write(fd, &end, sizeof end);
    (void)ignored;
}

/* A server feeds systemd's watchdog only if WATCHDOG_PID names it (sd_watchdog_enabled(3)). */
static void watchdog_inherit(pid_t owner)
{
    const char *named = getenv("WATCHDOG_PID");
    char own[16];

    snprintf(own, sizeof own, "%d", getpid());
    if (named != NULL && strtol(named, NULL, 10) == owner)
        setenv("WATCHDOG_PID", own, 1);
}

/* Returns the command's process ID, or a negative errno value. subprocess_start would not do:
 * the command must get the terminal before it runs, and may be a script without "#!". */
static pid_t command_spawn(char *const *words, const sigset_t *mask, pid_t parent)
{
    int ends[2], tie[2], error = 0;
    pid_t pid = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;

    if (pid < 0)
        return -errno;
    if (pid == 0) {
        setpgid(0, 0);
        terminal_attach_command();
        watchdog_inherit(parent);
        sigprocmask(SIG_SETMASK, mask, NULL);
        execvp(words[0], words);
        number_write(ends[1], errno);
        _exit(EXIT_FAILURE);
    }
    group_tie(pid, SIGKILL, tie); /* in case the monitor is killed too */
    close(ends[1]);
    return read(ends[0], &error, sizeof error) > 0 ? -error : pid;
}

/* Returns the time since boot, in the unit of start_ticks. */
static uint64_t now_ticks(void)
{
    uint64_t per_second = (uint64_t)sysconf(_SC_CLK_TCK);
    struct timespec now;

    clock_gettime(CLOCK_BOOTTIME, &now);
    return (uint64_t)now.tv_sec * per_second + (uint64_t)now.tv_nsec * per_second / 1000000000;
}

/* Returns when the process started, or 0 if that is unknown. */
static uint64_t start_ticks(pid_t pid)
{
    char path[32], text[1024] = {0};

    snprintf(path, sizeof path, "/proc/%d/stat", pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    /* The start time is the 20th field after the name, which may contain any character. */
    const char *field = read(fd, text, sizeof text - 1) > 0 ? strrchr(text, ')') : NULL;
    close(fd);
    for (int i = 0; i < 20 && field != NULL; i++)
        field = strchr(field + 1, ' ');
    return field != NULL ? strtoull(field, NULL, 10) : 0;
}

/* Sends the stop signal only once to each group, because many servers take a second one as "stop
 * now". Returns when the group got the signal. */
static uint64_t group_signal(pid_t group, int number)
{
    uint64_t ticks = now_ticks();

    if (number != SIGKILL) {
        for (size_t i = 0; i < signalled_count; i++)
            if (signalled[i].group == group)
                return signalled[i].ticks;
        signalled = memory_own(reallocarray(signalled, signalled_count + 1, sizeof *signalled));
        signalled[signalled_count++] = (struct signalled_group){group, ticks};
    }
    if (group > 1)
        kill(-group, number);
    return ticks;
}

/* Signals the process groups of all children. Deeper descendants become children as these exit.
 *
 * A process that starts after its group's signal may be helping a server to shut down. Once only
 * such processes are left, the next call signals their groups again. */
static void children_signal(int number)
{
    FILE *children = fopen("/proc/thread-self/children", "re");
    auto_free char *word = NULL;
    size_t size = 0;
    bool has_children = false, is_any_signalled = false;
    siginfo_t state;

    while (children != NULL && getdelim(&word, &size, ' ', children) > 0) {
        pid_t pid = (pid_t)strtol(word, NULL, 10);
        /* /proc may belong to another PID namespace. */
        if (waitid(P_PID, (id_t)pid, &state, WEXITED | WNOHANG | WNOWAIT) != 0)
            continue;
        uint64_t signal_ticks = group_signal(getpgid(pid), number);
        has_children = true;
        is_any_signalled = is_any_signalled || start_ticks(pid) < signal_ticks;
    }
    if (children != NULL)
        fclose(children);
    if (has_children && !is_any_signalled)
        signalled_count = 0;
}

_Noreturn void monitor_run(char *const *words, const sigset_t *mask, pid_t parent, int report,
                           int stop_signal, void (*after_kill)(void))
{
    const struct timespec interval = {.tv_nsec = ADOPTION_POLL_MS * 1000000L};
    int number = 0, status; /* the signal for the descendants */
    sigset_t all;

    sigfillset(&all);
    prctl(PR_SET_NAME, "aurora-monitor");
    prctl(PR_SET_PDEATHSIG, MONITOR_KILL);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    setsid();
    terminal_attach_session();
    pid_t command = command_spawn(words, mask, parent), pid;
    number_write(report, command);
    while ((pid = waitpid(-1, &status, WNOHANG)) >= 0) {
        siginfo_t received = {0};
        if (pid == command) {
            exit_write(report, status);
            if (getppid() == parent)
                kill(parent, SIGCHLD);
            number = number != 0 ? number : stop_signal;
            group_signal(command, number);
        }
        if (pid > 0)
            continue;
        if (getppid() != parent)
            number = SIGKILL;
        if (number == SIGKILL)
            group_signal(command, number);
        if (number != 0)
            children_signal(number);
        if (sigtimedwait(&all, &received, number != 0 ? &interval : NULL) == MONITOR_KILL &&
            received.si_pid == parent)
            number = SIGKILL;
    }
    if (number == SIGKILL)
        after_kill();
    _exit(EXIT_SUCCESS);
}
