// SPDX-License-Identifier: Apache-2.0
/* market.h - simulated nodes with workers and clients, to test the distribution of jobs */
#pragma once

#include "addons/jobs/scheduler/jobs.h"

#define MARKET_NODES   4
#define MARKET_WORKERS 64
#define MARKET_JOBS    4096
/* Latency between two nodes. */
#define MARKET_WAY_MS 1

/* A job from its client's point of view, and how many times it was started. */
struct market_job {
    uint64_t number;
    size_t node;
    uint64_t asked_ms, begun_ms, ended_ms;
    unsigned ends, starts, parts;
    size_t heard; /* number of parts of the answer received so far, which must arrive in order */
    enum job_end end;
    bool repeats, is_loyal, was_forgotten;
    /* If is_moving, the client is on its way to node `next`, and arrives at arrives_ms or later. */
    bool is_moving, has_left;
    size_t next;
    uint64_t moves_ms, arrives_ms;
    struct job_ask ask;
};

/* Creates this many nodes, without workers. */
void market_open(size_t nodes);
void market_close(void);
extern uint64_t market_now_ms;

/* Adds a worker that takes `job_ms` for each job of this kind. With UINT64_MAX, its jobs never
 * end. */
void market_hire(size_t worker, size_t node, const char *kind, unsigned slots, uint64_t job_ms);
/* Kills a worker in the middle of its jobs. */
void market_fire(size_t worker);
/* Moves a worker and its jobs to another node. It arrives there after `ms`, or later if its old
 * node takes longer to release it. */
void market_move(size_t worker, size_t node, uint64_t ms);
/* Sets the part that the worker ends each answer with: PART_FAILED, or PART_LAST (default). */
void market_let_fail(size_t worker, enum job_part);
/* Makes all workers send numbered parts of the answer, and progress reports, while they work. */
extern bool market_speak;
/* Extra latency for everything that node 1 sends. */
extern uint64_t market_late_ms;
/* Extra time that one job in 200 takes, on any worker. */
extern uint64_t market_some_take_ms;
bool market_is_busy(size_t worker);

/* The client that submits the next jobs. */
extern uint64_t market_client;
struct market_job *market_ask(size_t node, const char *kind, uint64_t patience_ms, bool waits,
                              bool repeats);
/* Like market_ask, but `patience_ms` limits only the wait for a free worker, not the job. */
struct market_job *market_ask_open(size_t node, const char *kind, uint64_t patience_ms,
                                   bool repeats);
/* Submits a job that only the suitable worker with the highest number may do. */
struct market_job *market_ask_highest(size_t node, const char *kind, uint64_t patience_ms);
/* Asks this node to continue a job from another node. The ticket, which may be invalid, proves the
 * right to do so. */
struct market_job *market_continue(size_t node, struct job_ticket);
void market_forget(struct market_job *);
/* Moves a client and its job to another node. It arrives there after `ms`. */
void market_move_client(struct market_job *, size_t node, uint64_t ms);
/* Makes the jobs of all clients on this node time out. */
void market_expire_all(size_t node);
/* Kills a node with all its workers and clients. */
void market_kill_node(size_t node);
void market_run(uint64_t ms);
struct jobs *market_node(size_t node);
