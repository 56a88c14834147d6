// SPDX-License-Identifier: Apache-2.0
/* reply.c - keeps and resends the replies of `aurora serve` until a node has stored them */
#include "addons/jobs/commands/reply.h"

#include <stdlib.h>
#include <string.h>

#include "addons/messaging/commands/message.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"

/* Pause before a refused reply is sent again. */
#define RETRY_MS 1000
/* A message stays in our mailbox until its reply is stored. Once half of a sender's quota there is
 * taken up by such messages, replies are dropped if their recipient has taken none for a while. */
#define BACKLOG_MAX       500
#define BACKLOG_MAX_BYTES (8u << 20)
#define REFUSED_MAX_MS    5000

void reply_prepare(struct session *session, struct work *work)
{
    work->reply = result_reply(work->from, work->message, &work->output, work->error);
    work->is_reply_saved = handled_save_reply(&session->handled, work->message, work->reply);
}

static bool reply_is_next(const struct works *works, const struct work *work)
{
    const struct work *first = TAILQ_FIRST(works);
    while (first != work && (first->reply == NULL || strcmp(first->from, work->from) != 0))
        first = TAILQ_NEXT(first, next);
    return first == work;
}

void reply_send_due(struct session *session, struct works *works)
{
    struct work *work;
    if (!session->is_ready || session->is_ending)
        return;
    TAILQ_FOREACH(work, works, next) {
        if (work->reply == NULL || work->is_reply_sent || work->reply_due_ms > client_now_ms() ||
            !reply_is_next(works, work))
            continue;
        work->is_reply_sent = true;
        session_send(session, work->reply);
    }
}

void reply_restore(struct session *session, struct work *work)
{
    auto_free char *saved = handled_load_reply(&session->handled, work->message);
    json_auto_t *request = saved != NULL ? json_text_read(saved, 0) : NULL;
    if (saved == NULL || work->from == NULL ||
        strcmp(json_text_in(request, "id"), work->message) != 0)
        return;
    free(work->input);
    work->input = NULL;
    work->output.bytes = memory_own(strdup(""));
    work->reply = memory_own(strdup(saved));
    work->is_reply_saved = true;
}

struct work *reply_find(const struct works *works, const json_t *said)
{
    struct work *work;
    TAILQ_FOREACH(work, works, next)
        if (work->is_reply_sent && strcmp(work->message, json_text_in(said, "id")) == 0)
            break;
    return work;
}

bool reply_is_in(const json_t *data)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    const char *re = json_text_in(data, "re");
    bool is_id = strlen(re) == HANDLED_ID_SIZE - 1 && re[strspn(re, digits)] == '\0';
    return message_is_reply(data) || (is_id && json_object_get(data, "text") != NULL);
}

static bool backlog_is_full(const struct works *works)
{
    const struct work *work;
    size_t count = 0, bytes = 0;
    TAILQ_FOREACH(work, works, next) {
        count += work->reply != NULL;
        bytes += work->reply != NULL ? work->input_len : 0;
    }
    return count >= BACKLOG_MAX || bytes >= BACKLOG_MAX_BYTES;
}

/* Call this when a reply does not fit into its recipient's mailbox. */
static bool reply_must_yield(const struct works *works, struct work *work)
{
    struct work *later = TAILQ_NEXT(work, next);
    if (work->refused_ms == 0)
        work->refused_ms = client_now_ms();
    if (client_now_ms() < work->refused_ms + REFUSED_MAX_MS || !backlog_is_full(works))
        return false;
    while (later != NULL && (later->reply == NULL || strcmp(later->from, work->from) != 0))
        later = TAILQ_NEXT(later, next);
    if (later != NULL)
        later->refused_ms = work->refused_ms;
    return true;
}

bool reply_retry(const struct works *works, struct work *work, const json_t *error)
{
    json_int_t status = json_integer_value(json_object_get(error, "status"));
    auto_free char *why = output_cell(json_object_get(error, "error"));
    if (work == NULL || status == 400 || status == 403 || status == 404 || status == 410 ||
        status == 413 || (status == 429 && reply_must_yield(works, work))) {
        output_say("a reply was not delivered: %s", why);
        return false;
    }
    if (work->reply_due_ms == 0)
        output_say("a reply was not accepted, and will be sent again: %s", why);
    work->is_reply_sent = false;
    work->reply_due_ms = client_now_ms() + RETRY_MS;
    return true;
}

void reply_print(const json_t *message)
{
    auto_free char *from = output_cell(json_object_get(message, "from"));
    auto_free char *text = output_cell(json_object_get(json_object_get(message, "data"), "text"));
    output_say("%s replied: %s", from, text);
}

void reply_refuse(struct session *session, const char *to, const char *why)
{
    static const struct output nothing = {.bytes = ""};
    if (to == NULL || !session->is_ready)
        return;
    auto_free char *text = result_reply(to, NULL, &nothing, why);
    session_send(session, text);
}

void reply_report_unsent(const struct works *works)
{
    const struct work *work;
    TAILQ_FOREACH(work, works, next)
        if (work->reply != NULL)
            output_say(
                "no node confirmed the reply to message %s; %s", work->message,
                work->is_reply_saved
                    ? "it will be sent when this program restarts"
                    : "the command will run again when this program restarts with the same ID");
}
