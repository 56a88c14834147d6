// SPDX-License-Identifier: Apache-2.0
/* background.c - a thread that does slow computations for an event loop */
#include "node/system/background.h"

#include <assert.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

#include "base/mem.h"
#include "node/system/limits.h"
#include "node/system/queue.h"
#include "node/system/thread.h"

struct background {
    struct loop_wake wake;
    struct queue *to_do, *done; /* NULL until the thread starts */
    size_t count;               /* unfinished tasks; used only by the loop's thread */
    sem_t given;
    pthread_t thread;
    atomic_bool must_stop;
};

static void *background_work(void *context)
{
    struct background *background = context;
    struct background_task *task;

    thread_lower_priority();
    for (;;) {
        if (sem_wait(&background->given) != 0)
            continue;
        if ((task = queue_pop(background->to_do)) == NULL) {
            assert(atomic_load(&background->must_stop));
            return NULL;
        }
        task->run(task);
        bool is_pushed = queue_push(background->done, task);
        assert(is_pushed && "there is room for as many results as tasks");
        (void)is_pushed;
        loop_wake_send(&background->wake);
    }
}

static void on_done(void *context)
{
    struct background *background = context;
    struct background_task *task;

    while ((task = queue_pop(background->done)) != NULL) {
        background->count--;
        task->done(task);
    }
}

struct background *background_new(struct loop *loop)
{
    struct background *background = mem_alloc(sizeof *background);

    sem_init(&background->given, 0, 0);
    loop_wake_init(&background->wake, loop, on_done, background);
    return background;
}

static bool background_start(struct background *background)
{
    background->to_do = queue_new(BACKGROUND_TASKS_MAX);
    background->done = queue_new(BACKGROUND_TASKS_MAX);
    if (thread_start(&background->thread, "aurora-texts", background_work, background))
        return true;
    queue_free(background->to_do);
    queue_free(background->done);
    background->to_do = background->done = NULL;
    return false;
}

bool background_begin(struct background *background, struct background_task *task)
{
    if (background == NULL || background->count == BACKGROUND_TASKS_MAX ||
        atomic_load(&background->must_stop))
        return false;
    if (background->to_do == NULL && !background_start(background))
        return false;
    background->count++;
    bool is_pushed = queue_push(background->to_do, task);
    assert(is_pushed && "the tasks are counted");
    (void)is_pushed;
    sem_post(&background->given);
    return true;
}

void background_free(struct background *background)
{
    if (background == NULL)
        return;
    atomic_store(&background->must_stop, true);
    if (background->to_do != NULL) {
        sem_post(&background->given);
        pthread_join(background->thread, NULL);
        on_done(background);
        queue_free(background->to_do);
        queue_free(background->done);
    }
    assert(background->count == 0);
    loop_wake_stop(&background->wake);
    sem_destroy(&background->given);
    mem_free(background);
}
