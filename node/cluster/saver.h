// SPDX-License-Identifier: Apache-2.0
/* saver.h - carries out the decisions of gossip/saving.h in the files of the data directory, and
 * watches the speed and health of the disk */
#pragma once

#include "base/buffer.h"
#include "gossip/gossip.h"
#include "node/system/loop.h"

struct saver {
    struct saving saving;
    struct store *store; /* NULL without a data directory, like the next two */
    struct statement_file *deletions, *orphans;
    uint64_t self;
    /* Tags of the saved members, until it is known whether this is still their cluster. */
    struct buffer former_members;
    struct save_wait probe; /* measures the disk, even if no client is waiting */
    uint64_t slow_until_ms;
    uint64_t failed_ms;        /* when the disk was last seen failing, or 0 */
    struct loop_wake progress; /* sent by the threads that write the files */
    struct loop_timer timeout;
    void (*on_saved)(void *context);
    void *context;
};

/* `on_saved` is called after the disk has made progress, which may have given the core input. */
void saver_init(struct saver *, struct loop *, struct gossip *, struct store *,
                void (*on_saved)(void *), void *context);
/* Takes over the files and the buffer. With a store, call this before the first event. */
void saver_use_files(struct saver *, struct statement_file *deletions,
                     struct statement_file *orphans, struct buffer former_members);
void saver_free(struct saver *);
/* A barrier that needs no disk is complete at once, because each thread applies its queued events
 * before it reads the next request. So pass all earlier events to the other threads first. */
void saver_on_event(struct saver *, const struct gossip_event *);
/* Call this after each batch of events. */
void saver_write_ends(struct saver *);
/* Tells the other nodes when this one can no longer save its data, and when it can again. */
void saver_announce_health(struct saver *, struct gossip *, struct gossip_time now);
