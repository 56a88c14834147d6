// SPDX-License-Identifier: Apache-2.0
/* loop.c - epoll, and a binary heap of timers */
#include "tests/bench/pages/loop.h"

#include <err.h>
#include <math.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <time.h>

/* More than a process has descriptors, so that one call returns all that are ready. */
#define EVENTS_MAX 65536
/* Timers that are due within this time share a wakeup. */
#define SLACK_MS 4

double now_ms;
static int epoll_fd;
static struct timer **heap;
static size_t timer_count, heap_capacity;
static double lateness_ms;

void *resize(void *memory, size_t size)
{
    void *resized = realloc(memory, size);
    if (!resized)
        err(2, "realloc");
    return resized;
}

static void read_clock(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    now_ms = (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

static void heap_put(struct timer *timer, size_t position)
{
    heap[position] = timer;
    timer->position = position;
}

/* Moves the timer from the free position to where it belongs. */
static void heap_settle(struct timer *timer, size_t position)
{
    for (; position > 1 && heap[position / 2]->due_ms > timer->due_ms; position /= 2)
        heap_put(heap[position / 2], position);
    for (size_t child; (child = 2 * position) <= timer_count; position = child) {
        if (child < timer_count && heap[child + 1]->due_ms < heap[child]->due_ms)
            child++;
        if (heap[child]->due_ms >= timer->due_ms)
            break;
        heap_put(heap[child], position);
    }
    heap_put(timer, position);
}

void timer_set(struct timer *timer, double delay_ms)
{
    if (timer_count + 1 >= heap_capacity) {
        heap_capacity = 2 * heap_capacity + 1024;
        heap = resize(heap, heap_capacity * sizeof(struct timer *));
    }
    timer->due_ms = now_ms + fmax(0, delay_ms);
    heap_settle(timer, timer->position ? timer->position : ++timer_count);
}

void timer_clear(struct timer *timer)
{
    if (!timer->position)
        return;
    struct timer *last = heap[timer_count--];
    if (last != timer)
        heap_settle(last, timer->position);
    timer->position = 0;
}

void loop_init(void)
{
    epoll_fd = epoll_create1(0);
    if (epoll_fd < 0)
        err(2, "epoll_create1");
    read_clock();
}

void loop_watch(struct watcher *watcher, int fd, uint32_t events)
{
    if (watcher->events == events)
        return;
    struct epoll_event event = {events, {.ptr = watcher}};
    if (epoll_ctl(epoll_fd, watcher->events ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, fd, &event) != 0)
        err(2, "cannot watch descriptor %d", fd);
    watcher->events = events;
}

/* A timer runs only after the input that arrived before it was due. Otherwise a late generator
 * would see timeouts that the server has not caused. */
void loop_run_once(void)
{
    static struct epoll_event events[EVENTS_MAX];
    read_clock();
    double polled_ms = now_ms, wait_ms = timer_count ? heap[1]->due_ms - now_ms : 1000;
    int count = epoll_wait(epoll_fd, events, EVENTS_MAX, wait_ms > 0 ? (int)wait_ms + SLACK_MS : 0);
    for (int i = 0; i < count; i++) {
        struct watcher *watcher = events[i].data.ptr;
        read_clock();
        if (watcher->events)
            watcher->run(watcher->owner, events[i].events);
    }
    while (timer_count && heap[1]->due_ms <= polled_ms) {
        struct timer *timer = heap[1];
        timer_clear(timer);
        read_clock();
        lateness_ms = fmax(lateness_ms, now_ms - timer->due_ms);
        timer->run(timer->owner);
    }
}

double loop_take_lateness_ms(void)
{
    double taken_ms = lateness_ms;
    lateness_ms = 0;
    return taken_ms;
}
