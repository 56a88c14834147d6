// SPDX-License-Identifier: Apache-2.0
/* limits.h - all limits of jobs on a node, and the reasons for them */
#pragma once

#include <assert.h>

#include "gossip/base/limits.h"
#include "node/http/limits.h"

/* Maximum number of matching peers to collect when first looking for a worker. If none of them
 * accepts the job, later searches go through all peers. */
#define JOB_SEARCH_MATCHES_MAX 1024
/* Time limits for the steps of a search for a worker. If a job has to wait, its search is repeated
 * in shorter steps, with pauses in between. These steps take at most 10% of the thread's time. */
#define JOB_SEARCH_STEP_US  300
#define JOB_SEARCH_AGAIN_US 200
#define JOB_SEARCH_AGAIN_MS 2
/* Time limit per loop iteration for matching this node's workers with the queries of new jobs. */
#define WORK_STEP_US 300
/* No further note is passed to a channel or the gossip core while it holds this much for the same
 * node (send_queue.h). A channel counts only what it has not sent. The core also counts what is
 * unacknowledged, which can be STREAM_WINDOW_MAX_BYTES. */
#define NOTE_WINDOW_BYTES      (512u << 10)
#define NOTE_CORE_WINDOW_BYTES (NOTE_WINDOW_BYTES + STREAM_WINDOW_MAX_BYTES)
/* Notes up to this size overtake the longer ones of other jobs. */
#define NOTE_SHORT_BYTES (16u << 10)
/* In the gossip core, smaller notes do not count towards the window, because tracking a note costs
 * an event. */
#define NOTE_TRACKED_BYTES 2048
/* How soon to retry notes if no event reports that there is room for them. */
#define NOTE_RETRY_MS 5
/* Maximum size of the notes that wait for their links. It leaves an eighth of
 * HTTP_MESSAGES_MAX_BYTES for other messages. An answer is accepted only if this many of its size
 * would fit, so that the largest answers are refused first and leave room for smaller ones. */
#define NOTES_WAITING_MAX_BYTES (56u << 20)
#define NOTE_RESERVE_FACTOR     4
/* How long a job waits for a free worker if its requester has set no timeout. */
#define JOB_PATIENCE_MS 30000
/* Larger jobs are sent to the worker in pieces of this size, each when the worker asks for it. */
#define JOB_PIECE_BYTES (512u << 10)
/* Maximum timeout that a requester can set for a job. It includes waiting for a worker. */
#define JOB_PATIENCE_MAX_MS 86400000
/* How long a worker has to answer a ping after one of its jobs has timed out. If it does not, its
 * connection is closed. The limit is generous, because some workers do not read messages while they
 * are computing. */
#define WORKER_DOUBT_MS 10000
/* A job must fit within the core's size limit for text, including the IDs of its requester and its
 * worker. */
static_assert(HTTP_PAYLOAD_MAX_BYTES + 1024 <= STREAM_TEXT_MAX_BYTES, "a job does, too");

/* Time limit for updating the health of connected workers. The next call continues with the
 * remaining ones. */
#define WORKERS_CHECK_US 500
/* How many workers to check before looking at the clock again. */
#define WORKERS_PER_TIME 64

/* --- Reputation: how peers did their last jobs ---
 *
 * Writing it into a peer's record may take this share of the traffic of the peer's jobs. Each other
 * member gets the record, and about this many bytes around it: headers, the signature, and the
 * acknowledgement. */
#define REPUTATION_SHARE_PCT   1
#define REPUTATION_WRITE_BYTES 550
/* A changed reputation is written to the peer's record after this time at the latest, even if that
 * exceeds the traffic budget (REPUTATION_SHARE_PCT). */
#define REPUTATION_LAG_MS (3 * 60 * 1000ull)
/* A reputation score that has changed by this many hundredths is urgent: it is written to the
 * peer's record without waiting for REPUTATION_LAG_MS. */
#define REPUTATION_JUMP 20
/* How many urgent changes of a reputation may be written in quick succession. After that, only one
 * per REPUTATION_LAG_MS is allowed, so that a score that jumps up and down causes little
 * traffic. */
#define REPUTATION_URGENT_MAX 5
/* A worker's reputation is written to its record once no job has ended for REPUTATION_PAUSE_MS.
 * While jobs keep ending, it is written at most every REPUTATION_EVERY_MS. */
#define REPUTATION_PAUSE_MS 2000
#define REPUTATION_EVERY_MS 10000
/* Write the reputation again after this time, even if only the last job's time has changed. */
#define REPUTATION_OLD_MS (24 * 3600 * 1000ll)
