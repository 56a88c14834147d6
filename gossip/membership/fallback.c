// SPDX-License-Identifier: Apache-2.0
/* fallback.c - finds a member that still receives our packets when most others do not. */
#include "gossip/membership/fallback.h"

/* When most members do not receive our packets, we test whether a single one does. It must answer
 * the last 6 PINGs, or 7 of the last 8. At 80 % packet loss, the chance of that is one in ten
 * thousand. Once we have been declared dead, 14 of the last 16 are required: one in a hundred
 * million. */
#define IN_A_ROW    6
#define WANTED      7
#define WANTED_OF   8
#define WANTED_DEAD 14
#define DEAD_OF     16
/* After this many unanswered PINGs in a row, look for another member that receives our packets. */
#define SILENCES_MAX 3
/* How long to assume that a member still receives our packets after it has answered enough
 * PINGs. */
#define SOUND_MS 10000

static uint32_t count_of(uint32_t answers, uint32_t last)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < last; i++)
        count += answers >> i & 1;
    return count;
}

bool fallback_must_change(const struct fallback *fallback, uint64_t answered_ms)
{
    bool is_silent =
        fallback->asked >= SILENCES_MAX && count_of(fallback->answers, SILENCES_MAX) == 0;
    return fallback->member == 0 || is_silent ||
           (fallback->answers == 0 && answered_ms > fallback->chosen_ms);
}

uint32_t fallback_ask(struct fallback *fallback)
{
    fallback->answers <<= 1;
    return fallback->asked++;
}

/* Records the answer to a PING, and decides whether the member reliably receives our packets. Later
 * PINGs do not count, because their answers may still be on the way. */
void fallback_on_answer(struct fallback *fallback, uint64_t number, bool is_dead, uint64_t now_ms)
{
    uint64_t since = fallback->asked - 1 - number;
    if (since > 32 - DEAD_OF)
        return;
    fallback->answers |= 1u << since;
    uint32_t answers = fallback->answers >> since;
    bool is_sound =
        is_dead ? count_of(answers, DEAD_OF) >= WANTED_DEAD
                : count_of(answers, IN_A_ROW) == IN_A_ROW || count_of(answers, WANTED_OF) >= WANTED;
    if (is_sound)
        fallback->sound_ms = now_ms;
}

bool fallback_works(const struct fallback *fallback, uint64_t now_ms)
{
    return fallback->sound_ms != 0 && now_ms < fallback->sound_ms + SOUND_MS;
}
