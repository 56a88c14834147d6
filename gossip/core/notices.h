// SPDX-License-Identifier: Apache-2.0
/* notices.h - notices, which let a low-level module inform higher-level ones that it must not call
 * directly
 *
 * The module queues a notice. Then effects.c calls the modules that need to act on it. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct blob;
struct gossip;

enum notice_kind {
    /* --- Queued by gossip/membership --- */
    NOTICE_MEMBER_CHANGED = 1, /* the state or epoch of the member `tag` has changed */
    NOTICE_MEMBER_TABLE, /* the member `tag` has been added to the table, or removed from it */
    NOTICE_MEMBER_OVER,  /* the member `tag` should be forgotten, with its peers */
    /* The member `tag` should be forgotten early, but its peers still expire as usual. */
    NOTICE_MEMBER_EXPIRED,
    NOTICE_EPOCH_RAISED, /* our own epoch was raised */
    NOTICE_MACHINE,      /* a machine's maintenance may have begun or ended */
    NOTICE_CUT_OFF,      /* we have been cut off, or can be reached again */
    NOTICE_JOINED,       /* all members must learn that we have joined. */
    /* We have joined a cluster. `tag` is the member that accepted us, or 0 if we start alone. */
    NOTICE_MEMBERS_KNOWN,
    /* The member `tag` has sent a probe, or answered one. `number` is its digest of all logs. */
    NOTICE_DIGEST,
    /* --- Queued by gossip/membership and gossip/records --- */
    NOTICE_NEWS, /* we have signed a statement that all members must receive */
    /* --- Queued by gossip/records --- */
    NOTICE_FIRST_SYNC, /* the first sync is complete */
    /* --- Queued by gossip/spread --- */
    NOTICE_FLOW, /* more batches of our log can be sent */
    /* --- Queued by gossip/records --- */
    /* The conflict rules may require this node to act. `statement` is an operation on the peer. */
    NOTICE_CONFLICT,
    /* The record `statement` was shown, hidden or orphaned. `number` is 1 if it is a registration
     * that was not shown before. Queued only if the host program runs health checks. */
    NOTICE_PEER,
};

struct notice {
    enum notice_kind kind;
    uint64_t tag;
    uint64_t number;
    struct blob *statement; /* the notice holds a reference */
};

/* A zeroed struct is an empty queue. */
struct notices {
    struct notice *all;
    size_t first, count, capacity;
};

void notice_leave(struct gossip *, struct notice);
/* Queues a NOTICE_NEWS, which keeps its own reference to the statement. */
void notice_news(struct gossip *, struct blob *statement);
/* Removes the next notice from the queue. The caller then owns its statement. Returns false if the
 * queue is empty. */
bool notice_next(struct gossip *, struct notice *);
void notices_free(struct gossip *);
