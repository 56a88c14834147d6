// SPDX-License-Identifier: Apache-2.0
/* job.h - a job from a client that is connected to this node; only for asked.c and asked_moves.c */
#pragma once

#include "addons/jobs/scheduler/asked.h"

/* The last byte of a job's number counts the attempts to run it, so that late messages about an
 * earlier attempt can be recognised. */
#define TRIES_ROOM 256u
enum place_state {
    PLACE_NEW = 0, /* the node has not been offered the job yet */
    PLACE_ASKED,   /* the node has been offered the job */
    PLACE_EMPTY,   /* the node has no suitable worker */
};

struct place {
    uint64_t tag;
    struct letter *query; /* selects suitable workers on this node; reference-counted */
    enum place_state state;
};

/* Totals for the unfinished jobs of one client. */
struct client {
    uint64_t id;
    size_t count, bytes;
};

struct job {
    LIST_ENTRY(job) beside;
    /* The number of the job. Messages add `tries` to it, so that answers to an earlier attempt can
     * be recognised. */
    uint64_t number;
    unsigned tries;
    struct client *client;
    struct letter *query, *text; /* the job's query and content, both reference-counted */
    uint64_t asked_ms;           /* when the client submitted the job */
    /* Time at which the job expires, and the timeout from which it was computed. */
    uint64_t expires_ms, patience_ms;
    bool is_open; /* no timeout applies once a worker has started the job */
    bool waits, waits_once_queued, repeats;
    /* Offer the job to one node at a time, and let it wait there until a worker is free. */
    bool is_loyal;
    bool has_spoken;     /* the client has received at least a part of the answer */
    bool is_granted;     /* the node `granted_to` has the right to start the job */
    uint64_t granted_to; /* node that may start the job, or 0 while the worker is moving */
    uint64_t secret;     /* identifies the worker while it moves to another node, or 0 */
    /* While the client is moving: the node that was asked to hold back the answer, and the secret
     * that the client will present to its next node. */
    uint64_t held_at, hold_secret;
    struct place *places;
    size_t place_count;
    unsigned spread;  /* how many nodes to ask next, or 0 if none has been asked yet */
    uint64_t look_ms; /* delay before the next search for workers */
    /* True if a suitable worker's node is stopping. The worker may soon appear on another node, so
     * wait for it until moving_until_ms. */
    bool is_moving;
    uint64_t moving_until_ms;
    /* Bytes of the answer that the client has read since the last report to the worker's node. */
    size_t read;
    struct timer step, expiry;
};

struct job *job_find(const struct asked *, uint64_t number);
void job_free(struct jobs *, struct job *);
/* Withdraws the job from all nodes except `but`. `is_over` means that the job has timed out. */
void job_withdraw(struct jobs *, struct job *, uint64_t but, bool is_over);
void job_tell(struct jobs *, const struct job *, uint64_t node, struct note);
/* Returns the node's entry in the job's list, or NULL. If there are several, prefers the one that
 * was used to offer the job. */
struct place *place_find(const struct job *, uint64_t tag);
/* Adds a node to the job's list. The caller must have made room for it. */
void job_add_place(struct job *, const struct job_place *);

/* --- asked_moves.c --- */

/* Handles a worker that is leaving its node. It will use this secret to identify itself to another
 * node. */
void job_worker_leaves(struct jobs *, struct job *, struct place *, uint64_t secret);
/* Handles a worker that has arrived at `node`, and continues the job there. The job may never have
 * been offered to that node. */
void job_worker_arrives(struct jobs *, struct job *, uint64_t node);
/* Lets the client move to another node. Call this once the worker's node has agreed to hold back
 * the answer. */
void job_client_leaves(struct jobs *, struct job *);
/* Takes over a job that the client started on another node. */
void job_client_arrives(struct jobs *, struct job *, const struct job_ticket *);
/* Reports to the worker's node how much of the answer the client has read. Does nothing until there
 * is enough to report. */
void job_report_read(struct jobs *, struct job *);
