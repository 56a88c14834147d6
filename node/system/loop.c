// SPDX-License-Identifier: Apache-2.0
/* loop.c - a thread's event loop; the only file that uses libev */
#include "node/system/loop.h"

#include <assert.h>
#include <ev.h>
#include <stdlib.h>

#include "base/mem.h"
#include "node/system/clock.h"
#include "node/system/sleeper.h"
#include "node/system/turns.h"

static_assert(sizeof(ev_io) <= LOOP_WATCHER_BYTES, "room for an ev_io");
static_assert(sizeof(ev_timer) <= LOOP_WATCHER_BYTES, "room for an ev_timer");
static_assert(sizeof(ev_async) <= LOOP_WATCHER_BYTES, "room for an ev_async");
static_assert(sizeof(ev_signal) <= LOOP_WATCHER_BYTES, "room for an ev_signal");
static_assert(sizeof(ev_prepare) <= LOOP_WATCHER_BYTES, "room for an ev_prepare");
static_assert(alignof(ev_io) <= 8 && alignof(ev_timer) <= 8, "alignment of watchers");

struct loop {
    struct ev_loop *ev;
    /* File descriptors that are ready; the one waiting longest is first. */
    LIST_HEAD(, loop_fd) due;
    /* Histogram of iteration times, or NULL if they are not measured. */
    struct turns *turns;
    ev_check woken;   /* stores the time at which an iteration begins */
    ev_prepare waits; /* adds the iteration's duration to `turns` */
    uint64_t woken_us;
    /* While active, the loop does not wait for events. A timer of 0 ms cannot do this, because
     * libev rounds it up to 1 ms. */
    ev_idle busy;
    struct loop_idle *idle; /* callback to run before each wait, or NULL */
    struct sleeper sleeper; /* lets other threads do small tasks here instead of waking this one */
    bool is_stopped;
};

/* Returns the libev watcher inside one of our watchers, which is declared as opaque bytes. */
#define WATCHER(type, watcher) ((type *)(void *)(watcher)->opaque)

static void due_remove(struct loop_fd *fd)
{
    if (fd->ready != 0)
        LIST_REMOVE(fd, due);
    fd->ready = 0;
}

/* Calls the callbacks for all events. On its own, libev would begin with the file descriptor that
 * became ready last. With many busy descriptors, the one that has waited longest would often have
 * to wait for all others. So the callbacks that we pass to libev only add each descriptor to the
 * front of a list, which restores the right order. */
static void invoke_pending(struct ev_loop *ev)
{
    struct loop *loop = ev_userdata(ev);
    struct loop_fd *fd;

    ev_invoke_pending(ev);
    while ((fd = LIST_FIRST(&loop->due)) != NULL) {
        unsigned ready = fd->ready;

        due_remove(fd);
        fd->on_ready(fd->context, ready);
    }
    /* Call ev_break() here instead of in loop_stop, because it has no effect if another thread
     * calls it during a visit (sleeper.h). */
    if (loop->is_stopped)
        ev_break(ev, EVBREAK_ALL);
}

static void on_sleep(struct ev_loop *ev) EV_NOEXCEPT
{
    sleeper_sleep(&((struct loop *)ev_userdata(ev))->sleeper);
}

static void on_wake_up(struct ev_loop *ev) EV_NOEXCEPT
{
    sleeper_wake(&((struct loop *)ev_userdata(ev))->sleeper);
}

static void on_idle(struct ev_loop *ev, ev_idle *idle, int revents)
{
    (void)ev;
    (void)idle;
    (void)revents;
}

struct loop *loop_new(void)
{
    struct loop *loop = mem_alloc(sizeof *loop);

    /* Ignore environment variables, which could make libev use a different system call. */
    loop->ev = ev_loop_new(EVFLAG_AUTO | EVFLAG_NOENV);
    if (loop->ev == NULL)
        abort();
    ev_set_userdata(loop->ev, loop);
    ev_set_invoke_pending_cb(loop->ev, invoke_pending);
    ev_set_loop_release_cb(loop->ev, on_sleep, on_wake_up);
    sleeper_init(&loop->sleeper);
    ev_idle_init(&loop->busy, on_idle);
    return loop;
}

void loop_free(struct loop *loop)
{
    if (loop == NULL)
        return;
    ev_loop_destroy(loop->ev);
    sleeper_free(&loop->sleeper);
    mem_free(loop);
}

void loop_run(struct loop *loop)
{
    loop->is_stopped = false;
    sleeper_begin(&loop->sleeper);
    ev_run(loop->ev, 0);
    sleeper_end(&loop->sleeper);
}

void loop_stop(struct loop *loop)
{
    loop->is_stopped = true;
    sleeper_must_look(&loop->sleeper);
}

void loop_set_busy(struct loop *loop, bool is_busy)
{
    if (!is_busy) {
        ev_idle_stop(loop->ev, &loop->busy);
        return;
    }
    ev_idle_start(loop->ev, &loop->busy);
    sleeper_must_look(&loop->sleeper);
}

/* --- Measuring turns --- */

static void on_woken(struct ev_loop *ev, ev_check *check, int revents)
{
    struct loop *loop = check->data;

    (void)ev;
    (void)revents;
    loop->woken_us = clock_mono_us();
}

static void on_waits(struct ev_loop *ev, ev_prepare *prepare, int revents)
{
    struct loop *loop = prepare->data;

    (void)ev;
    (void)revents;
    if (loop->woken_us != 0)
        turns_add(loop->turns, clock_mono_us() - loop->woken_us);
}

void loop_measure(struct loop *loop, struct turns *of)
{
    assert(loop->turns == NULL && of != NULL);
    loop->turns = of;
    ev_check_init(&loop->woken, on_woken);
    ev_prepare_init(&loop->waits, on_waits);
    ev_set_priority(&loop->woken, EV_MAXPRI);
    ev_set_priority(&loop->waits, EV_MINPRI);
    loop->woken.data = loop->waits.data = loop;
    ev_check_start(loop->ev, &loop->woken);
    ev_prepare_start(loop->ev, &loop->waits);
    /* The `woken` and `waits` watchers only measure time, so they should not keep the loop running
     * when all others have stopped. */
    ev_unref(loop->ev);
    ev_unref(loop->ev);
}

/* --- File descriptors --- */

static void on_io(struct ev_loop *ev, ev_io *io, int revents)
{
    struct loop_fd *fd = io->data;
    unsigned ready = 0;

    (void)ev;
    if (revents & (EV_READ | EV_ERROR)) /* after an error, the callback's read will report it */
        ready |= LOOP_READ;
    if (revents & EV_WRITE)
        ready |= LOOP_WRITE;
    assert(fd->ready == 0 && ready != 0);
    fd->ready = ready;
    LIST_INSERT_HEAD(&fd->loop->due, fd, due);
}

void loop_fd_init(struct loop_fd *fd, struct loop *loop, int number,
                  void (*on_ready)(void *context, unsigned ready), void *context)
{
    ev_io *io = WATCHER(ev_io, fd);

    assert(number >= 0 && on_ready != NULL);
    fd->loop = loop;
    fd->on_ready = on_ready;
    fd->context = context;
    ev_io_init(io, on_io, number, EV_READ);
    io->data = fd;
}

void loop_fd_watch(struct loop_fd *fd, unsigned events)
{
    ev_io *io = WATCHER(ev_io, fd);
    int wanted = (events & LOOP_READ ? EV_READ : 0) | (events & LOOP_WRITE ? EV_WRITE : 0);

    if (ev_is_active(io) && (io->events & (EV_READ | EV_WRITE)) == wanted)
        return;
    loop_fd_stop(fd);
    if (wanted == 0)
        return;
    ev_io_modify(io, wanted);
    ev_io_start(fd->loop->ev, io);
    sleeper_must_look(&fd->loop->sleeper);
}

void loop_fd_stop(struct loop_fd *fd)
{
    if (fd->loop == NULL)
        return;
    due_remove(fd);
    ev_io_stop(fd->loop->ev, WATCHER(ev_io, fd));
}

/* --- Timers --- */

static void loop_on_timer(struct ev_loop *ev, ev_timer *timer, int revents)
{
    struct loop_timer *owner = timer->data;

    (void)ev;
    (void)revents;
    owner->on_time(owner->context);
}

void loop_timer_init(struct loop_timer *timer, struct loop *loop, void (*on_time)(void *context),
                     void *context)
{
    ev_timer *watcher = WATCHER(ev_timer, timer);

    assert(on_time != NULL);
    timer->loop = loop;
    timer->on_time = on_time;
    timer->context = context;
    ev_timer_init(watcher, loop_on_timer, 0., 0.);
    watcher->data = timer;
}

void loop_timer_start(struct loop_timer *timer, uint64_t after_ms)
{
    ev_timer *watcher = WATCHER(ev_timer, timer);
    uint64_t due_ms = clock_mono_ms() + after_ms;

    /* Interrupt the wait only if the timer is now due earlier. Otherwise the loop wakes up at the
     * old time and sets the timer again. */
    if (!ev_is_active(watcher) || due_ms < timer->due_ms)
        sleeper_must_look(&timer->loop->sleeper);
    timer->due_ms = due_ms;
    ev_timer_stop(timer->loop->ev, watcher);
    /* Update libev's cached time first. Otherwise the delay would count from the start of this
     * iteration, and be too short after a slow callback. Also add half a millisecond, because the
     * timer could otherwise seem to fire early to callers that use whole milliseconds. */
    ev_now_update(timer->loop->ev);
    ev_timer_set(watcher, after_ms == 0 ? 0. : (double)after_ms / 1000. + .0005, 0.);
    ev_timer_start(timer->loop->ev, watcher);
}

void loop_timer_stop(struct loop_timer *timer)
{
    if (timer->loop != NULL)
        ev_timer_stop(timer->loop->ev, WATCHER(ev_timer, timer));
}

bool loop_timer_is_running(const struct loop_timer *timer)
{
    const ev_timer *watcher = (const ev_timer *)(const void *)timer->opaque;

    return ev_is_active(watcher) || ev_is_pending(watcher);
}

/* --- Waking from other threads --- */

static void on_async(struct ev_loop *ev, ev_async *async, int revents)
{
    struct loop_wake *wake = async->data;

    (void)ev;
    (void)revents;
    wake->on_wake(wake->context);
}

void loop_wake_init(struct loop_wake *wake, struct loop *loop, void (*on_wake)(void *context),
                    void *context)
{
    ev_async *async = WATCHER(ev_async, wake);

    assert(on_wake != NULL);
    wake->loop = loop;
    wake->on_wake = on_wake;
    wake->context = context;
    ev_async_init(async, on_async);
    async->data = wake;
    ev_async_start(loop->ev, async);
}

void loop_wake_send(struct loop_wake *wake)
{
    ev_async_send(wake->loop->ev, WATCHER(ev_async, wake));
}

void loop_visit(struct loop_wake *wake)
{
    struct loop *loop = wake->loop;

    if (!sleeper_visit(&loop->sleeper)) {
        loop_wake_send(wake);
        return;
    }
    uint64_t begun_us = loop->turns == NULL ? 0 : clock_mono_us();
    wake->on_wake(wake->context);
    if (loop->idle != NULL)
        loop->idle->before_sleep(loop->idle->context);
    if (loop->turns != NULL)
        turns_add(loop->turns, clock_mono_us() - begun_us);
    if (sleeper_leave(&loop->sleeper))
        loop_wake_send(wake);
}

void loop_wake_stop(struct loop_wake *wake)
{
    if (wake->loop != NULL)
        ev_async_stop(wake->loop->ev, WATCHER(ev_async, wake));
}

/* --- Signals --- */

static void on_ev_signal(struct ev_loop *ev, ev_signal *watcher, int revents)
{
    struct loop_signal *owner = watcher->data;

    (void)ev;
    (void)revents;
    owner->on_signal(owner->context, watcher->signum);
}

void loop_signal_init(struct loop_signal *owner, struct loop *loop, int number,
                      void (*on_signal)(void *context, int signal), void *context)
{
    ev_signal *watcher = WATCHER(ev_signal, owner);

    assert(on_signal != NULL);
    owner->loop = loop;
    owner->on_signal = on_signal;
    owner->context = context;
    ev_signal_init(watcher, on_ev_signal, number);
    watcher->data = owner;
    ev_signal_start(loop->ev, watcher);
}

void loop_signal_stop(struct loop_signal *owner)
{
    if (owner->loop != NULL)
        ev_signal_stop(owner->loop->ev, WATCHER(ev_signal, owner));
}

/* --- Callback before sleeping --- */

static void on_prepare(struct ev_loop *ev, ev_prepare *prepare, int revents)
{
    struct loop_idle *idle = prepare->data;

    (void)ev;
    (void)revents;
    idle->before_sleep(idle->context);
}

void loop_idle_init(struct loop_idle *idle, struct loop *loop, void (*before_sleep)(void *context),
                    void *context)
{
    ev_prepare *prepare = WATCHER(ev_prepare, idle);

    assert(before_sleep != NULL && loop->idle == NULL);
    loop->idle = idle;
    idle->loop = loop;
    idle->before_sleep = before_sleep;
    idle->context = context;
    ev_prepare_init(prepare, on_prepare);
    prepare->data = idle;
    ev_prepare_start(loop->ev, prepare);
}

void loop_idle_stop(struct loop_idle *idle)
{
    if (idle->loop == NULL)
        return;
    ev_prepare_stop(idle->loop->ev, WATCHER(ev_prepare, idle));
    idle->loop->idle = NULL;
}
