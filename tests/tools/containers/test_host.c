// SPDX-License-Identifier: Apache-2.0
/* test_host.c - what the command concludes from real sockets on loopback */
#include "tools/containers/host.h"

#include <criterion/criterion.h>
#include <netinet/in.h>
#include <poll.h>
#include <unistd.h>

/* The port refuses connections until the socket listens, and no other program can take it. */
static int port_reserve(struct sockaddr_in *address)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t len = sizeof *address;

    *address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    cr_assert_eq(bind(fd, (struct sockaddr *)address, len), 0);
    cr_assert_eq(getsockname(fd, (struct sockaddr *)address, &len), 0);
    return fd;
}

Test(host, a_closed_port_refuses)
{
    struct sockaddr_in address;
    int fd = port_reserve(&address);
    bool refuses = false;

    /* A busy kernel can miss the short deadline, so the command repeats its probe too. */
    for (int i = 0; i < 1000 && !refuses; i++)
        refuses = host_refuses("127.0.0.1", ntohs(address.sin_port));
    cr_assert(refuses);
    cr_assert_not(host_refuses("localhost", ntohs(address.sin_port)), "names are not resolved");
    close(fd);
}

Test(host, an_open_port_does_not_refuse_even_if_it_is_too_busy_to_respond)
{
    struct sockaddr_in address;
    int fd = port_reserve(&address), client = socket(AF_INET, SOCK_STREAM, 0);

    /* One connection fills the queue, and the kernel then ignores further ones. */
    cr_assert_eq(listen(fd, 0), 0);
    cr_assert_eq(connect(client, (struct sockaddr *)&address, sizeof address), 0);
    cr_assert_eq(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 10000), 1);
    cr_assert_not(host_refuses("127.0.0.1", ntohs(address.sin_port)));
    cr_assert_eq(listen(fd, 8), 0);
    cr_assert_not(host_refuses("127.0.0.1", ntohs(address.sin_port)));
    close(client);
    close(fd);
}

Test(host, all_loopback_addresses_are_its_own)
{
    cr_assert(host_has_address("127.0.0.1"));
    cr_assert(host_has_address("127.0.1.1"));
    cr_assert_not(host_has_address(""));
}
