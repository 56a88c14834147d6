// SPDX-License-Identifier: Apache-2.0
/* seq.h - the stamp and the turn of an operation's seq, which conflict.h explains */
#pragma once

#include "gossip/wire/statement.h"

enum { TURN_ENDED = 0, TURN_STANDBY, TURN_FIRST };
/* A lower seq counts milliseconds. They reach this value in the year 37,000, and stamps did in
 * January 1970. */
#define STAMPED_FROM (UINT64_C(1) << 50)

static inline bool is_stamped(uint64_t seq)
{
    return seq >= STAMPED_FROM;
}

static inline uint64_t make_seq(uint64_t stamp, unsigned turn)
{
    /* Among operations that have reached the maximum, the home node with the higher tag wins. */
    return stamp > seq_stamp(STATEMENT_NUMBER_MAX) ? STATEMENT_NUMBER_MAX
                                                   : stamp << SEQ_TURN_BITS | turn;
}
