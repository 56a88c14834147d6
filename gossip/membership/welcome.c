// SPDX-License-Identifier: Apache-2.0
/* welcome.c - answers JOINs, and reports what we remember about the joining node's key. */
#include "gossip/membership/welcome.h"

#include "gossip/core/core.h"
#include "gossip/membership/admit.h"
#include "gossip/membership/detector.h"
#include "gossip/membership/join.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/path.h"
#include "gossip/membership/roster.h"

/* What we knew about a joining node's key before its JOIN. */
struct memory {
    /* Latest epoch of this key that the joining node must exceed, or 0. */
    uint64_t epoch;
    /* ALIVE of another process with this key that may still be running, or NULL. Holds a
     * reference. */
    struct blob *alive;
};

/* Returns true if the process that we remember with this key seems to run at a different address
 * than the joining node. Compares the process's verified address or, if there is none, the one in
 * its ALIVE. A node with both IPv4 and IPv6 may use either of its addresses. */
static bool life_is_elsewhere(const struct member *member, const struct alive *joiner,
                              const struct addr *from)
{
    const struct link *link = member->link;
    if (link == NULL || !link->is_verified)
        return !addr_equal(&member->life->addresses[0], &joiner->addresses[0]);
    return !addr_equal(&link->addr, from) &&
           !(addr_among(&link->addr, joiner->addresses, joiner->address_count) &&
             addr_among(from, joiner->addresses, joiner->address_count));
}

/* Returns what the joining node must know about its key's history. A process that lost its disk, or
 * whose clock was set back, may start in an epoch that was already used. It must choose a later
 * one, because its statements would contradict the earlier ones. */
static struct memory memory_of(const struct gossip *g, const struct member *member,
                               const struct wire_message *message, const struct alive *alive,
                               const struct addr *from)
{
    if (member == NULL) {
        const struct forgotten_life *old =
            forgotten_last(&g->members->forgotten, node_tag(&alive->id));
        return (struct memory){.epoch = old == NULL ? 0 : old->epoch};
    }
    uint64_t last_request = member->dossier == NULL ? 0 : member->dossier->join_request;
    bool is_same_life = span_equal(blob_span(member->life->statement), message->join.statement);
    /* If the member has restarted since its last JOIN, that request says nothing about it now. */
    bool has_no_request = last_request == 0 || member->dossier->join_epoch < member->life->epoch;
    bool is_same_process = (last_request != 0 && last_request == message->join.request) ||
                           (has_no_request && is_same_life);
    if (is_same_process && member->life->epoch <= alive->epoch)
        return (struct memory){0};
    struct memory memory = {.epoch = member->life->epoch};
    if (member_class_of(member->state) == CLASS_ALIVE && life_is_elsewhere(member, alive, from))
        memory.alive = blob_retain(member->life->statement);
    return memory;
}

/* Sends the JOIN_REPLY. The joining node's address is not verified yet, so the reply must not be
 * larger than the JOIN. A PING that verifies the address follows in the same packet. */
static bool welcome_reply(struct gossip *g, const struct wire_message *request,
                          const struct addr *to, uint64_t tag, const struct memory *memory)
{
    uint8_t seen[18];
    struct span own = blob_span(g->members->self->life->statement);
    size_t room = request->join.statement.len + request->join.padding.len;
    size_t needed = own.len + JOIN_REPLY_BYTES;
    struct wire_message message = {
        .type = WIRE_JOIN_REPLY,
        .join_reply = {.request = request->join.request,
                       .remembered_epoch = memory->epoch,
                       .seen_address = span_of(seen, wire_address_write(to, seen)),
                       .statement = own}};
    if (memory->alive != NULL && needed + memory->alive->len <= room)
        message.join_reply.remembered = blob_span(memory->alive);
    if (needed > room) {
        drop_count(g, DROP_LIMIT);
        return false;
    }
    return outbox_send_to(g, to, tag, PRIORITY_PROBE, &message);
}

/* In a mass start, a packet can wait in the seed's socket for many seconds. So fill the rest of the
 * reply with members, which the joining node can ask instead of us. They also tell it about the
 * mass start, which it could not detect from the few members that it knows. Do not wait for signs
 * of overload: they appear only when the nodes that we have answered begin to work. */
static void welcome_introduce(struct gossip *g, const struct wire_message *request,
                              const struct addr *to, struct member *member)
{
    size_t room = request->join.statement.len + request->join.padding.len;
    if (!policy_are_many_starting(&g->policy, g->now.mono_ms) ||
        g->members->count < MASS_START_MEMBERS || room > JOIN_ROOM_BYTES)
        return;
    member->knows_our_life = true; /* from the reply; a second copy would not leave enough room */
    roster_offer(g, member, to, room - g->members->self->life->statement->len - JOIN_REPLY_BYTES);
}

/* Returns true for a JOIN that was probably repeated only because we were slow to answer. */
static bool is_impatient(const struct gossip *g, const struct member *member, uint64_t request)
{
    uint32_t wait_ms = g->policy.load->response_wait_ms;
    return wait_ms > 0 && member != NULL && member->dossier != NULL &&
           member->dossier->join_request == request &&
           (int64_t)g->now.mono_ms < member->since_ms + wait_ms;
}

/* Limits the rate of answers to unverified addresses. Anybody can replay a JOIN from any address,
 * but we must answer some repeated JOINs, because a node behind a NAT also repeats its JOIN if it
 * got no answer. */
static bool may_answer_at(struct gossip *g, const struct alive *alive, const struct member *member,
                          const struct addr *from)
{
    const struct link *link = member == NULL || member == g->members->self ? NULL : member->link;
    if (addr_among(from, alive->addresses, alive->address_count) ||
        (link != NULL && link->is_verified && addr_equal(&link->addr, from)))
        return true;
    if (g->now.mono_ms < g->join->elsewhere_ms + ANSWER_ELSEWHERE_MS) {
        drop_count(g, DROP_LIMIT);
        return false;
    }
    g->join->elsewhere_ms = g->now.mono_ms;
    return true;
}

/* If another process with the same key may still be running, does not accept the joining node's
 * ALIVE yet. The joining node first checks whether the other process answers. If not, its next
 * packet contains the ALIVE again. */
bool welcome_on_request(struct gossip *g, const struct wire_header *header, const struct addr *from,
                        const struct wire_message *message)
{
    struct alive alive;
    struct span statement = message->join.statement;
    if (!statement_read_alive(statement, &alive) || node_tag(&alive.id) != header->sender) {
        drop_count(g, DROP_MALFORMED);
        return false;
    }
    if (g->is_leaving)
        return false;
    struct member *member = members_find(g, header->sender);
    if (is_impatient(g, member, message->join.request))
        return false;
    struct memory memory = memory_of(g, member, message, &alive, from);
    enum news_verdict verdict =
        memory.alive != NULL ? NEWS_KNOWN : admit_alive(g, statement, &member);
    if (verdict == NEWS_BAD) {
        drop_count(g, DROP_BAD_SIGNATURE);
    } else if (verdict == NEWS_NEW || may_answer_at(g, &alive, member, from)) {
        bool is_let_in = member != NULL && memory.alive == NULL;
        if (is_let_in) {
            member_dossier(member)->join_request = message->join.request;
            member->dossier->join_epoch = member->life->epoch;
        }
        if (welcome_reply(g, message, from, header->sender, &memory) && is_let_in) {
            path_on_join(g, member, from);
            if (verdict == NEWS_NEW)
                welcome_introduce(g, message, from, member);
        }
    }
    blob_release(memory.alive);
    return verdict == NEWS_NEW;
}

bool welcome_refuse(struct gossip *g, uint64_t sender, const struct addr *from,
                    const struct wire_message *message)
{
    struct alive alive;
    if (admit_has_room(g) || members_find(g, sender) != NULL ||
        !statement_read_alive(message->join.statement, &alive) || node_tag(&alive.id) != sender)
        return false;
    struct wire_message refusal = {.type = WIRE_JOIN_REFUSED,
                                   .join_reply.request = message->join.request};
    drop_count(g, DROP_LIMIT);
    if (may_answer_at(g, &alive, NULL, from))
        outbox_send_to(g, from, sender, PRIORITY_PROBE, &refusal);
    return true;
}
