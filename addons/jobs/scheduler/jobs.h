// SPDX-License-Identifier: Apache-2.0
/* jobs.h - assigns jobs to workers. Does no I/O: events go in, and actions for the host come out
 *
 * A job is owned by the node to which its client is connected. The owner offers the job to nodes
 * with suitable workers, and gives one of them the right to start it. Only a worker's own node
 * knows for sure whether the worker is free. So a job waits on several nodes at the same time, and
 * gets the first worker that becomes free (late binding, as in Sparrow).
 *
 *     owner                        a node with workers
 *       OFFER, may start  ------>  a worker is free: it starts
 *                         <------  or WAITS
 *       OFFER to others   ------>  CLAIM as soon as a worker is free, which is then reserved
 *       GRANT to one, GONE to the others
 *
 * A job counts as started once a node has the right to start it. If that node dies, nobody knows
 * whether the job was run. Clients are told exactly once how each job ended.
 *
 * The module reads no clock and uses no sockets. After each call, call jobs_next until it returns
 * false. Call jobs_tick at the time returned by jobs_deadline_ms. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "addons/jobs/scheduler/reputation.h"
#include "base/span.h"
#include "gossip/core/letter.h"

struct jobs;

struct jobs_config {
    uint64_t tag; /* the number that identifies this node in the cluster */
    /* Random starting point for job numbers, so that they do not repeat those used before a
     * restart. */
    uint64_t seed;
    /* Returns true if this worker matches the query. A worker is a peer that is connected to this
     * node. */
    bool (*suits)(void *host, uint64_t worker, struct span query);
    /* Returns false if a search through thousands of workers should pause for a millisecond. If it
     * is NULL, searches never pause. */
    bool (*has_time)(void *host);
    /* Returns true if jobs with this query end at once, and so need no free slot. May be NULL. */
    bool (*is_quick)(struct span query);
    void *host;
};

struct jobs *jobs_new(const struct jobs_config *, uint64_t now_ms);
/* Frees everything. Does not notify clients, workers or other nodes. */
void jobs_free(struct jobs *);

/* From now on, free workers take turns, whatever their reputation. The
 * simulator uses this to compare taking turns with choosing by reputation. */
void jobs_take_turns(struct jobs *);

/* --- Input from clients --- */

/* Identifies a running job whose worker or client is moving to another node. A worker needs the
 * ticket to continue answering the job, and a client needs it to receive the rest of the answer. */
struct job_ticket {
    uint64_t owner, job; /* the node that owns the job, and the job's number on that node */
    uint64_t secret; /* random number that proves the right to the job; 0 if the ticket is empty */
    uint64_t at;     /* the worker's node; only set if a client is moving */
};

struct job_ask {
    uint64_t client;     /* identifies the client, whose jobs share a memory limit */
    struct span query;   /* selects suitable workers; interpreted by jobs_config.suits */
    struct letter *text; /* the job's content; jobs_ask takes its own reference */
    uint64_t expires_ms;
    /* If true, the timeout only applies until a worker starts the job. The work itself may take any
     * length of time. */
    bool is_open;
    bool waits;             /* wait even if no suitable worker exists yet */
    bool waits_once_queued; /* the same, but only once a suitable worker has been found busy */
    bool repeats;           /* if the worker is lost, start the job again on another one */
    /* Set this to continue a job that the client started on another node. */
    struct job_ticket ticket;
};

/* Submits a job. Returns its number, or 0 if this client, or all clients together, have too many
 * unfinished jobs. */
uint64_t jobs_ask(struct jobs *, uint64_t now_ms, const struct job_ask *);
/* Ends all jobs of this node's clients as if they had timed out. Call this when the node is
 * stopping. */
void jobs_expire_all(struct jobs *, uint64_t now_ms);
/* Lets the client continue a running job on another node. When that is possible, JOB_LEFT follows,
 * with a ticket that contains `secret`. Repeat the call until then. */
void jobs_let_client_go(struct jobs *, uint64_t now_ms, uint64_t job, uint64_t secret);
/* Cancels a job whose client has disconnected. No JOB_END follows. */
void jobs_forget(struct jobs *, uint64_t now_ms, uint64_t job);
/* Reports that the client has read another `bytes` of the answer. */
void jobs_read(struct jobs *, uint64_t now_ms, uint64_t job, size_t bytes);
/* Sends the worker the next piece of the job's content. Call this when the worker asks for it. */
void jobs_send_piece(struct jobs *, uint64_t now_ms, uint64_t job, struct span piece);
/* A node that has suitable workers for a job. */
struct job_place {
    uint64_t tag; /* the node's tag; it may be this node */
    /* Selects workers on that node, or is empty if the job's own query applies. If it is set, the
     * nodes are asked one at a time, in the order given to jobs_found, and the job waits at the
     * first one that has a worker. */
    struct span query;
    /* In spite of `query`, the job may wait at all nodes at once, for the first free worker. Must
     * be the same for all places of a job. */
    bool is_shared;
    bool has_new_worker; /* `query` replaces the one with which the job waits at that node */
};
/* Answers JOB_LOOK, immediately or later, with the nodes that have suitable peers, best first. Set
 * `is_moving` if a suitable peer's node has stopped: the peer may soon reconnect to another
 * node. */
void jobs_found(struct jobs *, uint64_t now_ms, uint64_t job, const struct job_place *,
                size_t count, bool is_moving);

/* --- Input from workers --- */

/* Adds or updates a worker. `slots` is how many jobs it runs at the same time. With 0, it only
 * finishes the jobs that it has already started. Call this whenever the worker's record changes,
 * because that may change which queries it matches. */
void jobs_worker(struct jobs *, uint64_t now_ms, uint64_t worker, unsigned slots);
/* Ends the jobs that run on a worker whose connection is lost. Call jobs_worker_gone next. */
void jobs_worker_lost(struct jobs *, uint64_t now_ms, uint64_t worker);
void jobs_worker_gone(struct jobs *, uint64_t now_ms, uint64_t worker);
/* From now on, if another node's job finds no worker here, tells that node that the workers are
 * moving, so that it searches again. Call this when the node is stopping. */
void jobs_leave(struct jobs *);
/* Allows sending up to `ahead` jobs to this worker while it is busy, so that it can start the next
 * one without delay. Use this for workers whose jobs are short. */
void jobs_worker_ahead(struct jobs *, uint64_t worker, unsigned ahead);
/* Replaces a worker's history with the reputation from its record. */
void jobs_worker_restore(struct jobs *, uint64_t worker, const struct reputation *);
/* Returns a summary of the worker's recent jobs. Sets *traffic_bytes to the total size of all its
 * jobs and answers. */
struct reputation jobs_worker_reputation(const struct jobs *, uint64_t worker,
                                         uint64_t *traffic_bytes);
/* Sets how many of the worker's slots are occupied by other work, such as messages. Call
 * jobs_worker afterwards. */
void jobs_worker_elsewhere(struct jobs *, uint64_t worker, unsigned count);
/* Call this when a worker returns a job that it has not started. The job then goes to another
 * worker. Workers may return any job that they have not answered, even without a JOB_RETURN. */
void jobs_returned(struct jobs *, uint64_t now_ms, uint64_t worker, uint64_t run);
/* Reports that a JOB_START could not be sent, because the worker has not read earlier messages. The
 * job goes to another worker, and this one gets no more jobs until jobs_worker_reads is called. */
void jobs_not_sent(struct jobs *, uint64_t now_ms, uint64_t worker, uint64_t run);
void jobs_worker_reads(struct jobs *, uint64_t now_ms, uint64_t worker);

enum job_part {
    PART_MORE = 0, /* more parts follow */
    PART_LAST,
    PART_REFUSED, /* last part: the worker rejected the job as invalid */
    PART_FAILED,  /* last part: the worker failed */
    /* A progress report instead of a part of the answer. It does not count as unread bytes, and is
     * dropped if there are too many (JOB_PROGRESS_MAX_BYTES). */
    PART_PROGRESS,
};
/* Reports the HTTP status of an answer, before its last part. A status of 500 or more counts as a
 * failure of the worker. With 400 to 499, the job counts as refused, which does not affect the
 * worker's reputation. The client gets the answer in any case. */
void jobs_answer_status(struct jobs *, uint64_t worker, uint64_t run, unsigned status);
/* Forwards a part of the answer to the client. `run` is the number from the JOB_START for this
 * worker. Calls with any other number are ignored. `bytes` counts as unread until JOB_READ reports
 * these bytes as read. Returns false if the worker has exceeded the limit of unread bytes by not
 * waiting for JOB_READ. The job is then lost. */
bool jobs_answer(struct jobs *, uint64_t now_ms, uint64_t worker, uint64_t run, enum job_part,
                 struct span text, size_t bytes);

/* --- Workers that go to another node and take their jobs along --- */

/* Starts moving the worker's jobs to another node. Call this once the worker has promised to send
 * nothing more to this node. JOB_MOVED follows for each job, with a ticket that contains
 * `secret`. */
void jobs_worker_move(struct jobs *, uint64_t now_ms, uint64_t worker, uint64_t secret);
/* Continues a job whose worker has come from another node. `query` must match only this worker.
 * Returns the job's run number on this node, or 0 if the job cannot continue. If the client's node
 * does not accept the ticket, JOB_STOP follows. */
uint64_t jobs_worker_brings(struct jobs *, uint64_t now_ms, uint64_t worker,
                            const struct job_ticket *, struct span query);

/* --- Input from other nodes --- */

void jobs_receive(struct jobs *, uint64_t now_ms, uint64_t from, struct span note);
/* Call this when a node has died or restarted, or when messages to or from it may have been lost.
 * Ends all jobs between that node and this one, and notifies the other node, in case it is still
 * alive. */
void jobs_node_gone(struct jobs *, uint64_t now_ms, uint64_t tag);

void jobs_tick(struct jobs *, uint64_t now_ms);
uint64_t jobs_deadline_ms(const struct jobs *);

/* --- Actions for the host --- */

enum job_end {
    JOB_ANSWERED = 1,
    JOB_REFUSED, /* the worker rejected the job as invalid; the last part contains its error */
    JOB_FAILED,  /* the worker failed; the last part contains its error */
    JOB_NOBODY,  /* no suitable worker exists */
    JOB_BUSY,    /* no worker was free in time; the job was not started */
    JOB_LOST,    /* the worker or its node was lost; the job may or may not have been run */
};

enum job_action_kind {
    JOB_LOOK = 1, /* find nodes with suitable peers, and call jobs_found */
    JOB_TELL,     /* send a message to another node */
    JOB_START,    /* send a job to a worker on this node */
    /* Allow a worker to send another `bytes` of its answer. `text` is the next piece of the job's
     * content, or NULL. */
    JOB_READ,
    JOB_STOP, /* cancel a job; the worker still has to report its end */
    /* Ask a worker to return a job that it received ahead of time, unless it has already started
     * it. */
    JOB_RETURN,
    /* Tell a worker that it can continue this job on another node. Without a ticket, the job has
     * been cancelled. */
    JOB_MOVED,
    JOB_PART, /* send the client a part of the answer; call jobs_read once it is read */
    /* Tell the client that it can continue this job on another node. Without a ticket, it must
     * submit the job again there. No JOB_END follows. */
    JOB_LEFT,
    JOB_END, /* tell the client how the job ended */
};

struct job_action {
    enum job_action_kind kind;
    /* The job's number. Set for JOB_LOOK, JOB_PART, JOB_LEFT and JOB_END. Also set for JOB_TELL,
     * because messages about the same job must stay in order. */
    uint64_t job;
    uint64_t node;   /* the receiver of a JOB_TELL */
    uint64_t worker; /* set for JOB_START, JOB_READ, JOB_STOP, JOB_RETURN and JOB_MOVED */
    uint64_t run;    /* number under which the worker answers the job; set whenever `worker` is */
    /* For JOB_READ: how many more bytes of its answer the worker may send. For JOB_PART: the size
     * of this part, to pass to jobs_read once the client has read it. */
    size_t bytes;
    bool has_more;    /* for JOB_PART: more parts follow */
    bool is_progress; /* for JOB_PART: this is a progress report */
    /* For JOB_STOP: the job has timed out without any answer, so check whether the worker is still
     * connected. */
    bool is_silent;
    struct job_ticket ticket; /* set for JOB_MOVED and JOB_LEFT */
    bool is_again;            /* for JOB_LOOK: this is not the first search for the job */
    enum job_end end;         /* set for JOB_END */
    /* The query of a JOB_LOOK, the message of a JOB_TELL, or the content of a JOB_START or
     * JOB_PART. The caller must release it. */
    struct letter *text;
};
/* Takes the next action from the queue. Returns false if the queue is empty. */
bool jobs_next(struct jobs *, uint64_t now_ms, struct job_action *);

/* Returns the memory used by queued actions and by jobs waiting for this node's workers. Does not
 * include the jobs of this node's own clients, which have their own limits. */
size_t jobs_held_bytes(const struct jobs *);

/* --- Statistics --- */

struct jobs_count {
    /* Numbers of jobs submitted and ended since the start. `ended` is indexed by enum job_end. */
    uint64_t asked, ended[JOB_LOST + 1];
    size_t open; /* unfinished jobs of this node's clients */
    /* Jobs waiting for this node's workers, or running on them. */
    size_t waiting, running;
};
struct jobs_count jobs_count_now(const struct jobs *);
/* A job of one of this node's clients that no worker has begun. */
struct job_waiting {
    uint64_t job, since_ms;
    struct span query, text; /* valid until the next call */
};
/* Fills `out` with up to `max` waiting jobs whose numbers are above `after`, oldest first. Returns
 * how many such jobs there are, which may be more than `max`. */
size_t jobs_waiting(const struct jobs *, uint64_t after, struct job_waiting *out, size_t max);
/* Returns true if this worker gets fewer jobs because it has failed several times in a row. */
bool jobs_worker_paused(const struct jobs *, uint64_t worker);
struct jobs_load {
    unsigned all, of_others; /* the worker's jobs, and those that are not from a certain node */
    bool is_paused;          /* it has failed several times, and is not due for another try */
};
struct jobs_load jobs_worker_load(const struct jobs *, uint64_t worker, uint64_t node);
