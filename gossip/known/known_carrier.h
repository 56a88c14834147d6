// SPDX-License-Identifier: Apache-2.0
/* known_carrier.h - the internal peer that carries one entry of the known services to all nodes
 *
 * Older releases relay and hide such a peer. Its ID depends only on the service's name, so a new
 * entry or key replaces the record. */
#pragma once

#include "crypto/hidden.h"
#include "crypto/seal.h"
#include "gossip/core/request.h"
#include "gossip/known/known_table.h"
#include "gossip/wire/blob.h"

#define KNOWN_CARRIER_ARCHETYPE "aurora-order"
#define KNOWN_CARRIER_TTL_S     3600
#define KNOWN_CARRIER_ID_SIZE   48

/* Derived from the cluster's keys. The first one signs, and all verify. An open cluster has none.
 */
struct known_signer {
    uint8_t keys[SEAL_KEYS_MAX][HIDDEN_KEY_BYTES];
    size_t count;
};

struct known_carrier {
    struct gossip_registration registration; /* its strings are stored in this struct */
    char id[KNOWN_CARRIER_ID_SIZE];
    char metadata[KNOWN_JSON_BYTES];
};

/* Writes the ID of the carrier for this service to `room`, and returns it. */
struct span known_carrier_id(const char *name, char room[KNOWN_CARRIER_ID_SIZE]);
/* `current` is the record that has the carrier's ID now, or NULL. The registration replaces it even
 * if a client has taken the ID. */
void known_carrier_make(struct known_carrier *, const struct known_entry *,
                        const struct known_signer *, const struct blob *current);
/* Returns false if the record is no carrier, or is not signed with one of the keys. */
bool known_carrier_read(const struct blob *record, const struct known_signer *,
                        struct known_entry *);
