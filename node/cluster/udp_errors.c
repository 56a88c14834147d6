// SPDX-License-Identifier: Apache-2.0
/* udp_errors.c - reads the ICMP errors that hosts return when no process is listening at a
 * datagram's destination */
#include "node/cluster/udp_errors.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <time.h> /* linux/errqueue.h needs it but does not include it */

#include <linux/errqueue.h>

#include "node/cluster/udp.h"
#include "node/system/closed_port.h"
#include "node/system/net.h"

void udp_errors_want(int fd, uint8_t family)
{
    int on = 1;

    if (family == ADDR_IPV6)
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_RECVERR, &on, sizeof on);
    else
        (void)setsockopt(fd, IPPROTO_IP, IP_RECVERR, &on, sizeof on);
}

/* Recognises only ECONNREFUSED. For other errors, it is unclear whether they are ICMP errors or the
 * system's own refusal to send a datagram. */
bool udp_errors_is_earlier(int error)
{
    return error == ECONNREFUSED;
}

static const struct sock_extended_err *error_in(struct msghdr *header)
{
    for (struct cmsghdr *c = CMSG_FIRSTHDR(header); c != NULL; c = CMSG_NXTHDR(header, c))
        if ((c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_RECVERR) ||
            (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_RECVERR))
            return (const struct sock_extended_err *)CMSG_DATA(c);
    return NULL;
}

/* Returns true if the error comes from the destination itself. A firewall on the path can send the
 * same error, but from its own address. */
static bool is_by(const struct sock_extended_err *error, const struct addr *addr)
{
    struct addr by = net_from_system(SO_EE_OFFENDER(error));

    by.port = addr->port;
    return addr_equal(&by, addr);
}

size_t udp_errors_read(int fd, struct udp_packet *refused, size_t capacity)
{
    for (size_t count = 0;;) {
        struct udp_packet packet;
        struct iovec part = {packet.bytes, sizeof packet.bytes};
        struct sockaddr_in6 name = {0}; /* big enough for either address family */
        _Alignas(struct cmsghdr) char control[512];
        struct msghdr header = {.msg_name = &name,
                                .msg_namelen = sizeof name,
                                .msg_iov = &part,
                                .msg_iovlen = 1,
                                .msg_control = control,
                                .msg_controllen = sizeof control};

        ssize_t len = recvmsg(fd, &header, MSG_ERRQUEUE | MSG_DONTWAIT);

        if (len < 0)
            return count;
        const struct sock_extended_err *error = error_in(&header);
        packet.len = (size_t)len;
        packet.addr = net_from_system((struct sockaddr *)&name);
        if (error == NULL || error->ee_errno != ECONNREFUSED || !is_by(error, &packet.addr))
            continue;
        closed_port_add(&packet.addr);
        if (count < capacity)
            refused[count++] = packet;
    }
}
