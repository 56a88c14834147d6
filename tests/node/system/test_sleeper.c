// SPDX-License-Identifier: Apache-2.0
/* test_sleeper.c - threads can do work for another thread, but only while it sleeps */
#include "node/system/sleeper.h"

#include <criterion/criterion.h>
#include <stdatomic.h>
#include <stdint.h>

#include "node/system/thread.h"

static struct sleeper sleeper;

static void begin(void)
{
    sleeper_init(&sleeper);
}

static void end(void)
{
    sleeper_free(&sleeper);
}

TestSuite(sleeper, .init = begin, .fini = end, .timeout = 60);

Test(sleeper, only_who_sleeps_is_visited)
{
    cr_assert_not(sleeper_visit(&sleeper), "it has not begun");
    sleeper_begin(&sleeper);
    cr_assert_not(sleeper_visit(&sleeper), "it works");
    sleeper_sleep(&sleeper);
    cr_assert(sleeper_visit(&sleeper));
    cr_assert_not(sleeper_leave(&sleeper));
    sleeper_wake(&sleeper);
    sleeper_end(&sleeper);
    cr_assert_not(sleeper_visit(&sleeper), "it has ended");
}

Test(sleeper, a_visitor_visits_nobody_else)
{
    struct sleeper other;

    sleeper_init(&other);
    sleeper_begin(&sleeper);
    sleeper_sleep(&sleeper);
    sleeper_begin(&other);
    sleeper_sleep(&other);
    cr_assert(sleeper_visit(&sleeper));
    cr_assert_not(sleeper_visit(&other));
    sleeper_leave(&sleeper);
    cr_assert(sleeper_visit(&other));
    sleeper_leave(&other);
    sleeper_free(&other);
}

Test(sleeper, it_must_look_once_for_what_has_changed)
{
    sleeper_begin(&sleeper);
    sleeper_must_look(&sleeper);
    sleeper_sleep(&sleeper);
    cr_assert(sleeper_visit(&sleeper));
    cr_assert_not(sleeper_leave(&sleeper), "it knows what it has changed itself");
    cr_assert(sleeper_visit(&sleeper));
    sleeper_must_look(&sleeper);
    cr_assert(sleeper_leave(&sleeper));
}

#define NAPS 20000

/* Not atomic, so that ThreadSanitizer reports an error if the sleeper's lock fails. */
static uint64_t worked;
static atomic_bool is_over;

static void *nap(void *context)
{
    (void)context;
    sleeper_begin(&sleeper);
    for (int i = 0; i < NAPS; i++) {
        worked++;
        sleeper_sleep(&sleeper);
        sleeper_wake(&sleeper);
    }
    sleeper_end(&sleeper);
    atomic_store(&is_over, true);
    return NULL;
}

Test(sleeper, it_wakes_up_when_its_visitor_has_gone)
{
    pthread_t thread;
    uint64_t visits = 0;

    cr_assert(thread_start(&thread, "sleeper", nap, NULL));
    while (!atomic_load(&is_over))
        if (sleeper_visit(&sleeper)) {
            worked++;
            visits++;
            sleeper_leave(&sleeper);
        }
    pthread_join(thread, NULL);
    cr_assert_eq(worked, NAPS + visits);
}
