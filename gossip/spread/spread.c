// SPDX-License-Identifier: Apache-2.0
/* spread.c - broadcasts messages to all members through a tree. A node that is responsible for an
 * arc of the ring splits it into pieces, and sends the payload to one member in each piece. Such a
 * packet is called a hop. Without an acknowledgement, it is resent, and then sent to others.
 *
 * A node that has already received the payload some other way still has to forward it within its
 * arc, because nobody else will. Arcs get smaller with every hop, so packets can't circulate
 * forever. */
#include "gossip/spread/spread.h"

#include <assert.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/membership/compare.h"
#include "gossip/membership/link.h"
#include "gossip/membership/members.h"
#include "gossip/membership/mtu.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/sighting.h"
#include "gossip/records/announce.h"
#include "gossip/records/head.h"
#include "gossip/records/logs.h"
#include "gossip/records/operation.h"
#include "gossip/records/pull.h"
#include "gossip/records/sync.h"
#include "gossip/spread/arc.h"
#include "gossip/spread/dedup.h"
#include "gossip/spread/payload.h"
#include "gossip/spread/piggyback.h"
#include "gossip/stream/log_transport.h"

/* Maximum number of unacknowledged broadcast packets to an address that is not verified. Further
 * ones wait for up to HELD_MAX_MS, and try again every HELD_MS. */
#define UNVERIFIED_HOPS_MAX 2
#define HELD_MS             2
#define HELD_MAX_MS         20
static_assert(UNVERIFIED_HOPS_MAX * PACKET_MAX_BYTES < UNVERIFIED_BYTES_MAX, "they may leave");

/* If more than 1/16 of all members are SUSPECT, assume a partition and send them less. */
#define SILENT_SHARE 16

struct hop {
    struct timer timer; /* TIMER_HOP: resends the packet or gives up */
    struct hop *next;
    struct payload *payload;
    struct arc arc;
    uint64_t token;
    uint64_t to;
    struct addr addr;           /* address of the last attempt */
    uint64_t first_ms, sent_ms; /* times of the first and the last attempt */
    uint32_t attempts;
    bool is_on_way;        /* true if counted as unacknowledged in payload->on_way */
    bool is_open;          /* true if counted as unacknowledged in link->hops_open */
    bool is_alone;         /* true if it was the only packet in flight to the receiver when sent */
    uint64_t batches_seen; /* spread->batches_seen when sent; shows whether the cluster was busy */
};

static struct wire_message message_of(const struct hop *hop)
{
    const struct payload *payload = hop->payload;
    struct wire_list list = {span_of(payload->statements, payload->len), payload->statement_count};
    struct wire_message message = {
        .type = payload->is_news ? WIRE_SPREAD_NEWS : WIRE_SPREAD_BATCH,
        .spread = {.token = hop->token, .arc_low = hop->arc.low, .arc_high = hop->arc.high},
    };
    if (payload->is_news) {
        message.spread.statements = list;
    } else {
        message.spread.batch = payload->batch;
        message.spread.batch.statements = list;
        if (payload->head != NULL)
            message.spread.head = blob_span(payload->head);
    }
    return message;
}

static enum priority priority_of(const struct payload *payload)
{
    return payload->is_news ? PRIORITY_MEMBERSHIP : PRIORITY_SPREAD;
}

/* --- Hops --- */

/* A packet's token is a random multiple of this, plus the number of the attempt. So an
 * acknowledgement shows which attempt has arrived, and proves the receiver's address. */
#define TOKEN_ATTEMPTS 32
static_assert(HOP_ATTEMPTS_OWN_MAX < TOKEN_ATTEMPTS, "every attempt has its token");

static struct hop **hop_list(struct gossip *g, uint64_t token)
{
    return &g->spread->hops[token / TOKEN_ATTEMPTS % HOP_LISTS];
}

static struct hop *hop_find(struct gossip *g, uint64_t token)
{
    struct hop *hop = *hop_list(g, token);
    while (hop != NULL && hop->token / TOKEN_ATTEMPTS != token / TOKEN_ATTEMPTS)
        hop = hop->next;
    return hop;
}

/* Returns how long a packet was delayed by queues and by the receiver. This excludes the time on
 * the network, because a long distance is no reason to send less. */
static uint32_t waited_us(struct gossip *g, const struct hop *hop, uint64_t after_ms)
{
    const struct member *to = members_find(g, hop->to);
    uint32_t way_us = to != NULL && to->link != NULL ? to->link->rtt_least_us : 0;
    uint32_t after_us = (uint32_t)after_ms * 1000;
    return after_us > way_us ? after_us - way_us : 0;
}

/* Informs flow control that the packet was acknowledged or abandoned. If it was the last one for
 * its batch, another batch may be sent. */
static void hop_arrived(struct gossip *g, struct hop *hop, uint64_t after_ms)
{
    struct payload *payload = hop->payload;
    if (!hop->is_on_way)
        return;
    hop->is_on_way = false;
    flow_answered(&g->spread->flow, waited_us(g, hop, after_ms));
    if (--payload->on_way > 0)
        return;
    flow_arrived(&g->spread->flow, payload->flow_number);
    notice_leave(g, (struct notice){.kind = NOTICE_FLOW});
}

/* Stops counting the packet as unacknowledged, because it was answered or abandoned. */
static void hop_close(struct gossip *g, struct hop *hop)
{
    struct member *to = members_find(g, hop->to);
    if (hop->is_open && to != NULL && to->link != NULL && to->link->hops_open > 0)
        to->link->hops_open--;
    hop->is_open = false;
}

static void hop_free(struct gossip *g, struct hop *hop)
{
    hop_close(g, hop);
    hop_arrived(g, hop, g->now.mono_ms - hop->first_ms);
    timer_cancel(&g->timers, &hop->timer);
    struct hop **at = hop_list(g, hop->token);
    while (*at != hop)
        at = &(*at)->next;
    *at = hop->next;
    payload_release(hop->payload);
    mem_free(hop);
    g->spread->hop_count--;
}

/* Updates the budget for resends. Each new packet increases it, and each resend reduces it. */
static void sending_count(struct gossip *g, bool is_first)
{
    uint32_t *left = &g->spread->resends_left;
    if (is_first) {
        g->stats.spread_sent++;
        *left += RESENDS_PER_HOP;
        if (*left > RESENDS_SAVED_MAX)
            *left = RESENDS_SAVED_MAX;
    } else {
        g->stats.spread_resent++;
        if (*left > 0) /* may be 0 already: our own ALIVE is resent regardless of the budget */
            --*left;
    }
}

/* Returns true for our own ALIVE, which may be needed to refute our death. It is resent even if the
 * receiver is busy or the budget for resends is used up. */
static bool is_urgent(const struct hop *hop)
{
    return hop->payload->attempts_max == HOP_ATTEMPTS_OWN_MAX;
}

static void hop_look_in(struct gossip *g, struct hop *hop, uint64_t ms)
{
    timer_set(&g->timers, &hop->timer, TIMER_HOP, g->now.mono_ms + ms);
}

/* Returns true if the packet has to wait, because too many to this unverified address are still
 * unacknowledged. outbox.c would drop it. */
static bool must_wait(const struct link *link)
{
    return !link->is_verified && link->hops_open >= UNVERIFIED_HOPS_MAX;
}

static void hop_send(struct gossip *g, struct hop *hop, struct member *to)
{
    struct link *link = link_of(g, to);
    hop_close(g, hop);
    hop->to = to->life->tag;
    hop->sent_ms = g->now.mono_ms;
    if (must_wait(link) && g->now.mono_ms - hop->first_ms < HELD_MAX_MS) {
        hop_look_in(g, hop, HELD_MS);
        return;
    }
    if (hop->attempts == 0)
        hop->first_ms = g->now.mono_ms;
    hop->is_alone = link->hops_open == 0 && hop->attempts == 0;
    hop->batches_seen = g->spread->batches_seen;
    hop->is_open = true;
    link->hops_open++;
    sending_count(g, hop->attempts++ == 0);
    hop->token++;
    struct wire_message message = message_of(hop);
    log_transport_send(g, to, priority_of(hop->payload), &message);
    hop->addr = link->addr;
    if (link->hop_asked_ms == 0)
        link->hop_asked_ms = g->now.mono_ms;
    if (hop->payload->is_news && !is_urgent(hop) && g->policy.load->response_wait_ms > 0) {
        hop_look_in(g, hop, g->policy.load->response_wait_ms);
        return;
    }
    /* Set a short timer if possible: acknowledgements of later packets may reveal a loss early.
     * After an overload, the round-trip time can be seconds, and would not give a short one. */
    uint64_t soon_ms = 2 + 2 * link->rtt_us / 1000;
    bool is_soon = link->rtt_us != 0 && !is_urgent(hop) && soon_ms < HOP_TIMEOUT_MAX_MS;
    hop_look_in(g, hop, is_soon ? soon_ms : link_answer_ms(g, to, HOP_TIMEOUT_MIN_MS));
}

/* Returns true if so many members are SUSPECT that there is probably a partition. A few SUSPECT
 * members still get all broadcasts, because they may receive our packets. */
static bool are_many_silent(const struct gossip *g)
{
    return g->members->counts[MEMBER_SUSPECT] * SILENT_SHARE > g->members->count;
}

/* Returns true for an accusation that would be sent to a silent member during a partition. If a
 * third of all members are cut off, most of the traffic would be wasted on them. When they return,
 * they learn about the deaths by comparing member tables. */
static bool is_wasted(const struct gossip *g, const struct payload *payload,
                      const struct member *to)
{
    return payload->is_accusation && !member_is_prompt(g, to) && are_many_silent(g) &&
           g->now.mono_ms < to->link->hop_resend_ms;
}

static void hop_begin(struct gossip *g, struct payload *payload, struct arc arc, struct member *to)
{
    if (to == NULL || is_wasted(g, payload, to))
        return;
    if (g->spread->hop_count >= g->config.hops_max) {
        /* No room to track this packet. If it gets lost, comparing logs will make up for it. */
        drop_count(g, DROP_LIMIT);
        struct hop unwatched = {.payload = payload, .arc = arc};
        struct wire_message message = message_of(&unwatched);
        log_transport_send(g, to, priority_of(payload), &message);
        return;
    }
    struct hop *hop = mem_alloc(sizeof *hop);
    payload->references++;
    hop->payload = payload;
    hop->arc = arc;
    hop->token = prng_next(&g->prng) / TOKEN_ATTEMPTS * TOKEN_ATTEMPTS;
    hop->first_ms = g->now.mono_ms;
    /* A member that is catching up responds late, however little we send. */
    hop->is_on_way = payload->flow_number != 0 && !member_is_catching_up(g, to);
    payload->on_way += hop->is_on_way;
    struct hop **list = hop_list(g, hop->token);
    hop->next = *list;
    *list = hop;
    g->spread->hop_count++;
    hop_send(g, hop, to);
}

/* Forwards the payload within an arc (part of the ring), if not done yet. Accusations with nobody
 * to forward them to are not remembered, because a partition causes huge numbers of them. */
static void payload_pass_on(struct gossip *g, struct payload *payload, struct arc arc)
{
    struct dedup_table *handled = &g->spread->handled;
    struct arc parts[SPREAD_PIECES_MAX];
    size_t count = arc_split(g, arc, parts);
    if ((count == 0 && payload->is_accusation) || dedup_has(handled, payload->key, arc))
        return;
    dedup_add(handled, payload->key, arc, g->now.mono_ms);
    for (size_t i = 0; i < count; i++)
        hop_begin(g, payload, parts[i], arc_pick(g, parts[i], 0));
}

/* Returns true if there have been too many attempts, or if the budget for resends is used up. The
 * budget does not apply to our own ALIVE. */
static bool hop_is_over(struct gossip *g, const struct hop *hop)
{
    if (hop->attempts >= hop->payload->attempts_max)
        return true;
    if (g->spread->resends_left > 0 || is_urgent(hop))
        return false;
    drop_count(g, DROP_LIMIT);
    return true;
}

/* Limits resends to a silent member: only one packet at a time is resent, and the pauses double.
 * Returns how long this packet has to wait, or 0 if it can be resent now. */
static uint64_t resend_pause_ms(const struct gossip *g, struct link *link, uint64_t wait_ms,
                                bool has_others)
{
    uint64_t now_ms = g->now.mono_ms;
    if (has_others && now_ms < link->hop_resend_ms)
        return link->hop_resend_ms - now_ms;
    link->hop_resend_ms = now_ms + (wait_ms << (link->hop_resends < 6 ? ++link->hop_resends : 6));
    return 0;
}

/* Returns how much longer to wait for an acknowledgement, or 0 if the packet was probably lost.
 * Members answer in order, so it was lost if a later packet has been acknowledged. */
static uint64_t hop_patience_ms(struct gossip *g, const struct hop *hop, struct member *to)
{
    struct link *link = link_of(g, to);
    uint64_t now_ms = g->now.mono_ms, wait_ms = link_answer_ms(g, to, HOP_TIMEOUT_MIN_MS);
    uint64_t since_ms = hop->sent_ms > link->hop_heard_ms ? hop->sent_ms : link->hop_heard_ms;
    if (!hop->payload->is_news && log_transport_is_busy(g, to, hop->payload->batch.home))
        return wait_ms;
    if (link->hop_answered_ms > hop->sent_ms || !member_is_prompt(g, to))
        return 0;
    if (now_ms < since_ms + wait_ms)
        return since_ms + wait_ms - now_ms;
    uint64_t pause_ms = resend_pause_ms(g, link, wait_ms, link->hops_open > 1);
    return pause_ms < wait_ms ? pause_ms : wait_ms;
}

/* Returns true if resending is pointless, because the arc contains only a silent member, and
 * another packet is already testing whether it answers. This saves traffic during a partition. */
static bool is_in_vain(struct gossip *g, struct hop *hop, struct member *to)
{
    if (is_urgent(hop) || member_is_prompt(g, to) || !are_many_silent(g))
        return false;
    hop_close(g, hop);
    struct link *link = link_of(g, to);
    uint64_t wait_ms = link_answer_ms(g, to, HOP_TIMEOUT_MIN_MS);
    return resend_pause_ms(g, link, wait_ms, link->hops_open > 0) > 0;
}

/* Resends a broadcast packet, first to the same member, then to others that can forward it. */
void spread_on_hop_timer(struct gossip *g, struct timer *timer)
{
    struct hop *hop = TIMER_OWNER(timer, struct hop, timer);
    struct member *to = members_find(g, hop->to);
    if (!hop->is_open && to != NULL && member_is_prompt(g, to)) {
        hop_send(g, hop, to); /* first attempt: must_wait has delayed this packet until now */
        return;
    }
    uint64_t patience_ms = to == NULL || is_urgent(hop) ? 0 : hop_patience_ms(g, hop, to);
    if (patience_ms > 0) {
        hop_look_in(g, hop, patience_ms);
        return;
    }
    if (to == NULL || !member_is_prompt(g, to))
        hop_arrived(g, hop, g->now.mono_ms - hop->first_ms);
    if (hop_is_over(g, hop)) {
        hop_free(g, hop);
        return;
    }
    if (hop->attempts != 1 || to == NULL || !member_is_prompt(g, to))
        to = arc_pick(g, hop->arc, hop->to);
    if (to == NULL || is_in_vain(g, hop, to))
        hop_free(g, hop);
    else
        hop_send(g, hop, to);
}

/* Returns how long it took for the attempt with this token to be acknowledged. This is only known
 * for the first and the last attempt, so the result for all others is 0. */
static uint64_t answer_ms(const struct gossip *g, const struct hop *hop, uint64_t token)
{
    uint64_t attempt = token % TOKEN_ATTEMPTS;
    if (attempt == 1)
        return g->now.mono_ms - hop->first_ms;
    return attempt == hop->attempts ? g->now.mono_ms - hop->sent_ms : 0;
}

/* Returns true if the receiver was not busy with other broadcasts. The delay of its answer then
 * shows the round-trip time of the path. */
static bool is_undisturbed(const struct gossip *g, const struct hop *hop)
{
    return hop->is_alone && g->spread->batches_seen - hop->batches_seen <= LONGER_WAY_BATCHES;
}

static void hop_acknowledged(struct gossip *g, struct hop *hop, struct member *from, uint64_t token)
{
    uint64_t ms = answer_ms(g, hop, token);
    if (from->life->tag == hop->to) {
        from->knows_our_life = true;
        link_hop_answered(g, from, ms > 0 ? g->now.mono_ms - ms : hop->first_ms);
        from->link->is_verified |= addr_equal(&from->link->addr, &hop->addr);
    }
    if (from->life->tag == hop->to && (ms > 0 || hop->attempts == 1)) {
        uint32_t rtt_us = (uint32_t)ms * 1000 + 500;
        link_rtt_sample(from->link, rtt_us);
        if (is_undisturbed(g, hop))
            link_way_sample(from->link, rtt_us);
        link_answered(g, rtt_us);
    }
    hop_arrived(g, hop, ms);
    hop_free(g, hop);
}

void spread_on_hop_acks(struct gossip *g, struct member *from, const struct wire_message *message)
{
    struct wire_list tokens = message->hop_acks.tokens;
    uint64_t token;
    while (wire_list_uint(&tokens, &token)) {
        struct hop *hop = hop_find(g, token);
        if (hop != NULL)
            hop_acknowledged(g, hop, from, token);
    }
}

static void acknowledge(struct gossip *g, struct member *to, uint64_t token)
{
    uint8_t bytes[16];
    struct wire_writer list = {bytes, 0, sizeof bytes, false};
    wire_put_uint(&list, token);
    struct wire_message ack = {.type = WIRE_HOP_ACKS, .hop_acks.tokens = wire_list_of(&list, 1)};
    outbox_send(g, to, PRIORITY_MEMBERSHIP, &ack);
}

/* --- Receiving --- */

/* Called before forwarding a batch that the log has not taken, to verify its signatures. Otherwise,
 * attackers could make this node distribute their data. */
static bool batch_is_signed(struct gossip *g, const struct log *log, const struct wire_batch *batch)
{
    struct log_signer signer = operation_signer(g, log);
    struct wire_list list = batch->statements;
    uint64_t after = batch->v0;
    while (list.count > 0) {
        struct span statement;
        struct operation_key step;
        if (!operation_next(batch, &list, after, &statement, &step))
            return false;
        after = step.version;
        if (log_holds(log, after, statement))
            continue;
        struct blob *blob = operation_verify_home(&signer, statement, step.kind);
        if (blob == NULL)
            return false;
        blob_release(blob);
    }
    return true;
}

/* Applies a batch to the log. Returns false if the batch is invalid. Sets *is_taken to false if
 * there was no room to buffer it. */
static bool batch_take(struct gossip *g, struct member *from, struct log *log,
                       const struct wire_batch *batch, bool *is_taken)
{
    enum batch_verdict verdict = log_on_batch(g, log, batch, NULL);
    *is_taken = verdict != BATCH_FULL;
    switch (verdict) {
    case BATCH_APPLIED: announce_later(g, batch->home, batch->epoch, batch->v1); return true;
    case BATCH_KNOWN: g->stats.spread_payloads_duplicate++; return true;
    case BATCH_OUT_OF_ORDER:
    case BATCH_FULL: pull_gap(g, log, from, batch->v0); return true;
    case BATCH_BAD: break;
    }
    return false;
}

/* Returns true if a pull will fetch the batches for which the log has no room. */
static bool is_catching_up(const struct gossip *g, const struct log *log)
{
    return !g->sync->is_first_done || (log->pull != NULL && log->pull->kind != PULL_GAP);
}

/* A batch from an unknown node or epoch is not acknowledged, so that its sender tries another
 * member. We then compare member tables with the sender to see what we are missing. */
void spread_on_batch(struct gossip *g, struct member *from, const struct wire_message *message)
{
    const struct wire_batch *batch = &message->spread.batch;
    struct log *log = logs_make(g, batch->home, batch->epoch);
    g->stats.spread_payloads_in++;
    g->spread->batches_seen++;
    if (log == NULL) {
        drop_count(g, DROP_UNKNOWN_SENDER);
        compare_with(g, from);
        return;
    }
    bool is_taken, extends_proof = log_is_proved(log) && log->applied == batch->v0;
    if (!batch_take(g, from, log, batch, &is_taken))
        return;
    struct arc arc = {message->spread.arc_low, message->spread.arc_high}, parts[SPREAD_PIECES_MAX];
    bool is_pulled = !is_taken && is_catching_up(g, log);
    if (is_pulled)
        pull_gap(g, log, from, batch->v1);
    /* Verifying a batch that is neither kept nor forwarded would only slow down the pull. */
    if (is_pulled && arc_split(g, arc, parts) == 0) {
        acknowledge(g, from, message->spread.token);
        return;
    }
    struct payload *payload = payload_new(&batch->statements, batch);
    payload_attach(payload, head_on_attached(g, log, batch, message->spread.head, extends_proof));
    g->spread->busy_until_ms = g->now.mono_ms + COMPARE_AFTER_CHANGE_MS - COMPARE_INTERVAL_MS;
    bool is_ours = !dedup_has(&g->spread->handled, payload->key, arc);
    if (!is_ours || batch_is_signed(g, log, batch)) {
        /* Acknowledge a new batch only if it was kept or will be pulled. Without an
         * acknowledgement, its origin slows down and resends it later. */
        if (is_taken || is_pulled || !is_ours)
            acknowledge(g, from, message->spread.token);
        payload_pass_on(g, payload, arc);
    }
    payload_release(payload);
}

void spread_on_news(struct gossip *g, struct member *from, const struct wire_message *message,
                    bool is_passed_on)
{
    struct arc arc = {message->spread.arc_low, message->spread.arc_high};
    acknowledge(g, from, message->spread.token);
    if (!is_passed_on)
        return;
    struct payload *payload = payload_new(&message->spread.statements, NULL);
    if (!payload->is_of_joiner || policy_forwards_joins(&g->policy))
        payload_pass_on(g, payload, arc);
    payload_release(payload);
}

/* --- Sending --- */

static void spread_payload(struct gossip *g, struct payload *payload)
{
    struct arc everything = {g->tag, g->tag};
    g->stats.spread_made++;
    payload_pass_on(g, payload, everything);
    payload_release(payload);
}

void spread_news(struct gossip *g, struct blob *statement)
{
    uint8_t bytes[WIRE_NEWS_BYTES];
    struct sighting sighting; /* not repeated with later probes, where its age would be wrong */
    bool is_of_member = statement_kind_of(blob_span(statement)) != STATEMENT_HEAD &&
                        !sighting_read(blob_span(statement), &sighting);
    if (is_of_member && g->policy.variant->infect != NULL) {
        g->policy.variant->infect(g, statement);
        return;
    }
    if (is_of_member)
        piggyback_add(g, statement);
    struct wire_message news = wire_news_of(blob_span(statement), bytes);
    struct payload *payload = payload_new(&news.news.statements, NULL);
    if (statement == g->members->self->life->statement)
        payload->attempts_max = HOP_ATTEMPTS_OWN_MAX;
    spread_payload(g, payload);
}

void spread_batch(struct gossip *g, const struct wire_batch *batch)
{
    assert(batch->home == g->tag && batch->v1 > batch->v0);
    struct payload *payload = payload_new(&batch->statements, batch);
    /* In a quiet cluster, the HEAD follows separately, to alert nodes that have missed the batch.
     * After another home node's write, they soon find out by comparing logs. */
    if (g->now.mono_ms < g->spread->busy_until_ms)
        payload_attach(payload,
                       head_to_attach(g, batch, mtu_room_of_all(g) - SPREAD_OVERHEAD_MAX_BYTES));
    payload->flow_number = flow_send(&g->spread->flow);
    g->spread->batches_seen++;
    g->stats.batches_made++;
    payload->references++;
    spread_payload(g, payload);
    if (payload->on_way == 0) /* no member could be reached, so no acknowledgement will come */
        flow_arrived(&g->spread->flow, payload->flow_number);
    payload_release(payload);
}

bool spread_has_room(const struct gossip *g)
{
    return flow_has_room(&g->spread->flow);
}

bool spread_is_half_used(const struct gossip *g)
{
    return flow_is_half_used(&g->spread->flow);
}

void spread_init(struct gossip *g)
{
    flow_init(&g->spread->flow);
    g->spread->resends_left = RESENDS_SAVED_MAX;
}

void spread_free(struct gossip *g)
{
    for (size_t i = 0; i < HOP_LISTS; i++)
        while (g->spread->hops[i] != NULL)
            hop_free(g, g->spread->hops[i]);
    timer_cancel(&g->timers, &g->spread->infect_timer);
    dedup_free(&g->spread->handled);
    piggyback_free(g);
}
