// SPDX-License-Identifier: Apache-2.0
/* message_note.h - encodes and decodes the notes in which nodes ask and report what became of the
 * messages to one receiver (gossip/spec/messages.md) */
#pragma once

#include "addons/messaging/node/messages/message_retry.h"
#include "node/cluster/control_message.h"

/* The kinds of control messages about queued messages. */
enum {
    NOTE_FETCH = 239, /* asks a peer's home node for copies of its messages (fetch.c) */
    NOTE_COPIES = 240,
    NOTE_INQUIRY = 248, /* asks what became of some messages */
    NOTE_REPORT = 249,  /* says what became of them */
};

/* In place of an outcome. */
#define NOTE_ARCHETYPES_MARKER 254
#define NOTE_RETRY_MARKER      255

enum {
    INQUIRY_OPENS = 1,  /* the receiver has just opened a mailbox on the asking node */
    FETCH_WAITS = 1,    /* if the mailbox is empty, the home node may wait for a message */
    FETCH_RELEASES = 2, /* ends the loan of the mailbox, and requests nothing */
    REPORT_SENDS = 1,   /* the reporting node is about to send messages to that mailbox */
    REPORT_LACKS = 2,   /* it has never seen some of the messages that it was asked about */
    /* The reporting home has refused the listed message, because its sender's or its client's share
     * of the mailbox is full. */
    REPORT_SENDER_FULL = 4,
    REPORT_CLIENT_FULL = 8,
    /* The inquiry is about new idempotency keys, so its report also lists queued messages. */
    NOTE_IS_LOOKUP = 16,
};

enum message_outcome {
    MESSAGE_OUTCOME_NONE = 0,
    MESSAGE_OUTCOME_READ,
    MESSAGE_OUTCOME_HEARD, /* sent over a connection that does not confirm its messages */
    MESSAGE_OUTCOME_DELETED,
    MESSAGE_OUTCOME_FAILED,
    MESSAGE_OUTCOMES
};

struct message_note {
    uint8_t kind, flags;
    uint64_t number; /* a report repeats that of its inquiry; 0 if nobody waits for it */
    union {
        uint64_t seen_ms; /* in a report: when the receiver was last registered, or 0 if unknown */
        uint64_t cluster_id; /* with NOTE_IS_LOOKUP */
    };
    struct span receiver;
    struct bytes_reader entries;
    struct message_retry retry; /* of the entry that message_note_next has returned last */
};

void message_note_begin(struct buffer *, const struct message_note *);
void message_note_add(struct buffer *, enum message_outcome, struct span id);
/* The receiver's archetypes (recipient.h) come before a report's other entries. */
void message_note_add_archetypes(struct buffer *, struct span archetypes);
void message_note_take_archetypes(struct message_note *, struct buffer *archetypes);
/* Returns false if the text is another kind of note. In NOTE_COPIES, `entries` is a batch. */
bool message_note_read(struct span text, struct message_note *);
/* Returns false at the end. An outcome from a later release is returned as MESSAGE_OUTCOME_NONE. */
bool message_note_next(struct message_note *, enum message_outcome *, struct span *id);
