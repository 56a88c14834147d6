// SPDX-License-Identifier: Apache-2.0
/* barriers.h - tells the gossip core when the writes before a GOSSIP_EVENT_BARRIER are saved */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "gossip/gossip.h"
#include "node/storage/statement_file.h"
#include "node/storage/store.h"
#include "node/system/loop.h"

struct barriers {
    struct gossip *gossip;
    struct store *store; /* NULL without a data directory */
    struct statement_file *deletions;
    TAILQ_HEAD(, held_barrier) held;
    struct loop_wake progress; /* sent by the threads that write the files */
    struct loop_timer timeout;
    bool is_stuck; /* the disk has not responded in time, nor made any progress since */
    void (*on_done)(void *context);
    void *context;
};

/* `on_done` is called after the core has been told about barriers that had to wait. */
void barriers_init(struct barriers *, struct loop *, struct gossip *, void (*on_done)(void *),
                   void *context);
/* Makes barriers wait for these files. Close the deletions before calling barriers_free. */
void barriers_use(struct barriers *, struct store *, struct statement_file *);
void barriers_free(struct barriers *);
/* Call this after all earlier events have been passed to the store and to the other threads. */
void barriers_add(struct barriers *, const struct gossip_barrier *);
