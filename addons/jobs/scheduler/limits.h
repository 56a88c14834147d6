// SPDX-License-Identifier: Apache-2.0
/* limits.h - all limits on jobs, and the reasons for them */
#pragma once

#include <assert.h>

#include "gossip/base/limits.h"

/* Maximum length of a query for workers. Enough for several archetypes and filters. */
#define JOB_QUERY_MAX_BYTES 4096
/* Maximum length of a job's key in a URL, which does not count as part of the query. */
#define JOB_KEY_MAX_BYTES 4096
/* Room for the key, and for conditions that a node adds to a client's query. */
#define JOB_QUERY_ADDED_MAX_BYTES (JOB_KEY_MAX_BYTES + 32)
/* Maximum size of the unread part of an answer. The client's node and the worker's node may each
 * hold this much. */
#define JOB_UNREAD_MAX_BYTES (256u << 10)

/* Maximum size of a job's progress reports per second. Any excess is dropped, because nothing else
 * slows down a worker that reports too often. */
#define JOB_PROGRESS_MAX_BYTES (64u << 10)

/* Limits on the unfinished jobs of one client, and of all of a node's clients together. */
#define JOBS_PER_CLIENT_MAX       256
#define JOBS_PER_CLIENT_MAX_BYTES (8u << 20)
#define JOBS_MAX_BYTES            (64u << 20)
/* How many jobs may wait for this node's workers or run on them. Each takes 200 bytes. */
#define JOB_OFFERS_MAX 65536
/* How many waiting jobs of other requesters a new job may overtake. This bounds the time to queue
 * it, and is enough for eight requesters that each have JOBS_PER_CLIENT_MAX jobs. */
#define JOB_OVERTAKEN_MAX 2048
/* How many different queries this node's waiting and running jobs may have. */
#define JOB_KINDS_MAX 4096
/* How many queries to keep in memory, including those without jobs, so that the next job with the
 * same query finds its workers immediately. */
#define JOB_KINDS_KEPT 256
/* How many workers to compare with a new query before checking whether other work is waiting
 * (jobs_config.has_time). */
#define JOB_WORKERS_PER_LOOK 16
/* How many jobs a worker may run at the same time. */
#define JOB_SLOTS_MAX 1024
/* How many quick jobs a worker gets while all its slots are in use (jobs_config.is_quick). */
#define JOB_QUICK_SLOTS 16
/* A job is not repeated again after losing this many workers, because it is probably what makes
 * them crash. */
#define JOB_WORKERS_LOST_MAX 3

/* A job is offered to nodes in steps, 50 ms apart: first to a single node, which may start it
 * immediately, then to 4 others, and then to twice as many in each step. */
#define JOB_PLACES_FIRST 4
#define JOB_SPREAD_MS    50
/* How many nodes to consider for a job. If there are more, the nearest are chosen. */
#define JOB_PLACES_MAX 256
/* Initial and maximum delay between searches, for a job that has not found a worker yet. */
#define JOB_LOOK_MS     100
#define JOB_LOOK_MAX_MS 1000
/* How long to wait for a worker whose node has stopped. It should reconnect to another node within
 * this time. */
#define JOB_MOVING_MS 1000
/* A worker or client that moves to another node must arrive there within this time, or its job is
 * lost. It may have to try several nodes. */
#define JOB_MOVE_MS 10000
/* How long to wait for the answer to a claim before sending the claim again, because one of these
 * messages may have been lost. */
#define JOB_CLAIM_MS 1000
/* Typical time to claim a job from a nearby node. If a worker is expected to be free sooner,
 * keeping the job on this node is faster than giving back the right to start it. */
#define JOB_CLAIM_US 1000
/* Limits on jobs that a node keeps while all its workers are busy, instead of giving back the right
 * to start them: how long to keep each one, and their total size. */
#define JOB_KEPT_MS         100
#define JOBS_KEPT_MAX_BYTES (16u << 20)
/* Maximum size of jobs that are sent ahead to busy workers. A job that is returned has to be sent
 * again, which would be expensive for larger ones. */
#define JOB_AHEAD_MAX_BYTES (16u << 10)

/* Bounds for the average duration of a worker's jobs. Longer jobs count as one second. The lower
 * bound is a round trip to the worker, since no job can be faster. */
#define WORKER_JOB_MAX_MS 1000
#define WORKER_JOB_MIN_US 50

/* After this many failures in a row, a worker only gets a job occasionally: first after
 * WORKER_REST_MS, then after twice as long each time. */
#define WORKER_FAILURES_MAX 3
#define WORKER_REST_MS      1000
#define WORKER_REST_MAX_MS  60000
/* A worker that has refused this many more of a query's last 16 jobs than another one counts as
 * worse. A smaller difference may be chance, if clients often ask for things that do not exist. */
#define WORKER_REFUSALS_MORE 8
/* A timeout counts as a failure of the worker only if the worker sent nothing for at least this
 * long. */
#define WORKER_SILENT_MS 500

/* Bytes of traffic between nodes that are counted for each job, in addition to its text. This is
 * the lowest overhead, reached when busy nodes put several messages into one packet. */
#define JOB_TRAFFIC_BYTES 50
/* Jobs of silent requesters are dropped from a worker's history only while it holds more than this
 * many jobs. */
#define REPUTATION_KEPT 10
/* When workers are compared, up to this many failures are ignored as accidents. If a worker has
 * more, all of its failures count. */
#define REPUTATION_FORGIVEN 2
/* Added to each worker's typical job duration when workers are compared, so that differences of a
 * few milliseconds, which are noise, matter little. */
#define REPUTATION_NOISE_MS 10
/* Maximum number of jobs per requester in a worker's history, if several requesters have submitted
 * jobs within HISTORY_SILENT_MS. */
#define HISTORY_SHARE 10
/* Requesters with fewer jobs than this have less influence on a worker's reputation. */
#define HISTORY_PATTERN   3
#define HISTORY_SILENT_MS (3600 * 1000ll)

/* How many other workers to consider for a job besides the one whose turn it is, and how much
 * better one must be, in percent, to get the job instead. With a smaller difference, chance would
 * decide which worker gets most jobs. */
#define WORKER_LOOKS      16
#define WORKER_BETTER_PCT 125
/* If busy workers are this good compared with a free one (400: four times as good), the job first
 * waits for WORKER_POOR_MS, so that a better worker at another node can claim it. */
#define WORKER_POOR_PCT 400
#define WORKER_POOR_MS  50
/* One in this many jobs goes to the worker whose turn it is, however bad, because it may have
 * recovered. */
#define WORKER_CHANCE_EVERY 128
