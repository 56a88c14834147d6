// SPDX-License-Identifier: Apache-2.0
/* signal_opening.c - decrypts and checks messages to signalling clients; large ones on another
 * thread */
#include "addons/signalling/node/signal_client.h"
#include "base/mem.h"
#include "gossip/core/letter.h"
#include "node/system/background.h"

struct signal_opening {
    struct background_task task;
    /* `is_left`: the client has disconnected, so free this struct when the thread is done */
    bool is_running, is_left;
    const struct signal_protocol *protocol;
    struct signal_identity identity; /* identity of the receiver */
    struct letter *letter;           /* owned */
    uint8_t *room;                   /* owned: the buffer that holds the decrypted text */
    struct span text;                /* decrypted text, or empty if it must not be delivered */
};

static void opening_free(struct signal_opening *opening)
{
    letter_release(opening->letter);
    mem_free(opening->room);
    mem_free(opening);
}

static void opening_run(struct background_task *task)
{
    struct signal_opening *opening = (struct signal_opening *)(void *)task;
    const struct signal_protocol *protocol = opening->protocol;
    const struct letter *letter = opening->letter;
    struct span text;

    opening->room = mem_resize(NULL, letter->text_len + 1);
    if (signal_identity_open(&opening->identity, letter_text(letter), opening->room, &text) &&
        json_scan_is_valid(text, NULL) &&
        (protocol->is_fine == NULL || protocol->is_fine(letter_from(letter), text)))
        opening->text = text;
}

static void opening_done(struct background_task *task)
{
    struct signal_opening *opening = (struct signal_opening *)(void *)task;

    opening->is_running = false;
    if (opening->is_left)
        opening_free(opening);
}

static void opening_begin(struct kept_peer *kept, struct letter *letter)
{
    struct signal_opening *opening = kept->client->opening = mem_alloc(sizeof *opening);

    opening->task = (struct background_task){opening_run, opening_done};
    opening->protocol = kept->client->protocol;
    opening->identity = kept->identity;
    opening->letter = letter_retain(letter);
    opening->is_running = letter->text_len > BACKGROUND_TEXT_BYTES &&
                          background_begin(kept->client->conn.api->http.background, &opening->task);
    if (!opening->is_running)
        opening_run(&opening->task);
}

bool signal_letter_open(struct kept_peer *kept, struct letter *letter, struct span *text)
{
    struct signal_client *client = kept->client;

    if (client->opening != NULL && !client->opening->is_running &&
        client->opening->letter != letter)
        /* the gossip core has stopped offering the previous message, so free it */
        signal_letter_close(client);
    if (client->opening == NULL)
        opening_begin(kept, letter);
    if (client->opening->is_running)
        return false;
    *text = client->opening->text;
    return true;
}

void signal_letter_close(struct signal_client *client)
{
    if (client->opening != NULL && client->opening->is_running)
        client->opening->is_left = true;
    else if (client->opening != NULL)
        opening_free(client->opening);
    client->opening = NULL;
}
