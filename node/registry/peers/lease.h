// SPDX-License-Identifier: Apache-2.0
/* lease.h - registers peers on this node */
#pragma once

#include "node/registry/api/api_command.h"
#include "node/registry/peers/peer_record.h"

struct registration_body;

/* Completes the address of a valid registration, and reports its likely mistakes in the log and in
 * the response. */
void api_register_prepare(struct api *, struct http_exchange *, const struct caller *,
                          struct registration_body *);
/* Registers the peer on this node, and sets up the health check that it asks for. */
void api_register(struct api *, struct http_exchange *, enum pending_route,
                  struct gossip_registration *);
/* Like api_register, for any kind of change. */
void api_change_record(struct api *, struct http_exchange *, enum pending_route,
                       struct record_change *);
