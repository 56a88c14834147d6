// SPDX-License-Identifier: Apache-2.0
/* background.h - a thread that does slow computations for an event loop
 *
 * Validating or decoding a megabyte of text takes milliseconds, during which the loop's own thread
 * can serve a hundred other clients. The thread is only started for the first task, because many
 * nodes never have one. It has a lower priority than the event loops. */
#pragma once

#include <stdbool.h>

#include "node/system/loop.h"

struct background;

/* Embedded in a struct with the task's data. */
struct background_task {
    /* Does the work, on the background thread. Must not use anything that the loop's thread may
     * change. */
    void (*run)(struct background_task *);
    /* Called on the loop's thread after `run`. May free the task. Tasks finish in the order they
     * were started. */
    void (*done)(struct background_task *);
};

struct background *background_new(struct loop *);
/* Starts a task. Returns false if the caller must do the work itself, because `background` is NULL
 * or being freed, there are too many tasks, or the thread could not be started. */
bool background_begin(struct background *, struct background_task *);
/* Waits for all unfinished tasks and calls their `done`, then ends the thread. NULL is allowed. */
void background_free(struct background *);
