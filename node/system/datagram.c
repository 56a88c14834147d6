// SPDX-License-Identifier: Apache-2.0
/* datagram.c - answers UDP requests from the address they were sent to */
#include "node/system/datagram.h"

#include "node/system/net.h"

int datagram_open(struct addr *addr)
{
    int fd = net_open(SOCK_DGRAM, addr), on = 1;
    bool is_ipv6 = addr->family == ADDR_IPV6;

    if (fd >= 0)
        (void)setsockopt(fd, is_ipv6 ? IPPROTO_IPV6 : IPPROTO_IP,
                         is_ipv6 ? IPV6_RECVPKTINFO : IP_PKTINFO, &on, sizeof on);
    return fd;
}

ssize_t datagram_receive(struct datagram *datagram, int fd, void *room, size_t size,
                         struct addr *from)
{
    datagram->part = (struct iovec){room, size};
    datagram->header = (struct msghdr){
        .msg_name = &datagram->name,
        .msg_namelen = sizeof datagram->name,
        .msg_iov = &datagram->part,
        .msg_iovlen = 1,
        .msg_control = datagram->control,
        .msg_controllen = sizeof datagram->control,
    };
    ssize_t len = recvmsg(fd, &datagram->header, 0);
    *from = (struct addr){.family = ADDR_NONE};
    if (len >= 0)
        *from = net_from_system((struct sockaddr *)&datagram->name);
    if (from->port == 0)
        from->family = ADDR_NONE;
    return len;
}

/* Clears the network interface in the control message, so that the routing table decides how to
 * send the reply. */
static void forget_interface(struct msghdr *header)
{
    for (struct cmsghdr *c = CMSG_FIRSTHDR(header); c != NULL; c = CMSG_NXTHDR(header, c)) {
        if (c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_PKTINFO)
            ((struct in_pktinfo *)(void *)CMSG_DATA(c))->ipi_ifindex = 0;
        if (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_PKTINFO)
            ((struct in6_pktinfo *)(void *)CMSG_DATA(c))->ipi6_ifindex = 0;
    }
}

bool datagram_answer(struct datagram *datagram, int fd, struct span answer)
{
    datagram->part = (struct iovec){(void *)(uintptr_t)answer.data, answer.len};
    datagram->header.msg_flags = 0;
    forget_interface(&datagram->header);
    return sendmsg(fd, &datagram->header, MSG_DONTWAIT) >= 0;
}
