// SPDX-License-Identifier: Apache-2.0
/* message_file.c - saves the message store in a journal, and restores it from there */
#include "node/messages/message_file.h"

#include <string.h>

#include "gossip/base/mem.h"
#include "node/base/buffer.h"
#include "node/base/input.h"
#include "node/base/json_object.h"
#include "node/base/json_writer.h"
#include "node/disk/journal.h"
#include "node/disk/limits.h"

#define FILE_NAME "messages"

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

void message_file_add(struct message_store *store, struct message *message)
{
    struct buffer line;

    if (store->journal == NULL)
        return;
    message->line = UINT64_MAX; /* not in the journal yet, so write_all must include it */
    buffer_init(&line, SIZE_MAX);
    put_message(&line, message);
    uint64_t number = add_lines(store, &line);
    if (message->line == UINT64_MAX)
        message->line = number;
}

void message_file_end(struct message_store *store, const struct message *message)
{
    struct buffer line;

    if (message->line == 0)
        return;
    buffer_init(&line, SIZE_MAX);
    put_end(&line, message);
    add_lines(store, &line);
}

uint64_t message_file_written(struct message_store *store)
{
    if (store->lacks_lines && !journal_is_failing(store->journal))
        write_all(store);
    return store->journal == NULL ? UINT64_MAX : journal_written(store->journal);
}

bool message_store_is_failing(const struct message_store *store)
{
    return store->journal != NULL && journal_is_failing(store->journal);
}

void message_file_tidy(struct message_store *store)
{
    struct receiver *receiver;
    struct buffer lines;

    buffer_init(&lines, SIZE_MAX);
    TAILQ_FOREACH(receiver, &store->receivers, next)
    if (receiver->is_changed)
        put_receiver(&lines, receiver);
    add_lines(store, &lines);
    if (store->lacks_lines || message_store_is_failing(store))
        write_all(store); /* the disk may have room now that old messages have been removed */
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
        if (json_scan_equals(value, span_of_text(message_state_name((enum message_state)i))))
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
        message_drop(store, message); /* the message came back unread, so it is waiting again */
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

/* Shortens the journal: loads its lines into a temporary store, and writes that store's content. */
static void shorten(const void *view, struct span lines, struct buffer *out)
{
    struct message_store store;

    message_store_open(&store, view, -1, NULL);
    read_lines(&store, lines);
    put_all(&store, out);
    message_store_close(&store);
}

void message_file_open(struct message_store *store, int dir, struct loop *loop)
{
    struct journal *journal = journal_open(dir, FILE_NAME, loop);
    struct span lines = journal_read(journal);

    read_lines(store, lines);
    store->journal = journal; /* set only now, because reading the journal must not write to it */
    if (lines.len > 0)
        write_all(store); /* also removes a line that a crash has truncated */
    mem_free((void *)(uintptr_t)lines.data);
}

void message_file_close(struct message_store *store)
{
    journal_close(store->journal, JOURNAL_CLOSE_MS);
    store->journal = NULL;
}
