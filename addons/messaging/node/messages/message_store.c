// SPDX-License-Identifier: Apache-2.0
/* message_store.c - stores this node's waiting messages in memory */
#include "addons/messaging/node/messages/message_store.h"

#include <assert.h>
#include <string.h>

#include "addons/messaging/node/messages/message_file.h"
#include "addons/messaging/node/messages/recipient.h"
#include "base/mem.h"
#include "node/cluster/view/view.h"
#include "node/registry/api/limits.h"
#include "node/system/log.h"

/* --- Receivers --- */

struct receiver *receiver_find(const struct message_store *store, struct span name)
{
    struct receiver *receiver;

    TABLE_FOREACH(receiver, &store->by_name, view_hash(store->view, name))
        if (span_equal(receiver_name(receiver), name))
            break;
    return receiver;
}

struct receiver *receiver_of_number(const struct message_store *store, uint64_t number)
{
    struct receiver *receiver;

    TABLE_FOREACH(receiver, &store->by_number, number)
        if (receiver->number == number)
            break;
    return receiver;
}

static void receiver_free(struct message_store *store, struct receiver *receiver)
{
    assert(receiver->count == 0 && receiver->mailbox == NULL);
    table_remove(&store->by_name, view_hash(store->view, receiver_name(receiver)), receiver);
    table_remove(&store->by_number, receiver->number, receiver);
    TAILQ_REMOVE(&store->receivers, receiver, next);
    store->receiver_count--;
    store->name_counts[receiver->is_only_sender] -= receiver->gone_ms != 0;
    blob_release(receiver->archetypes);
    mem_free(receiver);
}

static bool is_idle(const struct receiver *receiver)
{
    return receiver->count == 0 && receiver->mailbox == NULL && receiver->inquiry == NULL &&
           receiver->transfer == TRANSFER_NONE;
}

void receiver_release(struct message_store *store, struct receiver *receiver)
{
    if (receiver->gone_ms == 0 && is_idle(receiver))
        receiver_free(store, receiver);
}

/* Forgets the name of this kind that has been away for the longest time. */
static void names_make_room(struct message_store *store, bool is_only_sender)
{
    struct receiver *receiver;

    TAILQ_FOREACH(receiver, &store->receivers, next)
        if (receiver->gone_ms != 0 && receiver->is_only_sender == is_only_sender &&
            is_idle(receiver)) {
            receiver_free(store, receiver);
            return;
        }
}

struct receiver *receiver_get(struct message_store *store, struct span name)
{
    struct receiver *receiver = receiver_find(store, name);

    if (receiver != NULL)
        return receiver;
    receiver = mem_alloc(sizeof *receiver);
    receiver->number = ++store->numbers;
    receiver->name_len = name.len;
    memcpy(receiver->name, name.data, name.len);
    TAILQ_INIT(&receiver->messages);
    TAILQ_INSERT_TAIL(&store->receivers, receiver, next);
    store->receiver_count++;
    table_add(&store->by_name, view_hash(store->view, name), receiver);
    table_add(&store->by_number, receiver->number, receiver);
    return receiver;
}

static void name_remember(struct message_store *store, struct receiver *receiver, uint64_t wall_ms,
                          bool is_only_sender)
{
    bool is_new = receiver->gone_ms == 0;
    bool is_full =
        store->name_counts[is_only_sender] >= (is_only_sender ? SENDER_NAMES_MAX : RECEIVERS_MAX);

    if (wall_ms == 0)
        return;
    if (is_full && (is_new || receiver->is_only_sender != is_only_sender))
        names_make_room(store, is_only_sender);
    store->name_counts[receiver->is_only_sender] -= !is_new;
    store->name_counts[is_only_sender]++;
    receiver->is_only_sender = is_only_sender;
    receiver->gone_ms = wall_ms;
    receiver->is_changed = true;
    TAILQ_REMOVE(&store->receivers, receiver, next);
    TAILQ_INSERT_TAIL(&store->receivers, receiver, next);
    /* Where names come and go by the thousand, they are only saved by the sweep. After a crash,
     * other nodes still know them (status_inquiry.h). */
    if (is_new && !is_full)
        message_file_name(store, receiver);
}

void receiver_gone(struct message_store *store, struct span name, uint64_t wall_ms)
{
    name_remember(store, receiver_get(store, name), wall_ms, false);
}

void receiver_follow(struct message_store *store, struct receiver *receiver,
                     const struct record *record)
{
    if (recipient_follow(receiver, record) && receiver->gone_ms != 0)
        message_file_name(store, receiver);
}

void receiver_has_written(struct message_store *store, struct span name, uint64_t wall_ms)
{
    struct receiver *receiver = receiver_get(store, name);

    name_remember(store, receiver, wall_ms, receiver->gone_ms == 0 || receiver->is_only_sender);
}

void receiver_apply(struct message_store *store, struct receiver *receiver,
                    enum message_event event)
{
    struct message *message;

    TAILQ_FOREACH(message, &receiver->messages, next)
        message_apply(store, message, event);
}

/* --- Messages --- */

static uint64_t message_id_hash(const struct message_store *store, const char *id)
{
    return view_hash(store->view, message_id_identity(span_of_text(id)));
}

struct message *message_find(const struct message_store *store, struct span id)
{
    struct span identity = message_id_identity(id);
    struct message *message;

    TABLE_FOREACH(message, &store->by_id, view_hash(store->view, identity))
        if (strlen(message->id) == id.len && memcmp(message->id, id.data, identity.len) == 0)
            break;
    return message;
}

void message_rename(struct message_store *store, struct message *message, struct span id)
{
    const struct message *other = message_find(store, id);

    assert(id.len < sizeof message->id && message->disk == DISK_NONE);
    if (other != NULL && other != message)
        return;
    table_remove(&store->by_id, message_id_hash(store, message->id), message);
    memcpy(message->id, id.data, id.len);
    message->id[id.len] = '\0';
    table_add(&store->by_id, message_id_hash(store, message->id), message);
}

/* Returns approximately how much memory a message takes up if its text is `bytes` long. */
static size_t message_cost(size_t bytes)
{
    return bytes + MESSAGE_MORE_BYTES;
}

/* Returns the counter for the memory that this client's messages use. */
static size_t *client_share(struct message_store *store, uint64_t holder)
{
    return &store->shares[(holder * UINT64_C(0x9e3779b97f4a7c15) >> 32) % MESSAGE_SHARES];
}

void message_charge(struct message_store *store, struct message *message, uint64_t holder)
{
    message->holder = holder;
    if (holder != 0)
        *client_share(store, holder) += message_cost(letter_size(message->letter));
}

bool message_has_room(struct message_store *store, const struct receiver *receiver, uint64_t holder,
                      size_t bytes)
{
    size_t cost = message_cost(bytes);

    return receiver->count < MESSAGES_PER_PEER_MAX &&
           receiver->bytes + bytes <= MESSAGES_PER_PEER_MAX_BYTES &&
           store->bytes + cost <= MESSAGES_MAX_BYTES &&
           (holder == 0 || *client_share(store, holder) + cost <= MESSAGES_MAX_BYTES / 2);
}

bool message_is_from(const struct message *message, struct span from, uint64_t holder)
{
    return span_equal(letter_from(message->letter), from) &&
           (message->holder == holder || !span_equal(from, span_of_text(NOBODY)));
}

enum message_excess message_excess_of(const struct receiver *receiver, struct span from,
                                      uint64_t holder, size_t bytes)
{
    size_t sender_count = 0, sender_bytes = bytes, client_count = 0, client_bytes = bytes;
    const struct message *message;

    if (receiver->count < MESSAGES_PER_SENDER_MAX &&
        receiver->bytes + bytes <= MESSAGES_PER_SENDER_MAX_BYTES)
        return EXCESS_NONE;
    TAILQ_FOREACH(message, &receiver->messages, next) {
        if (message_is_from(message, from, holder)) {
            sender_count++;
            sender_bytes += letter_size(message->letter);
        }
        if (holder != 0 && message->holder == holder) {
            client_count++;
            client_bytes += letter_size(message->letter);
        }
    }
    if (client_count >= MESSAGES_PER_CLIENT_MAX || client_bytes > MESSAGES_PER_CLIENT_MAX_BYTES)
        return EXCESS_CLIENT;
    if (sender_count >= MESSAGES_PER_SENDER_MAX || sender_bytes > MESSAGES_PER_SENDER_MAX_BYTES)
        return EXCESS_SENDER;
    return EXCESS_NONE;
}

/* Inserts the message into the receiver's queue by age. It may be older than others in the queue,
 * if it comes from a node where the receiver did not read it. */
static void queue_by_age(struct receiver *receiver, struct message *message)
{
    struct message *before = TAILQ_LAST(&receiver->messages, message_queue);

    while (before != NULL && before->written_ms > message->written_ms)
        before = TAILQ_PREV(before, message_queue, next);
    if (before != NULL)
        TAILQ_INSERT_AFTER(&receiver->messages, before, message, next);
    else
        TAILQ_INSERT_HEAD(&receiver->messages, message, next);
}

struct message *message_add(struct message_store *store, struct span id, struct letter *letter,
                            uint64_t written_ms, uint64_t origin)
{
    struct receiver *receiver = receiver_get(store, letter_to(letter));
    struct message *message = mem_alloc(sizeof *message);

    assert(id.len < sizeof message->id);
    if (id.len > 0)
        memcpy(message->id, id.data, id.len);
    else
        token_new(message->id);
    message->to = receiver;
    message->letter = letter;
    message->written_ms = written_ms;
    message->origin = origin;
    queue_by_age(receiver, message);
    receiver->count++;
    store->count++;
    receiver->bytes += letter_size(letter);
    store->bytes += message_cost(letter_size(letter));
    table_add(&store->by_id, message_id_hash(store, message->id), message);
    return message;
}

void message_save(struct message_store *store, struct message *message)
{
    if (message->disk != DISK_NONE)
        return;
    TAILQ_INSERT_TAIL(&store->unsaved, message, beside);
    message_apply(store, message, ON_WRITE_BEGUN);
    message->save_number = ++store->numbers;
    message_file_add(store, message);
}

struct message *message_next_saved(struct message_store *store)
{
    uint64_t written = message_file_written(store);
    struct message *message = TAILQ_FIRST(&store->unsaved);

    if (message == NULL || message->line > written)
        return NULL;
    TAILQ_REMOVE(&store->unsaved, message, beside);
    message_apply(store, message, ON_WRITE_ENDED);
    return message;
}

void message_apply(struct message_store *store, struct message *message, enum message_event event)
{
    enum message_state before = message->state;

    store->at_home_count -= message->copy == COPY_AT_HOME;
    message->state = message_state_after(before, event);
    message->copy = message_copy_after(message->copy, event);
    message->disk = message_disk_after(message->disk, event);
    store->at_home_count += message->copy == COPY_AT_HOME;
    if (message->state == before)
        return;
    assert(!message_state_is_finished(message->state));
    if (message_status(message->state) == MESSAGE_DELIVERED &&
        message_status(before) != MESSAGE_DELIVERED)
        message_file_update(store, message);
}

void message_restore(struct message *message, enum message_state state)
{
    message->state = state;
}

void message_set_attempts(struct message_store *store, struct message *message, uint32_t attempts)
{
    message->attempts = attempts;
    message_file_update(store, message);
}

static void stop_saving(struct message_store *store, struct message *message)
{
    if (message->disk == DISK_WRITING)
        TAILQ_REMOVE(&store->unsaved, message, beside);
    message_apply(store, message, ON_WRITE_CANCELLED);
}

/* Removes the message from its receiver's queue. */
static void message_leave(struct message_store *store, struct message *message)
{
    struct receiver *receiver = message->to;
    size_t bytes = letter_size(message->letter);

    /* A sender must not get an id that a crash would erase, so it still waits for the disk. */
    if (LIST_EMPTY(&message->senders))
        stop_saving(store, message);
    if (receiver == NULL)
        return;
    if (message->hold != NULL)
        hold_end(&message->hold->hold);
    mem_free(message->hold);
    message->hold = NULL;
    mem_free(message->legacy_id);
    message->legacy_id = NULL;
    blob_release(message->archetypes);
    message->archetypes = NULL;
    message_apply(store, message, ON_HOME_LOST);
    store->count--;
    TAILQ_REMOVE(&receiver->messages, message, next);
    receiver->count--;
    receiver->bytes -= bytes;
    store->bytes -= message_cost(bytes);
    if (message->holder != 0)
        *client_share(store, message->holder) -= message_cost(bytes);
    message->to = NULL;
}

static void message_destroy(struct message_store *store, struct message *message)
{
    stop_saving(store, message);
    table_remove(&store->by_id, message_id_hash(store, message->id), message);
    letter_release(message->letter);
    mem_free(message);
}

static void receipt_drop(struct message_store *store, struct message *message)
{
    TAILQ_REMOVE(&store->ended, message, next);
    store->ended_count--;
    message_destroy(store, message);
}

static void receipt_add(struct message_store *store, struct message *message)
{
    struct letter *without =
        letter_new(letter_from(message->letter), letter_to(message->letter), 0);

    letter_release(message->letter);
    message->letter = without;
    TAILQ_INSERT_TAIL(&store->ended, message, next);
    store->ended_count++;
    while (store->ended_count > RECEIPTS_MAX && LIST_EMPTY(&TAILQ_FIRST(&store->ended)->senders))
        receipt_drop(store, TAILQ_FIRST(&store->ended));
}

void message_end(struct message_store *store, struct message *message, enum message_state state,
                 uint64_t wall_ms)
{
    bool has_ended = message->to == NULL;

    message_leave(store, message);
    message->state = state;
    message->ended_ms = wall_ms;
    if (!has_ended)
        receipt_add(store, message);
    message_file_end(store, message);
}

void message_drop(struct message_store *store, struct message *message)
{
    if (message->to == NULL) {
        receipt_drop(store, message);
        return;
    }
    if (message->line != 0) {
        message_end(store, message, message_state_after(message->state, ON_EXPIRED),
                    message->written_ms);
        return;
    }
    message_leave(store, message);
    message_destroy(store, message);
}

/* --- Opening and closing --- */

void message_store_open(struct message_store *store, const struct view *view, int dir,
                        struct loop *loop)
{
    *store = (struct message_store){.view = view};
    TAILQ_INIT(&store->receivers);
    TAILQ_INIT(&store->ended);
    TAILQ_INIT(&store->unsaved);
    if (dir >= 0)
        message_file_open(store, dir, loop);
}

void message_store_join(struct message_store *store, uint64_t cluster_id)
{
    if (cluster_id == 0 || (store->cluster_id != 0 && store->cluster_id <= cluster_id))
        return;
    store->cluster_id = cluster_id;
    message_file_cluster(store);
}

void message_store_close(struct message_store *store)
{
    struct receiver *receiver;

    message_file_close(store);
    while ((receiver = TAILQ_FIRST(&store->receivers)) != NULL) {
        while (!TAILQ_EMPTY(&receiver->messages)) {
            TAILQ_FIRST(&receiver->messages)->line = 0;
            message_drop(store, TAILQ_FIRST(&receiver->messages));
        }
        receiver_free(store, receiver);
    }
    while (!TAILQ_EMPTY(&store->ended))
        receipt_drop(store, TAILQ_FIRST(&store->ended));
    table_free(&store->by_id);
    table_free(&store->by_name);
    table_free(&store->by_number);
}

/* Returns the time before which messages have expired. If the wall clock has jumped in the last
 * hour, it may be wrong, so nothing expires. */
static uint64_t oldest_kept_ms(struct message_store *store, uint64_t wall_ms, uint64_t mono_ms)
{
    uint64_t ahead_ms = wall_ms - mono_ms;

    if (ahead_ms - store->ahead_ms + MESSAGES_LATE_MS > 2 * MESSAGES_LATE_MS) {
        store->ahead_ms = ahead_ms;
        store->jumped_ms = mono_ms;
    }
    bool is_steady = mono_ms >= store->jumped_ms + MESSAGES_LATE_MS;
    return is_steady && wall_ms > MESSAGES_KEPT_MS ? wall_ms - MESSAGES_KEPT_MS : 1;
}

static void message_expire(struct message_store *store, struct message *message, uint64_t wall_ms,
                           uint64_t mono_ms)
{
    static struct log_limit limit;
    uint64_t repeated;

    if (log_limit_pass(&limit, mono_ms, &repeated))
        log_say(LOG_LEVEL_WARNING, "message.expired", "a message has expired unacknowledged",
                log_private(log_text("id", message->id)),
                log_private(log_text("to", message->to->name)), log_number("repeated", repeated));
    store->expired_count++;
    message_end(store, message, message_state_after(message->state, ON_EXPIRED), wall_ms);
}

void message_store_sweep(struct message_store *store, uint64_t wall_ms, uint64_t mono_ms)
{
    struct receiver *receiver, *next;
    struct message *message;
    uint64_t oldest_ms = oldest_kept_ms(store, wall_ms, mono_ms);

    while ((message = TAILQ_FIRST(&store->ended)) != NULL && message->ended_ms < oldest_ms &&
           LIST_EMPTY(&message->senders))
        receipt_drop(store, message);
    for (receiver = TAILQ_FIRST(&store->receivers); receiver != NULL; receiver = next) {
        next = TAILQ_NEXT(receiver, next);
        while ((message = TAILQ_FIRST(&receiver->messages)) != NULL &&
               LIST_EMPTY(&message->senders) && message->written_ms < oldest_ms)
            message_expire(store, message, wall_ms, mono_ms);
        if (is_idle(receiver) && receiver->gone_ms < oldest_ms)
            receiver_free(store, receiver);
    }
    message_file_tidy(store);
}
