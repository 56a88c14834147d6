// SPDX-License-Identifier: Apache-2.0
/* compare.c - membership anti-entropy: finding and sending the differences between two nodes'
 * member tables.
 *
 *     a                                           b
 *     |-- MEMBERS_HASHES (one per bucket) ------->|    a bucket: one of COMPARE_BUCKETS equal parts
 *     |<- MEMBERS_LIST (where they differ) -------|    ... or HASHES of the parts of a large bucket
 *     |-- MEMBERS (entries that are newer on a) ->|
 *     |-- MEMBERS_LIST (answer) ----------------->|    only if b has newer entries
 *     |<- MEMBERS --------------------------------|
 *
 * The `flags` in a message say which part of the member table is compared, and whether a list is
 * the answer to another list. */
#include "gossip/membership/compare.h"

#include <assert.h>

#include "gossip/core/core.h"
#include "gossip/membership/detector.h"
#include "gossip/membership/ephemeral.h"
#include "gossip/membership/join.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/probes.h"
#include "gossip/membership/roster.h"
#include "gossip/membership/suspicion.h"

#define BUCKET_BITS 5
static_assert(COMPARE_BUCKETS == 1 << BUCKET_BITS, "a bucket is named by that many bits");
/* How many times a bucket can be subdivided. Each level uses 5 bits of the member tags. After 20
 * bits, buckets are small even with a million members. */
#define DEPTH_MAX 3
/* Maximum number of entries per list, so that it fits into one packet. */
#define COMPARE_LIST_MAX 64
/* Maximum number of lists per comparison. The next comparison finds the remaining differences. */
#define COMPARE_LISTS_MAX 8
#define COMPARE_PACKETS_MAX \
    32 /* maximum MEMBERS packets per received list; the next comparison finds the rest */
#define LIST_OVERHEAD_BYTES 40
#define FLAG_ANSWER         0x10u

/* One part of the member table: all members whose tags start with the same BUCKET_BITS * depth
 * bits. */
struct part {
    uint32_t depth;
    uint64_t prefix;
};

struct stretch {
    size_t begin, end; /* indexes in members->ring; `end` is exclusive */
};

struct fact {
    uint64_t tag, epoch, incarnation, class;
};

static uint64_t flags_of(struct part part, bool is_answer)
{
    return part.depth | (is_answer ? FLAG_ANSWER : 0) | part.prefix << 8;
}

static bool part_read(uint64_t flags, struct part *out)
{
    *out = (struct part){(uint32_t)(flags & 0xf), flags >> 8};
    return out->depth <= DEPTH_MAX && out->prefix < UINT64_C(1) << (BUCKET_BITS * out->depth);
}

static struct stretch part_stretch(const struct gossip *g, struct part part, uint32_t bucket)
{
    uint32_t shift = 64 - BUCKET_BITS * (part.depth + 1);
    uint64_t first = (part.prefix << BUCKET_BITS | bucket) << shift;
    uint64_t last = first + ((UINT64_C(1) << shift) - 1);
    struct stretch stretch = {members_index(g->members, first), members_index(g->members, last)};
    if (stretch.end < g->members->count && g->members->ring[stretch.end]->life->tag == last)
        stretch.end++;
    return stretch;
}

static uint64_t hash_of_stretch(const struct gossip *g, struct stretch stretch)
{
    uint64_t sum = 0;
    for (size_t i = stretch.begin; i < stretch.end; i++)
        sum += member_digest(g->members->ring[i]);
    return sum;
}

/* --- Hashes --- */

static void send_hashes(struct gossip *g, struct member *to, struct part part)
{
    uint8_t bytes[COMPARE_BUCKETS * 9];
    struct wire_writer hashes = {bytes, 0, sizeof bytes, false};
    for (uint32_t bucket = 0; bucket < COMPARE_BUCKETS; bucket++)
        wire_put_uint(&hashes, hash_of_stretch(g, part_stretch(g, part, bucket)));
    struct wire_message message = {.type = WIRE_MEMBERS_HASHES,
                                   .hashes = {.flags = flags_of(part, false),
                                              .hashes = wire_list_of(&hashes, COMPARE_BUCKETS)}};
    g->stats.compares++;
    outbox_send(g, to, PRIORITY_MEMBERSHIP, &message);
}

/* While new members keep arriving in a mass start, all tables differ, and comparing them would
 * mostly find members whose broadcasts are already on the way. */
static uint64_t compare_interval_ms(const struct gossip *g)
{
    uint64_t quiet_ms = join_quiet_ms(g) / 2;
    if (!g->policy.load->batches_joins)
        return COMPARE_INTERVAL_MS;
    bool is_growing = policy_has_start_within(&g->policy, quiet_ms, g->now.mono_ms);
    return is_growing ? MASS_START_COMPARE_MS : quiet_ms;
}

void compare_with(struct gossip *g, struct member *with)
{
    struct join *join = g->join;
    /* While this node is still fetching the member list, differences are expected, and comparing
     * would only burden the seed. */
    if (join->phase == JOIN_MEMBERS || join->phase == JOIN_CHECKING_KEY)
        return;
    bool is_owed = join->compare_owed == with->life->tag;
    if (!is_owed && join->compared_ms != 0 &&
        g->now.mono_ms < join->compared_ms + compare_interval_ms(g))
        return;
    if (!probes_may_answer(g, with))
        return;
    if (is_owed)
        join->compare_owed = 0;
    else
        join->compared_ms = g->now.mono_ms;
    send_hashes(g, with, (struct part){0, 0});
}

/* Appends the members of one bucket to a list, and adds their number to *count. If the list would
 * exceed `room` bytes, writes nothing and returns false. The first bucket may exceed `room`,
 * because it could never be sent otherwise. */
static bool put_stretch(const struct gossip *g, struct wire_writer *list, size_t room,
                        struct stretch stretch, size_t *count)
{
    size_t before = list->len, more = 0;
    for (size_t i = stretch.begin; i < stretch.end; i++) {
        const struct member *member = g->members->ring[i];
        if (member->is_dismissed)
            continue;
        more++;
        wire_put_array(list, 4);
        wire_put_uint(list, member->life->tag);
        wire_put_uint(list, member->life->epoch);
        wire_put_uint(list, member->life->incarnation);
        wire_put_uint(list, member_class_of(member->state));
    }
    if (!list->overflowed && (before == 0 || list->len <= room)) {
        *count += more;
        return true;
    }
    list->len = before;
    list->overflowed = false;
    return false;
}

/* Sends as many of these buckets as fit into one packet, and returns which ones. Never splits a
 * bucket, because the receiver assumes that we do not know a member that is missing from its
 * bucket. */
static uint32_t send_one_list(struct gossip *g, struct member *to, struct part part,
                              uint32_t buckets, bool is_answer, uint32_t start)
{
    uint8_t bytes[MESSAGE_MAX_BYTES - LIST_OVERHEAD_BYTES];
    struct wire_writer list = {bytes, 0, sizeof bytes, false};
    size_t room = mtu_room(g, to) - LIST_OVERHEAD_BYTES, count = 0;
    uint32_t listed = 0;
    for (uint32_t i = 0; i < COMPARE_BUCKETS; i++) {
        uint32_t bucket = (start + i) % COMPARE_BUCKETS;
        struct stretch stretch = part_stretch(g, part, bucket);
        size_t most = stretch.end - stretch.begin;
        if ((buckets >> bucket & 1) == 0 || count + most > COMPARE_LIST_MAX ||
            !put_stretch(g, &list, room, stretch, &count))
            continue;
        listed |= UINT32_C(1) << bucket;
    }
    if (listed == 0)
        return 0;
    struct wire_message message = {.type = WIRE_MEMBERS_LIST,
                                   .list = {.flags = flags_of(part, is_answer),
                                            .buckets = listed,
                                            .entries = wire_list_of(&list, (uint32_t)count)}};
    outbox_send(g, to, PRIORITY_MEMBERSHIP, &message);
    return listed;
}

/* Lists the members in these buckets for the other node, starting at a random bucket. Otherwise, if
 * there are too many buckets to send, the same ones would be left out every time. */
static void send_list(struct gossip *g, struct member *to, struct part part, uint32_t buckets,
                      bool is_answer)
{
    uint32_t start = prng_below(&g->prng, COMPARE_BUCKETS);
    for (int packets = 0; packets < COMPARE_LISTS_MAX && buckets != 0; packets++) {
        uint32_t listed = send_one_list(g, to, part, buckets, is_answer, start);
        if (listed == 0)
            return;
        buckets &= ~listed;
    }
}

void compare_on_hashes(struct gossip *g, struct member *from, const struct wire_message *message)
{
    struct wire_list hashes = message->hashes.hashes;
    struct part part;
    uint64_t theirs;
    uint32_t small = 0;
    if (!part_read(message->hashes.flags, &part) || hashes.count != COMPARE_BUCKETS) {
        drop_count(g, DROP_MALFORMED);
        return;
    }
    /* The member will not ask again soon, so start over once it has answered our PING. */
    if (!probes_may_answer(g, from)) {
        g->join->compare_owed = from->life->tag;
        return;
    }
    for (uint32_t bucket = 0; wire_list_uint(&hashes, &theirs); bucket++) {
        struct stretch stretch = part_stretch(g, part, bucket);
        if (hash_of_stretch(g, stretch) == theirs)
            continue;
        if (stretch.end - stretch.begin <= COMPARE_LIST_MAX / 2) {
            small |= UINT32_C(1) << bucket;
        } else if (part.depth < DEPTH_MAX) {
            send_hashes(g, from,
                        (struct part){part.depth + 1, part.prefix << BUCKET_BITS | bucket});
        }
    }
    if (small != 0)
        send_list(g, from, part, small, false);
}

/* --- Lists --- */

static size_t facts_read(struct wire_list entries, struct fact out[WIRE_LIST_MAX])
{
    struct wire_list entry;
    struct fact *fact = out;
    while (fact < out + WIRE_LIST_MAX && wire_list_list(&entries, &entry) &&
           wire_list_uint(&entry, &fact->tag) && wire_list_uint(&entry, &fact->epoch) &&
           wire_list_uint(&entry, &fact->incarnation) && wire_list_uint(&entry, &fact->class))
        fact++;
    return (size_t)(fact - out);
}

static const struct fact *fact_of(const struct fact *facts, size_t count, uint64_t tag)
{
    for (size_t i = 0; i < count; i++)
        if (facts[i].tag == tag)
            return &facts[i];
    return NULL;
}

/* Returns > 0 if our information about the member is newer, < 0 if the other node's is. Within an
 * incarnation, LEFT beats DEAD, and DEAD beats all other states. */
static int fact_compare(const struct member *member, const struct fact *fact)
{
    int order = -life_compare(fact->epoch, fact->incarnation, member->life);
    if (order != 0)
        return order;
    int class = (int)member_class_of(member->state);
    return fact->class > CLASS_LEFT ? 1 : class - (int)fact->class;
}

static bool they_know_better(const struct gossip *g, const struct fact *facts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct member *member = members_find(g, facts[i].tag);
        if (member == NULL || fact_compare(member, &facts[i]) < 0)
            return true;
    }
    return false;
}

/* Member entries for one receiver, collected into as few MEMBERS packets as possible. */
struct answer {
    uint8_t bytes[MESSAGE_MAX_BYTES - LIST_OVERHEAD_BYTES];
    struct wire_writer entries;
    uint32_t count;
    uint32_t packets;
};

static void answer_flush(struct gossip *g, struct member *to, struct answer *answer)
{
    if (answer->count > 0) {
        roster_send(g, to, 0, 0, &answer->entries, answer->count);
        answer->packets++;
    }
    answer->entries = (struct wire_writer){answer->bytes, 0, sizeof answer->bytes, false};
    answer->count = 0;
}

static void answer_put(struct gossip *g, struct member *to, struct answer *answer,
                       const struct member *member)
{
    if (answer->packets >= COMPARE_PACKETS_MAX)
        return;
    size_t before = answer->entries.len, room = mtu_room(g, to) - LIST_OVERHEAD_BYTES;
    bool is_full = answer->count == WIRE_LIST_MAX || !roster_put_entry(g, &answer->entries, member);
    if (!is_full && answer->count > 0 && answer->entries.len > room) {
        answer->entries.len = before;
        is_full = true;
    }
    if (is_full) {
        answer_flush(g, to, answer);
        bool fits = roster_put_entry(g, &answer->entries, member);
        assert(fits && "an entry always fits an empty packet");
        (void)fits;
    }
    answer->count++;
}

static void send_better(struct gossip *g, struct member *to, struct part part, uint32_t buckets,
                        const struct fact *facts, size_t count)
{
    struct answer answer = {.count = 0};
    answer_flush(g, to, &answer);
    for (uint32_t bucket = 0; bucket < COMPARE_BUCKETS; bucket++) {
        if ((buckets >> bucket & 1) == 0)
            continue;
        struct stretch stretch = part_stretch(g, part, bucket);
        for (size_t i = stretch.begin; i < stretch.end; i++) {
            const struct member *member = g->members->ring[i];
            const struct fact *fact = fact_of(facts, count, member->life->tag);
            if (fact == NULL && !member->is_dismissed)
                ephemeral_on_unlisted(g, member);
            /* A node that still lists a dismissed member may need the proof of its death. */
            if (fact == NULL ? !member->is_dismissed : fact_compare(member, fact) > 0)
                answer_put(g, to, &answer, member);
        }
    }
    answer_flush(g, to, &answer);
}

void compare_on_list(struct gossip *g, struct member *from, const struct wire_message *message)
{
    struct fact facts[WIRE_LIST_MAX];
    struct part part;
    uint32_t buckets = (uint32_t)message->list.buckets;
    if (!part_read(message->list.flags & ~(uint64_t)FLAG_ANSWER, &part)) {
        drop_count(g, DROP_MALFORMED);
        return;
    }
    if (!probes_may_answer(g, from))
        return;
    size_t count = facts_read(message->list.entries, facts);
    send_better(g, from, part, buckets, facts, count);
    if ((message->list.flags & FLAG_ANSWER) == 0 && they_know_better(g, facts, count))
        send_list(g, from, part, buckets, true);
}

/* --- Correcting outdated members --- */

static void tell_entry(struct gossip *g, struct member *to, const struct member *subject)
{
    uint8_t bytes[MESSAGE_MAX_BYTES - LIST_OVERHEAD_BYTES];
    struct wire_writer entries = {bytes, 0, sizeof bytes, false};
    if (roster_put_entry(g, &entries, subject))
        roster_send(g, to, 0, 0, &entries, 1);
}

/* Informs a member that we consider it dead or gone, so that it can refute this. A DEAD member gets
 * all accusations against it, as proof that it was declared dead: if most of its packets are being
 * lost, it must wait for a better connection before it refutes. In all other cases, one statement
 * is enough. */
static void tell_itself(struct gossip *g, struct member *to)
{
    uint8_t bytes[WIRE_NEWS_BYTES];
    const struct blob *statement = to->life->statement;
    const struct suspicion *suspicion = member_suspicion(to);
    size_t accusers = suspicion == NULL ? 0 : suspicion->count;
    if (g->policy.variant->has_quorum && to->state == MEMBER_DEAD &&
        accusers >= detector_terms(g).quorum && link_of(g, to)->is_verified) {
        tell_entry(g, to, to);
        return;
    }
    if (to->state == MEMBER_LEFT)
        statement = to->dossier->left;
    else if (accusers > 0)
        statement = suspicion->held[0].blob;
    struct wire_message news = wire_news_of(blob_span(statement), bytes);
    outbox_send(g, to, PRIORITY_MEMBERSHIP, &news);
}

bool compare_may_tell(const struct gossip *g, const struct member *subject)
{
    const struct dossier *dossier = subject->dossier;
    return dossier == NULL || dossier->told_ms == 0 ||
           g->now.mono_ms >= dossier->told_ms + TELL_INTERVAL_MS;
}

void compare_tell(struct gossip *g, struct member *to, struct member *subject)
{
    if (to == g->members->self)
        return;
    if (!compare_may_tell(g, subject))
        return;
    if (to != subject && subject != g->members->self && !probes_may_answer(g, to))
        return;
    member_dossier(subject)->told_ms = g->now.mono_ms;
    if (to == subject)
        tell_itself(g, to);
    else
        tell_entry(g, to, subject);
}
