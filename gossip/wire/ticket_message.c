// SPDX-License-Identifier: Apache-2.0
/* ticket_message.c - encodes and encrypts the messages of lease tickets */
#include "gossip/wire/ticket_message.h"

#include <string.h>

#include "gossip/wire/peer_health.h"

#define TICKET_MESSAGE_NAME "ticket-message"

size_t ticket_message_seal(const uint8_t key[HIDDEN_KEY_BYTES],
                           const struct ticket_message *message,
                           uint8_t out[TICKET_MESSAGE_MAX_BYTES])
{
    uint8_t plain[TICKET_MESSAGE_MAX_BYTES] = {(uint8_t)message->kind};
    struct span text = span_of_text(message->text);
    size_t len = TICKET_MESSAGE_HEAD_BYTES + text.len;
    number_to_bytes(message->number, plain + 1);
    number_to_bytes(message->challenge, plain + 1 + NUMBER_BYTES);
    memcpy(plain + TICKET_MESSAGE_HEAD_BYTES, text.data, text.len);
    hidden_make(key, TICKET_MESSAGE_NAME, plain, len, out + HIDDEN_TAG_BYTES, out);
    return HIDDEN_TAG_BYTES + len;
}

bool ticket_message_open(const uint8_t key[HIDDEN_KEY_BYTES], struct span sealed,
                         struct ticket_message *message)
{
    uint8_t plain[TICKET_MESSAGE_MAX_BYTES];
    if (sealed.len < HIDDEN_TAG_BYTES + TICKET_MESSAGE_HEAD_BYTES || sealed.len > sizeof plain)
        return false;
    size_t len = sealed.len - HIDDEN_TAG_BYTES;
    if (!hidden_read(key, TICKET_MESSAGE_NAME, sealed.data + HIDDEN_TAG_BYTES, len, sealed.data,
                     plain))
        return false;
    struct span text = span_of(plain + TICKET_MESSAGE_HEAD_BYTES, len - TICKET_MESSAGE_HEAD_BYTES);
    if (plain[0] >= TICKET_KINDS || !health_reason_is_fine(text) ||
        (plain[0] == TICKET_EXIT && text.len == 0))
        return false;
    *message = (struct ticket_message){.kind = (enum ticket_kind)plain[0],
                                       .number = number_from_bytes(plain + 1),
                                       .challenge = number_from_bytes(plain + 1 + NUMBER_BYTES)};
    memcpy(message->text, text.data, text.len);
    return true;
}
