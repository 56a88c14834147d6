// SPDX-License-Identifier: Apache-2.0
/* ticket_message.h - what the holder of a lease ticket (gossip/lease/ticket.h) and a node exchange
 */
#pragma once

#include "crypto/hidden.h"
#include "crypto/number.h"
#include "gossip/wire/reports.h"

/* Enough to reach a node after several have failed. A client visits one per second, and so all of
 * them within the shortest TTL. */
#define TICKET_NODES_MAX 8

enum ticket_kind {
    /* Requests. The first three renew the lease. */
    TICKET_ALIVE = 0,
    TICKET_HEALTHY,
    TICKET_UNHEALTHY, /* the text is the reason */
    TICKET_EXIT,      /* the text is the exit (loss.h) */
    /* Responses. Except in the last, the text is the peer's IP address, if it has one. */
    TICKET_CHALLENGE, /* the request must be repeated with this challenge */
    TICKET_UNUSED,    /* the peer does not depend on the ticket now */
    TICKET_RENEWED,
    TICKET_UNCHECKED, /* renewed, but no node can run the peer's check, so the client must */
    TICKET_GONE,      /* the peer is not listed */
    TICKET_KINDS
};

struct ticket_message {
    enum ticket_kind kind;
    uint64_t number; /* chosen by the client, and returned in the response */
    uint64_t challenge;
    char text[HEALTH_REASON_MAX_BYTES + 1];
};

#define TICKET_MESSAGE_HEAD_BYTES (1 + 2 * NUMBER_BYTES)
#define TICKET_MESSAGE_MAX_BYTES \
    (HIDDEN_TAG_BYTES + TICKET_MESSAGE_HEAD_BYTES + HEALTH_REASON_MAX_BYTES)

/* Encrypts the message with the ticket's key, and returns its length. */
size_t ticket_message_seal(const uint8_t key[HIDDEN_KEY_BYTES], const struct ticket_message *,
                           uint8_t out[TICKET_MESSAGE_MAX_BYTES]);
/* Returns false if the message is forged or malformed. */
bool ticket_message_open(const uint8_t key[HIDDEN_KEY_BYTES], struct span sealed,
                         struct ticket_message *);
