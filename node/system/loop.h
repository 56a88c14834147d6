// SPDX-License-Identifier: Apache-2.0
/* loop.h - a thread's event loop: file descriptors, timers, wake-ups and signals
 *
 * This is a thin layer over libev, and only loop.c includes <ev.h>. Watchers are embedded in the
 * structs that use them, so they need no separate allocation. A callback may stop or restart its
 * own watcher, and may free it after stopping it. Other threads may only call loop_wake_send and
 * loop_visit. */
#pragma once

#include <stdalign.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#define LOOP_WATCHER_BYTES 64 /* enough for libev's largest watcher; checked in loop.c */

struct loop;
struct turns;

enum { LOOP_READ = 1, LOOP_WRITE = 2 };

struct loop_fd {
    alignas(8) unsigned char opaque[LOOP_WATCHER_BYTES];
    struct loop *loop;
    void (*on_ready)(void *context, unsigned ready); /* `ready` is LOOP_READ, LOOP_WRITE or both */
    void *context;
    /* Entry in the list of ready file descriptors, while `ready` is not 0. */
    LIST_ENTRY(loop_fd) due;
    unsigned ready;
};

struct loop_timer {
    alignas(8) unsigned char opaque[LOOP_WATCHER_BYTES];
    struct loop *loop;
    void (*on_time)(void *context);
    void *context;
    uint64_t due_ms;
};

struct loop_wake {
    alignas(8) unsigned char opaque[LOOP_WATCHER_BYTES];
    struct loop *loop;
    void (*on_wake)(void *context);
    void *context;
};

struct loop_signal {
    alignas(8) unsigned char opaque[LOOP_WATCHER_BYTES];
    struct loop *loop;
    void (*on_signal)(void *context, int signal);
    void *context;
};

struct loop_idle {
    alignas(8) unsigned char opaque[LOOP_WATCHER_BYTES];
    struct loop *loop;
    void (*before_sleep)(void *context);
    void *context;
};

/* Creates an event loop. Aborts if the system provides no way to wait for events. */
struct loop *loop_new(void);
void loop_free(struct loop *);
/* Runs the loop until loop_stop is called or no watcher is left. */
void loop_run(struct loop *);
void loop_stop(struct loop *);
/* While `is_busy` is set, the loop does not wait for events. Use this for work that is not
 * triggered by a file descriptor or timer. */
void loop_set_busy(struct loop *, bool is_busy);
/* Records the duration of each iteration in this histogram (turns.h). */
void loop_measure(struct loop *, struct turns *);

/* Each *_init function connects a watcher to its loop. Unless stated otherwise, it does not start
 * the watcher. The watcher must be zeroed or stopped. */

void loop_fd_init(struct loop_fd *, struct loop *, int fd,
                  void (*on_ready)(void *context, unsigned ready), void *context);
/* Sets the events to watch for, or 0 for none. This is cheap if they have not changed. */
void loop_fd_watch(struct loop_fd *, unsigned events);
/* Stops watching the file descriptor. Call this before closing it. */
void loop_fd_stop(struct loop_fd *);

/* Timers fire once, and never too early. Starting a timer that is already running changes its time.
 * With 0, it fires in the next iteration. */
void loop_timer_init(struct loop_timer *, struct loop *, void (*on_time)(void *context),
                     void *context);
void loop_timer_start(struct loop_timer *, uint64_t after_ms);
void loop_timer_stop(struct loop_timer *);
bool loop_timer_is_running(const struct loop_timer *);

/* Prepares a wake-up for this loop. Other threads can send it immediately afterwards. */
void loop_wake_init(struct loop_wake *, struct loop *, void (*on_wake)(void *context),
                    void *context);
/* Makes the loop call on_wake. Any thread may call this. Several calls before the next iteration
 * count as one. */
void loop_wake_send(struct loop_wake *);
/* Like loop_wake_send, for small amounts of work. If the loop's thread is asleep, the calling
 * thread does the work itself (sleeper.h): it calls on_wake, and the callback set with
 * loop_idle_init. */
void loop_visit(struct loop_wake *);
void loop_wake_stop(struct loop_wake *);

/* Starts watching for the signal immediately. Only one loop in the process may watch a given
 * signal. */
void loop_signal_init(struct loop_signal *, struct loop *, int signal,
                      void (*on_signal)(void *context, int signal), void *context);
void loop_signal_stop(struct loop_signal *);

/* Sets the callback that runs each time before the loop waits for events. Use it for work shared by
 * several other callbacks, such as sending what they have queued. A loop can have only one. */
void loop_idle_init(struct loop_idle *, struct loop *, void (*before_sleep)(void *context),
                    void *context);
void loop_idle_stop(struct loop_idle *);
