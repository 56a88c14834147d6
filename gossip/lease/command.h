// SPDX-License-Identifier: Apache-2.0
/* command.h - carries out clients' commands for their peers, or relays them to the peers' home
 * nodes */
#pragma once

#include <stdint.h>

#include "gossip/core/request.h"
#include "gossip/wire/statement.h"

struct gossip;
struct member;
struct peer;
struct wire_message;

/* Where a client's command must be carried out. */
enum command_route {
    ROUTE_LOCAL,   /* this node has the peer's lease, and carries out the command */
    ROUTE_ADOPT,   /* this node must act instead of the home node, which is gone */
    ROUTE_FORWARD, /* another node, returned in *home, must carry out the command */
    ROUTE_UNKNOWN, /* the peer does not exist */
};
/* Decides where a command for this peer must be carried out. If the peer's lease was restored after
 * a restart and has yet to be re-signed, re-signs it first. */
enum command_route command_route(struct gossip *, struct span peer_id, struct peer **peer,
                                 struct member **home);
/* Returns the result for ROUTE_UNKNOWN, which is "not ready" if the peer may exist after all. */
enum gossip_result command_unknown(const struct gossip *);
/* Checks the command's permit against the peer's current record, and sets the reply's result. If
 * the permit overrides the lease token, copies that token into the command. `peer` may be NULL. */
void command_authorize(const struct gossip *, const struct peer *, struct command *,
                       struct gossip_reply *);
/* Carries out the command on this node, adopting the peer if necessary. Sets all fields of the
 * reply except `request`. */
void command_run(struct gossip *, struct peer *, struct command *, struct gossip_reply *);
/* Handles a FORWARD message: carries out its command, or relays it to the target. */
void command_on_message(struct gossip *, struct member *from, const struct wire_message *);
void command_free(struct gossip *);
/* Call this with the reply to a command whose peer was not found. If the peer has expired and is
 * remembered (expired.h), may deregister or revive it, and change the reply. */
void command_run_expired(struct gossip *, struct command *, struct gossip_reply *);
