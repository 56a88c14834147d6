// SPDX-License-Identifier: Apache-2.0
/* client_outbox.c - queue of messages that a client has not read yet */
#include "node/http/client_outbox.h"

#include "base/mem.h"
#include "node/http/http.h"
#include "node/http/http_budget.h"
#include "node/http/limits.h"

/* A message queued for one or more connections from the same client address. */
struct outbox_text {
    struct shared_text *text;
    size_t readers;
};

struct outbox_entry {
    TAILQ_ENTRY(outbox_entry) next;
    struct outbox_text *shared;
};

void client_outbox_init(struct client_outbox *outbox, struct http *http, struct http_client *client)
{
    *outbox = (struct client_outbox){.http = http, .client = client};
    TAILQ_INIT(&outbox->texts);
}

void client_outbox_free(struct client_outbox *outbox)
{
    while (client_outbox_next(outbox).data != NULL)
        continue;
}

/* --- Texts shared by the connections of one address --- */

static bool is_last_text(const struct client_outbox *outbox, const struct shared_text *text)
{
    const struct outbox_text *last = outbox->client->last_text;

    return last != NULL && last->text == text;
}

static struct outbox_text *outbox_text_share(const struct client_outbox *outbox,
                                             struct shared_text *text)
{
    struct http_client *client = outbox->client;

    if (!is_last_text(outbox, text)) {
        struct outbox_text *shared = mem_alloc(sizeof *shared);

        shared->text = shared_text_retain(text);
        client->unread_bytes += text->len;
        client->last_text = shared;
    }
    return client->last_text;
}

static void outbox_text_release(const struct client_outbox *outbox, struct outbox_text *shared)
{
    struct http_client *client = outbox->client;

    if (--shared->readers > 0)
        return;
    if (client->last_text == shared)
        client->last_text = NULL;
    client->unread_bytes -= shared->text->len;
    shared_text_release(shared->text);
    mem_free(shared);
}

/* --- The queue --- */

bool client_outbox_has_room(const struct client_outbox *outbox, size_t len)
{
    if (outbox->bytes + len <= OUTBOX_FREE_BYTES)
        return true;
    return outbox->bytes < OUTBOX_MAX_BYTES && http_budget_has(outbox->http, outbox->client, len);
}

void client_outbox_add(struct client_outbox *outbox, struct shared_text *text)
{
    struct outbox_entry *added = mem_alloc(sizeof *added);

    added->shared = outbox_text_share(outbox, text);
    added->shared->readers++;
    TAILQ_INSERT_TAIL(&outbox->texts, added, next);
    outbox->bytes += text->len;
}

bool client_outbox_offer(struct client_outbox *outbox, struct shared_text *text)
{
    bool has_room = is_last_text(outbox, text) ? outbox->bytes < OUTBOX_MAX_BYTES
                                               : client_outbox_has_room(outbox, text->len);

    if (has_room)
        client_outbox_add(outbox, text);
    return has_room;
}

struct span client_outbox_next(struct client_outbox *outbox)
{
    struct outbox_entry *next = TAILQ_FIRST(&outbox->texts);

    if (outbox->read != NULL)
        outbox_text_release(outbox, outbox->read->shared);
    mem_free(outbox->read);
    outbox->read = next;
    if (next == NULL)
        return span_of(NULL, 0);
    TAILQ_REMOVE(&outbox->texts, next, next);
    outbox->bytes -= next->shared->text->len;
    return span_of(next->shared->text->data, next->shared->text->len);
}
