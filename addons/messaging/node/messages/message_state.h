// SPDX-License-Identifier: Apache-2.0
/* message_state.h - the state machine of a message on one node; message_state.c has the table
 *
 * A message's state has three parts, which change independently in response to the same events:
 * its delivery, its copies on other nodes, and its record on this node's disk. */
#pragma once

#include <stdbool.h>

enum message_state {
    /* The sender is still waiting for a response. */
    MESSAGE_NEW = 0,   /* being saved, or on its first way to a mailbox */
    MESSAGE_UNCHECKED, /* has an idempotency key, which other nodes may have seen (message_key.h) */
    MESSAGE_CHECKING,  /* they have been asked */
    /* Queued. */
    MESSAGE_WAITING,   /* saved until the recipient is back */
    MESSAGE_DELIVERED, /* has reached a mailbox */
    MESSAGE_LENT,      /* a copy that fetch.c is showing to this node's readers */
    MESSAGE_TAKEN,     /* a connection or reader has it, but has not acknowledged it */
    MESSAGE_DELAYED,   /* rejected, and hidden until redeliver_ms */
    /* Finished on this node, so its data is gone. A copy from another node is queued again. */
    MESSAGE_FORWARDED, /* release 1.3.0 finished a message when it sent it to another node */
    MESSAGE_EXPIRED,
    /* Final: it is never delivered again. */
    MESSAGE_HANDED_OUT, /* sent over a connection that does not acknowledge messages */
    MESSAGE_READ,       /* acknowledged */
    MESSAGE_DELETED,    /* by an administrator, or because its sender's access token was revoked */
    MESSAGE_FAILED,     /* discarded by a node of 1.5.0 at its tenth rejection */
    MESSAGE_STATES
};

enum message_copy {
    COPY_ONLY_HERE = 0,
    COPY_SHARED,    /* other nodes may have one, so the recipient may acknowledge it there */
    COPY_IN_FLIGHT, /* part of the transfer that is under way */
    COPY_AT_HOME,   /* the recipient's current home, another node, has stored one */
};

enum message_disk { DISK_NONE = 0, DISK_WRITING, DISK_SAVED };

enum message_event {
    ON_KEY_GIVEN,
    ON_KEY_ASKED,
    ON_KEY_CHECKED,
    ON_RECIPIENT_AWAY,
    ON_MAILBOX_REACHED,
    ON_LENT,
    ON_LOAN_ENDED,
    ON_TAKEN,
    ON_PUT_BACK,
    ON_REJECTED,
    ON_DELAY_ENDED,
    ON_EXPIRED,
    ON_HANDED_OUT,
    ON_ACKNOWLEDGED,
    ON_DELETED,
    ON_GIVEN_UP,
    ON_SHARED,
    ON_TRANSFER_BEGUN,
    ON_TRANSFER_ENDED,
    ON_STORED_AT_HOME,
    ON_HOME_LOST,
    ON_WRITE_BEGUN,
    ON_WRITE_ENDED,
    ON_WRITE_CANCELLED,
    MESSAGE_EVENTS
};

/* These return the part after an event. It stays as it is if the table has no such transition. */
enum message_state message_state_after(enum message_state, enum message_event);
enum message_copy message_copy_after(enum message_copy, enum message_event);
enum message_disk message_disk_after(enum message_disk, enum message_event);

/* Returns the state that senders see (docs/reference/messages.md), which hides this node's details.
 */
enum message_state message_status(enum message_state);
const char *message_state_name(enum message_state);

static inline bool message_state_is_new(enum message_state state)
{
    return state < MESSAGE_WAITING;
}
static inline bool message_state_is_unchecked(enum message_state state)
{
    return state == MESSAGE_UNCHECKED || state == MESSAGE_CHECKING;
}
static inline bool message_state_is_finished(enum message_state state)
{
    return state >= MESSAGE_FORWARDED;
}
static inline bool message_state_is_final(enum message_state state)
{
    return state >= MESSAGE_HANDED_OUT;
}
