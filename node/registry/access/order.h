// SPDX-License-Identifier: Apache-2.0
/* order.h - an administrator's command that all nodes carry out
 *
 *  {"iss":"aurora","aud":CLUSTER,"order":"revoke","what":ID,"name":NAME,"by":ID,"exp":S}
 *
 * "name" (the name of the node to forget) and "by" (the ID of the administrator's token) are only
 * for the log. Older nodes neither write nor read them.
 *
 * Orders are distributed as peers (node/daemon/orders.h). Since anybody may register peers, orders
 * are signed like tokens (crypto/jws.h). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/span.h"
#include "gossip/base/limits.h"
#include "node/registry/access/claims.h"

#define ORDER_WHAT_SIZE 48

enum order_kind {
    ORDER_REVOKE = 1, /* revoke the access token whose ID is in `what` */
    ORDER_FORGET      /* forget a dead node; `what` contains its tag and last known epoch */
};

struct order {
    enum order_kind kind;
    char what[ORDER_WHAT_SIZE];
    char name[NODE_NAME_MAX_BYTES + 1]; /* name of the node to forget, or "" */
    char by[CLAIMS_ID_SIZE];            /* ID of the administrator's token, or "" */
    uint64_t ends_s;                    /* expiry time, in seconds since 1970 */
};

/* Creates an order that makes all nodes forget a dead node, unless it has come back with a higher
 * epoch. */
struct order order_to_forget(uint64_t tag, uint64_t epoch, uint64_t ends_s);
/* Extracts the tag and epoch of the node to forget. Returns false if they are malformed. */
bool order_whom(const struct order *, uint64_t *tag, uint64_t *epoch);

void order_write(const struct order *, const char *cluster, struct buffer *out);
/* Parses an administrator's order. Returns false if it is malformed, or meant for another
 * cluster. */
bool order_read(struct span payload, const char *cluster, struct order *);
