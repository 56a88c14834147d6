// SPDX-License-Identifier: Apache-2.0
/* sleeper.c - allows other threads to do the work of a sleeping thread */
#include "node/system/sleeper.h"

#include <assert.h>

static _Thread_local bool is_visiting;

void sleeper_init(struct sleeper *sleeper)
{
    pthread_mutex_init(&sleeper->lock, NULL);
    sleeper->is_asleep = sleeper->must_look = false;
}

void sleeper_free(struct sleeper *sleeper)
{
    pthread_mutex_destroy(&sleeper->lock);
}

/* --- For the thread itself --- */

void sleeper_begin(struct sleeper *sleeper)
{
    pthread_mutex_lock(&sleeper->lock);
}

void sleeper_sleep(struct sleeper *sleeper)
{
    sleeper->is_asleep = true;
    pthread_mutex_unlock(&sleeper->lock);
}

void sleeper_wake(struct sleeper *sleeper)
{
    pthread_mutex_lock(&sleeper->lock);
    sleeper->is_asleep = false;
}

void sleeper_end(struct sleeper *sleeper)
{
    pthread_mutex_unlock(&sleeper->lock);
}

/* --- For visitors --- */

bool sleeper_visit(struct sleeper *sleeper)
{
    if (is_visiting || pthread_mutex_trylock(&sleeper->lock) != 0)
        return false;
    if (!sleeper->is_asleep) { /* the thread has not started its loop yet, or has ended it */
        pthread_mutex_unlock(&sleeper->lock);
        return false;
    }
    is_visiting = true;
    sleeper->must_look = false;
    return true;
}

void sleeper_must_look(struct sleeper *sleeper)
{
    sleeper->must_look = true;
}

bool sleeper_leave(struct sleeper *sleeper)
{
    bool must_look = sleeper->must_look;

    assert(is_visiting);
    is_visiting = false;
    pthread_mutex_unlock(&sleeper->lock);
    return must_look;
}
