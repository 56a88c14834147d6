// SPDX-License-Identifier: Apache-2.0
/* recent.c - keeps the messages that were read lately, for clients that have lost a response */
#include "addons/messaging/node/messages/recent.h"

#include <string.h>

#include "addons/messaging/node/messages/messages.h"
#include "addons/messaging/node/messages/recipient.h"
#include "base/mem.h"

static void lease_of(const struct api *api, struct span peer_id,
                     uint8_t hash[LEASE_TOKEN_HASH_BYTES])
{
    const struct view_peer *peer = view_peer_find(&api->view, peer_id);
    struct record record = {.has_token = false};

    if (peer != NULL)
        statement_record_of(peer->record, &record);
    memset(hash, 0, LEASE_TOKEN_HASH_BYTES);
    if (record.has_token)
        memcpy(hash, record.token_hash, LEASE_TOKEN_HASH_BYTES);
}

static void recent_drop_oldest(struct recent *recent)
{
    struct recent_message *oldest = TAILQ_FIRST(&recent->messages);

    TAILQ_REMOVE(&recent->messages, oldest, next);
    recent->bytes -= letter_size(oldest->letter) + MESSAGE_MORE_BYTES;
    letter_release(oldest->letter);
    blob_release(oldest->archetypes);
    mem_free(oldest);
}

void recent_add(struct api *api, const struct message *message)
{
    struct recent *recent = &messages_of(api)->recent;
    struct recent_message *one = mem_alloc(sizeof *one);

    memcpy(one->id, message->id, sizeof one->id);
    one->letter = letter_retain(message->letter);
    one->archetypes = message->archetypes != NULL ? blob_retain(message->archetypes) : NULL;
    one->written_ms = message->written_ms;
    one->read_ms = api->http.now_ms;
    lease_of(api, letter_to(one->letter), one->token_hash);
    TAILQ_INSERT_TAIL(&recent->messages, one, next);
    recent->bytes += letter_size(one->letter) + MESSAGE_MORE_BYTES;
    while (recent->bytes > RECENT_MAX_BYTES)
        recent_drop_oldest(recent);
}

/* What a peer has read under a lease token is not shown to whoever takes its name later. */
static bool is_for(const struct recent_message *one, struct span peer_id, struct permit permit,
                   const uint8_t *lease)
{
    static const uint8_t none[LEASE_TOKEN_HASH_BYTES];

    return span_equal(letter_to(one->letter), peer_id) &&
           recipient_is_covered(permit, peer_id, one->archetypes) &&
           (memcmp(one->token_hash, none, sizeof none) == 0 ||
            memcmp(one->token_hash, lease, sizeof none) == 0);
}

const struct recent_message *recent_next(const struct api *api, struct span peer_id,
                                         struct permit permit, const struct recent_message *last,
                                         size_t count, size_t bytes)
{
    const struct recent_message *one, *first = NULL;
    uint8_t lease[LEASE_TOKEN_HASH_BYTES];
    size_t total = 0;

    lease_of(api, peer_id, lease);
    if (last != NULL) {
        while ((last = TAILQ_NEXT(last, next)) != NULL && !is_for(last, peer_id, permit, lease))
            continue;
        return last;
    }
    TAILQ_FOREACH_REVERSE(one, &messages_of(api)->recent.messages, recent_queue, next) {
        if (!is_for(one, peer_id, permit, lease))
            continue;
        total += letter_size(one->letter);
        if (count-- == 0 || (first != NULL && total > bytes))
            break;
        first = one;
    }
    return first;
}

void recent_expire(struct recent *recent, uint64_t read_ms)
{
    while (!TAILQ_EMPTY(&recent->messages) && TAILQ_FIRST(&recent->messages)->read_ms <= read_ms)
        recent_drop_oldest(recent);
}
