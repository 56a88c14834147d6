// SPDX-License-Identifier: Apache-2.0
/* connect_jobs.h - the part of the WebSocket API that is about jobs */
#pragma once

#include "addons/jobs/node/upstream/upstream.h"
#include "addons/jobs/node/work.h"
#include "node/connect/connect.h"

struct connect_jobs {
    struct connect *connect;
    struct connected_worker worker; /* the client in its role as a worker */
    struct upstream upstream;       /* the HTTP server behind the worker */
    bool takes_pieces;              /* the client can receive long jobs in pieces */
    unsigned slots;                 /* how many jobs the client accepts at the same time */
    unsigned jobs;                  /* unfinished jobs that the client is working on */
    bool takes_jobs_along;          /* the client can continue its jobs on another node */
    bool is_asked_to_move;          /* the client has been asked to take its jobs to another node */
};

static inline struct connect_jobs *jobs_of(const struct connect *connect)
{
    return connect->addon_states[work_slot];
}

extern const struct connect_hooks connect_jobs_hooks;

/* --- Requesting jobs (connect_ask.c) --- */

void connect_ask_job(struct connect *, struct http_exchange *, const struct json_object *message);
void connect_ask_cancel(struct connect *, struct http_exchange *,
                        const struct json_object *message);
bool connect_answered_job(struct connect *, struct http_exchange *, unsigned status);
/* Returns true if the client is waiting for the answer to a job. */
bool connect_has_asked(const struct connect *);
/* These read an optional member, and return false after answering with 400. */
bool connect_read_number(struct connect *, struct http_exchange *,
                         const struct json_object *message, const char *name, uint64_t max,
                         uint64_t *number);
bool connect_read_flag(struct connect *, struct http_exchange *, const struct json_object *message,
                       const char *name, bool *flag);
/* Sends the message in the scratch buffer to the client. Returns false if there is no room, because
 * the client reads too slowly. */
bool connect_offer_scratch(struct client_conn *);
/* For connect_hooks.read and read_free. */
void *connect_job_parse(const struct json_object *message);
void connect_job_parse_free(void *);
/* Like job_json_read, but does not parse a large message again if connect_job_parse has already
 * parsed it on another thread. `message` must be the client's current message. */
const char *connect_read_job(const struct connect *, struct job_content *,
                             const struct json_object *message);

/* --- Jobs that move to another node (connect_moving.c) --- */

/* Handles the client's confirmation that it will take its jobs to another node. */
void connect_ask_moving(struct connect *, struct http_exchange *,
                        const struct json_object *message);
/* Lets the client get the answers to its jobs from another node, if it supports this. */
void connect_let_asks_move(struct connect *);
/* Call this when a client sends a job while this node is stopping. Tells the client to ask another
 * node, if it supports this. Other clients repeat the job once their connection closes. */
void connect_send_ask_on(struct connect *, const struct json_object *message);
/* Sends the client a ticket, with which it can get the answer from another node. */
void connect_ask_left(struct api *, struct http_exchange *, const struct left_jobs *);
/* If the client continues a request that it has made on another node, reads the ticket in the
 * message. The caller must free left->list. Returns false after answering with 400. */
bool connect_take_ticket(struct connect *, struct http_exchange *,
                         const struct json_object *message, bool is_for_all, struct left_jobs *);
/* Asks a client that is working on jobs to take them to another node, if it supports this. */
void connect_let_jobs_move(struct connect *);
/* Sends the client a ticket, which lets it continue this job on another node (JOB_MOVED). */
void connect_job_moved(struct connect *, const struct job_action *);
/* Takes over jobs from another node. `tickets` is the client's JSON array of tickets for them. Adds
 * the jobs' new numbers to the answer. */
void connect_continue_jobs(struct connect *, struct span tickets, struct json_writer *answer);
