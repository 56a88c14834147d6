// SPDX-License-Identifier: Apache-2.0
/* offer_turn.c - chooses the members of a torrent that receive a client's next WebRTC offers */
#include "addons/signalling/node/offer_turn.h"

#include "addons/signalling/node/limits.h"
#include "crypto/key.h"

/* Keeps the product of a turn and a node's member count within 64 bits. */
#define START_MASK 0x7FFFFFFFU

struct offer_choice offer_turn_take(struct offer_turn *turn, uint64_t member_count,
                                    size_t offer_count, uint64_t hash, uint64_t now_ms)
{
    uint32_t count = (uint32_t)(offer_count < member_count ? offer_count : member_count);

    if (count == 0)
        return (struct offer_choice){0, 0, member_count};
    if (turn->until_ms == 0) {
        key_random((uint8_t *)&turn->end, sizeof turn->end);
        turn->end &= START_MASK;
    }
    if (hash != turn->hash || now_ms >= turn->until_ms) {
        turn->first = turn->end;
        turn->hash = hash;
        turn->until_ms = now_ms + SIGNAL_OFFER_REPEAT_MS;
    }
    turn->first = (uint32_t)(turn->first % member_count);
    turn->end = turn->first + count;
    return (struct offer_choice){turn->first, turn->end, member_count};
}

/* Each node gets an evenly spaced share of the turns, as in Bresenham's algorithm. If its turns
 * were consecutive, a node that has just died could swallow all offers of an announce. */
size_t offer_choice_among(struct offer_choice *choice, uint32_t count, uint64_t *skipped)
{
    *skipped = 0;
    if (count == 0)
        return 0;
    uint64_t first = choice->first * count / choice->member_count;
    uint64_t end = choice->end * count / choice->member_count;

    choice->first -= first;
    choice->end -= end;
    choice->member_count -= count;
    /* Turns run from the oldest member to the newest, so that a newcomer shifts no other turn. */
    *skipped = (count - end % count) % count;
    return (size_t)(end - first);
}
