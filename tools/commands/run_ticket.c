// SPDX-License-Identifier: Apache-2.0
/* run_ticket.c - deregisters the peer of `aurora run` through the gossip ports of other nodes */
#include "tools/commands/run_ticket.h"

#include <netdb.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "tools/client/json_text.h"
#include "tools/client/memory.h"

#define RECIPIENTS_MAX 8
#define ROUND_COUNT    5
#define ROUND_MS       200
#define RECEIPT_BYTES  16 /* the start of the ticket */

/* Sends a datagram to "IP:PORT" or "[IPv6]:PORT". Opens *fd if that is negative. The socket is not
 * connected, because a node with several addresses may reply from another one. */
static void run_ticket_send_to(int *fd, const char *address, const char *text)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_DGRAM};
    const char *colon = address != NULL ? strrchr(address, ':') : NULL;
    struct addrinfo *found;

    if (colon == NULL)
        return;
    size_t bracket = address[0] == '[';
    auto_free char *ip =
        memory_own(strndup(address + bracket, (size_t)(colon - address) - 2 * bracket));
    if (getaddrinfo(ip, colon + 1, &hints, &found) != 0)
        return;
    if (*fd < 0)
        *fd = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (*fd >= 0)
        (void)sendto(*fd, text, strlen(text), 0, found->ai_addr, found->ai_addrlen);
    freeaddrinfo(found);
}

bool run_ticket_send(const json_t *removal, const char *exit)
{
    const json_t *nodes = json_object_get(removal, "nodes");
    auto_free char *text = memory_format("%s %s", json_text_in(removal, "ticket"), exit);
    size_t count = json_array_size(nodes), confirmed_count = 0;
    bool has_confirmed[RECIPIENTS_MAX] = {false};
    char receipt[RECEIPT_BYTES];
    int fds[RECIPIENTS_MAX];

    count = count < RECIPIENTS_MAX ? count : RECIPIENTS_MAX;
    memset(fds, -1, sizeof fds);
    for (int round = 0; round < ROUND_COUNT && confirmed_count < count; round++) {
        for (size_t i = 0; i < count; i++)
            if (!has_confirmed[i])
                run_ticket_send_to(&fds[i], json_string_value(json_array_get(nodes, i)), text);
        poll(NULL, 0, ROUND_MS);
        for (size_t i = 0; i < count; i++) {
            if (has_confirmed[i] || fds[i] < 0 ||
                recv(fds[i], receipt, sizeof receipt, 0) != RECEIPT_BYTES)
                continue;
            has_confirmed[i] = strncmp(receipt, text, sizeof receipt) == 0;
            confirmed_count += has_confirmed[i];
        }
    }
    for (size_t i = 0; i < count; i++)
        if (fds[i] >= 0)
            close(fds[i]);
    return confirmed_count > 0;
}
