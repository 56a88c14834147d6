// SPDX-License-Identifier: Apache-2.0
/* inbox.c - implements the tool read_messages
 *
 * For a coding agent, a result has at most MCP_RESULT_MAX_BYTES. A longer message takes several
 * calls, and is acknowledged with its last part. A call that has waited acknowledges nothing, and
 * only reports that there are messages: its client may have given up without telling the node, as
 * Gemini CLI does at Esc, and as every laptop does when it loses the network.
 *
 * A script would not call again, so it gets whole messages, also after waiting. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "addons/mcp/node/excerpt.h"
#include "addons/mcp/node/mcp.h"
#include "addons/mcp/node/quote.h"
#include "base/input.h"
#include "base/mem.h"
#include "node/http/http_query.h"

/* Limits on the members `re` and `error` of a reply, which appear above each of its parts. A reply
 * with longer ones is shown as JSON. */
#define RE_MAX_BYTES    400
#define ERROR_SHOWN_MAX 1200
/* Limit on the messages in one result, whose ids `aurora mcp` repeats in a URL. */
#define PAGE_MESSAGES_MAX 100

/* --- Messages --- */

/* A message to show: an unread one, or one that was read recently. */
struct shown {
    const char *id;
    const struct letter *letter;
    uint64_t written_ms;
};
#define SHOWN(message) ((struct shown){(message)->id, (message)->letter, (message)->written_ms})

/* The result of one call, while it is being written. */
struct page {
    struct mcp_messages out; /* must be first, because page_of casts to this struct */
    size_t count;
    uint64_t wall_ms;
    size_t name_len;
    char name[PEER_ID_MAX_BYTES];
    /* Only for a coding agent, whose result is sent at once: where its next call continues. */
    struct agent *agent;
    struct inbox_place place;
    /* Only for a script: the messages to write before the text. Owns references to the letters. */
    struct taken {
        char id[TOKEN_TEXT_BYTES];
        struct letter *letter;
        uint64_t written_ms;
    } * taken;
    size_t taken_count;
};

static struct page *page_of(struct mcp_messages *out)
{
    return (struct page *)(void *)out;
}

static void put_age(struct buffer *text, uint64_t ms)
{
    char age[32];

    snprintf(age, sizeof age, "%llu %s",
             (unsigned long long)(ms < 90000     ? ms / 1000
                                  : ms < 5400000 ? ms / 60000
                                                 : ms / 3600000),
             ms < 90000     ? "s"
             : ms < 5400000 ? "min"
                            : "h");
    buffer_add_text(text, age);
}

static void put_paragraph(struct buffer *text, const char *start)
{
    buffer_add_text(text, text->len > 0 ? "\n\n" : "");
    buffer_add_text(text, start);
}

static bool is_string(struct span json)
{
    return json.len >= 2 && json.data[0] == '"' && json.data[json.len - 1] == '"';
}

/* If the data is a reply ({"re": ..., "text": ..., "error": ...} and nothing else), describes it
 * and returns its text. Otherwise returns the data. */
static struct span put_reply(struct buffer *text, struct span data)
{
    uint8_t room[ERROR_SHOWN_MAX];
    struct json_object reply;
    struct span decoded;

    if (!json_object_read(&reply, data))
        return data;
    struct span re = json_object_member(&reply, "re"), said = json_object_member(&reply, "text");
    struct span error = json_object_member(&reply, "error");
    size_t known = 1 + (size_t)(said.len > 0) + (size_t)(error.len > 0);
    if (reply.count > known || re.len == 0 || re.len > RE_MAX_BYTES || error.len > ERROR_SHOWN_MAX)
        return data;
    if (re.len > 2 && json_scan_text(re, room, &decoded)) {
        buffer_add_text(text, ", in reply to ");
        quote_phrase(text, decoded);
    }
    if (error.len > 0 && !span_equal(error, span_of_text("null"))) {
        buffer_add_text(text, ", with the error ");
        quote_phrase(text, json_scan_text(error, room, &decoded) ? decoded : error);
    }
    return is_string(said) ? said : data;
}

/* Writes the start of a message's first line. Returns its body, which is JSON or, if *is_escaped,
 * the inside of a JSON string. */
static struct span put_heading(struct page *page, const struct shown *message, bool *is_escaped)
{
    struct buffer *text = &page->out.text;

    put_paragraph(text, "From ");
    quote_name(text, letter_from(message->letter));
    buffer_add_text(text, ", ");
    put_age(text, page->wall_ms > message->written_ms ? page->wall_ms - message->written_ms : 0);
    buffer_add_text(text, " ago");
    struct span body = put_reply(text, letter_text(message->letter));
    *is_escaped = is_string(body);
    return *is_escaped ? span_of(body.data + 1, body.len - 2) : body;
}

static void page_add_id(struct page *page, const char *id)
{
    buffer_add_text(&page->out.ids, page->count++ > 0 ? "," : "");
    buffer_add_text(&page->out.ids, id);
}

/* Writes the message from the offset *at, and returns true if all the rest has fitted. Otherwise
 * writes a part and advances *at; but only on an empty page, so that no message is split without
 * need. */
static bool page_add(struct page *page, const struct shown *message, size_t *at)
{
    struct buffer *text = &page->out.text;
    size_t before = text->len;
    bool is_escaped;
    struct span body = put_heading(page, message, &is_escaped);

    *at = *at < body.len ? *at : 0;
    body = span_of(body.data + *at, body.len - *at);
    buffer_add_text(text, *at > 0 ? ", continued:\n" : body.len > 0 ? ":\n" : ": (no text)");
    size_t used = excerpt_size(buffer_span(text)), len = 0;
    bool has_room = used < MCP_TEXT_MAX_BYTES && page->count < PAGE_MESSAGES_MAX;
    if (has_room)
        len = excerpt_put(text, body, is_escaped, MCP_TEXT_MAX_BYTES - used);
    if (has_room && len == body.len) {
        page_add_id(page, message->id);
        return true;
    }
    if (before > 0)
        text->len = before;
    else
        *at += len;
    return false;
}

static void put_rest_note(struct page *page, const char *reason, size_t count)
{
    char note[128];

    snprintf(note, sizeof note, "(%s Call read_messages again: %zu more waiting.)", reason, count);
    put_paragraph(&page->out.text, note);
}

/* Fills the page with unread messages. Returns where the next call has to continue. */
static struct inbox_place put_unread(const struct mcp_call *call, struct page *page)
{
    const struct inbox_place *last = &call->agent->place;
    const struct message *message = NULL;
    struct inbox_place place = {.session = call->session};

    while ((message = mcp_next_unread(call, message)) != NULL) {
        place.at =
            last->session == call->session && strcmp(message->id, last->id) == 0 ? last->at : 0;
        if (!page_add(page, &SHOWN(message), &place.at))
            break;
    }
    size_t rest = mcp_unread_count(call) + mailbox_rest_count(call->api, agent_name(call->agent)) -
                  page->count;
    if (rest > 0)
        put_rest_note(page, page->count == 0 ? "This message continues." : "This result is full.",
                      rest);
    if (message == NULL)
        return (struct inbox_place){.at = 0};
    memcpy(place.id, message->id, sizeof place.id);
    return place;
}

/* Takes about a megabyte of whole messages, and hides them from other readers until page_end. */
static void take_unread(const struct mcp_call *call, struct page *page)
{
    size_t count = mcp_unread_count(call);
    struct message *message = NULL;

    page->taken = mem_alloc((count + 1) * sizeof *page->taken);
    while (page->taken_count < count && page->out.bytes < HTTP_MESSAGE_MAX_BYTES) {
        struct taken *taken = &page->taken[page->taken_count++];

        message = mcp_next_unread(call, message);
        mailbox_hand_out(call->api, message, true);
        memcpy(taken->id, message->id, sizeof taken->id);
        taken->letter = letter_retain(message->letter);
        taken->written_ms = message->written_ms;
        page->out.bytes += letter_size(message->letter);
    }
    count += mailbox_rest_count(call->api, agent_name(call->agent));
    if (page->taken_count < count)
        put_rest_note(page, "This result is full.", count - page->taken_count);
}

/* Inserts the taken messages before the node's own notes. May run on another thread. */
static void page_complete(struct mcp_messages *out)
{
    struct page *page = page_of(out);
    struct buffer notes = out->text;
    bool is_escaped;

    buffer_init(&out->text, SIZE_MAX);
    for (size_t i = 0; i < page->taken_count; i++) {
        struct span body = put_heading(page, &SHOWN(&page->taken[i]), &is_escaped);

        buffer_add_text(&out->text, body.len > 0 ? ":\n" : ": (no text)");
        excerpt_put_whole(&out->text, body, is_escaped);
        page_add_id(page, page->taken[i].id);
    }
    if (notes.len > 0)
        put_paragraph(&out->text, "");
    buffer_add_span(&out->text, buffer_span(&notes));
    buffer_free(&notes);
}

/* --- Messages that have been read --- */

/* Returns the messages that the agent has seen, newest first. A partly read one is the first. The
 * caller frees the list. */
static struct shown *list_recent(const struct mcp_call *call, size_t *count)
{
    struct span name = agent_name(call->agent);
    struct permit permit = mailbox_reader_permit(call->api, &call->reader);
    const struct message *unread = mcp_next_unread(call, NULL);
    const struct inbox_place *place = &call->agent->place;
    bool is_begun = unread != NULL && place->at > 0 && strcmp(unread->id, place->id) == 0;
    const struct recent_message *first =
                                    recent_next(call->api, name, permit, NULL, SIZE_MAX, SIZE_MAX),
                                *read;

    *count = is_begun;
    for (read = first; read != NULL; read = recent_next(call->api, name, permit, read, 0, 0))
        ++*count;
    struct shown *list = mem_alloc((*count + 1) * sizeof *list), *last = list + *count;
    if (is_begun)
        list[0] = SHOWN(unread);
    for (read = first; read != NULL; read = recent_next(call->api, name, permit, read, 0, 0))
        *--last = SHOWN(read);
    return list;
}

/* `cursor` is empty, or a message's id and an offset in its text: "ID:OFFSET". Returns false if it
 * names no recent message. */
static bool put_recent(const struct mcp_call *call, struct page *page, struct span cursor)
{
    struct span id = take_until(&cursor, ':');
    size_t count, i = 0;
    struct shown *list = list_recent(call, &count);
    uint64_t offset = 0;
    char note[160];

    while (id.len > 0 && i < count && !span_equal(id, span_of_text(list[i].id)))
        i++;
    bool is_found = id.len == 0 || (i < count && input_number(cursor, UINT32_MAX, &offset));
    size_t at = (size_t)offset;
    for (; is_found && i < count && page_add(page, &list[i], &at); i++)
        at = 0;
    if (is_found && i < count)
        snprintf(
            note, sizeof note,
            "(Already read; newest first. For more, call read_messages with cursor \"%s:%zu\".)",
            list[i].id, at);
    else
        snprintf(note, sizeof note, "%s",
                 count > 0 ? "(Already read; newest first.)" : "No recently read messages.");
    put_paragraph(&page->out.text, note);
    mem_free(list);
    return is_found;
}

/* --- Reports from the node --- */

/* Removes the text after `before`, and returns false, if it makes the result too long. */
static bool keep_if_fitting(struct buffer *text, size_t before)
{
    if (excerpt_size(buffer_span(text)) <= MCP_RESULT_MAX_BYTES)
        return true;
    text->len = before;
    return false;
}

static void put_jobs(const struct mcp_call *call, struct buffer *text)
{
    const struct agent_job *job;

    TAILQ_FOREACH(job, &call->agent->jobs, next) {
        size_t before = text->len;

        if (job->has_ended)
            continue;
        put_paragraph(text, "");
        quote_name(text, span_of_text(job->whom));
        buffer_add_text(text, " is still working on your task (");
        put_age(text, call->api->http.now_ms - job->begun_ms);
        buffer_add_text(text, job->progress[0] != '\0' ? "): " : ")");
        if (job->progress[0] != '\0')
            quote_phrase(text, span_of_text(job->progress));
        if (!keep_if_fitting(text, before))
            return;
    }
}

/* Writes a line for each of the agent's latest messages whose state has changed. */
static void put_receipts(const struct mcp_call *call, struct buffer *text)
{
    struct agent *agent = call->agent;

    for (size_t i = 0; i < AGENT_SENT_MAX; i++) {
        struct agent_sent *sent = &agent->sent[(agent->sent_count + i) % AGENT_SENT_MAX];
        const struct message *message =
            message_find(messages_store(call->api), span_of_text(sent->id));
        size_t before = text->len;

        if (message == NULL || message_status(message->state) == sent->told)
            continue;
        put_paragraph(text, "Your message ");
        quote_phrase(text, span_of_text(sent->id));
        buffer_add_text(text, " to ");
        quote_name(text, letter_to(message->letter));
        buffer_add_text(text, " is now: ");
        buffer_add_text(text, message_state_name(message->state));
        if (keep_if_fitting(text, before))
            sent->told = message_status(message->state);
    }
}

/* Tells the agent, once, that tasks given before the node started are lost, so that it does not
 * wait for their answers forever. Jobs are only kept in memory, so the node cannot tell whether the
 * agent had any. */
static void put_start(const struct mcp_call *call, struct buffer *text)
{
    if (!call->agent->may_have_lost_tasks)
        return;
    call->agent->may_have_lost_tasks = false;
    put_paragraph(text, "This node started ");
    put_age(text, call->api->http.now_ms - call->api->options.started_ms);
    buffer_add_text(text, " ago. Answers to tasks that you sent before then have been lost; send "
                          "those tasks again if you still need them.");
}

/* --- The tool --- */

static void page_free(struct page *page)
{
    buffer_free(&page->out.text);
    buffer_free(&page->out.ids);
    mem_free(page->taken);
    mem_free(page);
}

static_assert(MCP_RESULT_MAX_BYTES <= BACKGROUND_TEXT_BYTES, "a page is written at once");

static void page_end(struct mcp_messages *out, struct api *api, struct http_exchange *exchange)
{
    struct page *page = page_of(out);

    for (size_t i = 0; i < page->taken_count; i++) {
        mailbox_put_back(api, span_of_text(page->taken[i].id));
        letter_release(page->taken[i].letter);
    }
    if (exchange != NULL) {
        if (page->agent != NULL)
            page->agent->place = page->place;
        mailbox_read_with(api, exchange, span_of(page->name, page->name_len),
                          buffer_span(&out->ids));
        /* Reading has made room in the mailbox, so let mcp_turn retry answers that did not fit. */
        mcp_of(api)->has_news = true;
    }
    page_free(page);
}

static struct page *page_new(const struct mcp_call *call)
{
    struct page *page = mem_alloc(sizeof *page);

    page->out.write = page_complete;
    page->out.end = page_end;
    buffer_init(&page->out.text, SIZE_MAX);
    buffer_init(&page->out.ids, SIZE_MAX);
    page->wall_ms = call->api->http.wall_us / 1000;
    page->name_len = call->agent->name_len;
    memcpy(page->name, call->agent->name, page->name_len);
    return page;
}

static void return_unread(struct mcp_call *call)
{
    struct page *page = page_new(call);
    struct buffer *text = &page->out.text;

    if (call->is_paged) {
        page->agent = call->agent;
        page->place = put_unread(call, page);
    } else {
        take_unread(call, page);
    }
    if (text->len > 0 || page->taken_count > 0) {
        call->agent->rest_due_ms = 0;
    } else {
        buffer_add_text(text, "No new messages.");
        put_start(call, text);
    }
    put_receipts(call, text);
    put_jobs(call, text);
    mcp_return_messages(call, &page->out);
}

static void on_mailbox(struct api *api, struct mailbox_reader *reader, enum gossip_result result)
{
    struct mcp_call *call = (struct mcp_call *)(void *)reader;
    size_t count = mcp_unread_count(call);

    call->is_reading = false;
    if (result != RESULT_OK)
        mcp_return_format(
            call, true,
            "The name %.*s belongs to another agent. The user can give you a different one by "
            "changing NAME in this server's URL, which ends with /mcp/NAME.",
            (int)call->agent->name_len, call->agent->name);
    else if (call->is_paged && count > 0 && call->waits &&
             api->http.now_ms > call->begun_ms + MCP_PROMPT_MS)
        mcp_return_format(call, false, "%zu new message%s arrived. Call read_messages again now.",
                          count, count == 1 ? " has" : "s have");
    else
        return_unread(call);
}

static void return_recent(struct mcp_call *call, struct span cursor)
{
    struct page *page = page_new(call);

    if (put_recent(call, page, cursor))
        mcp_return(call, buffer_span(&page->out.text), false);
    else
        mcp_return_format(
            call, true,
            "cursor: does not match a recently read message. Start again with recent set to true.");
    page_free(page);
}

void inbox_read(struct mcp_call *call, const struct rpc_arguments *arguments)
{
    struct span cursor = rpc_argument_text(arguments, "cursor");

    if (cursor.len > 0 || rpc_argument_is_true(arguments, "recent")) {
        return_recent(call, cursor.len > 0 ? cursor : span_of("", 0));
        return;
    }
    /* The last result has been acknowledged by now, so let mcp_turn retry answers that did not fit
     * into the mailbox. */
    mcp_of(call->api)->has_news = true;
    call->reader.wake = on_mailbox;
    call->is_reading = true;
    call->waits = rpc_argument_is_true(arguments, "wait");
    mailbox_wait(call->api, agent_name(call->agent), &call->reader,
                 call->waits ? call->begun_ms + MCP_CALL_MS : call->agent->rest_due_ms);
}
