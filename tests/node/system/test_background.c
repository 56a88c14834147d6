// SPDX-License-Identifier: Apache-2.0
/* test_background.c - the thread that runs long computations for an event loop */
#include "node/system/background.h"

#include <criterion/criterion.h>
#include <pthread.h>

#include "node/system/limits.h"

struct task {
    struct background_task task;
    struct loop *loop;
    pthread_t thread;
    size_t number;
};

static size_t done_count;

static void run(struct background_task *task)
{
    ((struct task *)(void *)task)->thread = pthread_self();
}

static void done(struct background_task *task)
{
    struct task *one = (struct task *)(void *)task;

    cr_assert_eq(one->number, done_count++, "the tasks keep their order");
    cr_assert_not(pthread_equal(one->thread, pthread_self()));
    if (done_count == BACKGROUND_TASKS_MAX)
        loop_stop(one->loop);
}

Test(background, it_does_tasks_in_order_and_refuses_too_many, .timeout = 60)
{
    static struct task tasks[BACKGROUND_TASKS_MAX + 1];
    struct loop *loop = loop_new();
    struct background *background = background_new(loop);

    for (size_t i = 0; i <= BACKGROUND_TASKS_MAX; i++) {
        tasks[i] = (struct task){.task = {run, done}, .loop = loop, .number = i};
        cr_assert_eq(background_begin(background, &tasks[i].task), i < BACKGROUND_TASKS_MAX);
    }
    loop_run(loop);
    cr_assert_eq(done_count, BACKGROUND_TASKS_MAX);
    background_free(background);
    loop_free(loop);
}

Test(background, its_end_waits_for_all_tasks, .timeout = 60)
{
    struct loop *loop = loop_new();
    struct background *background = background_new(loop);
    struct task task = {.task = {run, done}, .loop = loop};

    cr_assert(background_begin(background, &task.task));
    background_free(background);
    cr_assert_eq(done_count, 1);
    loop_free(loop);
}

Test(background, without_a_thread_the_caller_does_the_task)
{
    struct task task = {.task = {run, done}};

    cr_assert_not(background_begin(NULL, &task.task));
    background_free(NULL);
}
