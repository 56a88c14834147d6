// SPDX-License-Identifier: Apache-2.0
/* offer_turn.h - chooses the members of a torrent that receive a client's next WebRTC offers
 *
 * A client's offers go to all other members in turn, from a random start. A random choice for each
 * offer would often miss a member: Trystero sends one offer at a time, and after its first two
 * seconds, it only continues while its offers are answered.
 *
 * Trystero also repeats an offer without waiting for the answer. If two members answer it, one of
 * them waits for a connection in vain, and ignores the client's other offers for 23 s. So an offer
 * that is repeated within SIGNAL_OFFER_REPEAT_MS keeps its turn. */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* One client's position among the other members of a torrent. Starts as all zeros. */
struct offer_turn {
    uint32_t first, end; /* the turns of the latest offers, without `end` itself */
    uint64_t hash;       /* of the first of these offers */
    uint64_t until_ms;   /* when a repetition starts to count as a new offer */
};

/* The turns of some offers, among the members that offer_choice_among has not counted yet. */
struct offer_choice {
    uint64_t first, end, member_count;
};

/* Gives the next turns to `offer_count` offers, or to one for each member if there are fewer. */
struct offer_choice offer_turn_take(struct offer_turn *, uint64_t member_count, size_t offer_count,
                                    uint64_t hash, uint64_t now_ms);
/* Counts the next `count` members, such as those of one node. Returns how many of them are chosen.
 * In a list that starts with the newest member and wraps around, these come after `*skipped`
 * others. */
size_t offer_choice_among(struct offer_choice *, uint32_t count, uint64_t *skipped);
