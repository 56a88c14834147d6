// SPDX-License-Identifier: Apache-2.0
/* run_terminal.c - gives the command of `aurora run` a pseudo-terminal, and relays it to the real
 * one */
#include "tools/commands/run_terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

/* A shell's `fg` sends no signal to a running job, so the relay checks at this interval. */
#define FOREGROUND_POLL_MS 100
#define OUTPUT_BYTES       4096
#define INPUT_BYTES        256 /* always fits into a pseudo-terminal that is writable */
#define PENDING_READS_MAX  64  /* more than a pseudo-terminal holds */

static int real = -1, master = -1, slave = -1;
static pthread_mutex_t relaying = PTHREAD_MUTEX_INITIALIZER;
static atomic_bool is_paused; /* keeps the relay from taking the mutex again at once */
static atomic_bool is_raw;
static struct termios saved;

static bool is_foreground(void)
{
    return tcgetpgrp(real) == getpgrp();
}

static void size_copy(void)
{
    struct winsize size;

    if (ioctl(real, TIOCGWINSZ, &size) == 0)
        ioctl(master, TIOCSWINSZ, &size);
}

void terminal_open(void)
{
    struct termios settings;

    if (tcgetsid(STDIN_FILENO) < 0 ||
        (real = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NONBLOCK)) < 0 ||
        (master = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK)) < 0 ||
        unlockpt(master) != 0 || (slave = open(ptsname(master), O_RDWR | O_NOCTTY | O_CLOEXEC)) < 0)
        return;
    /* In the background, the real terminal has the settings of the shell's line editor. */
    tcgetattr(is_foreground() ? real : slave, &settings);
    settings.c_oflag &= ~(tcflag_t)OPOST; /* the real terminal does that, also for our messages */
    tcsetattr(slave, TCSANOW, &settings);
    size_copy();
}

void terminal_attach_session(void)
{
    unsigned device = 0, other;

    if (slave < 0)
        return;
    close(master);
    ioctl(slave, TIOCSCTTY, 0);
    ioctl(real, TIOCGDEV, &device);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (ioctl(fd, TIOCGDEV, &other) == 0 && other == device)
            dup2(slave, fd);
}

void terminal_attach_command(void)
{
    if (slave >= 0)
        tcsetpgrp(slave, getpid());
}

/* Returns false if there was nothing to read. */
static bool bytes_copy(int from, int to, size_t most_bytes)
{
    char bytes[OUTPUT_BYTES];
    /* NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): `from` has O_NONBLOCK */
    ssize_t len = read(from, bytes, most_bytes);

    for (ssize_t at = 0; at < len;) {
        ssize_t wrote = write(to, bytes + at, (size_t)(len - at));
        if (wrote >= 0)
            at += wrote;
        else if (errno != EAGAIN || to != real ||
                 poll(&(struct pollfd){.fd = to, .events = POLLOUT}, 1, -1) < 0)
            break;
    }
    return len > 0;
}

/* In the foreground, makes the real terminal pass on every key except those that send signals. */
static void mode_update(void)
{
    bool was_raw = is_raw;

    is_raw = is_foreground() && (was_raw || tcgetattr(real, &saved) == 0);
    if (was_raw || !is_raw)
        return;
    struct termios raw = saved;
    raw.c_iflag &= ~(tcflag_t)(ICRNL | INLCR | IGNCR | IXON);
    raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO | ECHONL | IEXTEN);
    raw.c_cc[VMIN] = 1;
    raw.c_cc[VTIME] = 0;
    tcsetattr(real, TCSANOW, &raw);
}

static void *relay_thread(void *unused)
{
    for (;;) {
        struct pollfd room = {.fd = master, .events = POLLOUT};
        struct pollfd fds[] = {
            {.fd = master, .events = POLLIN},
            {.fd = is_raw && poll(&room, 1, 0) > 0 ? real : -1, .events = POLLIN}};

        poll(fds, is_paused ? 0 : 2, FOREGROUND_POLL_MS);
        pthread_mutex_lock(&relaying);
        mode_update();
        size_copy();
        if (is_raw && fds[1].revents != 0)
            bytes_copy(real, master, INPUT_BYTES);
        bytes_copy(master, real, OUTPUT_BYTES);
        pthread_mutex_unlock(&relaying);
    }
    return unused;
}

void terminal_start(void)
{
    pthread_t thread;

    if (slave < 0)
        return;
    mode_update();
    if (pthread_create(&thread, NULL, relay_thread, NULL) != 0)
        abort();
}

void terminal_echo(const char *text)
{
    if (is_raw)
        dprintf(real, "%s", text);
}

void terminal_pause(void)
{
    is_paused = true;
    pthread_mutex_lock(&relaying);
    for (int i = 0; slave >= 0 && i < PENDING_READS_MAX && bytes_copy(master, real, OUTPUT_BYTES);)
        i++;
    if (is_raw && is_foreground())
        tcsetattr(real, TCSANOW, &saved);
    is_raw = false;
}

void terminal_resume(void)
{
    if (slave >= 0)
        mode_update();
    is_paused = false;
    pthread_mutex_unlock(&relaying);
}
