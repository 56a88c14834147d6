// SPDX-License-Identifier: Apache-2.0
/* carrier_mark.h - recognizes the internal peers that carry known services (gossip/known/) */
#pragma once

#include "gossip/wire/statement.h"

#define CARRIER_ID_PREFIX "known-service-"
/* Takes the place of the hash of a lease token. Clients can only send tokens, and none has this
 * hash, so they can neither forge nor replace a carrier, at a node of any release. */
#define CARRIER_TOKEN_HASH "aurora-known-svc"

/* Returns true if the statement, which must be a readable record, is a carrier. Then decodes it. */
static inline bool carrier_mark_read(struct span statement, struct record *record)
{
    struct span id = statement_peer_id_of(statement);
    return id.len > strlen(CARRIER_ID_PREFIX) &&
           memcmp(id.data, CARRIER_ID_PREFIX, strlen(CARRIER_ID_PREFIX)) == 0 &&
           statement_read_record(statement, record) && record->has_token &&
           memcmp(record->token_hash, CARRIER_TOKEN_HASH, LEASE_TOKEN_HASH_BYTES) == 0;
}
