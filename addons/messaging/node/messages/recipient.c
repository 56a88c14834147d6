// SPDX-License-Identifier: Apache-2.0
/* recipient.c - the archetypes of a queued message's recipient, which decide who may read it */
#include "addons/messaging/node/messages/recipient.h"

#include "addons/messaging/node/messages/mailbox_listing.h"
#include "base/text.h"
#include "gossip/lease/permit.h"

struct span recipient_text(const struct blob *archetypes)
{
    return archetypes != NULL ? blob_span(archetypes) : span_of("", 0);
}

static bool is_of_visitor(struct span archetypes)
{
    return archetypes.len > 1 && archetypes.data[0] == '\n';
}

bool recipient_is_valid(struct span archetypes)
{
    if (archetypes.len > RECIPIENT_ARCHETYPES_MAX_BYTES ||
        (archetypes.len > 0 && archetypes.data[archetypes.len - 1] != '\n'))
        return false;
    while (archetypes.len > 0)
        if (!text_is_clean(take_until(&archetypes, '\n'), 0, PEER_ARCHETYPE_MAX_BYTES))
            return false;
    return true;
}

void recipient_remember(struct receiver *receiver, struct span archetypes)
{
    if (archetypes.len == 0)
        return;
    blob_release(receiver->archetypes);
    receiver->archetypes = blob_new(archetypes);
}

bool recipient_follow(struct receiver *receiver, const struct record *record)
{
    char room[RECIPIENT_ARCHETYPES_MAX_BYTES];
    struct buffer list;

    /* Reading a stopped peer's mailbox lists it as an agent, and `aurora listen` without any
     * archetype. If that counted, the peer could not read its later messages. */
    if (receiver->archetypes != NULL &&
        (record->peer.archetype_count == 0 || mailbox_record_is_listing(record)))
        return false;
    buffer_init_in(&list, room, sizeof room);
    if (record->peer.is_visitor) {
        if (receiver->archetypes != NULL && !is_of_visitor(blob_span(receiver->archetypes)))
            return false;
        buffer_add_text(&list, "\n");
    }
    for (size_t i = 0; i < record->peer.archetype_count; i++) {
        buffer_add_span(&list, record->peer.archetypes[i]);
        buffer_add_text(&list, "\n");
    }
    if (record->peer.archetype_count == 0)
        buffer_add_text(&list, "\n");
    if (span_equal(buffer_span(&list), recipient_text(receiver->archetypes)))
        return false;
    recipient_remember(receiver, buffer_span(&list));
    return true;
}

/* Returns a list that is likely to be the same as the message's, so that they can share memory. */
static struct blob *likely_archetypes(const struct message *message)
{
    const struct message *before = TAILQ_PREV(message, message_queue, next);

    return before != NULL ? before->archetypes : message->to->archetypes;
}

void recipient_attach(struct message *message, struct span archetypes)
{
    if (archetypes.len == 0 || message->archetypes != NULL)
        return;
    struct blob *likely = likely_archetypes(message);
    message->archetypes =
        span_equal(recipient_text(likely), archetypes) ? blob_retain(likely) : blob_new(archetypes);
}

void recipient_learn(struct receiver *receiver, struct span archetypes)
{
    struct message *message;

    if (receiver->archetypes != NULL || !recipient_is_valid(archetypes))
        return;
    recipient_remember(receiver, archetypes);
    TAILQ_FOREACH(message, &receiver->messages, next)
        if (message_state_is_new(message->state))
            recipient_attach(message, archetypes);
}

bool recipient_is_covered(struct permit permit, struct span peer_id, const struct blob *archetypes)
{
    struct span rest = recipient_text(archetypes);

    if (is_of_visitor(rest))
        (void)take_until(&rest, '\n');
    else if (permit.visitor != 0 && rest.len > 0)
        return false;
    while (permit.scope.len > 0 && rest.len > 0)
        if (!permit_can_register((const char *)permit.scope.data, take_until(&rest, '\n'), peer_id))
            return false;
    return true;
}
