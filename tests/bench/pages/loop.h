// SPDX-License-Identifier: Apache-2.0
/* loop.h - the generator's event loop: the clock, timers and file descriptors */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* A timer that is all zero, except for `run` and `owner`, is not set. */
struct timer {
    void (*run)(void *owner);
    void *owner;
    double due_ms;
    size_t position; /* in the heap, from 1 */
};

struct watcher {
    void (*run)(void *owner, uint32_t events);
    void *owner;
    uint32_t events; /* 0 if the descriptor is not watched yet */
};

/* CLOCK_MONOTONIC at the start of the current callback. */
extern double now_ms;

void loop_init(void);
void loop_run_once(void);
/* Returns the longest delay of a timer since the last call. */
double loop_take_lateness_ms(void);
void loop_watch(struct watcher *watcher, int fd, uint32_t events);

void timer_set(struct timer *timer, double delay_ms);
void timer_clear(struct timer *timer);

/* Like realloc, but exits if there is no memory. */
void *resize(void *memory, size_t size);
