// SPDX-License-Identifier: Apache-2.0
/* publish.c - sends messages to all members of a group
 *
 * Format of a BODY_GROUP message, with the size of each field in bytes (numbers are big-endian):
 *
 *     kind 1 | length of the sender's peer_id 1 | missed 4 | peer_id | group 16 | text */
#include "gossip/groups/publish.h"

#include <assert.h>

#include "gossip/core/core.h"
#include "gossip/core/letter.h"
#include "gossip/groups/groups.h"
#include "gossip/groups/presence.h"
#include "gossip/membership/members.h"
#include "gossip/records/sync.h"
#include "gossip/stream/stream.h"

#define HEAD_BYTES 6

static_assert(HEAD_BYTES + PEER_ID_MAX_BYTES + GROUP_NAME_BYTES + STREAM_TEXT_MAX_BYTES <=
                  STREAM_BODY_MAX_BYTES,
              "a text of the largest size is one body");

/* A message in flight. The sender gets its reply when every node has acknowledged the message or is
 * gone. */
struct publication {
    uint64_t request;
    uint32_t open; /* number of nodes that have not acknowledged the message yet */
    uint32_t members, marked;
};

static uint32_t missed_in(const uint8_t *head)
{
    return (uint32_t)head[2] << 24 | (uint32_t)head[3] << 16 | (uint32_t)head[4] << 8 | head[5];
}

/* Returns the stream lane for a sender's messages. A sender always gets the same lane, so that its
 * messages arrive in order. */
static uint8_t lane_for(uint64_t sender)
{
    return (uint8_t)(1 + (sender * UINT64_C(0x9e3779b97f4a7c15) >> 32) % (STREAM_LANES - 1));
}

static bool message_send(struct gossip *g, uint64_t tag, uint64_t sender, uint32_t missed,
                         uint32_t ticket, struct letter *letter)
{
    struct member *member = members_find(g, tag);
    struct body body = {
        .letter = letter,
        .ticket = ticket,
        .lane = lane_for(sender),
        .head_len = HEAD_BYTES,
        .head = {BODY_GROUP, (uint8_t)letter->from_len, (uint8_t)(missed >> 24),
                 (uint8_t)(missed >> 16), (uint8_t)(missed >> 8), (uint8_t)missed},
    };
    if (member == NULL || !stream_send(g, member, &body))
        return false;
    letter_retain(letter);
    return true;
}

/* Sends the message to nodes whose groups we do not fully know, usually because they have just
 * joined. They may have members of this group. Returns the number of these nodes. */
static uint32_t send_to_the_new(struct gossip *g, struct group *group, uint64_t sender,
                                uint32_t ticket, struct letter *letter)
{
    uint32_t count = 0;
    bool may_be_unknown = g->now.mono_ms < g->groups->known_ms || g->groups->has_overflowed;
    for (size_t i = 0; i < g->members->count && may_be_unknown; i++) {
        const struct member *member = g->members->ring[i];
        if (presence_is_unknown(g, member) &&
            (group == NULL || group_reach(g, group, member->life->tag, false) == NULL))
            count += message_send(g, member->life->tag, sender, 0, ticket, letter);
    }
    return count;
}

static void send_out(struct gossip *g, const struct gossip_publication *message,
                     struct letter *letter, struct publication *publication, uint32_t ticket)
{
    struct group *group = group_find(g, &message->group);
    bool is_unsaid = message->node != 0 && message->node != g->tag;
    for (uint32_t i = 0; group != NULL && i < group->reach_count; i++) {
        struct reach *reach = &group->reaches[i];
        publication->members += reach->members;
        publication->marked += reach->marked;
        if (message->node != 0 && message->node != reach->tag)
            continue;
        bool is_sent = message_send(g, reach->tag, message->sender, reach->missed, ticket, letter);
        is_unsaid = false;
        publication->open += is_sent;
        reach->missed = is_sent ? 0 : reach->missed + 1;
    }
    if (message->node == 0)
        publication->open += send_to_the_new(g, group, message->sender, ticket, letter);
    /* The message is for one particular node, which has not reported any members of this group.
     * Send it anyway, because a client may have just joined the group there. */
    if (is_unsaid)
        publication->open += message_send(g, message->node, message->sender, 0, ticket, letter);
    if (group == NULL || group->members == 0)
        return;
    publication->members += group->members;
    publication->marked += group->marked;
    if (message->node == 0 || message->node == g->tag)
        event_push(g, (struct gossip_event){.kind = GOSSIP_EVENT_PUBLISHED,
                                            .published = {.letter = letter_retain(letter),
                                                          .origin = g->tag,
                                                          .sender = message->sender}});
}

static void publication_end(struct gossip *g, const struct publication *publication)
{
    event_reply(g, (struct gossip_reply){.request = publication->request,
                                         .members = publication->members,
                                         .marked = publication->marked,
                                         .wall_ms = g->now.wall_ms});
}

static enum gossip_result why_not_publish(const struct gossip *g,
                                          const struct gossip_publication *message)
{
    if (!g->sync->is_first_done)
        return RESULT_NOT_READY;
    if (g->is_leaving || g->is_stopped)
        return RESULT_LEAVING;
    if (stream_is_pressed(g))
        return RESULT_BUSY;
    return message->text.len > STREAM_TEXT_MAX_BYTES ? RESULT_TOO_LARGE : RESULT_OK;
}

void publish(struct gossip *g, uint64_t request, const struct gossip_publication *message)
{
    enum gossip_result result = why_not_publish(g, message);
    if (result != RESULT_OK) {
        event_reply(g, (struct gossip_reply){
                           .request = request, .result = result, .wall_ms = g->now.wall_ms});
        return;
    }
    assert(message->from.len <= PEER_ID_MAX_BYTES);
    struct letter *letter = letter_with_text(
        message->from, span_of(message->group.bytes, GROUP_NAME_BYTES), message->text);
    uint32_t ticket;
    g->groups->publications.item_bytes = sizeof(struct publication);
    struct publication *publication = cells_take(&g->groups->publications, &ticket);
    publication->request = request;
    g->stats.published++;
    send_out(g, message, letter, publication, ticket);
    letter_release(letter);
    if (publication->open > 0)
        return;
    publication_end(g, publication);
    cells_give(&g->groups->publications, ticket);
}

void publish_on_end(struct gossip *g, uint64_t tag, const struct body *body)
{
    struct publication *publication = cells_at(&g->groups->publications, (uint32_t)body->ticket);
    struct group_name name;
    if (body->fate != BODY_TAKEN) {
        memcpy(name.bytes, letter_to(body->letter).data, GROUP_NAME_BYTES);
        struct group *group = group_find(g, &name);
        struct reach *reach = group == NULL ? NULL : group_reach(g, group, tag, false);
        if (reach != NULL)
            reach->missed += 1 + missed_in(body->head);
    }
    if (--publication->open > 0)
        return;
    publication_end(g, publication);
    cells_give(&g->groups->publications, (uint32_t)body->ticket);
}

void publish_on_message(struct gossip *g, struct member *from, struct span body)
{
    size_t from_len = body.len < HEAD_BYTES ? 0 : body.data[1];
    if (body.len < HEAD_BYTES + from_len + GROUP_NAME_BYTES || from_len > PEER_ID_MAX_BYTES) {
        drop_count(g, DROP_MALFORMED);
        return;
    }
    struct group_name name;
    const uint8_t *at = body.data + HEAD_BYTES + from_len;
    memcpy(name.bytes, at, GROUP_NAME_BYTES);
    const struct group *group = group_find(g, &name);
    if (group == NULL || group->members == 0)
        /* Drop the message: the group's last member here has just left, or the sender does not know
         * our groups yet. */
        return;
    struct span text =
        span_of(at + GROUP_NAME_BYTES, body.len - HEAD_BYTES - from_len - GROUP_NAME_BYTES);
    struct letter *letter = letter_with_text(span_of(body.data + HEAD_BYTES, from_len),
                                             span_of(name.bytes, GROUP_NAME_BYTES), text);
    g->stats.published_here++;
    g->stats.published_missed += missed_in(body.data);
    event_push(g, (struct gossip_event){.kind = GOSSIP_EVENT_PUBLISHED,
                                        .published = {.letter = letter,
                                                      .origin = from->life->tag,
                                                      .missed = missed_in(body.data)}});
}

void publish_count(struct gossip *g, uint64_t request, const struct group_name *name)
{
    const struct group *group = group_find(g, name);
    bool is_here = group != NULL && group->members > 0;
    size_t count = group == NULL ? 0 : group->reach_count + is_here;
    struct letter *letter =
        letter_new(span_of(NULL, 0), span_of(NULL, 0), count * sizeof(struct group_at_node));
    struct gossip_reply reply = {.request = request, .nodes = letter, .wall_ms = g->now.wall_ms};
    for (size_t i = 0; i < count; i++) {
        struct group_at_node node = {g->tag, group->members, group->marked};
        if (i < group->reach_count)
            node = (struct group_at_node){group->reaches[i].tag, group->reaches[i].members,
                                          group->reaches[i].marked};
        letter_write(letter, i * sizeof node, span_of(&node, sizeof node));
        reply.members += node.members;
        reply.marked += node.marked;
    }
    event_reply(g, reply);
}
