// SPDX-License-Identifier: Apache-2.0
/* message_store.h - stores this node's waiting messages, and the outcome of earlier ones
 *
 * If there is a data directory, all of this is also stored in DATA/messages, a journal
 * (node/disk/journal.h) with one JSON object per line:
 *
 *     {"message":ID,"from":PEER,"to":PEER,"written":MS,"origin":TAG,"state":"waiting","data":ANY}
 *     {"message":ID,"state":"delivered","ended":MS}
 *     {"name":PEER,"gone":MS} */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "gossip/base/limits.h"
#include "gossip/base/table.h"
#include "gossip/core/letter.h"
#include "node/api/limits.h"
#include "node/api/token.h"

struct journal;
struct loop;
struct mailbox;
struct message_sender;
struct view;

enum message_state {
    /* neither delivered nor saved yet, so the sender is still waiting for an answer */
    MESSAGE_NEW = 0,
    MESSAGE_WAITING,   /* saved until the receiver is back */
    MESSAGE_DELIVERED, /* received by the receiver's connection, or put into its mailbox */
    MESSAGE_READ,      /* the receiver has fetched it from its mailbox, or confirmed it */
    MESSAGE_EXPIRED,
    MESSAGE_STATES
};
const char *message_state_name(enum message_state);

struct message {
    TAILQ_ENTRY(message) next;   /* entry in receiver.messages, or in message_store.ended */
    TAILQ_ENTRY(message) beside; /* entry in message_store.unsaved, while is_unsaved */
    struct receiver *to;         /* NULL once the message is finished */
    char id[TOKEN_TEXT_BYTES];
    enum message_state state;
    uint64_t written_ms, ended_ms; /* when the message was written and finished (wall clock) */
    uint64_t origin;               /* tag (short id) of the node where the message was written */
    uint64_t holder;               /* client whose memory quota includes this message, or 0 */
    /* sender, receiver and data; without data once the message is finished */
    struct letter *letter;
    /* number of the message's line in the journal, or 0 if it has none */
    uint64_t line;
    bool is_unsaved, is_saved; /* being written to disk, or already there */
    bool is_heard;             /* a connection to this node has received the message */
    /* the message is on its way to a client, so no other client may get it */
    bool is_taken;
    /* the message was written on this node, where the receiver also has its mailbox */
    bool is_here;
    /* the message as another node sent it; that node keeps a copy until this one has saved it */
    struct letter *offered;
    LIST_HEAD(, message_sender) senders; /* requests that wait for the message's state */
};
TAILQ_HEAD(message_queue, message);

/* A peer that has undelivered messages, or that was registered in the last few days. */
struct receiver {
    TAILQ_ENTRY(receiver) next; /* entry in message_store.receivers */
    uint64_t number;            /* identifies this receiver in replies from the gossip core */
    char name[PEER_ID_MAX_BYTES];
    size_t name_len;
    uint64_t gone_ms; /* wall-clock time at which the peer was last registered, or 0 if unknown */
    bool is_changed;  /* gone_ms has changed since it was last written to the journal */
    struct message_queue messages; /* messages that have not been delivered or read, oldest first */
    size_t count, bytes;
    bool is_sending; /* a message is being sent to this receiver */
    /* the message that is being sent, or NULL if it has left the queue since */
    struct message *sent;
    uint64_t sent_to; /* tag of the node to which the message is being sent */
    unsigned failures;
    uint64_t retry_ms;       /* after a failed delivery: when to try again */
    struct mailbox *mailbox; /* NULL if the peer does not poll this node for messages */
    /* registrations for the mailbox that the gossip core has not answered yet */
    unsigned registrations;
};

struct message_store {
    const struct view *view; /* provides the hash function */
    struct journal *journal; /* NULL if messages are only stored in memory */
    size_t journal_bytes;    /* bytes written since the journal was last shortened */
    bool lacks_lines;        /* the journal is incomplete, because the disk has failed */
    struct table by_id, by_name, by_number;
    TAILQ_HEAD(receivers, receiver) receivers; /* sorted by last change, most recent last */
    /* finished messages, oldest first; kept so that senders can ask for their state */
    struct message_queue ended;
    struct message_queue unsaved; /* messages that are being written to disk */
    size_t receiver_count, ended_count, bytes;
    /* Memory used by the messages of each client. Several clients may share a counter. */
    size_t shares[MESSAGE_SHARES];
    uint64_t numbers;
    /* Wall-clock time minus monotonic time, and when the wall clock last jumped. */
    uint64_t ahead_ms, jumped_ms;
};

/* `dir` is a descriptor of the data directory, or -1 if there is none. The loop is woken whenever
 * messages have reached the disk. */
void message_store_open(struct message_store *, const struct view *, int dir, struct loop *);
void message_store_close(struct message_store *);

struct receiver *receiver_find(const struct message_store *, struct span name);
struct receiver *receiver_of_number(const struct message_store *, uint64_t number);
/* Returns the receiver with this name, after creating it if necessary. */
struct receiver *receiver_get(struct message_store *, struct span name);
static inline struct span receiver_name(const struct receiver *receiver)
{
    return span_of(receiver->name, receiver->name_len);
}
/* Records when a peer stopped being registered. */
void receiver_gone(struct message_store *, struct span name, uint64_t wall_ms);

struct message *message_find(const struct message_store *, struct span id);
/* Returns true if the receiver has definitely received the message: over a connection to this node,
 * or from its mailbox. A message that was only sent to another node may come back, if the receiver
 * leaves that node without reading it. */
static inline bool message_is_over(const struct message *message)
{
    return message->to == NULL && (message->is_heard || message->state == MESSAGE_READ);
}
/* Returns false if there are too many waiting messages: to this receiver, from the client `holder`
 * (0 if unknown), or in total. */
bool message_has_room(struct message_store *, const struct receiver *, uint64_t holder,
                      size_t bytes);
/* Counts the message towards the client's memory quota until it is finished. */
void message_charge(struct message_store *, struct message *, uint64_t holder);
/* Adds a message to its receiver's queue. Takes ownership of the letter, which contains the sender,
 * the receiver and the data. If `id` is empty, generates a new one. */
struct message *message_add(struct message_store *, struct span id, struct letter *,
                            uint64_t written_ms, uint64_t origin);
/* Starts writing the message to the journal, unless this has already been done. */
void message_save(struct message_store *, struct message *);
/* Marks a message as finished: frees its data, and keeps only its id and final state. */
void message_end(struct message_store *, struct message *, enum message_state, uint64_t wall_ms);
/* Remembers the id of a message that a connection to this node has received, to detect
 * duplicates. */
void message_remember(struct message_store *, struct span id, const struct letter *,
                      uint64_t written_ms, uint64_t wall_ms);
/* Removes the message completely, including its id and state. */
void message_drop(struct message_store *, struct message *);
/* Returns the next message that has reached the disk since the last call, or NULL. */
struct message *message_next_saved(struct message_store *);
bool message_store_is_failing(const struct message_store *);

/* Removes expired messages, and saves the names of peers that are no longer registered. Call this
 * regularly. If the system clock is wrong, nothing is lost as long as it is corrected within an
 * hour. */
void message_store_sweep(struct message_store *, uint64_t wall_ms, uint64_t mono_ms);
