// SPDX-License-Identifier: Apache-2.0
/* why.h - GET /v1/why: recent events about a peer or a node
 *
 * Events are kept in a ring buffer, where new events replace the oldest. The system allocates its
 * memory page by page, as the buffer fills. Why a peer went is remembered for longer
 * (departures.h). */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/json_writer.h"
#include "gossip/gossip.h"
#include "node/cluster/view/view.h"
#include "node/observability/trouble.h"
#include "node/registry/api/limits.h"
#include "node/registry/api/loss_sync.h"

/* The gossip core may report a dead member as alive, and correct this a moment later
 * (why_is_tentative). This is how many other events may come between the two. */
#define WHY_TENTATIVE_EVENTS 256

struct api;
struct why_event;

struct why {
    struct why_event *ring; /* array of WHY_EVENTS_MAX events */
    uint64_t count;         /* total number of events ever recorded */
    enum trouble trouble;   /* this node's problem as of the last status event */
    struct departures *departures;
    struct loss_sync loss_sync;
    int64_t started_ms; /* when this node started (monotonic clock) */
};

void why_init(struct api *);
/* Reads the saved departures, if the node has a data directory. */
void why_begin(struct api *, struct loop *);
void why_free(struct api *);
/* Records an event. Call this before view_apply, because the view's old state shows whether the
 * event changes anything. */
void why_record(struct api *, enum trouble, const struct gossip_event *);
/* Returns true if event number `at` reports a previously unknown member as alive. Such an event may
 * be false: the gossip core first reports even long-dead members as alive, and corrects this a
 * moment later. */
bool why_is_tentative(const struct why *, uint64_t at);
/* Writes event number `at` as an object. Returns false if the event is not about a node, or if it
 * is a minor one, such as an accusation, or was already known before the last restart. */
bool why_put_news(const struct why *, const struct view *, uint64_t at, struct json_writer *);
/* Writes the last registration of a peer that is gone as "last", if it is known. */
void why_put_last(const struct why *, const struct view *, struct span peer_id,
                  struct json_writer *);
/* Writes an array of the events about this peer or node, oldest first, and returns their number.
 * `node` is NULL if the view has no such node; a forgotten node is then found by name. */
size_t why_put(const struct why *, const struct view *, struct span peer_id,
               const struct view_member *node, struct json_writer *);
