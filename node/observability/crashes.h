// SPDX-License-Identifier: Apache-2.0
/* crashes.h - finds the nodes that keep crashing */
#pragma once

#include "base/restart_series.h"
#include "gossip/gossip.h"

struct api;
struct node_problems;

/* Zeroed memory is valid. */
struct crashes {
    struct crashed_node *nodes; /* those that have restarted recently */
    size_t count, capacity;
    bool has_begun;
};

void crashes_free(struct crashes *);
/* Call this on the first HTTP thread, before the event changes the view. */
void crashes_on_event(struct api *, struct crashes *, const struct gossip_event *);
void crashes_find_problems(const struct api *, struct crashes *, struct node_problems *);
/* Reads {"count":2,"first_ms":1,"last_ms":9}. A member that is no whole number counts as 0. */
struct restart_series crashes_read_series(struct span object);
