// SPDX-License-Identifier: Apache-2.0
/* run_ticket.c - the datagrams that `aurora run` sends to the gossip ports of other nodes */
#include "tools/commands/run_ticket.h"

#include <netdb.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "tools/client/json_text.h"
#include "tools/client/memory.h"

#define ROUND_COUNT 5
#define ROUND_MS    200

/* Parses "IP:PORT" or "[IPv6]:PORT". */
static bool run_ticket_read_node(const char *address, struct sockaddr_storage *out)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_DGRAM};
    const char *colon = address != NULL ? strrchr(address, ':') : NULL;
    struct addrinfo *found;

    if (colon == NULL)
        return false;
    size_t bracket = address[0] == '[';
    auto_free char *ip =
        memory_own(strndup(address + bracket, (size_t)(colon - address) - 2 * bracket));
    if (getaddrinfo(ip, colon + 1, &hints, &found) != 0)
        return false;
    memcpy(out, found->ai_addr, found->ai_addrlen);
    freeaddrinfo(found);
    return true;
}

void run_ticket_read(struct run_ticket *ticket, const json_t *message)
{
    const json_t *field = json_object_get(message, "lease_ticket");
    const json_t *nodes = json_object_get(field, "nodes");
    const char *key = json_text_of(field, "key");
    size_t count = 0;

    if (key == NULL || !hex_decode(key, strlen(key), ticket->key, sizeof ticket->key))
        return;
    snprintf(ticket->text, sizeof ticket->text, "%s ", json_text_in(field, "ticket"));
    for (size_t i = 0; i < json_array_size(nodes) && count < TICKET_NODES_MAX; i++)
        count += run_ticket_read_node(json_string_value(json_array_get(nodes, i)),
                                      &ticket->nodes[count]);
    ticket->node_count = count;
}

struct ticket_sockets run_ticket_open(void)
{
    int type = SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK;

    return (struct ticket_sockets){{socket(AF_INET, type, 0), socket(AF_INET6, type, 0)}};
}

void run_ticket_send(const struct run_ticket *ticket, struct ticket_sockets sockets,
                     const struct ticket_message *request)
{
    uint8_t datagram[RUN_TICKET_SIZE + TICKET_MESSAGE_MAX_BYTES];
    size_t len = strnlen(ticket->text, sizeof ticket->text);

    if (ticket->node_count == 0)
        return;
    const struct sockaddr_storage *node = &ticket->nodes[request->number % ticket->node_count];
    int fd = sockets.fds[node->ss_family == AF_INET6];
    memcpy(datagram, ticket->text, len);
    len += ticket_message_seal(ticket->key, request, datagram + len);
    if (fd >= 0)
        (void)sendto(fd, datagram, len, 0, (const struct sockaddr *)node, sizeof *node);
}

bool run_ticket_receive(const struct run_ticket *ticket, struct ticket_sockets sockets,
                        struct ticket_message *response)
{
    uint8_t datagram[TICKET_MESSAGE_MAX_BYTES];
    ssize_t len = -1;

    for (size_t i = 0; i < 2 && len < 0; i++)
        if (sockets.fds[i] >= 0)
            len = recv(sockets.fds[i], datagram, sizeof datagram, 0);
    return len > 0 && ticket->node_count > 0 &&
           ticket_message_open(ticket->key, span_of(datagram, (size_t)len), response) &&
           response->kind > TICKET_EXIT;
}

bool run_ticket_remove(const struct run_ticket *ticket, const char *exit)
{
    struct ticket_sockets sockets = run_ticket_open();
    struct ticket_message request = {.kind = TICKET_EXIT}, response;
    unsigned confirmed = 0, all = (1U << ticket->node_count) - 1; /* a bit for each node */

    snprintf(request.text, sizeof request.text, "%s", exit);
    for (int round = 0; round < ROUND_COUNT && confirmed != all; round++) {
        for (request.number = 0; request.number < ticket->node_count; request.number++)
            run_ticket_send(ticket, sockets, &request);
        poll(NULL, 0, ROUND_MS);
        while (run_ticket_receive(ticket, sockets, &response))
            if (response.kind == TICKET_GONE && response.number < ticket->node_count)
                confirmed |= 1U << response.number;
    }
    for (size_t i = 0; i < 2; i++)
        if (sockets.fds[i] >= 0)
            close(sockets.fds[i]);
    return confirmed != 0;
}
