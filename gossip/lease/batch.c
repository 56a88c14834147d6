// SPDX-License-Identifier: Apache-2.0
/* batch.c - groups the new operations of our log into batches, and decides when to broadcast
 * them */
#include "gossip/lease/batch.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/lease/confirm.h"
#include "gossip/lease/lease.h"
#include "gossip/membership/mtu.h"
#include "gossip/records/entries.h"
#include "gossip/spread/spread.h"

/* If no batch can be sent for this long, reply to the waiting clients anyway. Other nodes will then
 * have to pull the operations. */
#define STUCK_MS 2000
/* Space for statements in a SPREAD message. */
#define BATCH_LIST_BYTES       (MESSAGE_MAX_BYTES - SPREAD_OVERHEAD_MAX_BYTES)
#define STATEMENT_HEADER_BYTES 3 /* type and length in front of each statement */
static_assert(BATCH_LIST_BYTES >= STATEMENT_MAX_BYTES + STATEMENT_HEADER_BYTES,
              "a batch must hold any statement but a large record");

/* Broadcasts as many operations as fit into one packet, starting after version `from`. Returns the
 * version of the last one. */
static uint64_t batch_spread(struct gossip *g, uint64_t from)
{
    const struct log *own = g->registry->own;
    uint8_t bytes[STATEMENT_HEADER_BYTES + RECORD_MAX_BYTES];
    struct wire_writer list = {.data = bytes, .capacity = sizeof bytes};
    size_t room = mtu_room_of_all(g) - SPREAD_OVERHEAD_MAX_BYTES;
    uint32_t count = 0;
    bool is_last = false;
    uint64_t to = entries_read_range(own, from, room, &list, &count, &is_last);
    assert(to > from && to <= own->applied);
    struct wire_batch batch = {
        .home = own->home,
        .epoch = own->epoch,
        .v0 = from,
        .v1 = to,
        .applied = own->applied,
        .floor = own->floor,
        .statements = wire_list_of(&list, count),
    };
    spread_batch(g, &batch);
    g->leases->batch_bytes -= list.len < g->leases->batch_bytes ? list.len : g->leases->batch_bytes;
    return to;
}

/* Sends clients the replies that were held back until all operations up to this version had been
 * sent. */
static void replies_release(struct gossip *g, uint64_t version)
{
    struct leases *leases = g->leases;
    while (leases->waiting_first < leases->waiting_count &&
           leases->waiting[leases->waiting_first].version <= version)
        confirm_reply(g, leases->waiting[leases->waiting_first++].reply);
    size_t left = leases->waiting_count - leases->waiting_first;
    if (leases->waiting_first == 0 || left > leases->waiting_first)
        /* Move the remaining replies to the front only when they are fewer than those already sent.
         * This keeps the average cost per reply constant. */
        return;
    memcpy(leases->waiting, leases->waiting + leases->waiting_first,
           left * sizeof *leases->waiting);
    leases->waiting_first = 0;
    leases->waiting_count = left;
}

static bool is_pending(const struct gossip *g)
{
    return g->leases->batch_from < g->registry->own->applied;
}

static void batch_wait(struct gossip *g)
{
    struct timer *timer = &g->leases->batch_timer;
    if (is_pending(g) && !timer_is_set(timer))
        timer_set(&g->timers, timer, TIMER_BATCH, g->now.mono_ms + BATCH_DELAY_MS);
}

/* Broadcasts pending operations as long as flow control allows. If `is_last_full` is true, sends
 * only full packets, and lets the remaining operations wait for more. */
static void push(struct gossip *g, bool is_last_full)
{
    struct leases *leases = g->leases;
    while (is_pending(g) && spread_has_room(g) &&
           (!is_last_full || leases->batch_bytes > BATCH_LIST_BYTES)) {
        leases->batch_from = batch_spread(g, leases->batch_from);
        leases->pushed_ms = g->now.mono_ms;
    }
    if (!is_pending(g)) {
        leases->batch_bytes = 0;
        leases->is_awaited = false;
    }
    replies_release(g, leases->batch_from);
    batch_wait(g);
}

void batch_skip(struct gossip *g)
{
    g->leases->batch_from = g->registry->own->applied;
    g->leases->batch_bytes = 0;
    g->leases->is_awaited = false;
    /* Send all replies that clients are waiting for, whatever their log versions: if a new epoch
     * has begun, these versions refer to the old log and cannot be compared with the new one. */
    replies_release(g, UINT64_MAX);
}

void batch_flush(struct gossip *g)
{
    push(g, false);
    batch_skip(g);
}

void batch_grow(struct gossip *g, size_t statement_bytes)
{
    if (!is_pending(g))
        g->leases->pushed_ms = g->now.mono_ms;
    g->leases->batch_bytes += STATEMENT_HEADER_BYTES + statement_bytes;
}

/* After a quiet period, the operation is sent immediately. Otherwise it waits for up to 5 ms to
 * share a broadcast, unless batch_hurry follows. Full packets never wait. */
void batch_operation_added(struct gossip *g)
{
    struct leases *leases = g->leases;
    bool was_quiet = leases->last_operation_ms + BATCH_QUIET_MS <= g->now.mono_ms ||
                     leases->last_operation_ms == 0;
    leases->last_operation_ms = g->now.mono_ms;
    push(g, !was_quiet);
}

/* The notice is handled at the end of the current input, so registrations that arrived together
 * still share their packets. */
void batch_hurry(struct gossip *g)
{
    if (!is_pending(g) || g->leases->is_awaited)
        return;
    g->leases->is_awaited = true;
    notice_leave(g, (struct notice){.kind = NOTICE_FLOW});
}

/* Packets that are not full may use only half of the flow-control window. If they could use all of
 * it, a busy or distant cluster would accept only one operation where a packet holds several. */
void batch_on_room(struct gossip *g)
{
    push(g, !g->leases->is_awaited || spread_is_half_used(g));
}

void batch_on_timer(struct gossip *g)
{
    if (g->now.mono_ms - g->leases->pushed_ms >= STUCK_MS)
        batch_skip(g);
    push(g, false);
}

/* Replies only after the client's operation has been sent. Otherwise, a crash could lose a
 * registration that was already confirmed. This also creates back-pressure: when other nodes are
 * busy, clients can't register peers faster than those nodes can process them. */
void batch_reply(struct gossip *g, struct gossip_reply reply, uint64_t applied_before)
{
    struct leases *leases = g->leases;
    uint64_t applied = g->registry->own->applied;
    if (reply.request == REQUEST_ANSWERED) {
        blob_release(reply.record);
        return;
    }
    if (applied == applied_before || leases->batch_from == applied) {
        confirm_reply(g, reply);
        return;
    }
    assert(timer_is_set(&leases->batch_timer));
    if (leases->waiting_count == leases->waiting_capacity) {
        leases->waiting_capacity = leases->waiting_capacity == 0 ? 8 : 2 * leases->waiting_capacity;
        leases->waiting =
            mem_resize(leases->waiting, leases->waiting_capacity * sizeof *leases->waiting);
    }
    leases->waiting[leases->waiting_count++] = (struct batch_reply){applied, reply};
    batch_hurry(g);
}
