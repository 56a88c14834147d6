// SPDX-License-Identifier: Apache-2.0
/* acts.h - queue of actions for the host (the program that uses this module) */
#pragma once

#include <stddef.h>

#include "addons/jobs/scheduler/jobs.h"

/* A ring buffer of actions. Initialise it with zeros. */
struct acts {
    struct job_action *ring;
    size_t first, count, capacity; /* `capacity` is a power of two, or 0 */
    size_t bytes;                  /* total size of the actions' texts */
};

/* Appends an action, and takes ownership of its text. */
void acts_push(struct acts *, struct job_action);
bool acts_pop(struct acts *, struct job_action *);
void acts_free(struct acts *);
