// SPDX-License-Identifier: Apache-2.0
/* clone.c - duplicate identity: another process uses our key, because the disk was copied or an
 * earlier process is still running. */
#include "gossip/membership/clone.h"

#include "gossip/core/core.h"
#include "gossip/membership/join.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/own.h"
#include "gossip/membership/path.h"

/* Number of PINGs sent to find another process with our key. A single one might get lost. */
#define KEY_CHECKS 4
/* Minimum time between refutations of another process that uses our key in the same epoch. Without
 * it, the two processes would refute each other as fast as the network allows. */
#define OWN_CLAIM_INTERVAL_MS 1000

/* Stops this node and reports the conflict to the host program. Takes ownership of `alive`, which
 * may be NULL. */
static void clone_stop_for(struct gossip *g, enum gossip_conflict what, const struct addr *addr,
                           struct blob *alive)
{
    event_push(g, (struct gossip_event){
                      .kind = GOSSIP_EVENT_CONFLICT,
                      .conflict = {.what = what, .tag = g->tag, .addr = *addr, .alive = alive}});
    g->is_stopped = true;
}

/* --- Is our key in use? --- */

void clone_seek(struct gossip *g, const struct addr *addr, const struct addr *via)
{
    g->join->key_random = prng_next(&g->prng) & ~UINT64_C(1);
    g->join->key_addr = *addr;
    g->join->key_via = *via;
    g->join->key_asked = 0;
}

/* Sends a PING that names this node as both sender and receiver, so that only another process with
 * our key accepts it. If that process is behind a NAT, it may be reachable only from members that
 * it has contacted. So a second PING goes through the seed that remembers the process. It has a
 * different number, so that we notice if the seed relays it back to us, and is padded because the
 * answer must not be larger. */
bool clone_ask(struct gossip *g)
{
    struct join *join = g->join;
    struct wire_message message = {.type = WIRE_PING, .probe = {.random = join->key_random}};
    if (join->key_asked == KEY_CHECKS)
        return false;
    if (join->key_addr.family != ADDR_NONE)
        outbox_send_to(g, &join->key_addr, g->tag, PRIORITY_PROBE, &message);
    message.probe.random |= 1;
    message.probe.members_digest = message.probe.records_digest = UINT64_MAX;
    outbox_send_to(g, &join->key_via, g->tag, PRIORITY_PROBE, &message);
    join->key_asked++;
    return true;
}

/* Handles an ACK to a PING from clone_ask(), or to our JOIN. It proves that another process uses
 * our key, so this node stops. A relayed ACK contains the address of the other process. */
static bool clone_on_ack(struct gossip *g, const struct addr *from,
                         const struct wire_message *message)
{
    const struct join *join = g->join;
    struct addr addr = *from;
    bool is_for_ping =
        join->phase == JOIN_CHECKING_KEY && (message->probe.random | 1) == (join->key_random | 1);
    bool is_for_join = join->phase == JOIN_ASKING && message->probe.random == join->request;
    if (!is_for_ping && !is_for_join)
        return false;
    if (message->type == WIRE_ACK_MOVED)
        wire_address_read(message->probe.address, &addr);
    clone_stop_for(g, CONFLICT_KEY_IN_USE, &addr, NULL);
    return true;
}

/* Called when a seed has relayed a PING from clone_ask() back to us. So the address that the seed
 * remembers is our own, no other process uses our key, and we can continue to join. */
static bool clone_on_own_question(struct gossip *g, uint64_t random)
{
    struct join *join = g->join;
    if (join->phase != JOIN_CHECKING_KEY || random == join->key_random)
        return false;
    join->key_asked = KEY_CHECKS;
    timer_set(&g->timers, &join->timer, TIMER_JOIN, g->now.mono_ms);
    return true;
}

/* Tells another process that its key is in use, unless we are still joining ourselves. In that
 * case, what the other members remember decides which process may stay. */
static bool clone_answer(struct gossip *g, const struct addr *to, uint64_t random)
{
    struct wire_message ack = {.type = WIRE_ACK, .probe = {.random = random}};
    if (g->join->phase != JOIN_DONE && !g->join->is_alone)
        return false;
    outbox_send_to(g, to, g->tag, PRIORITY_PROBE, &ack);
    return true;
}

bool clone_on_packet(struct gossip *g, const struct wire_header *header, const struct addr *from,
                     struct wire_reader *reader)
{
    const struct join *join = g->join;
    struct wire_message message;
    if (wire_read_next(reader, &message) != WIRE_NEXT_MESSAGE)
        return false;
    /* A copy may have no seed but its original, and then nobody else can report the conflict. A
     * JOIN with our own request number is ours: one of our seeds is this node itself. */
    if (header->receiver == 0 && message.type == WIRE_JOIN) {
        g->join->is_own_seed |= message.join.request == join->request;
        return message.join.request != join->request && clone_answer(g, from, message.join.request);
    }
    if (header->receiver != g->tag)
        return false;
    if (message.type == WIRE_ACK || message.type == WIRE_ACK_MOVED)
        return clone_on_ack(g, from, &message);
    if (message.type != WIRE_PING)
        return false;
    if ((message.probe.random | 1) == (join->key_random | 1))
        return clone_on_own_question(g, message.probe.random);
    return clone_answer(g, from, message.probe.random);
}

/* --- Relaying for others --- */

/* Relays a joining node's PING to the address where the member with the same key last answered us.
 * If that is the joining node's own address, it gets its PING back, and so learns that no other
 * process uses its key. */
static bool clone_pass_question(struct gossip *g, const struct member *member,
                                const struct addr *from, const struct wire_message *message)
{
    struct join *join = g->join;
    const struct link *link = member->link;
    if (link == NULL || !link->is_verified)
        return false;
    join->questions[join->question_next++ % KEY_QUESTIONS_MAX] =
        (struct key_question){message->probe.random, *from};
    return outbox_pass_on(g, &link->addr, member->life->tag, message);
}

static bool clone_pass_answer(struct gossip *g, const struct member *member,
                              const struct addr *from, const struct wire_message *message)
{
    uint8_t address[18];
    struct wire_message ack = {.type = WIRE_ACK, .probe = {.random = message->probe.random}};
    for (size_t i = 0; i < KEY_QUESTIONS_MAX; i++) {
        struct key_question *question = &g->join->questions[i];
        if (question->random != message->probe.random || question->requester.family == ADDR_NONE)
            continue;
        /* Tell the requester where the other process answered, but only for IPv4: an IPv6 address
         * would make the ACK longer than the PING. */
        if (from->family == ADDR_IPV4) {
            ack.type = WIRE_ACK_MOVED;
            ack.probe.address = span_of(address, wire_address_write(from, address));
        }
        struct addr requester = question->requester;
        question->requester.family = ADDR_NONE;
        return outbox_pass_on(g, &requester, member->life->tag, &ack);
    }
    return false;
}

bool clone_pass_on(struct gossip *g, const struct wire_header *header, const struct addr *from,
                   struct wire_reader *reader)
{
    const struct member *member = members_find(g, header->sender);
    struct wire_message message;
    if (member == NULL || wire_read_next(reader, &message) != WIRE_NEXT_MESSAGE)
        return false;
    if (message.type == WIRE_PING)
        return clone_pass_question(g, member, from, &message);
    return message.type == WIRE_ACK && clone_pass_answer(g, member, from, &message);
}

/* --- ALIVEs signed by another process --- */

/* Handles an ALIVE of a later epoch that is signed with our key and advertises our own address.
 * Usually we signed it before a restart, and no member told us about it when we joined, so we
 * continue in a higher epoch. But it could also come from another process that has the same private
 * address behind a different NAT. So if this happens again, we ask a member what it remembers about
 * us, as when joining. */
static void clone_outlive(struct gossip *g, uint64_t epoch)
{
    struct member *other;
    if (!g->join->has_outlived || members_pick(g, &other, 1, 0) == 0) {
        g->join->has_outlived = true;
        own_raise_epoch(g, epoch + 1);
        return;
    }
    struct addr addr = path_address(g, other);
    own_join(g, &addr);
}

/* Handles an ALIVE that another process signed with our key. In our current epoch, refutes it if
 * its incarnation is higher. If the incarnation is the same, jumps to a new epoch, higher by a
 * random amount, in case the other process is doing the same.
 *
 * A later epoch at another address means that another process has replaced this one, so this one
 * stops. While we are still joining, join.c decides instead. */
void clone_on_alive(struct gossip *g, const struct alive *alive, struct blob *blob)
{
    uint64_t *refuted_ms = &g->members->refuted_ms;
    int order = life_compare(alive->epoch, alive->incarnation, g->members->self->life);
    bool is_joined = g->join->phase == JOIN_DONE, is_here = false;
    bool is_last = alive->epoch > LIFE_NUMBER_MAX || alive->incarnation > LIFE_NUMBER_MAX;
    /* A second address of the same family is a private one behind the first, which containers on
     * different hosts often share. */
    for (size_t i = 0; i < alive->address_count; i++)
        is_here |= (i == 0 || alive->addresses[i].family != alive->addresses[0].family) &&
                   own_has_address(g, &alive->addresses[i]);
    /* If the other process's epoch or incarnation is above LIFE_NUMBER_MAX, we may have no number
     * left to supersede its ALIVE, so this node stops. */
    if (order > 0 && is_last && !g->is_leaving) {
        clone_stop_for(g, CONFLICT_KEY_HIGHER, &alive->addresses[0], blob_retain(blob));
    } else if (order > 0 && alive->epoch == g->epoch) {
        if (*refuted_ms != 0 && g->now.mono_ms < *refuted_ms + OWN_CLAIM_INTERVAL_MS)
            return;
        *refuted_ms = g->now.mono_ms;
        own_refute(g, alive->incarnation + 1);
    } else if (g->is_leaving || g->is_stopped) {
        return;
    } else if (order == 0 && !is_here) {
        own_raise_epoch(g, alive->epoch + 1 + prng_below(&g->prng, EPOCH_SKIP_MAX));
    } else if (order > 0 && is_here && (g->join->phase >= JOIN_MEMBERS || g->join->is_alone)) {
        /* Members drop the packets of a lower epoch, even requests for the member list. */
        clone_outlive(g, alive->epoch);
    } else if (order > 0 && !is_here && is_joined) {
        clone_stop_for(g, CONFLICT_KEY_HIGHER, &alive->addresses[0], blob_retain(blob));
    }
}
