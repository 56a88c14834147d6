// SPDX-License-Identifier: Apache-2.0
/* leftovers.c - kills what remains of a stopped command's process group when its time is up */
#include "tools/commands/leftovers.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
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
