// SPDX-License-Identifier: Apache-2.0
/* thread.h - starts threads with a small stack and without signals */
#pragma once

#include <pthread.h>
#include <stdbool.h>

/* Starts a thread with all signals blocked, because only the gossip thread handles them. `name` may
 * be up to 15 characters long. Returns false if the thread could not be started. */
bool thread_start(pthread_t *, const char *name, void *(*run)(void *context), void *context);
/* Lowers the priority of the calling thread. If it competes with a normal thread for the same core,
 * it gets about a third as much time. */
void thread_lower_priority(void);
/* Lets the calling thread run sooner after waking up, but for a shorter time. Its share of CPU time
 * stays the same. Has no effect before Linux 6.12. */
void thread_take_short_turns(void);
