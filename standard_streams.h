// SPDX-License-Identifier: Apache-2.0
/* standard_streams.h - protects a program that was started with closed standard descriptors */
#pragma once

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* Call this first in main(). Otherwise the next file or socket would get a closed descriptor's
 * number, and with it the program's output. The replacements are read-only, so that writing still
 * fails, and output that went nowhere does not count as written. */
static inline void standard_streams_reserve(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDONLY) != fd)
            exit(EXIT_FAILURE);
}
