// SPDX-License-Identifier: Apache-2.0
/* libc_hooks.h - lets a test replace functions of the C library
 *
 * All tests of node/ are linked into one program, so a test file cannot define these functions
 * itself. Each test runs in a process of its own, so a hook needs no resetting. Set it before the
 * test starts any thread. */
#pragma once

#include <netdb.h>

/* While a hook is NULL, the C library's function runs. */
extern int (*libc_hook_fsync)(int fd);
extern int (*libc_hook_fdatasync)(int fd);
extern int (*libc_hook_getaddrinfo)(const char *host, const char *service,
                                    const struct addrinfo *hints, struct addrinfo **found);
