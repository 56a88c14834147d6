// SPDX-License-Identifier: Apache-2.0
/* subprocess.c - starts a program in a process group of its own, and ends that group */
#include "tools/client/subprocess.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/client/client.h"
#include "tools/client/memory.h"

/* No event announces that a process group has become empty. */
#define GROUP_POLL_MS 20

struct leftovers {
    pid_t group;
    int tie[2];
    long kill_ms;
};

static atomic_int pending_count;

int subprocess_start(pid_t *pid, struct subprocess_options options)
{
    short group = options.has_own_session ? POSIX_SPAWN_SETSID : POSIX_SPAWN_SETPGROUP;
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t none;

    posix_spawn_file_actions_init(&files);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (options.streams[fd] >= 0)
            posix_spawn_file_actions_adddup2(&files, options.streams[fd], fd);
    sigemptyset(&none);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, (short)(group | POSIX_SPAWN_SETSIGMASK));
    int error = posix_spawnp(pid, options.path != NULL ? options.path : options.words[0], &files,
                             &attributes, (char *const *)options.words, options.variables);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&files);
    return error;
}

int subprocess_status(int status)
{
    return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

/* PDEATHSIG would reach only the command, and not the server that a wrapper script has started.
 * Closing one end of a pipe signals the owner of the other end; both are set up because either may
 * close first. */
void group_tie(pid_t group, int number, int ends[2])
{
    if (pipe2(ends, O_CLOEXEC) != 0)
        ends[0] = ends[1] = -1;
    for (int i = 0; i < 2 && ends[i] >= 0; i++) {
        fcntl(ends[i], F_SETOWN, -group);
        fcntl(ends[i], F_SETSIG, number);
        fcntl(ends[i], F_SETFL, O_ASYNC);
    }
}

void group_untie(const int ends[2])
{
    if (ends[0] < 0)
        return;
    fcntl(ends[0], F_SETFL, 0);
    fcntl(ends[1], F_SETFL, 0);
    close(ends[0]);
    close(ends[1]);
}

static void *leftovers_watch(void *argument)
{
    auto_free struct leftovers *leftovers = argument;
    while (client_now_ms() < leftovers->kill_ms && kill(-leftovers->group, 0) == 0)
        poll(NULL, 0, GROUP_POLL_MS);
    close(leftovers->tie[0]); /* sends the signal */
    close(leftovers->tie[1]);
    pending_count--;
    return NULL;
}

void leftovers_kill_at(pid_t group, const int tie[2], long kill_ms)
{
    struct leftovers *leftovers = memory_own(malloc(sizeof *leftovers));
    pthread_t thread;
    *leftovers = (struct leftovers){group, {tie[0], tie[1]}, kill_ms};
    pending_count++;
    if (pthread_create(&thread, NULL, leftovers_watch, leftovers) == 0) {
        pthread_detach(thread);
        return;
    }
    leftovers->kill_ms = 0;
    leftovers_watch(leftovers);
}

void leftovers_finish(void)
{
    while (pending_count > 0)
        poll(NULL, 0, GROUP_POLL_MS);
}
