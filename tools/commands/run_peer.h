// SPDX-License-Identifier: Apache-2.0
/* run_peer.h - keeps the peer of `aurora run` registered, and removes it at the end */
#pragma once

#include <stdatomic.h>

#include "tools/client/session.h"
#include "tools/commands/run_check.h"

struct run_peer {
    struct session session; /* first, because the callbacks cast it to this struct */
    struct request request;
    char *id;
    char *random_token; /* the lease token if the user has none; the monitor needs it too */
    char *registration; /* the session gets a copy once the server is ready */
    struct run_check check;
    json_t *advertised; /* the node's gossip addresses, or NULL until they are needed */
    json_t *removal;    /* the latest removal ticket (run_ticket.h), or NULL */
    long port;          /* of the readiness check */
    int timer;          /* timerfd for the next readiness check */
    long warn_ms;       /* when to report that the server is still not ready, or 0 */
    long passes;        /* consecutive readiness checks that have passed */
    bool was_port_open; /* another program had the port, at some address, before the command */
    atomic_bool was_registered;
    atomic_bool has_exited; /* the command has exited, so only the removal is left to do */
};

/* Prints an error and returns false if an option is invalid. */
bool run_peer_init(struct run_peer *, const struct request *);
/* Registers the peer once its check passes, and keeps it registered until stop_request() is called.
 * Then removes it, for which it waits until a node is reachable and all have confirmed. */
void run_peer_keep(struct run_peer *);
/* For the monitor, after `aurora run` has been killed: removes the peer through another node, in
 * case its own is frozen. */
void run_peer_abandon(const struct run_peer *);
