// SPDX-License-Identifier: Apache-2.0
/* sleeper.h - allows other threads to do the work of a sleeping thread
 *
 * Waking a thread takes 5 microseconds, or 30 if its CPU core is idle and has to wake up first.
 * This is often longer than the work itself. So a thread that has a little work for a sleeping
 * thread does it itself, which we call a visit. Without visits, the round trip of a message between
 * two nodes takes about 16% longer (`make bench-messages-trip`).
 *
 * Each thread holds its own lock except while it sleeps. A visitor takes this lock, but only if it
 * is free, and cannot visit a third thread in the meantime. So nobody ever waits for a working
 * thread, and deadlocks are impossible. During a visit, the visitor may use everything that belongs
 * to the sleeping thread.
 *
 * There is one weakness: if the system suspends the visitor, the sleeping thread cannot wake up
 * until the visitor runs again. */
#pragma once

#include <pthread.h>
#include <stdbool.h>

struct sleeper {
    pthread_mutex_t lock;
    bool is_asleep;
    bool must_look;
};

void sleeper_init(struct sleeper *);
void sleeper_free(struct sleeper *);

/* The thread itself calls these four functions: when it starts, before and after it sleeps, and
 * when it ends. If there is a visitor, sleeper_wake waits until the visit is over. */
void sleeper_begin(struct sleeper *);
void sleeper_sleep(struct sleeper *);
void sleeper_wake(struct sleeper *);
void sleeper_end(struct sleeper *);

/* Starts a visit, in which the caller does the sleeping thread's work. Returns false if the thread
 * is not asleep, or if the caller is already visiting another thread. */
bool sleeper_visit(struct sleeper *);
/* Call this during a visit if the thread must be woken afterwards, for example because its next
 * timer is now due earlier. */
void sleeper_must_look(struct sleeper *);
/* Ends the visit. Returns true if the caller must wake the thread. */
bool sleeper_leave(struct sleeper *);
