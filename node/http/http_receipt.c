// SPDX-License-Identifier: Apache-2.0
/* http_receipt.c - reports whether a response has reached the client's machine */
#include "node/http/http_receipt.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>

#include "node/http/http_socket.h"
#include "node/system/net.h"

void http_receipt_await(struct http_conn *conn, struct http_receipt *receipt)
{
    if (!conn->has_socket) {
        receipt->done(receipt, true);
        return;
    }
    receipt->next = conn->receipts;
    conn->receipts = receipt;
}

static unsigned tcp_state_of(int fd)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof info;

    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 ? info.tcpi_state : 0;
}

bool http_exchange_is_half_closed(const struct http_exchange *exchange)
{
    const struct http_conn *conn = exchange->conn;

    if (!conn->has_socket)
        return false;
    const struct http_socket *socket =
        (const void *)((const char *)conn - offsetof(struct http_socket, conn));
    unsigned state = tcp_state_of(socket->number);
    return state == TCP_CLOSE_WAIT || state == TCP_CLOSE;
}

void http_receipts_check(struct http_conn *conn, int fd)
{
    int unacknowledged = 0, unsent = 0;
    /* Read the state first: a socket also closes when its last bytes are acknowledged. */
    unsigned state = tcp_state_of(fd);
    /* On loopback, a packet that was sent to an open socket has arrived, so there is no need to
     * wait for the acknowledgement, which Linux delays by up to 40 ms. */
    bool has_arrived = net_is_loopback(&conn->from) && state == TCP_ESTABLISHED &&
                       ioctl(fd, SIOCOUTQNSD, &unsent) == 0 && unsent == 0;

    /* One byte may remain, because SIOCOUTQ counts our FIN, too. If the system cannot tell, trust
     * write(): otherwise no response would ever count as received. */
    if (has_arrived || ioctl(fd, SIOCOUTQ, &unacknowledged) != 0 || unacknowledged <= 1)
        http_receipts_end(conn, true);
    else if (state == TCP_CLOSE)
        http_receipts_end(conn, false);
}

void http_receipts_end(struct http_conn *conn, bool is_received)
{
    struct http_receipt *receipt;

    while ((receipt = conn->receipts) != NULL) {
        conn->receipts = receipt->next;
        receipt->done(receipt, is_received);
    }
}
