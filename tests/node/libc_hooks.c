// SPDX-License-Identifier: Apache-2.0
/* libc_hooks.c - lets a test replace functions of the C library */
#include "tests/node/libc_hooks.h"

#include <dlfcn.h>
#include <sys/syscall.h>
#include <unistd.h>

typedef int getaddrinfo_function(const char *, const char *, const struct addrinfo *,
                                 struct addrinfo **);

int (*libc_hook_fsync)(int);
int (*libc_hook_fdatasync)(int);
getaddrinfo_function *libc_hook_getaddrinfo;

int fsync(int fd)
{
    return libc_hook_fsync != NULL ? libc_hook_fsync(fd) : (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return libc_hook_fdatasync != NULL ? libc_hook_fdatasync(fd) : (int)syscall(SYS_fdatasync, fd);
}

int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                struct addrinfo **found)
{
    getaddrinfo_function *function = libc_hook_getaddrinfo;

    if (function == NULL)
        function = (getaddrinfo_function *)dlsym(RTLD_NEXT, "getaddrinfo");
    return function(host, service, hints, found);
}
