// SPDX-License-Identifier: Apache-2.0
/* test_dns_server.c - the DNS server on real sockets: UDP and TCP, pipelining, connection limits */
#include "node/adapters/dns/dns_server.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "crypto/key.h"
#include "node/system/net.h"
#include "tests/support/ipv6.h"

/* The two length bytes of DNS over TCP, and a question for the SOA record of "aurora". The expected
 * answer is SERVFAIL, because the node does not know any peers yet. */
static const uint8_t question[] = {0, 24, 0x12, 0x34, 1,   0,   0,   1,   0, 0, 0, 0, 0,
                                   0, 6,  'a',  'u',  'r', 'o', 'r', 'a', 0, 0, 6, 0, 1};
static const uint8_t answer[] = {0, 24, 0x12, 0x34, 0x81, 2,   0,   1,   0, 0, 0, 0, 0,
                                 0, 6,  'a',  'u',  'r',  'o', 'r', 'a', 0, 0, 6, 0, 1};

static struct dns_server *server;
static struct bridge *bridge;
static struct addr listens[2];

/* Listens on IPv4, and also on IPv6 if `count` is 2. */
static void server_listen(size_t count)
{
    struct dns_options options = {.node_name = "n1", .zone = "", .tag = 1};
    struct addr failed;

    cr_assert(key_library_init());
    cr_assert(dns_domain_read("aurora", &options.domain));
    cr_assert(net_parse("127.0.0.1", 0, &listens[0]) && net_parse("::1", 0, &listens[1]));
    server = dns_server_open(listens, count, &failed);
    cr_assert_not_null(server, "%s", strerror(errno));
    bridge = bridge_new(1);
    cr_assert(dns_server_start(server, &options, bridge_end_of(bridge, 0)));
}

static void server_begin(void)
{
    server_listen(1);
}

static void server_end(void)
{
    dns_server_stop(server);
    bridge_free(bridge);
}

TestSuite(dns_server, .init = server_begin, .fini = server_end);

static int client_connect(int fd, const struct addr *to)
{
    struct sockaddr_storage name;
    socklen_t len = net_to_system(to, &name);

    cr_assert(fd >= 0 && connect(fd, (struct sockaddr *)&name, len) == 0, "%s", strerror(errno));
    return fd;
}

static int client_of(int type, const struct addr *to)
{
    return client_connect(socket(to->family == ADDR_IPV6 ? AF_INET6 : AF_INET, type, 0), to);
}

/* Returns the number of bytes received, or 0 if the connection ends or nothing arrives within five
 * seconds. */
static size_t hear(int fd, void *room, size_t size)
{
    struct pollfd wait = {.fd = fd, .events = POLLIN};
    ssize_t len = poll(&wait, 1, 5000) == 1 ? recv(fd, room, size, 0) : 0;

    return len > 0 ? (size_t)len : 0;
}

static void says_to(int fd, const void *bytes, size_t len)
{
    cr_assert_eq(send(fd, bytes, len, MSG_NOSIGNAL), (ssize_t)len);
}

/* Returns true if the expected answer arrives over TCP. */
static bool hears_answer(int fd)
{
    uint8_t heard[sizeof answer];
    size_t at = 0, len;

    while (at < sizeof heard && (len = hear(fd, heard + at, sizeof heard - at)) > 0)
        at += len;
    return at == sizeof heard && memcmp(heard, answer, at) == 0;
}

static void assert_responds_over_udp_and_tcp(const struct addr *to)
{
    uint8_t response[512];
    int udp = client_of(SOCK_DGRAM, to), tcp = client_of(SOCK_STREAM, to);

    says_to(udp, question + 2, sizeof question - 2);
    cr_assert_eq(hear(udp, response, sizeof response), sizeof answer - 2);
    cr_assert_arr_eq(response, answer + 2, sizeof answer - 2);
    says_to(tcp, question, sizeof question);
    cr_assert(hears_answer(tcp));
    close(udp);
    close(tcp);
}

Test(dns_server, responds_over_udp_and_tcp_on_one_port)
{
    assert_responds_over_udp_and_tcp(&listens[0]);
}

Test(dns_server, responds_over_ipv6_on_the_same_port)
{
    ipv6_require();
    server_end();
    server_listen(2);
    cr_assert_eq(listens[0].port, listens[1].port);
    assert_responds_over_udp_and_tcp(&listens[0]);
    assert_responds_over_udp_and_tcp(&listens[1]);
}

Test(dns_server, takes_questions_together_and_in_pieces)
{
    uint8_t three[3 * sizeof question];
    int fd = client_of(SOCK_STREAM, &listens[0]);

    for (int i = 0; i < 3; i++)
        memcpy(three + (size_t)i * sizeof question, question, sizeof question);
    says_to(fd, three, sizeof three);
    for (int i = 0; i < 3; i++)
        cr_assert(hears_answer(fd), "%d", i);
    for (size_t i = 0; i < sizeof question; i++)
        says_to(fd, question + i, 1);
    cr_assert(hears_answer(fd));
    says_to(fd, question, sizeof question);
    cr_assert_eq(shutdown(fd, SHUT_WR), 0);
    cr_assert(hears_answer(fd), "a client that says no more still gets its answer");
    cr_assert_eq(hear(fd, three, 1), 0);
    close(fd);
}

Test(dns_server, hangs_up_on_whoever_sends_something_else)
{
    static const uint8_t wrong[][4] = {{0, 0}, {0xff, 0xff, 1, 1}, {0, 2, 'h', 'i'}};
    uint8_t rest[2048] = {0}, heard;

    for (size_t i = 0; i < 3; i++) {
        int fd = client_of(SOCK_STREAM, &listens[0]);

        says_to(fd, wrong[i], sizeof wrong[i]);
        if (i == 1) /* more data than the longest possible question */
            (void)send(fd, rest, sizeof rest, MSG_NOSIGNAL);
        cr_assert_eq(hear(fd, &heard, 1), 0, "%zu", i);
        close(fd);
    }
}

/* The maximum number of connections per client. The server lowers it if the process has few file
 * descriptors. */
#define CLIENT_MAX (DNS_CONNECTIONS_MAX / DNS_CLIENT_SHARE)

/* If a client opens too many connections, the server closes its oldest one. Other clients keep
 * theirs. */
Test(dns_server, closes_the_oldest_of_a_client_with_too_many)
{
    int fds[CLIENT_MAX + 1];
    struct sockaddr_in source = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK + 1)}};
    int other = socket(AF_INET, SOCK_STREAM, 0);
    uint8_t heard;

    cr_assert_eq(bind(other, (struct sockaddr *)&source, sizeof source), 0);
    client_connect(other, &listens[0]);
    for (int i = 0; i <= CLIENT_MAX; i++) {
        fds[i] = client_of(SOCK_STREAM, &listens[0]);
        says_to(fds[i], question, sizeof question);
        cr_assert(hears_answer(fds[i]), "%d", i);
    }
    cr_assert_eq(hear(fds[0], &heard, 1), 0);
    says_to(fds[CLIENT_MAX], question, sizeof question);
    cr_assert(hears_answer(fds[CLIENT_MAX]));
    says_to(other, question, sizeof question);
    cr_assert(hears_answer(other));
    for (int i = 0; i <= CLIENT_MAX; i++)
        close(fds[i]);
    close(other);
}

Test(dns_server, names_an_address_that_is_taken)
{
    struct addr taken = listens[0], failed;

    cr_assert_null(dns_server_open(&taken, 1, &failed));
    cr_assert_eq(errno, EADDRINUSE);
    cr_assert(addr_equal(&failed, &listens[0]));
}
