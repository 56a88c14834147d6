// SPDX-License-Identifier: Apache-2.0
/* ticket.h - lets a supervisor renew, report on and remove its peer without its own node
 *
 * `aurora run` often reaches the HTTP port of only one node. That node gives it a ticket, with
 * which it sends a datagram per second to the gossip ports of the others in turn. They act on these
 * only while the first node does not hold the lease, so the client need not know whether its node
 * has crashed, is frozen or is isolated. A ticket also revives a peer that has merely expired
 * (records/expired.h). */
#pragma once

#include "base/span.h"
#include "gossip/wire/statement.h"
#include "gossip/wire/ticket_message.h"

struct gossip;

/* The content of a ticket, which the host program has verified. */
struct ticket {
    struct span peer_id;
    uint64_t issuer; /* the tag of the client's own node */
    uint64_t registered_at_ms;
    uint64_t digest; /* ticket_digest of the registration */
    uint8_t token_hash[LEASE_TOKEN_HASH_BYTES];
    bool is_void; /* the client's access token has expired or was revoked */
};

uint64_t ticket_digest(const struct peer_description *);
/* Carries out a request, and replaces it with the response. Returns false if there is none.
 * `is_rejected` says that the service responds to this node's checks with a status of 3xx or 4xx.
 */
bool ticket_handle(struct gossip *, const struct ticket *, bool is_rejected,
                   struct ticket_message *);
