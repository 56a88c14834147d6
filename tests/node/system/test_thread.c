// SPDX-License-Identifier: Apache-2.0
/* test_thread.c - scheduling options for threads that share a CPU core */
#include "node/system/thread.h"

#include <criterion/criterion.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Offsets in struct sched_attr (see sched_setattr(2)), in units of 4 bytes. */
enum { NICENESS = 4, TURN_NS = 6, WORDS = 12 };

struct turns_seen {
    uint32_t usual[WORDS], own[WORDS];
};

static void *work(void *context)
{
    struct turns_seen *seen = context;

    thread_lower_priority();
    cr_assert_eq(syscall(SYS_sched_getattr, 0, seen->usual, sizeof seen->usual, 0), 0);
    thread_take_short_turns();
    cr_assert_eq(syscall(SYS_sched_getattr, 0, seen->own, sizeof seen->own, 0), 0);
    return NULL;
}

/* Only Linux 6.12 and later report a thread's time slice. Older versions report 0 and cannot
 * shorten it. */
Test(thread, its_turns_get_shorter_and_nothing_else_changes)
{
    struct turns_seen seen;
    pthread_t thread;

    cr_assert(thread_start(&thread, "works", work, &seen));
    pthread_join(thread, NULL);
    cr_assert_gt((int32_t)seen.own[NICENESS], 0, "its lower priority stays");
    if (seen.usual[TURN_NS] > 0)
        cr_assert_lt(seen.own[TURN_NS], seen.usual[TURN_NS]);
    seen.own[TURN_NS] = seen.usual[TURN_NS];
    cr_assert_arr_eq(seen.own, seen.usual, sizeof seen.own);
}
