// SPDX-License-Identifier: Apache-2.0
/* events.c - the queue of events for the host program */
#include "gossip/core/events.h"

#include <assert.h>

#include "base/large_block.h"
#include "gossip/core/core.h"
#include "gossip/core/letter.h"
#include "gossip/wire/blob.h"

#define EVENTS_FIRST_CAPACITY 64
#define EVENTS_KEPT_CAPACITY  8192 /* a larger queue is freed when its burst is over */

/* The queue grows instead of dropping events, because after a lost event the host program's view
 * would stay wrong forever. It can't grow without limit, because pulls pause when it is half full
 * (pull_is_held). */
static void events_grow(struct event_queue *queue)
{
    size_t capacity = queue->capacity == 0 ? EVENTS_FIRST_CAPACITY : queue->capacity * 2;
    struct gossip_event *ring = mem_alloc(capacity * sizeof *ring);
    for (size_t i = 0; i < queue->count; i++)
        ring[i] = queue->ring[(queue->first + i) % queue->capacity];
    large_block_free(queue->ring);
    queue->ring = ring;
    queue->first = 0;
    queue->capacity = capacity;
}

void event_push(struct gossip *g, struct gossip_event event)
{
    struct event_queue *queue = &g->events;
    assert(event.kind != 0);
    if (queue->count == queue->capacity)
        events_grow(queue);
    event.mono_ms = g->now.mono_ms;
    event.wall_ms = g->now.wall_ms;
    queue->ring[(queue->first + queue->count) % queue->capacity] = event;
    queue->count++;
    queue->has_urgent |= event.kind != GOSSIP_EVENT_MEMBER || event.member.state != MEMBER_ALIVE;
    if (queue->count == EVENTS_MAX / 2)
        g->stats.events_held++;
}

void event_reply(struct gossip *g, struct gossip_reply reply)
{
    event_push(g, (struct gossip_event){.kind = GOSSIP_EVENT_REPLY, .reply = reply});
}

void event_status_soon(struct gossip *g)
{
    timer_set(&g->timers, &g->report, TIMER_REPORT, g->now.mono_ms);
}

bool gossip_next_event(struct gossip *g, struct gossip_event *out)
{
    struct event_queue *queue = &g->events;
    if (queue->count == 0)
        return false;
    *out = queue->ring[queue->first];
    queue->count--;
    queue->has_urgent &= queue->count > 0;
    /* When the queue is empty, start again at the first slot. This way, the same few slots stay in
     * the CPU cache. */
    queue->first = queue->count == 0 ? 0 : (queue->first + 1) % queue->capacity;
    if (queue->count == 0 && queue->capacity > EVENTS_KEPT_CAPACITY) {
        large_block_free(queue->ring);
        *queue = (struct event_queue){0};
    }
    return true;
}

static struct blob *event_blob(const struct gossip_event *event)
{
    switch (event->kind) {
    case GOSSIP_EVENT_MEMBER: return event->member.alive;
    case GOSSIP_EVENT_PEER_UP:
    case GOSSIP_EVENT_PEER_UPDATE:
    case GOSSIP_EVENT_PEER_DOWN: return event->peer.record;
    case GOSSIP_EVENT_HEARTBEAT:
    case GOSSIP_EVENT_STANDBY:
    case GOSSIP_EVENT_LEASE_END: return event->heartbeat.record;
    case GOSSIP_EVENT_DELETION:
    case GOSSIP_EVENT_ORPHAN: return event->kept.statement;
    case GOSSIP_EVENT_CONFLICT: return event->conflict.alive;
    case GOSSIP_EVENT_CHECK: return event->check.record;
    case GOSSIP_EVENT_REPLY: return event->reply.record;
    default: return NULL;
    }
}

void gossip_event_release(struct gossip_event *event)
{
    blob_release(event_blob(event));
    if (event->kind == GOSSIP_EVENT_PEER_DOWN)
        blob_release(event->peer.failure);
    if (event->kind == GOSSIP_EVENT_STATUS)
        mem_free(event->status);
    if (event->kind == GOSSIP_EVENT_LETTER)
        letter_release(event->letter.letter);
    if (event->kind == GOSSIP_EVENT_PUBLISHED)
        letter_release(event->published.letter);
    if (event->kind == GOSSIP_EVENT_NOTE)
        letter_release(event->note.letter);
    if (event->kind == GOSSIP_EVENT_REPLY) {
        letter_release(event->reply.nodes);
        letter_release(event->reply.returned);
    }
    event->kind = 0;
}

void events_free(struct gossip *g)
{
    struct gossip_event event;
    while (gossip_next_event(g, &event))
        gossip_event_release(&event);
    mem_free(g->events.ring);
}
