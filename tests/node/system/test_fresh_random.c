// SPDX-License-Identifier: Apache-2.0
/* test_fresh_random.c - random bytes never repeat, even across threads and forks */
#include "node/system/fresh_random.h"

#include <criterion/criterion.h>
#include <stdint.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/system/thread.h"

#define DRAWS 100 /* enough random numbers to use up a thread's buffer of random bytes */

struct draws {
    uint8_t bytes[DRAWS][16];
};

static void *draw(void *context)
{
    struct draws *draws = context;

    for (size_t i = 0; i < DRAWS; i++)
        fresh_random(draws->bytes[i], sizeof draws->bytes[i]);
    return NULL;
}

static void expect_all_different(const struct draws *one, const struct draws *other)
{
    for (size_t i = 0; i < DRAWS; i++)
        for (size_t k = 0; k < DRAWS; k++)
            cr_assert(memcmp(one->bytes[i], other->bytes[k], sizeof one->bytes[i]) != 0 ||
                      (one == other && i == k));
}

Test(fresh_random, a_thread_draws_nothing_twice_and_nothing_of_another)
{
    struct draws own = {0}, others = {0};
    pthread_t thread;

    cr_assert(thread_start(&thread, "draws", draw, &others));
    draw(&own);
    pthread_join(thread, NULL);
    expect_all_different(&own, &own);
    expect_all_different(&own, &others);
}

Test(fresh_random, a_copy_of_the_process_draws_something_else)
{
    struct draws own = {0}, of_copy = {0};
    int to_us[2];

    draw(&own); /* fills the buffer, so that the child process gets a copy of it */
    cr_assert_eq(pipe(to_us), 0);
    pid_t copy = fork();
    cr_assert_geq(copy, 0);
    draw(&own);
    if (copy == 0) {
        ssize_t written = write(to_us[1], &own, sizeof own);
        _exit(written == (ssize_t)sizeof own ? 0 : 1);
    }
    cr_assert_eq(read(to_us[0], &of_copy, sizeof of_copy), (ssize_t)sizeof of_copy);
    cr_assert_eq(waitpid(copy, NULL, 0), copy);
    expect_all_different(&own, &of_copy);
}
