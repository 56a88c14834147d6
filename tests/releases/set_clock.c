// SPDX-License-Identifier: Apache-2.0
/* set_clock.c - an LD_PRELOAD library that moves a process's wall clock back by CLOCK_BACK_S
 *
 * Leases, queued messages and access tokens expire. With this library a node reads the files of an
 * old release unmodified, as if it was started right after they were written.
 *
 * The size of the file CLOCK_AHEAD_FILE moves the clock forward, in seconds, and at any time. */
#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static time_t back_s;

__attribute__((constructor)) static void set_clock_init(void)
{
    const char *text = getenv("CLOCK_BACK_S");

    back_s = text != NULL ? (time_t)strtoll(text, NULL, 10) : 0;
}

static time_t offset_s(void)
{
    const char *path = getenv("CLOCK_AHEAD_FILE");
    struct stat about;

    return (path != NULL && stat(path, &about) == 0 ? about.st_size : 0) - back_s;
}

int clock_gettime(clockid_t id, struct timespec *now)
{
    int result = (int)syscall(SYS_clock_gettime, id, now);

    if (result == 0 && id == CLOCK_REALTIME)
        now->tv_sec += offset_s();
    return result;
}

/* The kernel would compare `until` with the real wall clock, and time out immediately. */
int pthread_timedjoin_np(pthread_t thread, void **result, const struct timespec *until)
{
    struct timespec deadline;

    clock_gettime(CLOCK_MONOTONIC, &deadline);
    deadline.tv_sec += until->tv_sec - offset_s() - time(NULL) + 1;
    return pthread_clockjoin_np(thread, result, CLOCK_MONOTONIC, &deadline);
}
