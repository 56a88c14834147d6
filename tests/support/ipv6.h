// SPDX-License-Identifier: Apache-2.0
/* ipv6.h - skips the tests of IPv6 on a machine where it is disabled */
#pragma once

#include <criterion/criterion.h>
#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

/* Uses none of Aurora's code, so that a bug there cannot turn a failure into a skip. */
static inline void ipv6_require(void)
{
    struct sockaddr_in6 loopback = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    int fd = socket(AF_INET6, SOCK_DGRAM, 0);
    int error = fd < 0 || bind(fd, (struct sockaddr *)&loopback, sizeof loopback) != 0 ? errno : 0;

    if (fd >= 0)
        close(fd);
    if (error == EAFNOSUPPORT || error == EADDRNOTAVAIL)
        cr_skip_test("needs IPv6");
}
