// SPDX-License-Identifier: Apache-2.0
/* run_ticket.h - the datagrams that `aurora run` sends to the gossip ports of other nodes
 *
 * See gossip/lease/ticket.h. */
#pragma once

#include <jansson.h>
#include <stdatomic.h>
#include <sys/socket.h>

#include "gossip/wire/ticket_message.h"

#define RUN_TICKET_SIZE 512

/* Has no pointers, because it is shared with the monitor's process. Zeros mean that there is none.
 */
struct run_ticket {
    char text[RUN_TICKET_SIZE];
    uint8_t key[HIDDEN_KEY_BYTES];
    struct sockaddr_storage nodes[TICKET_NODES_MAX];
    size_t node_count;
    atomic_bool is_offline; /* the session has lost its node */
    atomic_bool is_in_use;  /* another node may hold the lease, and depend on the ticket */
};

/* For IPv4 and IPv6. They are not connected, because a node may respond from another address. */
struct ticket_sockets {
    int fds[2];
};

/* Takes the ticket from a node's message, if that has one. */
void run_ticket_read(struct run_ticket *, const json_t *message);
struct ticket_sockets run_ticket_open(void);
/* Sends a request to the node that its number selects. */
void run_ticket_send(const struct run_ticket *, struct ticket_sockets,
                     const struct ticket_message *);
/* Reads one datagram without waiting. Returns true if it is a node's response. */
bool run_ticket_receive(const struct run_ticket *, struct ticket_sockets, struct ticket_message *);
/* Sends the exit to all nodes, until they have confirmed the removal or a second has passed.
 * Returns true if any has. */
bool run_ticket_remove(const struct run_ticket *, const char *exit);
