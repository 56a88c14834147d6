// SPDX-License-Identifier: Apache-2.0
/* default_address.h - applies the rules of gossip/health/placement.h to this machine */
#pragma once

#include "node/registry/api/api.h"
#include "node/registry/peers/checks.h"
#include "node/registry/peers/registration_body.h"

/* In a cluster of several machines, chooses the address of a peer that registers over loopback
 * without one, and points the check of a peer on this machine at its listed address. Sets
 * `address_doubt` and `is_private` if other machines may be unable to connect. */
void default_address_choose(const struct api *, struct registration_body *);
/* Returns true, and writes a sentence, if default_address_choose has found such a doubt. */
bool default_address_warning(const struct registration_body *, char out[BODY_WARNING_MAX_BYTES]);
/* Returns true if the peer has a loopback address, although the cluster has other machines. */
bool default_address_is_unreachable(const struct api *, const struct peer_description *);
/* If other machines cannot reach a new instance of this machine, returns an instance of its service
 * here that they can reach, and that a deployment would stop next. Otherwise, returns NULL. */
const struct view_peer *default_address_find_better(const struct api *,
                                                    const struct registration_body *);
/* Chooses again for a peer of this machine, and tells the gossip core if the result differs. */
void default_address_update(struct api *, const struct record *);
/* Does that for the next few peers. Call this every second. */
void default_address_follow(struct api *, struct address_follower *);
/* Returns true if other nodes can run the check: its target means the same on every host, and the
 * peer is not listed at another IP address. */
bool default_address_is_shared(const struct api *, const struct peer_description *,
                               const struct addr *target);
/* Writes into a registration that this node has accepted its check, and whether that can move. */
void default_address_place(const struct api *, struct gossip_registration *);
