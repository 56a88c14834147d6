// SPDX-License-Identifier: Apache-2.0
/* revoked.h - IDs of revoked access tokens
 *
 * Each ID begins with the token's expiry time, so sorting by ID also sorts by expiry time. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/registry/access/claims.h"

/* Maximum number of revoked IDs, which take 2.5 MB. There are never that many tokens, but a client
 * that may revoke tokens could also revoke made-up IDs. */
#define REVOKED_MAX 100000

struct revoked {
    char (*ids)[CLAIMS_ID_SIZE]; /* in ascending order */
    size_t count, room;
};

void revoked_free(struct revoked *);
bool revoked_has(const struct revoked *, const char *id);
/* Adds an ID. It must not be in the set yet, and the set must not be full (REVOKED_MAX). */
void revoked_add(struct revoked *, const char *id);
void revoked_remove(struct revoked *, size_t index, size_t count);
/* Removes the IDs of expired tokens. */
void revoked_expire(struct revoked *, uint64_t now_s);
