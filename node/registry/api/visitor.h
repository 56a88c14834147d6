// SPDX-License-Identifier: Apache-2.0
/* visitor.h - the restrictions of a public token
 *
 * Anybody can copy a token from a web page, so a token with the permission `public` does not
 * identify its client, who is called a visitor. These rules keep visitors apart:
 *
 *  1. The client is its address, for rate limits, quotas and TURN. Each address can have
 *     --visitor-limit peers (gossip/lease/holder.h), streams and group subscriptions on a node.
 *  2. Every lease is protected. If the visitor has no lease token, the node derives one from a
 *     cluster key, the visitor's address and the peer's ID.
 *  3. Registrations are small and short, and have nothing that concerns a service's health.
 *  4. Only the routes with FOR_VISITORS and the WebSocket messages with CONNECT_FOR_VISITORS are
 *     open, so anything new is closed.
 *  5. A visitor publishes only to rooms, and pays for every recipient (connect_groups.c).
 *  6. The routes of other signalling protocols need the permission `signalling` (signal_access.h).
 *     A visitor can neither list nor use the peer IDs of their clients (reserved_id.h).
 *  7. A visitor's peer is no part of a service (visitor_index.h). Visitors see only the services
 *     that are published (published.h), and can change none (gossip/lease/permit.h).
 *
 * Unless stated otherwise, the functions here accept any other caller without an effect. Those that
 * take an exchange return false after they have responded with an error. */
#pragma once

#include "node/registry/api/caller.h"

/* Checks that this node can enforce the rules for this request, and counts the request. */
bool visitor_admit(struct api *, const struct http_request *, struct http_exchange *,
                   const struct caller *);
/* Counts an action of `bytes` towards the rate that limits visitors whatever --client-* allows. */
bool visitor_check_rate(struct api *, struct http_exchange *, const struct caller *, enum rate_kind,
                        size_t bytes);
/* Counts a room's message of `bytes` once for each of its recipients, in place of what
 * visitor_check_rate has counted for it. The message may leave a debt, so that no room is too large
 * for it. This also limits a caller that is no visitor, by its token. */
bool visitor_check_room_rate(struct api *, struct http_exchange *, const struct caller *,
                             size_t bytes, uint32_t recipient_count);
/* Counts a message of `bytes` like visitor_check_rate, for a protocol that cannot refuse it.
 * Returns false if the address has no allowance left, so that the message has to wait. Only for
 * visitors. */
bool visitor_try_charge(struct api *, const struct caller *, size_t bytes);
/* Adds `count` / `divisor` times the cost of such a message, even without allowance. Only for
 * visitors. */
void visitor_add_debt(struct api *, const struct caller *, size_t bytes, uint64_t count,
                      uint64_t divisor);
/* If `is_used`, refuses `field` because a public token cannot do `action`, such as "set a weight".
 */
bool visitor_check_unused(struct api *, struct http_exchange *, const struct caller *, bool is_used,
                          const char *field, const char *action);
/* Refuses the ID of a signalling client, whether or not that peer exists. */
bool visitor_check_peer_id(struct api *, struct http_exchange *, const struct caller *,
                           struct span peer_id);
/* Returns true if the caller must get the same responses as if this peer did not exist. */
bool visitor_is_hidden_from(const struct api *, const struct caller *, struct span peer_id);
/* Like visitor_check_peer_id, and responds with 404 for a hidden peer. */
bool visitor_check_peer(struct api *, struct http_exchange *, const struct caller *,
                        struct span peer_id);
/* The same for POST /heartbeat, which needs no lease token. */
bool visitor_check_heartbeat(struct api *, struct http_exchange *, const struct caller *,
                             struct span peer_id);

/* Returns false if a visitor's heartbeat must not restore this peer after its expiry, because its
 * ID is a key. Its health report would return with it, and so make it a member of a pool. */
bool visitor_may_revive(const struct caller *caller, struct span peer_id);
/* Returns true if a visitor has sent the listed description of an unprotected peer. */
bool visitor_repeats_registration(const struct api *, const struct caller *,
                                  const struct gossip_registration *);
/* Refuses a message whose `from` is a service, or a hidden or unprotected peer. */
bool visitor_check_sender(struct api *, struct http_exchange *, const struct caller *,
                          struct span peer_id);
/* Applies rule 3, and visitor_check_peer_id. */
bool visitor_check_registration(struct api *, struct http_exchange *, const struct caller *,
                                const struct gossip_registration *);

/* Applies rule 2 to a registration that already has the client's own lease token, if any. */
void visitor_protect(struct api *, const struct caller *, struct gossip_registration *);
/* Adds a visitor's claim (handover.h) to a heartbeat that needs no lease token. `own_hash` is the
 * hash of the client's own token, or NULL. */
void visitor_claim(struct api *, const struct caller *, const uint8_t *own_hash, struct command *);
/* Returns true, and the peer's TTL, if the peer passes on once its address has been silent. */
bool visitor_owns_by_address(const struct api *, struct span peer_id, uint32_t *ttl_s);
/* Adds the derived lease token to a command, if that token protects the command's peer. */
void visitor_authorize(struct api *, const struct caller *, struct command *);
/* Computes the hash of the lease token that a new registration of this visitor gets. */
void visitor_token_hash(struct api *, const struct caller *, struct span peer_id,
                        uint8_t hash[LEASE_TOKEN_HASH_BYTES]);

/* Call this just before the request becomes a stream. Counts the connection towards the visitor's
 * address instead of its proxy's, and checks that the address may have another stream. */
bool visitor_admit_stream(struct api *, struct http_exchange *, const struct caller *);
/* Checks that the visitor's address may have another of `things`, of which it has `count`. */
bool visitor_check_limit(struct api *, struct http_exchange *, const struct caller *, size_t count,
                         const char *things);

#define VISITOR_LIMIT_ADVICE                                                                    \
    "raise --visitor-limit if many visitors share an address, or set --trust-proxy if a proxy " \
    "hides their addresses"
