// SPDX-License-Identifier: Apache-2.0
/* test_loop.c - the event loop: descriptors, timers, signals, and wake-ups from other threads */
#include "node/system/loop.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "node/system/clock.h"
#include "node/system/thread.h"
#include "node/system/turns.h"

static struct loop *loop;
static int calls;

static void begin(void)
{
    loop = loop_new();
    calls = 0;
}

static void end(void)
{
    loop_free(loop);
}

TestSuite(loop, .init = begin, .fini = end, .timeout = 30);

static void stop(void *context)
{
    (void)context;
    calls++;
    loop_stop(loop);
}

Test(loop, a_timer_never_fires_early)
{
    for (uint64_t ms = 1; ms < 40; ms += 3) {
        struct loop_timer timer = {.context = NULL};
        uint64_t started_ms = clock_mono_ms();

        loop_timer_init(&timer, loop, stop, NULL);
        loop_timer_start(&timer, ms);
        cr_assert(loop_timer_is_running(&timer));
        loop_run(loop);
        cr_assert_geq(clock_mono_ms() - started_ms, ms);
        cr_assert_not(loop_timer_is_running(&timer));
    }
}

static void stop_at_hundred(void *context)
{
    (void)context;
    if (++calls == 100)
        loop_stop(loop);
}

/* There is no timer or descriptor that could wake the loop. So if it slept despite loop_set_busy,
 * this test would hang. */
Test(loop, while_it_is_busy_it_does_not_wait)
{
    struct loop_idle idle = {.context = NULL};
    struct loop_wake never = {.context = NULL};

    loop_wake_init(&never, loop, stop, NULL);
    loop_idle_init(&idle, loop, stop_at_hundred, NULL);
    loop_set_busy(loop, true);
    loop_run(loop);
    cr_assert_eq(calls, 100);
    loop_set_busy(loop, false);
    loop_idle_stop(&idle);
    loop_wake_stop(&never);
}

Test(loop, starting_a_timer_again_moves_it)
{
    struct loop_timer timer = {.context = NULL};
    uint64_t started_ms = clock_mono_ms();

    loop_timer_init(&timer, loop, stop, NULL);
    loop_timer_start(&timer, 100000);
    loop_timer_start(&timer, 1);
    loop_run(loop);
    cr_assert_leq(clock_mono_ms() - started_ms, 5000);
    cr_assert_eq(calls, 1);
    loop_timer_start(&timer, 1);
    loop_timer_stop(&timer);
    loop_run(loop); /* returns immediately, because no timer is left */
    cr_assert_eq(calls, 1);
}

struct reading {
    struct loop_fd watcher;
    int fd;
    unsigned last;
};

static void on_ready(void *context, unsigned ready)
{
    struct reading *reading = context;

    reading->last = ready;
    calls++;
    loop_stop(loop);
}

Test(loop, a_descriptor_is_watched_for_what_was_asked)
{
    struct reading reading = {.last = 0};
    int fds[2];

    cr_assert_eq(pipe(fds), 0);
    loop_fd_init(&reading.watcher, loop, fds[1], on_ready, &reading);
    loop_fd_watch(&reading.watcher, LOOP_WRITE);
    loop_run(loop);
    cr_assert_eq(reading.last, LOOP_WRITE);
    loop_fd_watch(&reading.watcher, 0);
    loop_run(loop); /* returns immediately, because nothing is watched */
    cr_assert_eq(calls, 1);

    loop_fd_init(&reading.watcher, loop, fds[0], on_ready, &reading);
    loop_fd_watch(&reading.watcher, LOOP_READ);
    cr_assert_eq(write(fds[1], "x", 1), 1);
    loop_run(loop);
    cr_assert_eq(reading.last, LOOP_READ);
    loop_fd_stop(&reading.watcher);
    close(fds[0]);
    close(fds[1]);
}

#define CROWD 5

/* File descriptors that are all ready when the loop first checks. If a callback stops the watcher
 * of another descriptor, that watcher's callback must not run. */
struct crowd {
    struct in_crowd {
        struct crowd *crowd;
        struct loop_fd watcher;
    } members[CROWD];
    /* `served` lists the indexes of the descriptors whose callbacks have run. The first callback
     * stops the watcher of descriptor `leaver`, unless that is -1. */
    int served[CROWD], served_count, leaver;
};

static void on_crowd(void *context, unsigned ready)
{
    struct in_crowd *member = context;
    struct crowd *crowd = member->crowd;

    cr_assert_eq(ready, LOOP_WRITE);
    crowd->served[crowd->served_count++] = (int)(member - crowd->members);
    if (crowd->leaver >= 0)
        loop_fd_stop(&crowd->members[crowd->leaver].watcher);
    loop_stop(loop);
}

static void serve_crowd(struct crowd *crowd)
{
    int fds[CROWD][2];

    for (int i = 0; i < CROWD; i++) {
        struct in_crowd *member = &crowd->members[i];

        cr_assert_eq(pipe(fds[i]), 0);
        member->crowd = crowd;
        loop_fd_init(&member->watcher, loop, fds[i][1], on_crowd, member);
        loop_fd_watch(&member->watcher, LOOP_WRITE);
    }
    loop_run(loop);
    for (int i = 0; i < CROWD; i++) {
        loop_fd_stop(&crowd->members[i].watcher);
        close(fds[i][0]);
        close(fds[i][1]);
    }
}

Test(loop, who_was_ready_first_is_served_first)
{
    struct crowd crowd = {.leaver = -1};

    serve_crowd(&crowd);
    cr_assert_eq(crowd.served_count, CROWD);
    for (int i = 0; i < CROWD; i++)
        cr_assert_eq(crowd.served[i], i);
}

Test(loop, who_is_stopped_while_it_waits_its_turn_is_not_called)
{
    static const int expected[] = {0, 1, 2, 4};
    struct crowd crowd = {.leaver = 3};

    serve_crowd(&crowd);
    cr_assert_eq(crowd.served_count, 4);
    cr_assert_arr_eq(crowd.served, expected, sizeof expected);
}

static void *send_wake(void *context)
{
    loop_wake_send(context);
    return NULL;
}

Test(loop, another_thread_wakes_it)
{
    struct loop_wake wake = {.context = NULL};
    pthread_t thread;

    loop_wake_init(&wake, loop, stop, NULL);
    cr_assert(thread_start(&thread, "waker", send_wake, &wake));
    loop_run(loop);
    cr_assert_eq(calls, 1);
    pthread_join(thread, NULL);
    loop_wake_stop(&wake);
}

/* --- Visits (sleeper.h) --- */

/* A thread that runs the loop. Another thread calls `change` while the loop sleeps. */
struct host {
    pthread_t thread;
    struct loop_wake wake;
    struct loop_idle idle;
    struct loop_timer timer;
    struct reading reading;
    void (*change)(struct host *);
    bool was_visited, is_flushed, must_stop;
};

static void host_on_wake(void *context)
{
    struct host *host = context;

    if (pthread_equal(pthread_self(), host->thread))
        return;
    host->was_visited = true;
    host->change(host);
}

static void host_before_sleep(void *context)
{
    struct host *host = context;

    if (!pthread_equal(pthread_self(), host->thread))
        host->is_flushed = true;
    else if (host->must_stop)
        loop_stop(loop);
}

static void *host_run(void *context)
{
    struct host *host = context;

    host->thread = pthread_self();
    loop_run(loop);
    return NULL;
}

/* Makes a change from another thread while the loop sleeps. If the loop does not notice the change,
 * the test hangs. */
static void visit_and_change(void (*change)(struct host *))
{
    struct host host = {.change = change};
    pthread_t thread;
    int fds[2];

    cr_assert_eq(pipe(fds), 0);
    loop_wake_init(&host.wake, loop, host_on_wake, &host);
    loop_idle_init(&host.idle, loop, host_before_sleep, &host);
    loop_timer_init(&host.timer, loop, stop, NULL);
    loop_timer_start(&host.timer, 100000000);
    loop_fd_init(&host.reading.watcher, loop, fds[1], on_ready, &host.reading);
    cr_assert(thread_start(&thread, "host", host_run, &host));
    while (!host.was_visited)
        loop_visit(&host.wake);
    cr_assert(host.is_flushed);
    pthread_join(thread, NULL);
    loop_fd_stop(&host.reading.watcher);
    loop_timer_stop(&host.timer);
    loop_idle_stop(&host.idle);
    loop_wake_stop(&host.wake);
    close(fds[0]);
    close(fds[1]);
}

static void bring_timer_forward(struct host *host)
{
    loop_timer_start(&host->timer, 1);
}

static void watch_descriptor(struct host *host)
{
    loop_fd_watch(&host->reading.watcher, LOOP_WRITE);
}

static void make_busy(struct host *host)
{
    host->must_stop = true;
    loop_set_busy(loop, true);
}

static void stop_it(struct host *host)
{
    (void)host;
    loop_stop(loop);
}

Test(loop, it_notices_what_a_visitor_changes)
{
    visit_and_change(bring_timer_forward);
    visit_and_change(watch_descriptor);
    visit_and_change(make_busy);
    loop_set_busy(loop, false);
    visit_and_change(stop_it);
}

static void visit_itself(void *context)
{
    if (++calls == 1)
        loop_visit(context);
    else
        loop_stop(loop);
}

Test(loop, who_visits_a_loop_that_works_wakes_it)
{
    struct loop_wake wake = {.context = NULL};

    loop_wake_init(&wake, loop, visit_itself, &wake);
    loop_visit(&wake);
    cr_assert_eq(calls, 0, "it does not run yet");
    loop_run(loop);
    cr_assert_eq(calls, 2);
    loop_wake_stop(&wake);
}

static void on_signal(void *context, int number)
{
    *(int *)context = number;
    loop_stop(loop);
}

Test(loop, a_signal_is_told_by_number)
{
    struct loop_signal watcher = {.context = NULL};
    int number = 0;

    loop_signal_init(&watcher, loop, SIGHUP, on_signal, &number);
    raise(SIGHUP);
    loop_run(loop);
    cr_assert_eq(number, SIGHUP);
    loop_signal_stop(&watcher);
}

static void count(void *context)
{
    (*(int *)context)++;
}

Test(loop, before_sleeping_it_calls_once_a_turn)
{
    struct loop_idle idle = {.context = NULL};
    struct loop_timer timer = {.context = NULL};
    int turns = 0;

    loop_idle_init(&idle, loop, count, &turns);
    loop_timer_init(&timer, loop, stop, NULL);
    loop_timer_start(&timer, 5);
    loop_run(loop);
    cr_assert_geq(turns, 1);
    cr_assert_leq(turns, 10, "it sleeps in between");
    loop_idle_stop(&idle);
}

/* --- Measuring turns --- */

static uint64_t turns_counted(const struct turns *of, size_t from_bucket)
{
    uint64_t count = 0;

    for (size_t i = from_bucket; i < TURNS_BUCKET_COUNT; i++)
        count += atomic_load(&of->buckets[i]);
    return count;
}

static void work_then_stop(void *context)
{
    uint64_t begun_us = clock_mono_us();

    while (clock_mono_us() - begun_us < 12000)
        ;
    stop(context);
}

/* The histogram of iteration times (schedule.h) must not include the time spent waiting for
 * events. */
Test(loop, a_long_turn_is_counted_and_a_wait_is_not)
{
    static struct turns counted;
    struct loop_timer works = {.context = NULL}, ends = {.context = NULL};

    loop_measure(loop, &counted);
    loop_timer_init(&works, loop, work_then_stop, NULL);
    loop_timer_init(&ends, loop, stop, NULL);
    loop_timer_start(&works, 30);
    loop_run(loop);
    loop_timer_start(&ends, 1); /* the iteration is only recorded when the loop waits again */
    loop_run(loop);
    cr_assert_geq(turns_counted(&counted, 7), 1U, "of over 10 ms");
    cr_assert_geq(atomic_load(&counted.most_us), 12000U);
    cr_assert_geq(atomic_load(&counted.sum_us), 12000U);
}

Test(loop, turns_are_in_the_bucket_of_their_length)
{
    static struct turns counted;

    turns_add(&counted, 100);
    turns_add(&counted, 101);
    turns_add(&counted, 5000);
    turns_add(&counted, 99999999);
    cr_assert_eq(atomic_load(&counted.buckets[0]), 1U);
    cr_assert_eq(atomic_load(&counted.buckets[1]), 1U);
    cr_assert_eq(atomic_load(&counted.buckets[5]), 1U);
    cr_assert_eq(atomic_load(&counted.buckets[TURNS_BUCKET_COUNT - 1]), 1U);
    cr_assert_eq(turns_counted(&counted, 0), 4U);
    cr_assert_eq(atomic_load(&counted.most_us), 99999999U);
}
