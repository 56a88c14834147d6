// SPDX-License-Identifier: Apache-2.0
/* thread.c - starts threads with a small stack and without signals */
#include "node/system/thread.h"

#include <assert.h>
#include <sched.h>
#include <signal.h>
#include <stdint.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Enough for the system's resolver and for sanitizers, which need the most. Pages that are never
 * used take no memory. */
#define THREAD_STACK_BYTES (512u << 10)
#define NICENESS           5
/* Time that a thread may run before others get their turn. The system's default is 700,000 ns on
 * one core, and more on several. */
#define SHORT_TURN_NS 500000

/* Same as the first version of struct sched_attr for sched_setattr(2), which glibc has only defined
 * since version 2.41. */
struct scheduling {
    uint32_t size, policy;
    uint64_t flags;
    int32_t niceness;
    uint32_t priority;
    uint64_t turn_ns, deadline_ns, period_ns;
};

bool thread_start(pthread_t *thread, const char *name, void *(*run)(void *context), void *context)
{
    pthread_attr_t attributes;
    sigset_t all, before;

    assert(strlen(name) <= 15);
    if (pthread_attr_init(&attributes) != 0)
        return false;
    pthread_attr_setstacksize(&attributes, THREAD_STACK_BYTES);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* inherited by the new thread */
    int error = pthread_create(thread, &attributes, run, context);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    if (error == 0)
        pthread_setname_np(*thread, name);
    return error == 0;
}

/* Uses setpriority, which on Linux affects only a single thread. */
void thread_lower_priority(void)
{
    id_t thread = (id_t)gettid();

    (void)setpriority(PRIO_PROCESS, thread, getpriority(PRIO_PROCESS, thread) + NICENESS);
}

void thread_take_short_turns(void)
{
    struct scheduling own;

    if (syscall(SYS_sched_getattr, 0, &own, sizeof own, 0) != 0 || own.policy != SCHED_OTHER)
        return; /* the operator has chosen another scheduling policy */
    own.turn_ns = SHORT_TURN_NS;
    (void)syscall(SYS_sched_setattr, 0, &own, 0);
}
