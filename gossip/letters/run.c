// SPDX-License-Identifier: Apache-2.0
/* run.c - encodes letters and their outcomes for streams
 *
 * Format of a letter and of an outcome, with the size of each field in bytes (numbers are
 * big-endian):
 *
 *     kind 1 | length of from 1 | length of to 1 | number 8 | after 8 | seq 8 | left_ms 4 |
 *         from | to | text
 *     kind 1 | fate 1 | number 8 | returned 8, unless it is 0 */
#include "gossip/letters/run.h"

#include "base/big_endian.h"
#include "base/text.h"
#include "gossip/core/letter.h"
#include "gossip/stream/stream.h"

#define LETTER_HEAD_BYTES 31
#define FATE_BYTES        10

/* Returns the lane (message queue) for letters from one peer to another. Using the same lane every
 * time keeps the letters and their outcomes in order. */
static uint8_t pair_lane(const struct hash *pair)
{
    return (uint8_t)(1 + letters_pair_short(pair) % (STREAM_LANES - 1));
}

bool run_send(struct gossip *g, struct member *home, const struct hash *pair,
              const struct run_step *step, struct letter *letter)
{
    struct body body = {
        .letter = letter,
        .ticket = step->number,
        .lane = pair_lane(pair),
        .head_len = LETTER_HEAD_BYTES,
        .head = {BODY_LETTER, (uint8_t)letter->from_len, (uint8_t)letter->to_len},
    };
    big_endian_put(body.head + 3, step->number, 8);
    big_endian_put(body.head + 11, step->after, 8);
    big_endian_put(body.head + 19, step->seq, 8);
    big_endian_put(body.head + 27, step->left_ms, 4);
    if (!stream_send(g, home, &body))
        return false;
    letter_retain(letter);
    return true;
}

struct letter *run_read(struct span body, struct run_step *step)
{
    if (body.len < LETTER_HEAD_BYTES ||
        body.len - LETTER_HEAD_BYTES < (size_t)body.data[1] + body.data[2])
        return NULL;
    struct span from = span_of(body.data + LETTER_HEAD_BYTES, body.data[1]);
    struct span to = span_of(from.data + from.len, body.data[2]);
    struct span text = span_of(to.data + to.len, body.len - LETTER_HEAD_BYTES - from.len - to.len);
    *step = (struct run_step){
        .number = big_endian_get(body.data + 3, 8),
        .after = big_endian_get(body.data + 11, 8),
        .seq = big_endian_get(body.data + 19, 8),
        .left_ms = big_endian_get(body.data + 27, 4),
    };
    if (step->number == 0 || text.len > LETTER_MAX_BYTES ||
        !text_is_clean(from, 1, PEER_ID_MAX_BYTES) || !text_is_clean(to, 1, PEER_ID_MAX_BYTES))
        return NULL;
    return letter_with_text(from, to, text);
}

void run_send_fate(struct gossip *g, struct member *origin, const struct hash *pair,
                   struct run_outcome outcome)
{
    struct body body = {.lane = pair_lane(pair),
                        .head_len = FATE_BYTES + (outcome.returned != 0 ? 8 : 0),
                        .head = {BODY_LETTER_FATE, (uint8_t)outcome.fate}};
    big_endian_put(body.head + 2, outcome.number, 8);
    big_endian_put(body.head + FATE_BYTES, outcome.returned, 8);
    stream_send(g, origin, &body); /* if this fails, the sending node will abandon the letter */
}

bool run_read_fate(struct span body, struct run_outcome *outcome)
{
    if (body.len < FATE_BYTES || body.data[1] >= LETTER_FATES)
        return false;
    outcome->fate = (enum letter_fate)body.data[1];
    outcome->number = big_endian_get(body.data + 2, 8);
    outcome->returned = body.len < FATE_BYTES + 8 ? 0 : big_endian_get(body.data + FATE_BYTES, 8);
    return true;
}
