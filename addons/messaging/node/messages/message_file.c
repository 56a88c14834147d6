// SPDX-License-Identifier: Apache-2.0
/* message_file.c - saves the message store in a journal, and restores it from there */
#include "addons/messaging/node/messages/message_file.h"

#include <string.h>

#include "addons/messaging/node/messages/message_record.h"
#include "addons/messaging/node/messages/recipient.h"
#include "base/input.h"
#include "base/json_writer.h"
#include "node/storage/journal.h"
#include "node/storage/journal_squeeze.h"
#include "node/storage/limits.h"

/* message->line of a message that should be in the file, but that the journal has not taken. */
#define NOT_TAKEN UINT64_MAX
/* Room for decoding a name in which each byte is escaped. */
#define TEXT_ROOM_BYTES       (PEER_ID_MAX_BYTES * 6 + 2)
#define ARCHETYPES_ROOM_BYTES (RECIPIENT_ARCHETYPES_MAX_BYTES * 6 + 2)

/* --- Writing records --- */

static void record_begin(struct json_writer *json, struct buffer *record)
{
    buffer_clear(record);
    writer_begin(json, record);
    writer_object_open(json);
}

/* "state" only has the values that 1.3.0 would write, so that it can be rolled back to. */
static void put_saved_state(struct json_writer *json, const struct message *message)
{
    enum message_state status = message_status(message->state);
    bool is_queued = message->to != NULL, is_failed = status == MESSAGE_FAILED;
    /* Release 1.4.0 takes a failed message for deleted, so it does not deliver it again. */
    bool is_deleted = status == MESSAGE_DELETED || is_failed;

    writer_put_string(json, "state",
                      message_state_name(is_queued    ? MESSAGE_WAITING
                                         : is_deleted ? MESSAGE_EXPIRED
                                                      : status));
    if (is_queued && status == MESSAGE_DELIVERED)
        writer_put_bool(json, "delivered", true);
    if (is_deleted)
        writer_put_bool(json, "deleted", true);
    if (is_failed)
        writer_put_bool(json, "failed", true);
    if (is_queued && message->attempts > 0)
        writer_put_number(json, "attempts", message->attempts);
    if (message->state == MESSAGE_HANDED_OUT)
        writer_put_bool(json, "heard", true);
}

static void put_archetypes(struct json_writer *json, const struct blob *archetypes)
{
    if (archetypes != NULL)
        writer_put_text(json, "archetypes", blob_span(archetypes));
}

/* Writes a queued message with its data, or the receipt of a finished one, to `record`. */
static struct span record_of_message(struct buffer *record, const struct message *message)
{
    bool is_queued = message->to != NULL;
    struct json_writer json;

    record_begin(&json, record);
    writer_put_string(&json, "message", message->id);
    writer_put_text(&json, "from", letter_from(message->letter));
    writer_put_text(&json, "to", letter_to(message->letter));
    writer_put_number(&json, "written", message->written_ms);
    writer_put_number(&json, "origin", message->origin);
    put_saved_state(&json, message);
    if (is_queued && message->token_id[0] != '\0')
        writer_put_string(&json, "token", message->token_id);
    put_archetypes(&json, message->archetypes);
    if (is_queued)
        message_record_put_data(&json, letter_text(message->letter));
    else
        writer_put_number(&json, "ended", message->ended_ms);
    writer_object_close(&json);
    return buffer_span(record);
}

/* The key is not "message", because 1.3.0 would take a record without data for the message's end.
 */
static struct span record_of_update(struct buffer *record, const struct message *message)
{
    struct json_writer json;

    record_begin(&json, record);
    writer_put_string(&json, "update", message->id);
    writer_put_number(&json, "written", message->written_ms);
    if (message_status(message->state) == MESSAGE_DELIVERED)
        writer_put_bool(&json, "delivered", true);
    if (message->attempts > 0)
        writer_put_number(&json, "attempts", message->attempts);
    writer_object_close(&json);
    return buffer_span(record);
}

static struct span record_of_name(struct buffer *record, const struct receiver *receiver)
{
    struct json_writer json;

    record_begin(&json, record);
    writer_put_text(&json, "name", receiver_name(receiver));
    writer_put_number(&json, "gone", receiver->gone_ms);
    put_archetypes(&json, receiver->archetypes);
    writer_object_close(&json);
    return buffer_span(record);
}

/* This looks like the update of an unknown message, which older releases skip without a warning. */
static struct span record_of_cluster(struct buffer *record, const struct message_store *store)
{
    struct json_writer json;

    record_begin(&json, record);
    writer_put_string(&json, "update", "cluster");
    writer_put_number(&json, "cluster", store->cluster_id);
    writer_object_close(&json);
    return buffer_span(record);
}

/* Counts a record that the journal was given, and has the file shortened when that is worth it. */
static void record_added(struct message_store *store, struct buffer *record)
{
    store->journal_bytes += JOURNAL_HEADER_BYTES + record->len;
    buffer_free(record);
    if (store->journal_bytes > MESSAGES_COMPACT_BYTES + 2 * store->bytes) {
        journal_shorten(store->journal);
        store->journal_bytes = 0;
    }
}

/* Returns false if the journal takes no messages at the moment. */
static bool message_offer(struct message_store *store, struct message *message)
{
    struct buffer record;

    buffer_init(&record, SIZE_MAX);
    uint64_t number = journal_offer(store->journal, record_of_message(&record, message));
    if (number == 0) {
        buffer_free(&record);
        return false;
    }
    message->line = number;
    record_added(store, &record);
    return true;
}

void message_file_add(struct message_store *store, struct message *message)
{
    const struct message *before = TAILQ_PREV(message, message_queue, beside);

    if (store->journal == NULL)
        return;
    message->line = NOT_TAKEN;
    if (before == NULL || before->line != NOT_TAKEN)
        (void)message_offer(store, message);
}

void message_file_update(struct message_store *store, const struct message *message)
{
    struct buffer record;

    if (store->journal == NULL || message->line == 0 || message->line == NOT_TAKEN)
        return;
    buffer_init(&record, SIZE_MAX);
    (void)journal_add(store->journal, record_of_update(&record, message));
    record_added(store, &record);
}

void message_file_end(struct message_store *store, const struct message *message)
{
    bool is_refused = message->line == NOT_TAKEN && message->state == MESSAGE_EXPIRED;
    struct buffer record;

    if (store->journal == NULL || message->line == 0 || is_refused)
        return;
    buffer_init(&record, SIZE_MAX);
    (void)journal_add(store->journal, record_of_message(&record, message));
    record_added(store, &record);
}

void message_file_name(struct message_store *store, struct receiver *receiver)
{
    struct buffer record;

    if (store->journal == NULL)
        return;
    buffer_init(&record, SIZE_MAX);
    receiver->is_changed =
        journal_add_unsynced(store->journal, record_of_name(&record, receiver)) == 0;
    store->has_unsynced_names = true;
    record_added(store, &record);
}

void message_file_sync_names(struct message_store *store)
{
    if (store->has_unsynced_names && store->journal != NULL)
        store->has_unsynced_names = journal_add(store->journal, span_of("", 0)) == 0;
}

void message_file_cluster(struct message_store *store)
{
    struct buffer record;

    if (store->journal == NULL)
        return;
    buffer_init(&record, SIZE_MAX);
    (void)journal_add(store->journal, record_of_cluster(&record, store));
    record_added(store, &record);
}

void message_file_tidy(struct message_store *store)
{
    struct receiver *receiver;

    TAILQ_FOREACH(receiver, &store->receivers, next)
        if (receiver->is_changed)
            message_file_name(store, receiver);
}

uint64_t message_file_written(struct message_store *store)
{
    struct message *message;

    if (store->journal == NULL)
        return UINT64_MAX;
    struct journal_progress progress = journal_progress(store->journal);
    for (message = TAILQ_FIRST(&store->unsaved); progress.has_dropped && message != NULL;
         message = TAILQ_NEXT(message, beside))
        if (message->line > progress.written)
            message->line = NOT_TAKEN;
    if (progress.is_failing)
        return progress.written;
    if (progress.has_dropped)
        journal_resume(store->journal);
    message = TAILQ_LAST(&store->unsaved, message_queue);
    if (message == NULL || message->line != NOT_TAKEN)
        return progress.written;
    /* Messages that nobody has refused get another chance, in their order. */
    TAILQ_FOREACH(message, &store->unsaved, beside)
        if (message->line == NOT_TAKEN && !message_offer(store, message))
            break;
    return progress.written;
}

/* Asking the journal would be a race: it could still write a message that is then refused. */
bool message_store_is_failing(const struct message_store *store)
{
    const struct message *first = TAILQ_FIRST(&store->unsaved);

    if (store->journal == NULL)
        return false;
    return first != NULL ? first->line == NOT_TAKEN : journal_progress(store->journal).is_failing;
}

/* --- Reading records; reading one twice is harmless (journal_squeeze.h) --- */

static bool head_number(const struct message_record *record, const char *name, uint64_t *number)
{
    return input_number(json_object_member(&record->head, name), UINT64_MAX, number);
}

static bool head_is_true(const struct message_record *record, const char *name)
{
    return span_equal(json_object_member(&record->head, name), span_of_text("true"));
}

/* Returns an empty span unless the member is a text of at most `max` bytes. */
static struct span head_text(const struct message_record *record, const char *name,
                             uint8_t room[TEXT_ROOM_BYTES], size_t max)
{
    struct span value = json_object_member(&record->head, name), text;

    return value.len <= TEXT_ROOM_BYTES && json_scan_text(value, room, &text) && text.len <= max
               ? text
               : span_of("", 0);
}

static struct span head_id(const struct message_record *record, const char *name,
                           uint8_t room[TEXT_ROOM_BYTES])
{
    struct span id = head_text(record, name, room, TOKEN_TEXT_BYTES - 1);

    return memchr(id.data, '\0', id.len) == NULL ? id : span_of("", 0);
}

/* Returns an empty span if the member is missing or invalid. */
static struct span head_archetypes(const struct message_record *record,
                                   uint8_t room[ARCHETYPES_ROOM_BYTES])
{
    struct span value = json_object_member(&record->head, "archetypes"), text;
    bool is_valid = value.len <= ARCHETYPES_ROOM_BYTES && json_scan_text(value, room, &text) &&
                    recipient_is_valid(text);

    return is_valid ? text : span_of("", 0);
}

static enum message_state read_state(const struct message_record *record)
{
    struct span value = json_object_member(&record->head, "state");
    bool is_delivered =
        head_is_true(record, "delivered") || json_scan_equals(value, span_of_text("delivered"));

    if (record->has_data)
        return is_delivered ? MESSAGE_DELIVERED : MESSAGE_WAITING;
    if (head_is_true(record, "deleted"))
        return head_is_true(record, "failed") ? MESSAGE_FAILED : MESSAGE_DELETED;
    if (is_delivered)
        return head_is_true(record, "heard") ? MESSAGE_HANDED_OUT : MESSAGE_FORWARDED;
    return json_scan_equals(value, span_of_text("read")) ? MESSAGE_READ : MESSAGE_EXPIRED;
}

static void read_attempts(const struct message_record *record, struct message *message)
{
    uint64_t attempts;

    if (head_number(record, "attempts", &attempts) && attempts < INT32_MAX)
        message->attempts = (uint32_t)attempts;
}

/* Returns NULL if a member is missing. */
static struct message *read_new_message(struct message_store *store,
                                        const struct message_record *record, struct span id)
{
    uint8_t from_room[TEXT_ROOM_BYTES], to_room[TEXT_ROOM_BYTES], room[ARCHETYPES_ROOM_BYTES];
    struct span from = head_text(record, "from", from_room, PEER_ID_MAX_BYTES);
    struct span to = head_text(record, "to", to_room, PEER_ID_MAX_BYTES);
    uint64_t written_ms, origin;

    if (to.len == 0 || !head_number(record, "written", &written_ms) ||
        !head_number(record, "origin", &origin))
        return NULL;
    struct message *message =
        message_add(store, id, letter_with_text(from, to, record->data), written_ms, origin);
    struct span token_id = head_text(record, "token", from_room, sizeof message->token_id - 1);
    memcpy(message->token_id, token_id.data, token_id.len);
    recipient_attach(message, head_archetypes(record, room));
    return message;
}

static bool read_message(struct message_store *store, const struct message_record *record,
                         struct span id)
{
    struct message *message = message_find(store, id);
    enum message_state state = read_state(record);
    uint64_t ended_ms = 0;

    if (message != NULL && message->to == NULL && record->has_data) {
        message_drop(store, message); /* the message came back unread, so it is waiting again */
        message = NULL;
    }
    if (message == NULL && (message = read_new_message(store, record, id)) == NULL)
        return false;
    read_attempts(record, message);
    (void)head_number(record, "ended", &ended_ms);
    if (record->has_data)
        message_restore(message, state);
    else
        message_end(store, message, state, ended_ms);
    message->line = 1;
    message_apply(store, message, ON_WRITE_ENDED);
    return true;
}

static bool read_update(struct message_store *store, const struct message_record *record,
                        struct span id)
{
    struct message *message = message_find(store, id);

    if (message == NULL || message->to == NULL)
        return true;
    read_attempts(record, message);
    (void)head_number(record, "written", &message->written_ms);
    if (head_is_true(record, "delivered"))
        message_apply(store, message, ON_MAILBOX_REACHED);
    return true;
}

static bool apply_record(struct message_store *store, const struct message_record *record)
{
    uint8_t room[TEXT_ROOM_BYTES], list_room[ARCHETYPES_ROOM_BYTES];
    struct span text;
    uint64_t gone_ms, cluster_id;

    if (head_number(record, "cluster", &cluster_id))
        message_store_join(store, cluster_id);
    if ((text = head_id(record, "message", room)).len > 0)
        return read_message(store, record, text);
    if ((text = head_id(record, "update", room)).len > 0)
        return read_update(store, record, text);
    text = head_text(record, "name", room, PEER_ID_MAX_BYTES);
    if (text.len == 0 || !head_number(record, "gone", &gone_ms))
        return false;
    receiver_gone(store, text, gone_ms);
    struct receiver *receiver = receiver_get(store, text);
    recipient_remember(receiver, head_archetypes(record, list_room));
    receiver->is_changed = false;
    return true;
}

static bool store_take(void *store, const struct journal_record *saved)
{
    struct message_record record;
    bool is_read = message_record_read(&record, saved) && apply_record(store, &record);

    message_record_free(&record);
    return is_read;
}

/* --- Removing outdated records; on the journal's thread, with a temporary store --- */

static void shorten(const void *view, struct span file, struct journal_rewrite *out);
static void sift(const void *view, struct span file, struct buffer *parts);

static const struct journal_type file_type = {.name = "messages",
                                              .lines = JOURNAL_LINES_JSON,
                                              .unwritten_max_bytes = JOURNAL_UNWRITTEN_MAX_BYTES,
                                              .shorten = shorten,
                                              .sift = sift};

static void shorten(const void *view, struct span file, struct journal_rewrite *out)
{
    struct message_store store;
    const struct receiver *receiver;
    const struct message *message;
    struct buffer record;

    message_store_open(&store, view, -1, NULL);
    (void)journal_parse(&file_type, file, store_take, &store);
    buffer_init(&record, SIZE_MAX);
    if (store.cluster_id != 0)
        journal_keep(out, record_of_cluster(&record, &store));
    TAILQ_FOREACH(message, &store.ended, next)
        journal_keep(out, record_of_message(&record, message));
    TAILQ_FOREACH(receiver, &store.receivers, next) {
        if (receiver->gone_ms != 0)
            journal_keep(out, record_of_name(&record, receiver));
        TAILQ_FOREACH(message, &receiver->messages, next)
            journal_keep(out, record_of_message(&record, message));
    }
    buffer_free(&record);
    message_store_close(&store);
}

/* Returns true if the record is part of what `store` holds after reading the whole file. */
static bool is_needed(const struct message_store *store, const struct message_record *record)
{
    uint8_t room[TEXT_ROOM_BYTES];
    const struct message *message = message_find(store, head_id(record, "message", room));
    uint64_t number;

    if (head_number(record, "cluster", &number))
        return number == store->cluster_id;
    /* The end of a message that 1.3.0 wrote lacks "written", and is useless without the message. */
    if (message != NULL)
        return message->to != NULL ||
               (!record->has_data && head_number(record, "written", &number));
    message = message_find(store, head_id(record, "update", room));
    if (message != NULL)
        return message->to != NULL;
    const struct receiver *receiver =
        receiver_find(store, head_text(record, "name", room, PEER_ID_MAX_BYTES));
    return receiver != NULL && head_number(record, "gone", &number) && number == receiver->gone_ms;
}

struct sieve {
    struct message_store store;
    struct buffer *parts;
};

static bool sieve_take(void *context, const struct journal_record *saved)
{
    struct sieve *sieve = context;
    struct journal_part part = {saved->at, saved->end};
    struct message_record record;

    if (message_record_read(&record, saved) && is_needed(&sieve->store, &record))
        buffer_add(sieve->parts, &part, sizeof part);
    message_record_free(&record);
    return true;
}

static void sift(const void *view, struct span file, struct buffer *parts)
{
    struct sieve sieve = {.parts = parts};

    message_store_open(&sieve.store, view, -1, NULL);
    (void)journal_parse(&file_type, file, store_take, &sieve.store);
    while (sieve.store.ended_count > FULL_DISK_RECEIPTS_MAX)
        message_drop(&sieve.store, TAILQ_FIRST(&sieve.store.ended));
    (void)journal_parse(&file_type, file, sieve_take, &sieve);
    message_store_close(&sieve.store);
}

/* --- Opening and closing --- */

void message_file_open(struct message_store *store, int dir, struct loop *loop)
{
    /* store->journal is still NULL here, because reading the file must not write to it. */
    struct journal_report report = journal_load(&file_type, dir, store_take, store);

    store->journal = journal_open(&file_type, dir, &report, store->view, loop);
    if (report.count > store->by_id.count + store->receiver_count + (store->cluster_id != 0))
        journal_shorten(store->journal);
}

void message_file_close(struct message_store *store)
{
    message_file_sync_names(store);
    journal_close(store->journal, JOURNAL_CLOSE_MS);
    store->journal = NULL;
}
