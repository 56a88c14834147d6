// SPDX-License-Identifier: Apache-2.0
/* message_retry.h - encodes and decodes how often a message was rejected, for batches and reports
 *
 * The field is an optional prefix of an entry. It starts with a marker that no entry starts with.
 */
#pragma once

#include "addons/messaging/node/messages/bytes.h"

#define ATTEMPTS_UNKNOWN UINT32_MAX /* the node that has the message counts the rejection */
#define ATTEMPTS_WIDE    254        /* in place of the count, which then follows in four bytes */

struct message_retry {
    uint32_t attempts; /* rejected deliveries; 0 if there is no prefix */
    uint32_t delay_ms; /* remaining time until the next delivery */
};

static inline void message_retry_put(struct buffer *out, uint8_t marker, struct message_retry retry)
{
    if (retry.attempts == 0)
        return;
    bytes_put_number(out, marker, 1);
    bool is_wide = retry.attempts >= ATTEMPTS_WIDE && retry.attempts != ATTEMPTS_UNKNOWN;
    bytes_put_number(out, is_wide ? ATTEMPTS_WIDE : (uint8_t)retry.attempts, 1);
    if (is_wide)
        bytes_put_number(out, retry.attempts, 4);
    bytes_put_number(out, retry.delay_ms, 4);
}

static inline struct message_retry message_retry_take(struct bytes_reader *reader, uint8_t marker)
{
    struct message_retry retry = {0};

    if (reader->rest.len == 0 || reader->rest.data[0] != marker)
        return retry;
    (void)bytes_take_number(reader, 1);
    retry.attempts = (uint8_t)bytes_take_number(reader, 1);
    if (retry.attempts == UINT8_MAX) {
        retry.attempts = ATTEMPTS_UNKNOWN;
    } else if (retry.attempts == ATTEMPTS_WIDE) {
        retry.attempts = (uint32_t)bytes_take_number(reader, 4);
        reader->is_short |= retry.attempts < ATTEMPTS_WIDE || retry.attempts == ATTEMPTS_UNKNOWN;
    }
    retry.delay_ms = (uint32_t)bytes_take_number(reader, 4);
    reader->is_short |= retry.attempts == 0;
    return retry;
}
