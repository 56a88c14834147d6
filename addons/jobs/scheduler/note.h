// SPDX-License-Identifier: Apache-2.0
/* note.h - encodes and decodes the messages that nodes exchange about jobs
 *
 *     kind 1 | flag 1 | job 8 | number 4 | length of the query 2 | query | text
 *
 * The numbers are field sizes in bytes. Integers are big endian. The comments below say which
 * fields each kind of message uses. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

struct job_ticket;
struct letter;

/* The first byte of a note about jobs. node/cluster/control_message.h has other kinds. */
enum note_kind {
    /* Sent by the job's owner (the node to which the client is connected): */
    /* Offers a job. query: selects workers; flag: enum offer_flag; number: hash that identifies the
     * requester, or 0; text: the job's content, with OFFER_MAY_START. */
    NOTE_OFFER = 1,
    NOTE_GRANT, /* accepts a claim; number: copied from the claim; text: the job's content */
    NOTE_GONE,  /* withdraws a job; flag: 1 if it has timed out */
    /* The client has read more of the answer. number: bytes read since the last NOTE_READ; text:
     * the next piece of the job's content, if the worker has asked for it. */
    NOTE_READ,
    /* Sent to the job's owner: */
    NOTE_WAITS, /* all suitable workers are busy; gives back the right to start the job */
    /* No suitable worker exists, or too many jobs are waiting. Gives back the right to start the
     * job. flag: 1 if this node is stopping, so that its workers may soon appear on another
     * node. */
    NOTE_NOBODY,
    /* Asks the owner for permission to start the job on a worker that this node has reserved.
     * number: sequence number of this claim for the job. */
    NOTE_CLAIM,
    /* Sends a part of the answer. flag: enum job_part; text: the part; number: how many unread
     * bytes it counts as, or 0 for its length. */
    NOTE_PART,
    NOTE_LOST, /* the worker was lost */
    /* The remaining kinds are for workers and clients that take their jobs to another node. */
    NOTE_MOVES, /* the worker wants to move to another node; text: a secret to recognise it there */
    NOTE_MOVED, /* to the worker's node: the answer so far has arrived, so the worker may go */
    NOTE_HERE,  /* the worker has moved to this node; text: the secret from its NOTE_MOVES */
    NOTE_HOLD,  /* hold back the answer while the client moves; text: a secret to recognise it */
    NOTE_HELD,  /* replies to NOTE_HOLD: this node holds back the rest of the answer */
    NOTE_OWNS,  /* the client has moved to this node, which now owns the job; text: job_ticket */
    NOTE_JOB_KINDS,

    /* The node handles these kinds itself, and its modules define what follows. */
    NOTE_POLL = 243, /* asks which workers can serve a request (worker_poll.h) */
    NOTE_STATUS = 244,
    NOTE_SERVED = 245,
    NOTE_CHANNEL = 250, /* controls a TCP channel (channels_impl.h) */
};

enum offer_flag {
    OFFER_MAY_START = 1,
    OFFER_IS_ONLY = 2, /* no other node seems to have suitable workers */
};

struct note {
    enum note_kind kind;
    uint8_t flag;
    uint64_t job;
    uint32_t number;
    struct span query, text;
};

/* Encodes a message. The caller owns the result. */
struct letter *note_write(const struct note *);
#define NOTE_TICKET_BYTES 24
/* Encodes the secret of a worker or client that is moving, as the text of a message. */
struct span note_secret_text(uint64_t secret, uint8_t room[NOTE_TICKET_BYTES]);
/* Encodes the text of a NOTE_OWNS: the client's secret, the previous owner, and that node's number
 * for the job. */
struct span note_ticket_text(const struct job_ticket *, uint8_t room[NOTE_TICKET_BYTES]);
/* Decodes what note_secret_text or note_ticket_text has encoded. The result's secret is 0 if the
 * text is invalid. */
struct job_ticket note_ticket(const struct note *);
/* Decodes a message. Its spans point into `bytes`. Returns false if it is malformed or its kind is
 * unknown. */
bool note_read(struct span bytes, struct note *);
