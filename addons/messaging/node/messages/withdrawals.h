// SPDX-License-Identifier: Apache-2.0
/* withdrawals.h - the deleted messages that a connection has got, and must still be told about
 *
 * The connection gets no further messages before that, so the list is never longer than a full
 * mailbox. */
#pragma once

#include <stdbool.h>
#include <sys/queue.h>

#include "node/registry/api/token.h"

struct http_stream;

struct withdrawals {
    struct http_stream *connection; /* NULL if the peer has none here */
    SLIST_HEAD(, withdrawal) list;
};

/* Adds a message's id, and wakes the connection. Does nothing without one. */
void withdrawals_add(struct withdrawals *, const char id[TOKEN_TEXT_BYTES]);
/* Removes one id, and copies it to `id`. Returns false if there is none. */
bool withdrawals_take(struct withdrawals *, char id[TOKEN_TEXT_BYTES]);
/* Forgets all ids, and the connection. */
void withdrawals_clear(struct withdrawals *);
