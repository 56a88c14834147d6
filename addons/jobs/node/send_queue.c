// SPDX-License-Identifier: Apache-2.0
/* send_queue.c - notes about jobs that wait until the link to their node has room */
#include "addons/jobs/node/send_queue.h"

#include "addons/jobs/node/channels/channels.h"
#include "addons/jobs/node/work.h"
#include "base/mem.h"
#include "gossip/core/letter.h"
#include "node/cluster/control_message.h"
#include "node/registry/api/api_command.h"

struct waiting_note {
    STAILQ_ENTRY(waiting_note) next;
    struct letter *text;
};

/* The waiting notes of one job to one node. */
struct note_flow {
    STAILQ_ENTRY(note_flow) next;
    STAILQ_HEAD(, waiting_note) notes;
    uint64_t node, order;
};
STAILQ_HEAD(note_flows, note_flow);

struct note_link {
    LIST_ENTRY(note_link) next;
    uint64_t node;
    /* A flow that begins with a short note is `fresh` until that note is sent. All others are
     * `bulk`, and take turns. */
    struct note_flows fresh, bulk;
    size_t fresh_bytes; /* sent from fresh flows since a bulk flow had its turn */
    size_t core_bytes;  /* size of the tracked notes */
    bool is_refused;    /* the window has room, but the last attempt to send failed */
};

/* A note that the gossip core has neither delivered nor abandoned. */
struct tracked_note {
    struct note_link *link;
    uint64_t request;
    size_t bytes;
};

static uint64_t number_hash(uint64_t number)
{
    return number * UINT64_C(0x9e3779b97f4a7c15);
}

/* --- Links --- */

static struct note_link *link_find(const struct send_queue *queue, uint64_t node)
{
    struct note_link *link;

    TABLE_FOREACH(link, &queue->links_by_node, node)
        if (link->node == node)
            break;
    return link;
}

static struct note_link *link_get(struct send_queue *queue, uint64_t node)
{
    struct note_link *link = link_find(queue, node);

    if (link != NULL)
        return link;
    link = mem_alloc(sizeof *link);
    link->node = node;
    STAILQ_INIT(&link->fresh);
    STAILQ_INIT(&link->bulk);
    LIST_INSERT_HEAD(&queue->links, link, next);
    table_add(&queue->links_by_node, node, link);
    return link;
}

static void link_free(struct send_queue *queue, struct note_link *link)
{
    LIST_REMOVE(link, next);
    table_remove(&queue->links_by_node, link->node, link);
    mem_free(link);
}

static bool link_has_notes(const struct note_link *link)
{
    return link != NULL && !(STAILQ_EMPTY(&link->fresh) && STAILQ_EMPTY(&link->bulk));
}

/* A node that is stopping has no window, because it waits only for the notes in the gossip core
 * before it exits (drain.h). */
static bool link_has_room(const struct api *api, const struct note_link *link, uint64_t node)
{
    return api->http.is_stopping || ((link == NULL || link->core_bytes < NOTE_CORE_WINDOW_BYTES) &&
                                     channels_unsent_bytes_to(api, node) < NOTE_WINDOW_BYTES);
}

/* --- Sending --- */

/* Returns false if neither a channel nor the gossip core accepts the note at the moment. */
static bool note_hand_over(struct api *api, uint64_t node, uint64_t order, struct span text)
{
    struct send_queue *queue = &work_of(api)->notes;
    struct gossip_command command = {.kind = GOSSIP_TELL_HOST, .note = {node, order, text}};
    enum channels_result result = channels_send(api, &command.note);

    if (result != CHANNELS_NONE)
        return result == CHANNELS_SENT;
    if (text.len < NOTE_TRACKED_BYTES)
        return api_tell_core(api, &command);
    command.request = ++api->waiting.next_number;
    if (!api_tell_core(api, &command))
        return false;
    struct tracked_note *note = mem_alloc(sizeof *note);
    *note = (struct tracked_note){link_get(queue, node), command.request, text.len};
    note->link->core_bytes += text.len;
    table_add(&queue->tracked, number_hash(note->request), note);
    return true;
}

static void flow_add(struct send_queue *queue, uint64_t node, uint64_t order, struct letter *text)
{
    struct waiting_note *note = mem_alloc(sizeof *note);
    struct note_flow *flow;

    TABLE_FOREACH(flow, &queue->flows, node ^ number_hash(order))
        if (flow->node == node && flow->order == order)
            break;
    if (flow == NULL) {
        struct note_link *link = link_get(queue, node);
        struct note_flows *flows = text->text_len <= NOTE_SHORT_BYTES ? &link->fresh : &link->bulk;

        flow = mem_alloc(sizeof *flow);
        flow->node = node;
        flow->order = order;
        STAILQ_INIT(&flow->notes);
        STAILQ_INSERT_TAIL(flows, flow, next);
        table_add(&queue->flows, node ^ number_hash(order), flow);
    }
    note->text = letter_retain(text);
    queue->bytes += text->text_len;
    STAILQ_INSERT_TAIL(&flow->notes, note, next);
}

/* Returns the list whose first flow sends next. The link must have notes. */
static struct note_flows *flows_next(struct note_link *link)
{
    bool is_bulk_due = link->fresh_bytes >= NOTE_WINDOW_BYTES && !STAILQ_EMPTY(&link->bulk);

    return is_bulk_due || STAILQ_EMPTY(&link->fresh) ? &link->bulk : &link->fresh;
}

/* Removes the first note of the first flow, which then has to wait for its next turn. */
static void flows_pop(struct send_queue *queue, struct note_link *link, struct note_flows *flows)
{
    struct note_flow *flow = STAILQ_FIRST(flows);
    struct waiting_note *note = STAILQ_FIRST(&flow->notes);

    link->fresh_bytes = flows == &link->fresh ? link->fresh_bytes + note->text->text_len : 0;
    queue->bytes -= note->text->text_len;
    STAILQ_REMOVE_HEAD(&flow->notes, next);
    letter_release(note->text);
    mem_free(note);
    STAILQ_REMOVE_HEAD(flows, next);
    if (STAILQ_EMPTY(&flow->notes)) {
        table_remove(&queue->flows, flow->node ^ number_hash(flow->order), flow);
        mem_free(flow);
    } else {
        STAILQ_INSERT_TAIL(&link->bulk, flow, next);
    }
}

static void link_send(struct api *api, struct note_link *link)
{
    link->is_refused = false;
    while (!link->is_refused && link_has_notes(link) && link_has_room(api, link, link->node)) {
        struct note_flows *flows = flows_next(link);
        const struct note_flow *flow = STAILQ_FIRST(flows);

        if (note_hand_over(api, link->node, flow->order,
                           letter_text(STAILQ_FIRST(&flow->notes)->text)))
            flows_pop(&work_of(api)->notes, link, flows);
        else
            link->is_refused = true;
    }
}

void send_queue_send(struct api *api, uint64_t node, uint64_t order, struct letter *text)
{
    struct send_queue *queue = &work_of(api)->notes;
    const struct note_link *link = link_find(queue, node);

    if (link_has_notes(link) || !link_has_room(api, link, node) ||
        !note_hand_over(api, node, order, letter_text(text)))
        flow_add(queue, node, order, text);
}

uint64_t send_queue_turn(struct api *api)
{
    struct send_queue *queue = &work_of(api)->notes;
    struct note_link *next;

    for (struct note_link *link = LIST_FIRST(&queue->links); link != NULL; link = next) {
        next = LIST_NEXT(link, next);
        link_send(api, link);
        if (!link_has_notes(link) && link->core_bytes == 0)
            link_free(queue, link);
    }
    return queue->flows.count > 0 ? NOTE_RETRY_MS : UINT64_MAX;
}

bool send_queue_is_due(const struct api *api)
{
    const struct note_link *link;

    LIST_FOREACH(link, &work_of(api)->notes.links, next)
        if (link_has_notes(link) && !link->is_refused && link_has_room(api, link, link->node))
            return true;
    return false;
}

bool send_queue_on_reply(struct api *api, uint64_t request)
{
    struct send_queue *queue = &work_of(api)->notes;
    struct tracked_note *note;

    TABLE_FOREACH(note, &queue->tracked, number_hash(request))
        if (note->request == request)
            break;
    if (note == NULL)
        return false;
    note->link->core_bytes -= note->bytes;
    table_remove(&queue->tracked, number_hash(request), note);
    mem_free(note);
    return true;
}

void send_queue_free(struct send_queue *queue)
{
    struct note_link *next;

    for (struct note_link *link = LIST_FIRST(&queue->links); link != NULL; link = next) {
        next = LIST_NEXT(link, next);
        while (link_has_notes(link))
            flows_pop(queue, link, flows_next(link));
        link_free(queue, link);
    }
    for (size_t i = 0; i < queue->tracked.capacity; i++)
        mem_free(queue->tracked.slots[i].item);
    table_free(&queue->tracked);
    table_free(&queue->flows);
    table_free(&queue->links_by_node);
}

bool work_tell(struct api *api, uint64_t node, uint64_t order, struct span text)
{
    struct gossip_note note = {node, order, text};
    enum channels_result result = channels_send(api, &note);

    return result == CHANNELS_NONE ? control_message_send(api->options.bridge, node, order, text)
                                   : result == CHANNELS_SENT;
}
