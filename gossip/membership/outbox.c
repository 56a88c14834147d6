// SPDX-License-Identifier: Apache-2.0
/* outbox.c - outgoing packets: combines messages to the same receiver, sends important packets
 * first, limits the rate, and encrypts each packet when the host program takes it. */
#include "gossip/membership/outbox.h"

#include <assert.h>

#include "base/mem.h"
#include "crypto/hash.h"
#include "gossip/core/core.h"
#include "gossip/membership/members.h"

/* How many queued packets to search for one with room for another message to the same receiver, or
 * for one that may be sent now. The queue is normally shorter, because the host program empties it
 * after every input. */
#define SCAN_MAX 128
static_assert(SCAN_MAX >= 2 * (WAITING_PER_MEMBER_MAX + 32),
              "two that ask too much, a whole answer ahead, hide nobody else's packets");
/* Maximum number of empty packet buffers to keep for reuse. Others are freed, so that memory use
 * shrinks after a burst. */
#define SPARE_MAX 32
/* A token bucket holds a quarter of a second's traffic: enough for a burst of broadcasts, but not
 * for a flood. */
#define BURST_DIVISOR 4

/* A packet that is still being filled. `plain` holds its messages. The header contains a packet
 * counter, so it is written only when the packet is sent. */
struct parcel {
    struct parcel *next;
    struct addr to;
    uint64_t receiver;
    size_t len;
    bool has_probe; /* has a PING or ACK, so membership updates may be added to it */
    /* True if `plain` already begins with a header, as in packets that we relay. */
    bool is_relayed;
    /* Relayed packets: index in outbox.relayed_of, which counts the packets between each two
     * members. */
    uint8_t pair;
    uint8_t plain[PACKET_PLAIN_MAX_BYTES];
};

void outbox_init(struct gossip *g)
{
    struct hash prefix;
    /* A nonce consists of this prefix and a counter. Each process has a different seed, so nonces
     * never repeat. If a running virtual machine is copied, the copies share the seed, but their
     * hosts add different random bytes (nonce_stir). */
    hash_of("aurora-nonce", g->config.seed, sizeof g->config.seed, &prefix);
    static_assert(sizeof g->outbox->nonce_prefix + sizeof g->outbox->nonce_counter ==
                      SEAL_NONCE_BYTES,
                  "prefix and counter fill the nonce");
    memcpy(g->outbox->nonce_prefix, prefix.bytes, sizeof g->outbox->nonce_prefix);
    g->outbox->steady =
        (struct bucket){g->config.egress_bytes_per_s / BURST_DIVISOR, g->now.mono_ms};
    g->outbox->bulk = (struct bucket){BULK_BYTES_PER_S / BURST_DIVISOR, g->now.mono_ms};
    g->outbox->letter = (struct bucket){LETTERS_BYTES_PER_S / BURST_DIVISOR, g->now.mono_ms};
    g->outbox->relay = (struct bucket){RELAY_BYTES_PER_S / BURST_DIVISOR, g->now.mono_ms};
}

static void list_free(struct parcel *parcel)
{
    while (parcel != NULL) {
        struct parcel *next = parcel->next;
        mem_free(parcel);
        parcel = next;
    }
}

void outbox_free(struct gossip *g)
{
    for (int i = 0; i < PRIORITIES; i++)
        list_free(g->outbox->first[i]);
    list_free(g->outbox->spare);
}

/* --- Rate limits --- */

static void bucket_refill(struct bucket *bucket, uint32_t rate, uint64_t now_ms)
{
    int64_t most = rate / BURST_DIVISOR;
    uint64_t elapsed_ms = now_ms - bucket->at_ms;
    /* A bucket is full after a second, so more time adds nothing. Capping the time avoids an
     * overflow. */
    int64_t gain = (int64_t)(elapsed_ms > 1000 ? 1000 : elapsed_ms) * rate / 1000;
    bucket->tokens = bucket->tokens + gain > most ? most : bucket->tokens + gain;
    bucket->at_ms = now_ms;
}

/* Probes never wait for tokens, so without the refill, an idle link would run up a debt. */
static void bucket_spend(struct bucket *bucket, uint32_t rate, uint64_t now_ms, size_t bytes)
{
    bucket_refill(bucket, rate, now_ms);
    bucket->tokens -= (int64_t)bytes;
}

/* Returns how long the next packet must wait. It may be sent as soon as the bucket is above zero,
 * even if it needs more tokens than there are. */
static uint64_t bucket_wait_ms(const struct bucket *bucket, uint32_t rate)
{
    return bucket->tokens > 0 ? 0 : (uint64_t)(-bucket->tokens) * 1000 / rate + 1;
}

/* Returns true for packets whose rate the receivers control, by requesting or acknowledging them.
 * The limit egress_bytes_per_s does not apply to them. */
static bool is_clocked(enum priority priority)
{
    return priority == PRIORITY_SPREAD || priority == PRIORITY_BULK;
}

static struct bucket *bucket_of(const struct gossip *g, enum priority priority, uint32_t *rate)
{
    struct bucket *bucket = &g->outbox->steady;
    *rate = g->config.egress_bytes_per_s;
    if (priority == PRIORITY_LETTER) {
        bucket = &g->outbox->letter;
        *rate = LETTERS_BYTES_PER_S;
    } else if (priority == PRIORITY_RELAY) {
        bucket = &g->outbox->relay;
        *rate = RELAY_BYTES_PER_S;
    } else if (is_clocked(priority)) {
        bucket = &g->outbox->bulk;
        *rate = BULK_BYTES_PER_S;
    }
    return bucket;
}

/* Returns true if a rate limit is delaying packets now. Refills only copies of the token buckets,
 * because this function must not change anything. */
bool outbox_is_paced(const struct gossip *g)
{
    static const enum priority each[] = {PRIORITY_SET, PRIORITY_BULK, PRIORITY_LETTER,
                                         PRIORITY_RELAY};
    for (size_t i = 0; i < sizeof each / sizeof *each; i++) {
        uint32_t rate;
        struct bucket copy = *bucket_of(g, each[i], &rate);
        bucket_refill(&copy, rate, g->now.mono_ms);
        if (copy.tokens <= 0)
            return true;
    }
    return false;
}

static uint64_t parcel_wait_ms(struct gossip *g, enum priority priority,
                               const struct parcel *parcel)
{
    uint32_t rate;
    if (priority == PRIORITY_PROBE)
        return 0;
    struct bucket *bucket = bucket_of(g, priority, &rate);
    bucket_refill(bucket, rate, g->now.mono_ms);
    uint64_t wait_ms = bucket_wait_ms(bucket, rate);
    struct member *member = bucket == &g->outbox->steady ? members_find(g, parcel->receiver) : NULL;
    if (member == NULL || member->link == NULL)
        return wait_ms;
    struct bucket *peer = &member->link->egress;
    bucket_refill(peer, EGRESS_PEER_BYTES_PER_S, g->now.mono_ms);
    uint64_t peer_wait_ms = bucket_wait_ms(peer, EGRESS_PEER_BYTES_PER_S);
    return peer_wait_ms > wait_ms ? peer_wait_ms : wait_ms;
}

/* --- Queueing --- */

static struct parcel *parcel_new(struct outbox *outbox)
{
    struct parcel *parcel = outbox->spare;
    if (parcel == NULL)
        return mem_alloc(sizeof *parcel);
    outbox->spare = parcel->next;
    outbox->spare_count--;
    return parcel;
}

static void parcel_drop(struct outbox *outbox, struct parcel *parcel)
{
    if (outbox->spare_count >= SPARE_MAX) {
        mem_free(parcel);
        return;
    }
    parcel->next = outbox->spare;
    outbox->spare = parcel;
    outbox->spare_count++;
}

/* Updates link->waiting for outbox_is_long(). Packets queued before the link existed are not
 * counted, so the number may be too low for a moment, but never too high. */
static void waiting_change(struct gossip *g, enum priority priority, uint64_t receiver, int by)
{
    if (priority < PRIORITY_MEMBERSHIP || priority >= PRIORITY_BULK)
        return;
    struct member *member = members_find(g, receiver);
    struct link *link = member != NULL ? member->link : NULL;
    if (link != NULL && (by > 0 || link->waiting > 0))
        link->waiting = (uint16_t)(link->waiting + by);
}

static void list_unlink(struct gossip *g, enum priority priority, struct parcel *parcel,
                        struct parcel *before)
{
    struct outbox *outbox = g->outbox;
    assert(outbox->count > 0);
    if (before == NULL)
        outbox->first[priority] = parcel->next;
    else
        before->next = parcel->next;
    if (outbox->last[priority] == parcel)
        outbox->last[priority] = before;
    outbox->count--;
    if (priority == PRIORITY_RELAY) {
        outbox->relayed--;
        outbox->relayed_of[parcel->pair]--;
    }
    waiting_change(g, priority, parcel->receiver, -1);
}

/* Makes room in a full queue by dropping the oldest packet of the lowest priority. Returns false if
 * all packets are more important than the new one. */
static bool parcel_make_room(struct gossip *g, enum priority wanted)
{
    struct outbox *outbox = g->outbox;
    if (outbox->count < OUTBOX_PACKETS_MAX)
        return true;
    g->stats.outbox_dropped++;
    for (int i = PRIORITIES - 1; i >= (int)wanted; i--) {
        struct parcel *oldest = outbox->first[i];
        if (oldest == NULL)
            continue;
        list_unlink(g, (enum priority)i, oldest, NULL);
        parcel_drop(outbox, oldest);
        return true;
    }
    return false;
}

/* Returns how many bytes of messages one packet to this receiver may contain, given the path
 * MTU. */
static size_t packet_room(struct gossip *g, uint64_t receiver)
{
    struct member *member = receiver == g->tag ? NULL : members_find(g, receiver);
    return member == NULL ? MESSAGE_MAX_BYTES : mtu_room(g, member);
}

/* Returns the first waiting packet to this receiver with room for `len` more bytes, or NULL. */
static struct parcel *find_waiting(struct gossip *g, enum priority priority, const struct addr *to,
                                   uint64_t receiver, size_t len)
{
    struct parcel *parcel = g->outbox->first[priority];
    size_t room = parcel == NULL ? 0 : packet_room(g, receiver);
    for (int i = 0; parcel != NULL && i < SCAN_MAX; i++, parcel = parcel->next)
        if (parcel->receiver == receiver && !parcel->is_relayed && parcel->len + len <= room &&
            addr_equal(&parcel->to, to))
            return parcel;
    return NULL;
}

bool outbox_has_probe(struct gossip *g, const struct addr *to, uint64_t receiver)
{
    return find_waiting(g, PRIORITY_PROBE, to, receiver, 0) != NULL;
}

/* Appends an empty packet to its queue. Returns NULL if the queue is full. */
static struct parcel *parcel_add(struct gossip *g, const struct addr *to, uint64_t receiver,
                                 enum priority priority)
{
    struct outbox *outbox = g->outbox;
    if (!parcel_make_room(g, priority))
        return NULL;
    struct parcel *parcel = parcel_new(outbox);
    parcel->next = NULL;
    parcel->to = *to;
    parcel->receiver = receiver;
    parcel->len = 0;
    parcel->has_probe = parcel->is_relayed = false;
    if (outbox->last[priority] == NULL)
        outbox->first[priority] = parcel;
    else
        outbox->last[priority]->next = parcel;
    outbox->last[priority] = parcel;
    outbox->count++;
    waiting_change(g, priority, receiver, 1);
    return parcel;
}

bool outbox_send_to(struct gossip *g, const struct addr *to, uint64_t receiver,
                    enum priority priority, const struct wire_message *message)
{
    uint8_t bytes[MESSAGE_MAX_BYTES];
    struct wire_writer writer = {bytes, 0, sizeof bytes, false};
    assert(to->family != ADDR_NONE && priority < PRIORITIES);
    /* Our own messages always fit (limits.h). A relayed one may be too long, because our packet
     * header can be longer than the original one. */
    if (!wire_write_message(&writer, message)) {
        drop_count(g, DROP_LIMIT);
        return false;
    }
    struct parcel *parcel = find_waiting(g, priority, to, receiver, writer.len);
    if (parcel == NULL)
        parcel = parcel_add(g, to, receiver, priority);
    if (parcel == NULL)
        return false;
    memcpy(parcel->plain + parcel->len, bytes, writer.len);
    parcel->len += writer.len;
    parcel->has_probe |= message->type == WIRE_PING || message->type == WIRE_ACK;
    return true;
}

/* Returns true if another packet between these two members may be queued. Each pair may occupy as
 * much of the queue as is still free (dynamic thresholds, Choudhury and Hahne 1998). So one busy
 * pair leaves half of it to the others, and several busy ones share the bandwidth equally. */
static bool pair_may_add(const struct outbox *outbox, uint8_t pair)
{
    return outbox->relayed + outbox->relayed_of[pair] < RELAY_PACKETS_MAX;
}

bool outbox_relay(struct gossip *g, const struct addr *to, enum priority priority,
                  const struct wire_header *header, struct span plain)
{
    struct outbox *outbox = g->outbox;
    uint8_t pair = (uint8_t)((header->sender ^ header->receiver) % RELAY_PAIRS);
    bool is_limited = priority == PRIORITY_RELAY;
    struct parcel *parcel = NULL;
    if (!is_limited || pair_may_add(outbox, pair))
        parcel = parcel_add(g, to, header->receiver, priority);
    if (parcel == NULL) {
        drop_count(g, DROP_LIMIT);
        return false;
    }
    assert(plain.len <= sizeof parcel->plain);
    memcpy(parcel->plain, plain.data, plain.len);
    parcel->len = plain.len;
    parcel->is_relayed = true;
    parcel->pair = pair;
    outbox->relayed = (uint16_t)(outbox->relayed + is_limited);
    outbox->relayed_of[pair] = (uint16_t)(outbox->relayed_of[pair] + is_limited);
    return true;
}

bool outbox_pass_on(struct gossip *g, const struct addr *to, uint64_t tag,
                    const struct wire_message *message)
{
    uint8_t plain[PACKET_PLAIN_MAX_BYTES];
    struct wire_writer writer = {plain, 0, sizeof plain, false};
    struct wire_header header = {.sender = tag, .epoch = g->epoch, .receiver = tag};
    wire_write_header(&writer, &header);
    wire_write_message(&writer, message);
    return outbox_relay(g, to, PRIORITY_PROBE, &header, span_of(plain, writer.len));
}

bool outbox_send(struct gossip *g, struct member *to, enum priority priority,
                 const struct wire_message *message)
{
    struct addr addr;
    assert(to != g->members->self);
    if (!link_address(g, to, &addr))
        return false;
    return outbox_send_to(g, &addr, to->life->tag, priority, message);
}

bool outbox_is_long(struct gossip *g, struct member *member)
{
    struct link *link = link_of(g, member);
    struct bucket *bucket = &link->egress;
    size_t most = WAITING_PER_MEMBER_MAX;
    bucket_refill(bucket, EGRESS_PEER_BYTES_PER_S, g->now.mono_ms);
    if (bucket->tokens > 0)
        most += (size_t)bucket->tokens / PACKET_MAX_BYTES;
    return link->waiting > most;
}

/* --- Sending --- */

/* Takes the most important packet that may be sent now. If there is none, sets *wait_ms to the time
 * until the first one may be sent. */
static struct parcel *parcel_take(struct gossip *g, enum priority *out, uint64_t *wait_ms)
{
    struct outbox *outbox = g->outbox;
    *wait_ms = UINT64_MAX;
    for (int i = 0; i < PRIORITIES && outbox->count > 0; i++) {
        struct parcel *before = NULL;
        struct parcel *parcel = outbox->first[i];
        for (int seen = 0; parcel != NULL && seen < SCAN_MAX; seen++) {
            uint64_t parcel_ms = parcel_wait_ms(g, (enum priority)i, parcel);
            if (parcel_ms == 0) {
                list_unlink(g, (enum priority)i, parcel, before);
                *out = (enum priority)i;
                return parcel;
            }
            *wait_ms = parcel_ms < *wait_ms ? parcel_ms : *wait_ms;
            before = parcel;
            parcel = parcel->next;
        }
    }
    return NULL;
}

static void next_nonce(struct outbox *outbox, uint8_t nonce[SEAL_NONCE_BYTES])
{
    uint64_t counter = ++outbox->nonce_counter;
    for (size_t i = 0; i < sizeof outbox->nonce_prefix; i++)
        nonce[i] = outbox->nonce_prefix[i] ^ outbox->nonce_stir[i];
    for (size_t i = 0; i < sizeof counter; i++)
        nonce[sizeof outbox->nonce_prefix + i] = (uint8_t)(counter >> (8 * i));
}

static void unanswered_add(struct member *member, const struct addr *to, size_t len)
{
    struct link *link = member != NULL ? member->link : NULL;
    if (link == NULL || link->is_verified || !addr_equal(to, &link->addr))
        return;
    size_t sum = link->unanswered_bytes + len;
    link->unanswered_bytes = (uint16_t)(sum < UINT16_MAX ? sum : UINT16_MAX);
}

/* Writes the header and the messages, and appends our ALIVE if the receiver may not have it. Other
 * modules may add more messages before the packet is encrypted. */
static void packet_write(struct gossip *g, const struct parcel *parcel, struct departure *out)
{
    struct member *member = out->member;
    if (parcel->is_relayed) {
        memcpy(out->plain, parcel->plain, parcel->len);
        out->writer = (struct wire_writer){out->plain, parcel->len, parcel->len, false};
        out->may_piggyback = false;
        return;
    }
    struct wire_header header = {
        .sender = g->tag,
        .epoch = g->epoch,
        .receiver = parcel->receiver,
        .counter = member == NULL ? 0 : ++link_of(g, member)->sent_counter,
    };
    out->writer =
        (struct wire_writer){out->plain, 0, sizeof out->plain - PACKET_RELAY_BYTES, false};
    wire_write_header(&out->writer, &header);
    assert(!out->writer.overflowed && out->writer.len + parcel->len <= sizeof out->plain);
    memcpy(out->plain + out->writer.len, parcel->plain, parcel->len);
    out->writer.len += parcel->len;
    mtu_limit(g, out);
    /* Add nothing if the packet goes to a different address than the member's usual one, or if that
     * address has received too many bytes without answering. */
    bool may_add = member != NULL && addr_equal(&parcel->to, &member->link->addr) &&
                   link_may_send_more(member->link);
    out->may_piggyback = may_add && parcel->has_probe;
    /* A member drops the packets of an epoch that it does not know. If its usual address has
     * stopped working, it must learn our epoch at its other one, or that could never be verified.
     */
    if (member != NULL && !member->knows_our_life &&
        (may_add || (member->link->is_verified && addr_among(&parcel->to, member->life->addresses,
                                                             member->life->address_count)))) {
        uint8_t bytes[WIRE_NEWS_BYTES];
        struct span own = blob_span(g->members->self->life->statement);
        struct wire_message news = wire_news_of(own, bytes);
        wire_write_message(&out->writer, &news);
    }
}

/* An ALIVE can advertise anybody's address. So until an address has answered, we send only slightly
 * more packets there than came from it, and then only PINGs. This way, nobody can use this node to
 * flood others. */
bool outbox_next(struct gossip *g, struct departure *out)
{
    uint64_t wait_ms;
    struct parcel *parcel = parcel_take(g, &out->priority, &wait_ms);
    if (parcel == NULL) {
        if (wait_ms != UINT64_MAX)
            timer_set(&g->timers, &g->outbox->pace, TIMER_PACE, g->now.mono_ms + wait_ms);
        return false;
    }
    out->to = parcel->to;
    bool is_ours = parcel->receiver != g->tag && !parcel->is_relayed;
    out->member = is_ours ? members_find(g, parcel->receiver) : NULL;
    const struct link *link = out->member == NULL ? NULL : out->member->link;
    bool is_limited = link != NULL && !link->is_verified && !parcel->has_probe &&
                      addr_equal(&parcel->to, &link->addr);
    out->must_ask = is_limited && link->unanswered_bytes >= UNVERIFIED_BYTES_MAX / 4;
    out->is_dropped = is_limited && link->unanswered_bytes + parcel->len > UNVERIFIED_BYTES_MAX;
    if (out->is_dropped)
        g->stats.outbox_dropped++;
    else
        packet_write(g, parcel, out);
    parcel_drop(g->outbox, parcel);
    return true;
}

size_t outbox_seal(struct gossip *g, const struct departure *departure,
                   uint8_t buf[PACKET_MAX_BYTES])
{
    struct span plain = span_of(departure->plain, departure->writer.len);
    enum priority priority = departure->priority;
    uint8_t nonce[SEAL_NONCE_BYTES];
    next_nonce(g->outbox, nonce);
    size_t len =
        seal_packet(&g->config.keyring, nonce, plain.data, plain.len, buf, PACKET_MAX_BYTES);
    assert(len > 0 && len <= PACKET_MAX_BYTES);
    if (g->outbox->sealed_remember != NULL)
        g->outbox->sealed_remember(g->config.sealed, span_of(buf, len), plain);
    unanswered_add(departure->member, &departure->to, len);
    uint32_t rate;
    struct bucket *bucket = bucket_of(g, priority, &rate);
    bucket_spend(bucket, rate, g->now.mono_ms, len);
    if (bucket == &g->outbox->steady && departure->member != NULL &&
        departure->member->link != NULL)
        bucket_spend(&departure->member->link->egress, EGRESS_PEER_BYTES_PER_S, g->now.mono_ms,
                     len);
    g->stats.packets_out++;
    g->stats.bytes_out += len;
    g->stats.bytes_out_probes += priority == PRIORITY_PROBE ? len : 0;
    g->stats.bytes_out_bulk += is_clocked(priority) ? len : 0;
    g->stats.bytes_out_letters += priority == PRIORITY_LETTER ? len : 0;
    g->stats.bytes_out_relayed += priority == PRIORITY_RELAY ? len : 0;
    return len;
}

bool outbox_is_empty(const struct gossip *g, enum priority priority)
{
    return g->outbox->first[priority] == NULL;
}
