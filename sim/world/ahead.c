// SPDX-License-Identifier: Apache-2.0
/* ahead.c - processes inputs of simulated nodes ahead of time on a second thread, and holds the
 * outputs back until they are due */
#include "sim/world/ahead.h"

#include "sim/base/memory.h"
#include "sim/base/trial.h"
#include "sim/world/world.h"

#include <assert.h>
#include <sched.h>
#include <stdatomic.h>

enum { ACTS_MAX = 64, SECOND_US = 1000 * 1000 };
/* Out of every 8 simulated nodes, 5 normally run on the helper thread. They are always the same
 * ones, so that each stays in one processor's cache. The main thread gets fewer, because it also
 * does all other work. */
enum { EACH_OF = 8, ARE_HELPERS = 5 };
/* How many times to poll for the helper thread's result before yielding the processor. This takes a
 * few milliseconds, after which the helper is probably not running. */
enum { PATIENCE = 2 * 1000 * 1000 };

/* The state of an act (one input to a simulated node): waiting for the main thread, waiting for
 * either thread, running, or done. */
enum act_state { ACT_IS_WORLDS, ACT_IS_HELPERS, ACT_HAPPENS, ACT_IS_OVER };

/* The header of a packet in act.sent, the buffer of packets that a node sent. The encrypted packet
 * and its plaintext follow it. */
struct sent {
    struct addr to;
    uint16_t len;
};

struct act {
    _Atomic enum act_state state;
    bool is_for_core; /* true if this input goes to the node's gossip core */
    bool was_due;     /* for ticks: the core's deadline had passed */
    struct heap_slot slot;
    struct node *node;
    struct gossip_time time; /* the node's clocks when the input arrives */
    struct addr from;
    uint8_t *sent;
    size_t sent_bytes, sent_capacity, read_bytes;
    struct gossip_event *told;
    size_t told_count, told_capacity, heard_count;
    uint64_t deadline_ms;
};

struct ahead {
    struct world *world;
    double (*now_s)(void);     /* returns the real time; NULL if there is no helper thread */
    struct trial trial;        /* measures whether the helper thread makes the world faster */
    struct act acts[ACTS_MAX]; /* ring buffer of acts (node inputs) */
    _Atomic size_t begun;      /* number of acts (node inputs) so far */
    /* Acts (node inputs) that are not due yet, sorted by time, latest first. */
    struct act *next[ACTS_MAX];
    size_t count;
    struct act *now; /* the act (node input) that the world is processing */
    /* The next two fields are used only by the helper thread. */
    size_t looked_at;
    struct sealed_last sealed;
};

struct ahead *ahead_new(struct world *world)
{
    struct ahead *ahead = memory_new(1, sizeof(*ahead));

    ahead->world = world;
    for (size_t i = 0; i < ACTS_MAX; i++)
        atomic_init(&ahead->acts[i].state, ACT_IS_OVER);
    return ahead;
}

void ahead_expect_help(struct ahead *ahead, double (*now_s)(void))
{
    ahead->now_s = now_s;
}

void ahead_free(struct ahead *ahead)
{
    if (ahead == NULL)
        return;
    assert(ahead->count == 0);
    for (size_t i = 0; i < ACTS_MAX; i++) {
        free(ahead->acts[i].sent);
        free(ahead->acts[i].told);
    }
    free(ahead);
}

/* --- Running a core --- */

static uint8_t *sent_room(struct act *act)
{
    size_t most = sizeof(struct sent) + PACKET_MAX_BYTES + PACKET_PLAIN_MAX_BYTES;

    if (act->sent_capacity - act->sent_bytes < most) {
        act->sent_capacity = 2 * act->sent_capacity + most;
        act->sent = memory_resize(act->sent, act->sent_capacity);
    }
    return act->sent + act->sent_bytes;
}

static void take_packets(struct act *act, const struct sealed_last *sealed)
{
    struct sent sent;
    uint8_t *room = sent_room(act);
    size_t len;

    gossip_check_all(act->node->core, act->time);
    while (gossip_next_packet(act->node->core, act->time, &sent.to, room + sizeof(sent), &len)) {
        sent.len = (uint16_t)len;
        memcpy(room, &sent, sizeof(sent));
        memcpy(room + sizeof(sent) + len, sealed->plain, sealed->plain_len);
        act->sent_bytes += sizeof(sent) + len + sealed->plain_len;
        room = sent_room(act);
    }
}

static void take_events(struct act *act)
{
    struct gossip_event event;

    while (gossip_next_event(act->node->core, &event)) {
        act->told =
            memory_grow(act->told, &act->told_capacity, act->told_count, sizeof(*act->told));
        act->told[act->told_count++] = event;
    }
}

static void act_happen(struct act *act, struct sealed_last *sealed, struct sealed_last *usual)
{
    struct gossip *core = act->node->core;

    gossip_share_sealed(core, sealed);
    if (act->slot.entry->kind == HEAP_PACKET) {
        const struct packet *packet = (const struct packet *)act->slot.entry;

        sealed->laid_open = packet->is_open ? packet->bytes : NULL;
        gossip_receive(core, act->time, &act->from, packet->bytes, packet->len);
    } else {
        act->was_due = gossip_deadline_ms(core) <= act->time.mono_ms;
        if (act->was_due)
            gossip_tick(core, act->time);
    }
    take_packets(act, sealed);
    take_events(act);
    act->deadline_ms = gossip_deadline_ms(core);
    gossip_share_sealed(core, usual);
    atomic_store_explicit(&act->state, ACT_IS_OVER, memory_order_release);
}

static bool act_begin(struct act *act, enum act_state whose)
{
    return atomic_load_explicit(&act->state, memory_order_relaxed) == whose &&
           atomic_compare_exchange_strong(&act->state, &whose, ACT_HAPPENS);
}

bool ahead_help(void *context)
{
    struct ahead *ahead = context;
    size_t begun = atomic_load_explicit(&ahead->begun, memory_order_acquire);

    if (begun - ahead->looked_at > ACTS_MAX)
        ahead->looked_at = begun - ACTS_MAX;
    while (ahead->looked_at != begun) {
        struct act *act = &ahead->acts[ahead->looked_at++ % ACTS_MAX];

        if (!act_begin(act, ACT_IS_HELPERS))
            continue;
        act_happen(act, &ahead->sealed, &ahead->world->sealed);
        return true;
    }
    return false;
}

/* Waits for an act (a node input) to finish. While the helper thread runs it, this thread runs
 * later acts. */
static void act_await(struct ahead *ahead, struct act *act)
{
    struct sealed_last *sealed = &ahead->world->sealed;
    size_t left = ahead->count, looks = 0;

    if (act_begin(act, ACT_IS_WORLDS) || act_begin(act, ACT_IS_HELPERS))
        act_happen(act, sealed, sealed);
    while (atomic_load_explicit(&act->state, memory_order_acquire) != ACT_IS_OVER)
        if (left > 0 && act_begin(ahead->next[--left], ACT_IS_WORLDS)) {
            act_happen(ahead->next[left], sealed, sealed);
        } else if (++looks > PATIENCE) {
            sched_yield();
        }
}

/* --- What may run early --- */

/* Returns how far ahead of virtual time a node may run: by the shortest latency, since no packet
 * can arrive sooner. Returns 0 if it must not run ahead. */
static uint64_t reach_us(const struct world *world)
{
    const struct network_faults *faults = &world->network.faults;
    bool is_steady = faults->latency_sigma <= 0 && faults->latency_pareto <= 0;

    return is_steady && world->store != NULL && world->guest == NULL ? faults->latency_us : 0;
}

/* Returns the only node that this scheduled event affects, or NULL if it may affect several. */
static struct node *node_of(struct world *world, const struct heap_entry *entry)
{
    if (entry->kind == HEAP_PACKET)
        return &world->nodes[((const struct packet *)entry)->to];
    if (entry->kind == HEAP_DEADLINE)
        return (struct node *)(void *)((char *)(uintptr_t)entry - offsetof(struct node, deadline));
    return NULL;
}

static bool is_for_core(const struct world *world, const struct node *node,
                        const struct heap_slot *slot)
{
    const struct packet *packet = (const struct packet *)slot->entry;

    if (!world_is_present(world, node->index) || world_is_served(node))
        return false;
    if (slot->entry->kind == HEAP_DEADLINE)
        return node->due_us <= slot->at_us;
    return !packet->is_refusal && packet->from < NODES_MAX;
}

static void act_put(struct ahead *ahead, struct act *act, struct node *node)
{
    const struct world *world = ahead->world;
    bool is_packet = act->slot.entry->kind == HEAP_PACKET;
    size_t at = ahead->count++;

    act->node = node;
    act->sent_bytes = act->read_bytes = act->told_count = act->heard_count = 0;
    act->is_for_core = node->ahead++ == 0 && is_for_core(world, node, &act->slot);
    act->time = world_time_at(world, node->index, act->slot.at_us);
    if (is_packet && act->is_for_core)
        act->from = address_at(&world->addresses, ((struct packet *)act->slot.entry)->source);
    for (; at > 0 && heap_is_before(&ahead->next[at - 1]->slot, &act->slot); at--)
        ahead->next[at] = ahead->next[at - 1];
    ahead->next[at] = act;
    if (act->is_for_core)
        atomic_store_explicit(&act->state,
                              node->index % EACH_OF < ARE_HELPERS ? ACT_IS_HELPERS : ACT_IS_WORLDS,
                              memory_order_release);
    atomic_fetch_add_explicit(&ahead->begun, 1, memory_order_release);
}

/* Returns true if a second thread makes this world faster. It does not if the processors are far
 * apart, or busy with other programs. */
static bool is_helped(struct ahead *ahead)
{
    return ahead->now_s != NULL &&
           trial_is_second(&ahead->trial, ahead->world->steps, ahead->now_s);
}

/* Nodes must not run ahead past the next full second, when the checkers inspect all of them, or
 * past the next cleanup of the statements that they share. */
void ahead_look(struct ahead *ahead, uint64_t limit_us)
{
    struct world *world = ahead->world;
    uint64_t until_us = world->now_us + reach_us(world);
    const struct heap_slot *first;

    if (until_us == world->now_us || !is_helped(ahead))
        return;
    if (until_us > limit_us)
        until_us = limit_us;
    if (until_us >= world->second_us + SECOND_US)
        until_us = world->second_us + SECOND_US - 1;
    if (until_us >= world->sweep_us)
        until_us = world->sweep_us - 1;
    while (ahead->count < ACTS_MAX && (first = heap_first(&world->heap)) != NULL &&
           first->at_us <= until_us) {
        struct act *act = &ahead->acts[atomic_load(&ahead->begun) % ACTS_MAX];
        struct node *node = node_of(world, first->entry);

        /* Leave a timer in the heap if an earlier packet to the same node may still change its
         * deadline. */
        bool may_move = node != NULL && node->ahead > 0 && first->entry->kind == HEAP_DEADLINE;
        if (node == NULL || may_move || act->node != NULL)
            break;
        act->slot = *first;
        heap_pop(&world->heap);
        act_put(ahead, act, node);
    }
}

/* --- Handing out results in order --- */

/* Returns the earliest act (node input) that was taken from the heap, or NULL if an entry still in
 * the heap is due before it. */
static struct act *next_act(const struct ahead *ahead)
{
    const struct heap_slot *first = heap_first(&ahead->world->heap);
    struct act *act = ahead->count > 0 ? ahead->next[ahead->count - 1] : NULL;

    return act == NULL || (first != NULL && heap_is_before(first, &act->slot)) ? NULL : act;
}

uint64_t ahead_next_us(const struct ahead *ahead)
{
    const struct act *act = next_act(ahead);

    return act != NULL ? act->slot.at_us : heap_next_us(&ahead->world->heap);
}

struct heap_entry *ahead_pop(struct ahead *ahead)
{
    struct act *act = next_act(ahead);

    ahead_forget(ahead);
    ahead->now = act;
    if (act == NULL)
        return heap_pop(&ahead->world->heap);
    ahead->count--;
    act->node->ahead--;
    act_await(ahead, act);
    return act->slot.entry;
}

void ahead_settle(struct ahead *ahead)
{
    for (size_t i = 0; i < ahead->count; i++)
        act_await(ahead, ahead->next[i]);
}

bool ahead_has_happened(const struct ahead *ahead)
{
    return ahead->now != NULL && ahead->now->is_for_core;
}

bool ahead_was_due(const struct ahead *ahead)
{
    return ahead->now->was_due;
}

bool ahead_next_packet(struct ahead *ahead, struct addr *to, uint8_t *bytes, size_t *len)
{
    struct act *act = ahead->now;
    const uint8_t *read = act->sent + act->read_bytes;
    struct sent sent;

    if (act->read_bytes == act->sent_bytes)
        return false;
    memcpy(&sent, read, sizeof(sent));
    read += sizeof(sent);
    size_t plain_len = sent.len - SEAL_OVERHEAD;
    sealed_remember(&ahead->world->sealed, span_of(read, sent.len),
                    span_of(read + sent.len, plain_len));
    memcpy(bytes, read, sent.len);
    *to = sent.to;
    *len = sent.len;
    act->read_bytes += sizeof(sent) + sent.len + plain_len;
    return true;
}

bool ahead_next_event(struct ahead *ahead, struct gossip_event *event)
{
    struct act *act = ahead->now;

    if (act->heard_count == act->told_count)
        return false;
    *event = act->told[act->heard_count++];
    return true;
}

uint64_t ahead_deadline_ms(const struct ahead *ahead)
{
    return ahead->now->deadline_ms;
}

void ahead_forget(struct ahead *ahead)
{
    if (ahead->now != NULL)
        ahead->now->node = NULL;
    ahead->now = NULL;
}
