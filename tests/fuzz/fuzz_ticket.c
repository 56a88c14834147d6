// SPDX-License-Identifier: Apache-2.0
/* fuzz_ticket.c - the messages of lease tickets: refused without the key, and unchanged with it
 *
 * The input is opened as it is. Then it is encrypted, so that it reaches the parser. */
#include "crypto/key.h"
#include "gossip/wire/ticket_message.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t key[HIDDEN_KEY_BYTES] = {42};
    uint8_t again[TICKET_MESSAGE_MAX_BYTES];
    struct ticket_message message;
    size_t len = HIDDEN_TAG_BYTES + size;

    require(key_library_init());
    require(!ticket_message_open(key, span_of(data, size), &message));
    uint8_t *sealed = guard_copy(NULL, len);
    hidden_make(key, "ticket-message", data, size, sealed + HIDDEN_TAG_BYTES, sealed);
    if (ticket_message_open(key, span_of(sealed, len), &message))
        require(span_equal(span_of(again, ticket_message_seal(key, &message, again)),
                           span_of(sealed, len)));
    else /* a plain heartbeat is always valid */
        require(size != TICKET_MESSAGE_HEAD_BYTES || data[0] != TICKET_ALIVE);
    guard_free(sealed, len);
    return 0;
}
