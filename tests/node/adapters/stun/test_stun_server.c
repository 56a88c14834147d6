// SPDX-License-Identifier: Apache-2.0
/* test_stun_server.c - the STUN server on real sockets: source addresses, rate limit, counters */
#include "node/adapters/stun/stun_server.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/adapters/stun/limits.h"
#include "node/system/counters.h"
#include "node/system/net.h"
#include "tests/support/ipv6.h"

static const uint8_t request[20] = {0x00, 0x01, 0x00, 0x00, 0x21, 0x12, 0xa4, 0x42, 'n', 'a',
                                    'm',  'e',  ' ',  'o',  'f',  ' ',  'i',  't',  '.', '.'};

static struct stun_server *server;
static struct addr listens[2];

static void start(const char *first, const char *second)
{
    struct addr failed;

    cr_assert(net_parse(first, 0, &listens[0]));
    if (second != NULL)
        cr_assert(net_parse(second, 0, &listens[1]));
    server = stun_server_start(listens, second != NULL ? 2 : 1, &failed);
    cr_assert_not_null(server, "%s", strerror(errno));
    cr_assert_neq(listens[0].port, 0, "a free port was chosen");
}

/* Returns a client's socket, which is connected to the server at this address. */
static int client_of(const char *host, uint16_t port)
{
    struct sockaddr_storage name;
    struct addr own = {.family = ADDR_IPV4, .ip = {127, 0, 0, 1}}, to;

    cr_assert(net_parse(host, port, &to));
    if (to.family == ADDR_IPV6)
        cr_assert(net_parse("::1", 0, &own));
    int fd = net_open(SOCK_DGRAM, &own);
    socklen_t len = net_to_system(&to, &name);
    cr_assert(fd >= 0 && connect(fd, (struct sockaddr *)&name, len) == 0, "%s", strerror(errno));
    return fd;
}

/* Returns the low byte of the response's message type, or -1 if no response arrives within five
 * seconds. */
static int hear(int fd)
{
    struct pollfd wait = {.fd = fd, .events = POLLIN};
    uint8_t answer[STUN_ANSWER_MAX_BYTES];

    if (poll(&wait, 1, 5000) != 1 || recv(fd, answer, sizeof answer, 0) < 20)
        return -1;
    cr_assert_arr_eq(answer + 4, request + 4, 16, "it names its request");
    return answer[1];
}

static void ask(int fd)
{
    cr_assert_eq(send(fd, request, sizeof request, 0), (ssize_t)sizeof request);
}

Test(stun_server, both_families_share_a_port_and_are_answered)
{
    ipv6_require();
    start("127.0.0.1", "::1");
    cr_assert_eq(listens[0].port, listens[1].port);
    int four = client_of("127.0.0.1", listens[0].port), six = client_of("::1", listens[1].port);
    ask(four);
    ask(six);
    cr_assert_eq(hear(four), 0x01);
    cr_assert_eq(hear(six), 0x01);
    stun_server_stop(server);
    close(four);
    close(six);
}

/* The response must come from the address that the request was sent to, or a NAT would drop it. By
 * default, the system would send it from 127.0.0.1. */
Test(stun_server, an_answer_comes_from_the_address_that_was_asked)
{
    start("0.0.0.0", NULL);
    int client = client_of("127.0.0.2", listens[0].port);
    ask(client);
    cr_assert_eq(hear(client), 0x01);
    stun_server_stop(server);
    close(client);
}

Test(stun_server, what_gets_no_answer_is_counted)
{
    static const uint8_t long_request[STUN_REQUEST_MAX_BYTES + 8];
    uint64_t malformed = counter_read(stun_malformed), answers = counter_read(stun_answers);

    start("127.0.0.1", NULL);
    int client = client_of("127.0.0.1", listens[0].port);
    cr_assert_eq(send(client, "x", 1, 0), 1);
    cr_assert_eq(send(client, "", 0, 0), 0);
    cr_assert_eq(send(client, long_request, sizeof long_request, 0), sizeof long_request);
    ask(client); /* once this is answered, the server has read all earlier datagrams */
    cr_assert_eq(hear(client), 0x01);
    stun_server_stop(server);
    cr_assert_eq(counter_read(stun_malformed), malformed + 3);
    cr_assert_eq(counter_read(stun_answers), answers + 1);
    close(client);
}

/* Sends requests until the limit is reached, however slow the machine is. */
Test(stun_server, one_address_that_asks_without_end_is_limited)
{
    uint64_t before = counter_read(stun_limited);

    start("127.0.0.1", NULL);
    int client = client_of("127.0.0.1", listens[0].port);
    while (counter_read(stun_limited) == before)
        ask(client);
    stun_server_stop(server);
    close(client);
}

Test(stun_server, an_address_that_is_taken_is_named)
{
    struct addr taken, failed;

    start("127.0.0.1", NULL);
    taken = listens[0];
    cr_assert_null(stun_server_start(&taken, 1, &failed));
    cr_assert_eq(errno, EADDRINUSE);
    cr_assert(addr_equal(&failed, &listens[0]));
    stun_server_stop(server);
}
