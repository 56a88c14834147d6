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

struct held_barrier {
    TAILQ_ENTRY(held_barrier) next;
    struct gossip_barrier barrier;
    uint64_t store_mark, deletions_mark, orphans_mark; /* 0 if it does not wait for that file */
    uint64_t began_ms;
};

struct barriers {
    struct gossip *gossip;
    struct store *store; /* NULL without a data directory */
    struct statement_file *deletions, *orphans;
    struct held_barrier probe; /* measures the disk, even if no client is waiting */
    uint64_t slow_until_ms;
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
/* Makes barriers wait for these files. Close the last two before calling barriers_free. */
void barriers_use(struct barriers *, struct store *, struct statement_file *deletions,
                  struct statement_file *orphans);
/* Call this about once a second. Reports a slow or failing disk to store_set_health. */
void barriers_probe(struct barriers *);
void barriers_free(struct barriers *);
/* Call this after all earlier events have been passed to the store and to the other threads. */
void barriers_add(struct barriers *, const struct gossip_barrier *);
