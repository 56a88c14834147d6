// SPDX-License-Identifier: Apache-2.0
/* saver.h - saves what a node needs after a restart, as the gossip core reports it */
#pragma once

#include <stdint.h>

#include "base/buffer.h"
#include "gossip/gossip.h"

struct saver {
    struct gossip *gossip;
    struct store *store; /* NULL without a data directory, like the next two */
    struct statement_file *deletions, *orphans;
    uint64_t self, epoch;
    int64_t wall_ahead_ms; /* wall-clock time minus monotonic time */
    /* Tags of the saved members, until it is known whether this is still their cluster. */
    struct buffer former_members;
};

void saver_init(struct saver *, struct gossip *, uint64_t epoch, struct store *);
void saver_on_event(struct saver *, const struct gossip_event *);
