// SPDX-License-Identifier: Apache-2.0
/* rounds.c - chooses the next member to probe, in regular rounds or because a member may have
 * returned, and decides which nodes observe a member. */
#include "gossip/membership/rounds.h"

#include "base/prng.h"
#include "gossip/base/limits.h"
#include "gossip/membership/members.h"

/* A member that has been gone for a time t is probed again after t / 8, but at least every 10
 * minutes. So short partitions end quickly, long outages cost little, and probing continues until
 * the member is forgotten. */
#define OLD_BACKOFF_SHARE  8
#define OLD_BACKOFF_MAX_MS (10 * 60 * 1000)

/* A dismissed member may be merely UNREACHABLE, and stay so for as long as its logs last. */
static bool rounds_is_gone(const struct member *member)
{
    return member->is_dismissed || member_class_of(member->state) != CLASS_ALIVE;
}

/* Probes each member once per round (SWIM, section 4.3). A shuffled list would have to be updated
 * with every change of the membership, so this searches the ring instead. The search is slow only
 * at the end of a round. */
struct member *rounds_next(const struct members *members, uint32_t *round, size_t from)
{
    size_t n = members->count;
    for (int rounds = 0; rounds < 2; rounds++) {
        for (size_t i = 0; i < n; i++) {
            struct member *member = members->ring[(from + i) % n];
            if (member->round == *round || member == members->self || member->probes > 0 ||
                rounds_is_gone(member))
                continue;
            member->round = *round;
            return member;
        }
        ++*round;
    }
    return NULL;
}

/* A member's observers, which must check accusations against it, are the next OBSERVERS_COUNT
 * members after it on the ring. In a small cluster, they are all other members. */
bool rounds_is_observer(const struct members *members, const struct member *subject)
{
    size_t n = members->count, observers = 0;
    if (members_n(members) < OBSERVERS_EVERYONE_BELOW)
        return true;
    size_t index = members_index(members, subject->life->tag);
    for (size_t i = 1; i < n && observers < OBSERVERS_COUNT; i++) {
        const struct member *member = members->ring[(index + i) % n];
        if (member == members->self)
            return true;
        observers += !rounds_is_gone(member) && !member->is_replaced;
    }
    return false;
}

static bool rounds_is_due(const struct member *member, uint64_t now_ms)
{
    uint64_t pause_ms = (uint64_t)((int64_t)now_ms - member->since_ms) / OLD_BACKOFF_SHARE;
    uint64_t probed_ms = member_probed_ms(member);
    if (pause_ms > OLD_BACKOFF_MAX_MS)
        pause_ms = OLD_BACKOFF_MAX_MS;
    return rounds_is_gone(member) && (probed_ms == 0 || now_ms >= probed_ms + pause_ms);
}

/* Picks the member that has gone longest without a probe. Picks at random among members that were
 * never probed: otherwise, after a partition, all nodes would start with the same one. */
struct member *rounds_next_old(const struct members *members, uint64_t now_ms, struct prng *prng)
{
    size_t n = members->count, start = prng_below(prng, (uint32_t)n);
    struct member *best = NULL;
    for (size_t i = 0; i < n && members_has_old(members); i++) {
        struct member *member = members->ring[(start + i) % n];
        if (rounds_is_due(member, now_ms) &&
            (best == NULL || member_probed_ms(member) < member_probed_ms(best)))
            best = member;
    }
    return best;
}
