// SPDX-License-Identifier: Apache-2.0
/* bridge.c - queues between the gossip thread and the HTTP threads */
#include "node/cluster/bridge/bridge.h"

#include <assert.h>
#include <stdatomic.h>
#include <stddef.h>
#include <string.h>

#include "base/mem.h"
#include "gossip/core/letter.h"
#include "node/cluster/bridge/spares.h"
#include "node/system/counters.h"
#include "node/system/queue.h"

/* A queue with fewer free slots counts as full. This keeps one slot free: if an HTTP thread is
 * suspended while removing an event, the event no longer counts but still occupies its slot. */
#define EVENTS_SPARE 2
/* Changes to members and peers take longest to apply, and every request of a loop iteration may
 * find the queue full of them again. So after the first sync, they fill it only this far. */
#define EVENTS_CHANGES_MAX 192
/* Space for strings in each recycled command. Few commands need more. */
#define COMMAND_TEXT_BYTES 512

/* The amount of work that one thread has queued for another. */
enum load { LOAD_NONE = 0, LOAD_LIGHT, LOAD_HEAVY };

struct bridge_end {
    struct bridge *bridge;
    size_t number;
    struct queue *events; /* queue of struct event_box */
    /* Recycled commands, allocated by this HTTP thread and freed by the gossip thread. */
    struct spares commands;
    struct loop_wake http;
    atomic_bool is_attached;
    /* How much work the gossip thread has queued for this HTTP thread since its last flush. Only
     * the gossip thread uses this. */
    enum load pushed;
    /* How much work this HTTP thread has queued for the gossip thread since its last flush. Only
     * this HTTP thread uses it. */
    enum load sent;
};

struct bridge {
    struct queue *commands;
    atomic_size_t letter_bytes; /* total size of the messages in `commands` */
    /* Messages to peers (struct event_box) that all HTTP threads have processed, returned to the
     * gossip thread with the result. */
    struct queue *answers;
    struct loop_wake gossip;
    atomic_bool gossip_attached;
    atomic_size_t events_max;      /* how much of each event queue is used */
    atomic_bool room_wanted;       /* the gossip thread is waiting for room in the event queues */
    atomic_size_t published_bytes; /* total size of group messages in the event queues */
    /* Recycled events, allocated by the gossip thread and freed by HTTP threads. */
    struct spares boxes;
    size_t end_count;
    struct bridge_end ends[];
};

/* An event that is queued for one or all HTTP threads. The last thread to finish with it frees its
 * content. */
struct event_box {
    /* Must be first, because pointers to the event are cast to event_box. */
    struct gossip_event event;
    atomic_uint references;
    struct bridge *bridge;
    atomic_bool is_taken; /* one of the threads has found the message's receiver */
    atomic_bool is_refused, is_returned;
};
static_assert((LETTERS_MAX & (LETTERS_MAX - 1)) == 0, "no more are offered, and all come back");
static_assert(offsetof(struct event_box, event) == 0, "event_box_of");

/* --- Waking the other thread --- */

static void load_add(enum load *load, bool is_light)
{
    if (!is_light)
        *load = LOAD_HEAVY;
    else if (*load == LOAD_NONE)
        *load = LOAD_LIGHT;
}

/* Wakes the thread that reads this queue. If it is asleep and there is little to do, does its work
 * on the calling thread instead. */
static void hand_over(enum load *load, const struct queue *queue, struct loop_wake *wake)
{
    if (*load == LOAD_LIGHT && queue_count(queue) <= BRIDGE_VISIT_MAX)
        loop_visit(wake);
    else if (*load != LOAD_NONE)
        loop_wake_send(wake);
    *load = LOAD_NONE;
}

/* --- Commands --- */

/* Returns the total size of everything that the command points to, which is stored directly after
 * the command. */
static size_t command_tail_bytes(const struct gossip_command *command)
{
    const struct gossip_letter *letter = &command->letter;
    const struct gossip_publication *publication = &command->publication;

    switch (command->kind) {
    case GOSSIP_REGISTER:
        return sizeof *command->registration +
               peer_description_bytes(&command->registration->peer) +
               command->registration->seen.len + command->registration->permit.scope.len;
    case GOSSIP_LOOK_UP:
    case GOSSIP_TELL_HOME: return command_bytes(&command->to_home);
    case GOSSIP_SEND: return letter->from.len + letter->to.len + letter->text.len;
    case GOSSIP_PUBLISH: return publication->from.len + publication->text.len;
    case GOSSIP_TELL_HOST: return command->note.text.len;
    case GOSSIP_CONFIRM: return command->peer_id.len;
    case GOSSIP_CHECK_RESULT: return command->check.peer_id.len;
    case GOSSIP_RELOCATE: return command->relocation.peer_id.len + command->relocation.address.len;
    case GOSSIP_OBSERVE: return command->seen.peer_id.len + command->seen.text.len;
    case GOSSIP_SET_GROUP:
    case GOSSIP_COUNT: break;
    }
    return 0;
}

struct gossip_command *bridge_command_new(struct bridge_end *end,
                                          const struct gossip_command *command)
{
    struct gossip_command *copy =
        spares_take(&end->commands, sizeof *copy + command_tail_bytes(command));
    struct gossip_registration *registration = (void *)(copy + 1);
    uint8_t *tail = (uint8_t *)(copy + 1);

    *copy = *command;
    switch (copy->kind) {
    case GOSSIP_REGISTER:
        *registration = *command->registration;
        tail = (uint8_t *)(registration + 1);
        span_take(&registration->seen, &tail);
        span_take(&registration->permit.scope, &tail);
        peer_description_copy(&registration->peer, tail);
        copy->registration = registration;
        break;
    case GOSSIP_LOOK_UP:
    case GOSSIP_TELL_HOME: command_copy(&copy->to_home, tail); break;
    case GOSSIP_SEND:
        span_take(&copy->letter.from, &tail);
        span_take(&copy->letter.to, &tail);
        span_take(&copy->letter.text, &tail);
        break;
    case GOSSIP_PUBLISH:
        span_take(&copy->publication.from, &tail);
        span_take(&copy->publication.text, &tail);
        break;
    case GOSSIP_TELL_HOST: span_take(&copy->note.text, &tail); break;
    case GOSSIP_CONFIRM: span_take(&copy->peer_id, &tail); break;
    case GOSSIP_CHECK_RESULT: span_take(&copy->check.peer_id, &tail); break;
    case GOSSIP_RELOCATE:
        span_take(&copy->relocation.peer_id, &tail);
        span_take(&copy->relocation.address, &tail);
        break;
    case GOSSIP_OBSERVE:
        span_take(&copy->seen.peer_id, &tail);
        span_take(&copy->seen.text, &tail);
        break;
    case GOSSIP_SET_GROUP:
    case GOSSIP_COUNT: break;
    }
    return copy;
}

void bridge_command_free(struct gossip_command *command)
{
    spares_give(command);
}

size_t bridge_command_text_bytes(const struct gossip_command *command)
{
    return command->kind == GOSSIP_SEND        ? command->letter.text.len
           : command->kind == GOSSIP_PUBLISH   ? command->publication.text.len
           : command->kind == GOSSIP_TELL_HOST ? command->note.text.len
                                               : 0;
}

/* Returns true if the command sends a short message. The gossip thread can process it quickly,
 * because it needs no signature, unlike a registration. */
static bool command_is_light(const struct gossip_command *command)
{
    size_t text_len = bridge_command_text_bytes(command);

    return text_len > 0 && text_len <= BRIDGE_VISIT_TEXT_BYTES;
}

/* --- Creating and freeing --- */

struct bridge *bridge_new(size_t ends)
{
    struct bridge *bridge = mem_alloc(sizeof *bridge + ends * sizeof bridge->ends[0]);

    assert(ends >= 1 && ends <= BRIDGE_ENDS_MAX);
    atomic_init(&bridge->events_max, BRIDGE_EVENTS_MAX);
    bridge->commands = queue_new(BRIDGE_COMMANDS_MAX);
    bridge->answers = queue_new(LETTERS_MAX);
    bridge->end_count = ends;
    spares_init(&bridge->boxes, sizeof(struct event_box));
    for (size_t i = 0; i < ends; i++) {
        bridge->ends[i].bridge = bridge;
        bridge->ends[i].number = i;
        bridge->ends[i].events = queue_new(BRIDGE_EVENTS_MAX);
        spares_init(&bridge->ends[i].commands, sizeof(struct gossip_command) +
                                                   sizeof(struct gossip_registration) +
                                                   COMMAND_TEXT_BYTES);
    }
    return bridge;
}

struct bridge_end *bridge_end_of(struct bridge *bridge, size_t number)
{
    assert(number < bridge->end_count);
    return &bridge->ends[number];
}

static void end_clear(struct bridge_end *end)
{
    const struct gossip_event *event;

    assert(!atomic_load(&end->is_attached));
    while ((event = bridge_next_event(end)) != NULL)
        bridge_event_done(event);
    queue_free(end->events);
    spares_free(&end->commands);
}

void bridge_free(struct bridge *bridge)
{
    struct gossip_command *command;
    uint64_t number;
    bool is_taken;

    if (bridge == NULL)
        return;
    assert(!atomic_load(&bridge->gossip_attached));
    while ((command = queue_pop(bridge->commands)) != NULL)
        bridge_command_free(command);
    for (size_t i = 0; i < bridge->end_count; i++)
        end_clear(&bridge->ends[i]);
    while (bridge_next_answer(bridge, &number, &is_taken))
        continue;
    spares_free(&bridge->boxes);
    queue_free(bridge->answers);
    queue_free(bridge->commands);
    mem_free(bridge);
}

/* --- For HTTP threads --- */

void bridge_attach_http(struct bridge_end *end, struct loop *loop, void (*on_events)(void *context),
                        void *context)
{
    loop_wake_init(&end->http, loop, on_events, context);
    atomic_store(&end->is_attached, true);
    bridge_events_again(end); /* there may be events from before this thread could be woken */
}

/* Returns true if there is room for another message. HTTP threads check this without a lock, so
 * each can exceed the limit by one message if several send at the same time. */
static bool has_room_for(struct bridge *bridge, size_t text_len)
{
    return text_len == 0 ||
           atomic_load(&bridge->letter_bytes) + text_len <= BRIDGE_LETTERS_BYTES_MAX;
}

bool bridge_send_command(struct bridge_end *end, struct gossip_command *command)
{
    struct bridge *bridge = end->bridge;

    assert(command != NULL && command->request >> BRIDGE_REQUEST_BITS == 0);
    command->request |= (uint64_t)end->number << BRIDGE_REQUEST_BITS;
    size_t text_len = bridge_command_text_bytes(command);
    bool is_sent = atomic_load(&bridge->gossip_attached) && has_room_for(bridge, text_len);
    bool is_light = command_is_light(command);
    /* Count the message before pushing it, because the gossip thread may subtract its size
     * immediately afterwards. */
    atomic_fetch_add(&bridge->letter_bytes, text_len);
    if (!is_sent || !queue_push(bridge->commands, command)) {
        atomic_fetch_sub(&bridge->letter_bytes, text_len);
        counter_add(commands_refused, 1);
        bridge_command_free(command);
        return false;
    }
    load_add(&end->sent, is_light);
    return true;
}

size_t bridge_command_count(const struct bridge_end *end)
{
    return queue_count(end->bridge->commands);
}

void bridge_flush_commands(struct bridge_end *end)
{
    if (atomic_load(&end->bridge->gossip_attached))
        hand_over(&end->sent, end->bridge->commands, &end->bridge->gossip);
}

/* Wakes the gossip thread if it is waiting for room in the event queues.
 *
 * The gossip thread cannot miss the new room: it sets room_wanted and then checks the queues again,
 * while we remove an event and then check room_wanted. Both threads use a full memory fence, so at
 * least one of them notices the other. */
static void bridge_offer_room(struct bridge_end *end)
{
    struct bridge *bridge = end->bridge;

    if (!atomic_load(&bridge->room_wanted) ||
        queue_count(end->events) > atomic_load(&bridge->events_max) / 4)
        return;
    if (atomic_exchange(&bridge->room_wanted, false) && atomic_load(&bridge->gossip_attached))
        loop_wake_send(&bridge->gossip);
}

const struct gossip_event *bridge_next_event(struct bridge_end *end)
{
    struct event_box *box = queue_pop(end->events);

    bridge_offer_room(end);
    return box == NULL ? NULL : &box->event;
}

/* Returns a message to the gossip thread, and reports whether its receiver was found. The queue
 * always has room, because it can hold the maximum number of such events. */
static void letter_goes_back(struct event_box *box)
{
    struct bridge *bridge = box->bridge;
    bool is_pushed = queue_push(bridge->answers, box);

    assert(is_pushed);
    (void)is_pushed;
    if (atomic_load(&bridge->gossip_attached))
        loop_wake_send(&bridge->gossip);
}

void bridge_event_retain(const struct gossip_event *event)
{
    atomic_fetch_add(&((struct event_box *)(uintptr_t)event)->references, 1);
}

void bridge_take_letter(const struct gossip_event *event)
{
    struct event_box *box = (struct event_box *)(uintptr_t)event;

    assert(event->kind == GOSSIP_EVENT_LETTER);
    atomic_store(&box->is_taken, true);
}

void bridge_refuse_letter(const struct gossip_event *event)
{
    assert(event->kind == GOSSIP_EVENT_LETTER);
    atomic_store(&((struct event_box *)(uintptr_t)event)->is_refused, true);
}

void bridge_return_letter(const struct gossip_event *event)
{
    assert(event->kind == GOSSIP_EVENT_LETTER && event->letter.may_return);
    atomic_store(&((struct event_box *)(uintptr_t)event)->is_returned, true);
}

static size_t published_bytes(const struct gossip_event *event)
{
    return event->kind == GOSSIP_EVENT_PUBLISHED ? letter_size(event->published.letter) : 0;
}

void bridge_event_done(const struct gossip_event *event)
{
    struct event_box *box = (struct event_box *)(uintptr_t)event;

    if (atomic_fetch_sub_explicit(&box->references, 1, memory_order_acq_rel) > 1)
        return;
    if (event->kind == GOSSIP_EVENT_LETTER) {
        letter_goes_back(box);
        return;
    }
    atomic_fetch_sub(&box->bridge->published_bytes, published_bytes(event));
    gossip_event_release(&box->event);
    spares_give(box);
}

size_t bridge_event_count(const struct bridge_end *end)
{
    return queue_count(end->events);
}

void bridge_events_again(struct bridge_end *end)
{
    loop_wake_send(&end->http);
}

void bridge_detach_http(struct bridge_end *end)
{
    atomic_store(&end->is_attached, false);
    loop_wake_stop(&end->http);
}

/* --- For the gossip thread --- */

void bridge_attach_gossip(struct bridge *bridge, struct loop *loop,
                          void (*on_commands)(void *context), void *context)
{
    loop_wake_init(&bridge->gossip, loop, on_commands, context);
    atomic_store(&bridge->gossip_attached, true);
}

struct gossip_command *bridge_next_command(struct bridge *bridge)
{
    struct gossip_command *command = queue_pop(bridge->commands);

    if (command != NULL && bridge_command_text_bytes(command) > 0)
        atomic_fetch_sub(&bridge->letter_bytes, bridge_command_text_bytes(command));
    return command;
}

bool bridge_next_answer(struct bridge *bridge, uint64_t *number, bool *is_taken)
{
    struct event_box *box = queue_pop(bridge->answers);

    if (box == NULL)
        return false;
    *number = box->event.letter.number | (atomic_load(&box->is_refused) ? GOSSIP_LETTER_FINAL : 0) |
              (atomic_load(&box->is_returned) ? GOSSIP_LETTER_RETURNED : 0);
    *is_taken = atomic_load(&box->is_taken);
    gossip_event_release(&box->event);
    spares_give(box);
    return true;
}

static bool has_over(const struct bridge *bridge, size_t limit)
{
    for (size_t i = 0; i < bridge->end_count; i++)
        if (queue_count(bridge->ends[i].events) > limit)
            return true;
    return false;
}

static bool letter_is_light(const struct letter *letter)
{
    return letter != NULL && letter_size(letter) <= BRIDGE_VISIT_TEXT_BYTES;
}

/* Returns true if the event takes little time to process, because it affects at most one client or
 * worker. A change to a peer may have thousands of watchers. */
static bool event_is_light(const struct gossip_event *event)
{
    return event->kind == GOSSIP_EVENT_REPLY || event->kind == GOSSIP_EVENT_STATUS ||
           (event->kind == GOSSIP_EVENT_NOTE && letter_is_light(event->note.letter)) ||
           (event->kind == GOSSIP_EVENT_LETTER && letter_is_light(event->letter.letter));
}

/* Adds an event to the queue of one HTTP thread. There is always room, because the gossip thread
 * has checked it and no other thread adds events. */
static void end_push(struct bridge_end *end, struct event_box *box, bool is_light)
{
    bool is_pushed = queue_push(end->events, box);

    assert(is_pushed);
    (void)is_pushed;
    load_add(&end->pushed, is_light);
}

static void events_max_follow(struct bridge *bridge, const struct gossip_event *event)
{
    size_t before = atomic_load(&bridge->events_max);
    bool is_synced = before != BRIDGE_EVENTS_MAX ||
                     (event->kind == GOSSIP_EVENT_STATUS && event->status->synced);
    bool is_change = event->kind <= GOSSIP_EVENT_PEER_DOWN || event->kind == GOSSIP_EVENT_HOME ||
                     event->kind == GOSSIP_EVENT_CHECK;
    size_t after = is_change ? EVENTS_CHANGES_MAX : BRIDGE_EVENTS_SYNCED_MAX;

    if (is_synced && after != before)
        atomic_store(&bridge->events_max, after);
}

void bridge_push_event(struct bridge *bridge, const struct gossip_event *event)
{
    struct event_box *box = spares_take(&bridge->boxes, sizeof *box);

    assert(!has_over(bridge, BRIDGE_EVENTS_MAX - EVENTS_SPARE));
    /* Inspect the event before pushing it, because another thread may free it immediately
     * afterwards. */
    bool is_light = event_is_light(event);
    events_max_follow(bridge, event);
    box->event = *event;
    box->bridge = bridge;
    atomic_init(&box->is_taken, false);
    atomic_init(&box->is_refused, false);
    atomic_init(&box->is_returned, false);
    if (event->kind == GOSSIP_EVENT_REPLY) {
        size_t number = (size_t)(event->reply.request >> BRIDGE_REQUEST_BITS);

        box->event.reply.request &= (1ull << BRIDGE_REQUEST_BITS) - 1;
        atomic_init(&box->references, 1);
        end_push(bridge_end_of(bridge, number), box, is_light);
        return;
    }
    atomic_fetch_add(&bridge->published_bytes, published_bytes(event));
    atomic_init(&box->references, (unsigned)bridge->end_count);
    for (size_t i = 0; i < bridge->end_count; i++)
        end_push(&bridge->ends[i], box, is_light);
}

static bool bridge_is_over(struct bridge *bridge, size_t limit)
{
    if (!has_over(bridge, limit))
        return false;
    atomic_store(&bridge->room_wanted, true);
    return has_over(bridge, limit);
}

static bool is_full_of_messages(struct bridge *bridge)
{
    return atomic_load(&bridge->published_bytes) > BRIDGE_PUBLISHED_BYTES_MAX;
}

bool bridge_has_room(struct bridge *bridge)
{
    return !bridge_is_over(bridge, atomic_load(&bridge->events_max) - EVENTS_SPARE);
}

bool bridge_is_pressed(struct bridge *bridge)
{
    if (is_full_of_messages(bridge))
        atomic_store(&bridge->room_wanted, true);
    return is_full_of_messages(bridge) ||
           bridge_is_over(bridge, atomic_load(&bridge->events_max) / 2);
}

void bridge_flush_events(struct bridge *bridge)
{
    for (size_t i = 0; i < bridge->end_count; i++) {
        struct bridge_end *end = &bridge->ends[i];

        if (atomic_load(&end->is_attached))
            hand_over(&end->pushed, end->events, &end->http);
    }
}

void bridge_detach_gossip(struct bridge *bridge)
{
    atomic_store(&bridge->gossip_attached, false);
    loop_wake_stop(&bridge->gossip);
}
