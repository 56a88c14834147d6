// SPDX-License-Identifier: Apache-2.0
/* expired.h - remembers the last records of expired peers that their clients may revive
 *
 * Neither a lease ticket nor a heartbeat carries the record, which would not show what has happened
 * to the peer since. A node that has restarted does not know that either, so nothing is saved. */
#pragma once

#include <sys/queue.h>

#include "base/table.h"
#include "gossip/wire/blob.h"

struct gossip;
struct entry;

struct expired_records {
    struct table by_id;
    /* Peers with a ticket have their own list, so that no others can push them out. */
    struct expired_list {
        TAILQ_HEAD(, expired) by_age;
        size_t bytes;
    } with_ticket, plain;
};

/* Remembers the record if its peer uses a ticket, or if only tokenless heartbeats have kept it. */
void expired_keep(struct gossip *, const struct blob *record);
/* Forgets the peer's record if it is listed again, or a client has replaced or removed it. */
void expired_on_winner(struct gossip *, const struct entry *winner);
/* Returns the record, which lasts until the registry changes, or NULL. */
struct blob *expired_find(const struct gossip *, struct span peer_id);
void expired_free(struct gossip *);
