// SPDX-License-Identifier: Apache-2.0
/* message_store.c - stores this node's waiting messages, in memory and in a journal */
#include "node/messages/message_store.h"

#include <assert.h>
#include <string.h>

#include "gossip/base/mem.h"
#include "node/api/limits.h"
#include "node/base/buffer.h"
#include "node/base/input.h"
#include "node/base/json_object.h"
#include "node/base/json_writer.h"
#include "node/disk/journal.h"
#include "node/disk/limits.h"
#include "node/view/view.h"

#define FILE_NAME "messages"

static const char *const state_names[MESSAGE_STATES] = {"new", "waiting", "delivered", "read",
                                                        "expired"};

const char *message_state_name(enum message_state state)
{
    return state_names[state];
}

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
    mem_free(receiver);
}

static bool is_idle(const struct receiver *receiver)
{
    return receiver->count == 0 && receiver->mailbox == NULL && !receiver->is_sending;
}

/* If there are too many receivers, forgets the one that has been away for the longest time. */
static void receivers_make_room(struct message_store *store)
{
    struct receiver *receiver;

    TAILQ_FOREACH(receiver, &store->receivers, next)
    if (is_idle(receiver)) {
        receiver_free(store, receiver);
        return;
    }
}

struct receiver *receiver_get(struct message_store *store, struct span name)
{
    struct receiver *receiver = receiver_find(store, name);

    if (receiver != NULL)
        return receiver;
    if (store->receiver_count >= RECEIVERS_MAX)
        receivers_make_room(store);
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

void receiver_gone(struct message_store *store, struct span name, uint64_t wall_ms)
{
    struct receiver *receiver = receiver_get(store, name);

    receiver->gone_ms = wall_ms;
    receiver->is_changed = true;
    TAILQ_REMOVE(&store->receivers, receiver, next);
    TAILQ_INSERT_TAIL(&store->receivers, receiver, next);
}

/* --- Lines of the journal --- */

static void put_message(struct buffer *lines, const struct message *message)
{
    struct json_writer json;

    writer_begin(&json, lines);
    writer_object_open(&json);
    writer_put_string(&json, "message", message->id);
    writer_put_text(&json, "from", letter_from(message->letter));
    writer_put_text(&json, "to", letter_to(message->letter));
    writer_put_number(&json, "written", message->written_ms);
    writer_put_number(&json, "origin", message->origin);
    writer_put_string(&json, "state",
                      message_state_name(message->to != NULL ? MESSAGE_WAITING : message->state));
    if (message->to != NULL)
        writer_put_raw(&json, "data", letter_text(message->letter));
    else
        writer_put_number(&json, "ended", message->ended_ms);
    writer_object_close(&json);
    buffer_add_text(lines, "\n");
}

static void put_end(struct buffer *lines, const struct message *message)
{
    struct json_writer json;

    writer_begin(&json, lines);
    writer_object_open(&json);
    writer_put_string(&json, "message", message->id);
    writer_put_string(&json, "state", message_state_name(message->state));
    writer_put_number(&json, "ended", message->ended_ms);
    writer_object_close(&json);
    buffer_add_text(lines, "\n");
}

static void put_receiver(struct buffer *lines, struct receiver *receiver)
{
    struct json_writer json;

    writer_begin(&json, lines);
    writer_object_open(&json);
    writer_put_text(&json, "name", receiver_name(receiver));
    writer_put_number(&json, "gone", receiver->gone_ms);
    writer_object_close(&json);
    buffer_add_text(lines, "\n");
    receiver->is_changed = false;
}

/* Writes the journal lines for everything that has to survive a restart. */
static void put_all(const struct message_store *store, struct buffer *lines)
{
    struct receiver *receiver;
    const struct message *message;

    TAILQ_FOREACH(message, &store->ended, next)
    put_message(lines, message);
    TAILQ_FOREACH(receiver, &store->receivers, next)
    {
        if (receiver->gone_ms != 0)
            put_receiver(lines, receiver);
        TAILQ_FOREACH(message, &receiver->messages, next)
        if (message->line != 0)
            put_message(lines, message);
    }
}

/* Rewrites the whole journal. Only used at start-up and after the disk has failed, because this is
 * slow if there are many messages. */
static void write_all(struct message_store *store)
{
    struct message *message;
    struct buffer lines;

    buffer_init(&lines, SIZE_MAX);
    put_all(store, &lines);
    uint64_t number = journal_replace(store->journal, buffer_span(&lines));
    TAILQ_FOREACH(message, &store->unsaved, beside)
    message->line = number;
    store->journal_bytes = 0;
    store->lacks_lines = false;
    buffer_free(&lines);
}

static void shorten(const void *view, struct span lines, struct buffer *out);

/* Appends lines to the journal. Returns the number of the last line, or UINT64_MAX if they could
 * not be written. In that case, write_all() writes them as soon as the disk works again. */
static uint64_t add_lines(struct message_store *store, struct buffer *lines)
{
    uint64_t number = 0;

    if (store->journal != NULL && lines->len > 0) {
        if (!journal_is_failing(store->journal))
            number = journal_add(store->journal, buffer_span(lines));
        store->lacks_lines |= number == 0;
    }
    store->journal_bytes += lines->len;
    buffer_free(lines);
    if (store->journal != NULL &&
        store->journal_bytes > MESSAGES_COMPACT_BYTES + 2 * store->bytes) {
        journal_shorten(store->journal, shorten, store->view);
        store->journal_bytes = 0;
    }
    return number > 0 ? number : UINT64_MAX;
}

/* --- Messages --- */

struct message *message_find(const struct message_store *store, struct span id)
{
    struct message *message;

    TABLE_FOREACH(message, &store->by_id, view_hash(store->view, id))
        if (span_equal(span_of_text(message->id), id))
            break;
    return message;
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

/* Inserts the message into the receiver's queue by age. It may be older than others in the queue,
 * if it comes from a node where the receiver did not read it. */
static void queue_by_age(struct receiver *receiver, struct message *message)
{
    struct message *before = TAILQ_LAST(&receiver->messages, message_queue);

    while (before != NULL && before != receiver->sent && before->written_ms > message->written_ms)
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
    receiver->bytes += letter_size(letter);
    store->bytes += message_cost(letter_size(letter));
    table_add(&store->by_id, view_hash(store->view, span_of_text(message->id)), message);
    return message;
}

void message_save(struct message_store *store, struct message *message)
{
    struct buffer line;

    if (message->is_saved || message->is_unsaved)
        return;
    TAILQ_INSERT_TAIL(&store->unsaved, message, beside);
    message->is_unsaved = true;
    if (store->journal == NULL)
        return;
    message->line = UINT64_MAX; /* not in the journal yet, so write_all must include it */
    buffer_init(&line, SIZE_MAX);
    put_message(&line, message);
    uint64_t number = add_lines(store, &line);
    if (message->line == UINT64_MAX)
        message->line = number;
}

struct message *message_next_saved(struct message_store *store)
{
    if (store->lacks_lines && !journal_is_failing(store->journal))
        write_all(store);
    uint64_t written = store->journal == NULL ? UINT64_MAX : journal_written(store->journal);
    struct message *message = TAILQ_FIRST(&store->unsaved);

    if (message == NULL || message->line > written)
        return NULL;
    TAILQ_REMOVE(&store->unsaved, message, beside);
    message->is_unsaved = false;
    message->is_saved = true;
    return message;
}

bool message_store_is_failing(const struct message_store *store)
{
    return store->journal != NULL && journal_is_failing(store->journal);
}

/* Removes the message from its receiver's queue. */
static void message_leave(struct message_store *store, struct message *message)
{
    struct receiver *receiver = message->to;
    size_t bytes = letter_size(message->letter);

    if (message->is_unsaved)
        TAILQ_REMOVE(&store->unsaved, message, beside);
    message->is_unsaved = false;
    letter_release(message->offered);
    message->offered = NULL;
    if (receiver == NULL)
        return;
    if (receiver->sent == message)
        receiver->sent = NULL;
    TAILQ_REMOVE(&receiver->messages, message, next);
    receiver->count--;
    receiver->bytes -= bytes;
    store->bytes -= message_cost(bytes);
    if (message->holder != 0)
        *client_share(store, message->holder) -= message_cost(bytes);
    message->to = NULL;
}

static void message_delete(struct message_store *store, struct message *message)
{
    table_remove(&store->by_id, view_hash(store->view, span_of_text(message->id)), message);
    letter_release(message->letter);
    mem_free(message);
}

static void receipt_drop(struct message_store *store, struct message *message)
{
    TAILQ_REMOVE(&store->ended, message, next);
    store->ended_count--;
    message_delete(store, message);
}

static void receipt_add(struct message_store *store, struct message *message)
{
    struct letter *without =
        letter_new(letter_from(message->letter), letter_to(message->letter), 0);

    letter_release(message->letter);
    message->letter = without;
    TAILQ_INSERT_TAIL(&store->ended, message, next);
    if (++store->ended_count > RECEIPTS_MAX)
        receipt_drop(store, TAILQ_FIRST(&store->ended));
}

void message_end(struct message_store *store, struct message *message, enum message_state state,
                 uint64_t wall_ms)
{
    bool has_ended = message->to == NULL;
    struct buffer line;

    message_leave(store, message);
    message->state = state;
    message->ended_ms = wall_ms;
    if (!has_ended)
        receipt_add(store, message);
    if (message->line == 0)
        return;
    buffer_init(&line, SIZE_MAX);
    put_end(&line, message);
    add_lines(store, &line);
}

void message_remember(struct message_store *store, struct span id, const struct letter *letter,
                      uint64_t written_ms, uint64_t wall_ms)
{
    struct letter *without = letter_new(letter_from(letter), letter_to(letter), 0);
    struct message *message = message_add(store, id, without, written_ms, 0);

    message->is_heard = true;
    message_end(store, message, MESSAGE_DELIVERED, wall_ms);
}

void message_drop(struct message_store *store, struct message *message)
{
    if (message->to == NULL) {
        receipt_drop(store, message);
        return;
    }
    if (message->line != 0) {
        message_end(store, message, MESSAGE_EXPIRED, message->written_ms);
        return;
    }
    message_leave(store, message);
    message_delete(store, message);
}

/* --- Reading the journal --- */

static bool line_number(const struct json_object *line, const char *name, uint64_t *number)
{
    return input_number(json_object_member(line, name), UINT64_MAX, number);
}

static struct span line_text(const struct json_object *line, const char *name, uint8_t *room,
                             size_t size)
{
    struct span value = json_object_member(line, name), text;

    return value.len <= size && json_scan_text(value, room, &text) ? text : span_of("", 0);
}

static enum message_state read_state(const struct json_object *line)
{
    struct span value = json_object_member(line, "state");

    for (int i = MESSAGE_WAITING; i < MESSAGE_STATES; i++)
        if (json_scan_equals(value, span_of_text(state_names[i])))
            return (enum message_state)i;
    return MESSAGE_NEW;
}

static void read_message(struct message_store *store, const struct json_object *line,
                         struct span id)
{
    uint8_t from_room[PEER_ID_MAX_BYTES * 6 + 2], to_room[PEER_ID_MAX_BYTES * 6 + 2];
    struct message *message = message_find(store, id);
    struct span data = json_object_member(line, "data");
    enum message_state state = read_state(line);
    uint64_t written_ms = 0, origin = 0, ended_ms = 0;

    (void)line_number(line, "ended", &ended_ms);
    if (message != NULL && message->to == NULL && data.len > 0) {
        receipt_drop(store, message); /* the message came back unread, so it is waiting again */
        message = NULL;
    }
    if (message == NULL) {
        struct span from = line_text(line, "from", from_room, sizeof from_room);
        struct span to = line_text(line, "to", to_room, sizeof to_room);

        if (to.len == 0 || to.len > PEER_ID_MAX_BYTES || from.len > PEER_ID_MAX_BYTES ||
            !line_number(line, "written", &written_ms) || !line_number(line, "origin", &origin))
            return;
        message = message_add(store, id, letter_with_text(from, to, data), written_ms, origin);
    }
    message->state = state;
    if (data.len == 0 && message->to != NULL)
        message_end(store, message, state, ended_ms);
    message->line = 1;
    message->is_saved = true;
}

static void read_line(struct message_store *store, struct span text)
{
    uint8_t room[PEER_ID_MAX_BYTES * 6 + 2];
    struct json_object line;
    uint64_t gone_ms;

    if (!json_object_read(&line, text))
        return; /* skip a line that a crash has truncated, or that a later version has written */
    struct span id = line_text(&line, "message", room, TOKEN_TEXT_BYTES + 1);
    struct span name = line_text(&line, "name", room, sizeof room);
    if (id.len > 0)
        read_message(store, &line, id);
    else if (name.len > 0 && name.len <= PEER_ID_MAX_BYTES && line_number(&line, "gone", &gone_ms))
        receiver_gone(store, name, gone_ms);
}

static void read_lines(struct message_store *store, struct span rest)
{
    while (rest.len > 0) {
        const uint8_t *end = memchr(rest.data, '\n', rest.len);
        size_t len = end == NULL ? rest.len : (size_t)(end - rest.data);

        read_line(store, span_of(rest.data, len));
        rest = span_of(rest.data + len + (end != NULL), rest.len - len - (end != NULL));
    }
}

/* --- Opening and closing --- */

static void store_init(struct message_store *store, const struct view *view)
{
    *store = (struct message_store){.view = view};
    TAILQ_INIT(&store->receivers);
    TAILQ_INIT(&store->ended);
    TAILQ_INIT(&store->unsaved);
}

/* Shortens the journal: loads its lines into a temporary store, and writes that store's content. */
static void shorten(const void *view, struct span lines, struct buffer *out)
{
    struct message_store store;

    store_init(&store, view);
    read_lines(&store, lines);
    put_all(&store, out);
    message_store_close(&store);
}

void message_store_open(struct message_store *store, const struct view *view, int dir,
                        struct loop *loop)
{
    store_init(store, view);
    if (dir < 0)
        return;
    struct journal *journal = journal_open(dir, FILE_NAME, loop);
    struct span lines = journal_read(journal);
    read_lines(store, lines);
    store->journal = journal; /* set only now, because reading the journal must not write to it */
    if (lines.len > 0)
        write_all(store); /* also removes a line that a crash has truncated */
    mem_free((void *)(uintptr_t)lines.data);
}

void message_store_close(struct message_store *store)
{
    struct receiver *receiver;

    journal_close(store->journal, JOURNAL_CLOSE_MS);
    store->journal = NULL;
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

void message_store_sweep(struct message_store *store, uint64_t wall_ms, uint64_t mono_ms)
{
    struct receiver *receiver, *next;
    struct message *message;
    struct buffer lines;
    uint64_t oldest_ms = oldest_kept_ms(store, wall_ms, mono_ms);

    buffer_init(&lines, SIZE_MAX);
    while ((message = TAILQ_FIRST(&store->ended)) != NULL && message->ended_ms < oldest_ms)
        receipt_drop(store, message);
    for (receiver = TAILQ_FIRST(&store->receivers); receiver != NULL; receiver = next) {
        next = TAILQ_NEXT(receiver, next);
        while ((message = TAILQ_FIRST(&receiver->messages)) != NULL && !receiver->is_sending &&
               message->written_ms < oldest_ms)
            message_end(store, message, MESSAGE_EXPIRED, wall_ms);
        if (receiver->is_changed)
            put_receiver(&lines, receiver);
        if (is_idle(receiver) && receiver->gone_ms < oldest_ms)
            receiver_free(store, receiver);
    }
    add_lines(store, &lines);
    if (store->lacks_lines || message_store_is_failing(store))
        write_all(store); /* the disk may have room now that old messages have been removed */
}
