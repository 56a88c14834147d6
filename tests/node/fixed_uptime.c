// SPDX-License-Identifier: Apache-2.0
/* fixed_uptime.c - starts each test at the same uptime, whenever the machine has booted
 *
 * A node's monotonic clock is CLOCK_BOOTTIME. Its tests simulate that time from one second on
 * (http_stage.h), but some code also reads the clock itself, and compares the two. This file
 * replaces clock_gettime, so that the clock runs at the real speed from FIXED_UPTIME_S on. */
#include "tests/node/fixed_uptime.h"

#include <dlfcn.h>
#include <stddef.h>
#include <time.h>

typedef int clock_function(clockid_t, struct timespec *);

static clock_function *original;
static time_t offset_s;

/* Runs before main, and so before any thread starts. */
__attribute__((constructor)) static void fixed_uptime_init(void)
{
    struct timespec now;

    if (original != NULL)
        return;
    original = (clock_function *)dlsym(RTLD_NEXT, "clock_gettime");
    original(CLOCK_BOOTTIME, &now);
    offset_s = FIXED_UPTIME_S - now.tv_sec;
}

int clock_gettime(clockid_t id, struct timespec *now)
{
    fixed_uptime_init(); /* a library's constructor may call this function first */
    int result = original(id, now);

    if (result == 0 && id == CLOCK_BOOTTIME)
        now->tv_sec += offset_s;
    return result;
}
