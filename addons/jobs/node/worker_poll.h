// SPDX-License-Identifier: Apache-2.0
/* worker_poll.h - asks the nodes of some workers which of them can serve a request now
 *
 * Only a worker's own node knows whether its server is up, which models it has, how busy it is, and
 * which conversations it has served. Replicating all that would cost every node a message for each
 * change. Asking costs a request one round trip, and the answers are never out of date. A machine
 * that has frozen gives no answer, and so gets no requests. See
 * gossip/spec/messages.md. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "addons/jobs/node/model_match.h"
#include "base/span.h"
#include "base/table.h"
#include "gossip/base/limits.h"

/* Limits the notes that one request causes. Larger pools are routed by their records. */
#define WORKER_POLL_PEERS_MAX 128
#define WORKER_POLL_KEYS_MAX  8

struct api;

enum worker_flag {
    WORKER_READY = 1,      /* takes requests, although perhaps only after those that it has */
    WORKER_HAS_LIST = 2,   /* has reported its models; without this, `match` says nothing */
    WORKER_LOADING = 4,    /* its server may be about to list other models */
    WORKER_FAILING = 8,    /* keeps failing, or its idle server does not respond */
    WORKER_POOR = 16,      /* has a bad reputation */
    WORKER_MOVING = 32,    /* its node is stopping, so it may soon appear at another one */
    WORKER_HAD_MODEL = 64, /* does not list the model, but model_servers_had it */
    WORKER_OLLAMA = 128,
};

struct worker_status {
    uint8_t flags;    /* enum worker_flag */
    uint8_t match;    /* enum model_match */
    uint8_t recalled; /* bit N is set if the worker has served key N of the question */
    /* jobs in progress, those of them that came from other nodes than the asker, and the limit */
    uint16_t load, foreign_load, slots;
};

struct worker_question {
    struct span model;                   /* may be empty */
    uint64_t keys[WORKER_POLL_KEYS_MAX]; /* see worker_poll_remember; 0 if unused */
};

struct polled_worker {
    uint64_t node;
    bool is_awaited; /* set by the caller to ask about this worker, and cleared by the answer */
    struct worker_status status;
    uint8_t id_len, id[PEER_ID_MAX_BYTES];
};

/* Belongs to the caller, who sets the fields up to `on_result`. */
struct worker_poll {
    struct worker_question question;
    struct polled_worker *workers;
    size_t count;
    /* Called with `is_final` when all nodes have answered, or time is up. Called without it while
     * some are late, and may then call worker_poll_end. */
    void (*on_result)(struct api *, struct worker_poll *, bool is_final);

    LIST_ENTRY(worker_poll) beside;
    uint64_t number; /* 0 unless the poll is open */
    uint64_t due_ms, ends_ms;
};

/* Zeroed memory is valid. */
struct worker_polls {
    LIST_HEAD(, worker_poll) open;
    uint64_t numbers;
    uint64_t *remembered; /* keys that this node's workers have served, or NULL */
};

/* Answers the question for a worker of this node. */
struct worker_status worker_status_of(const struct api *, struct span peer_id,
                                      const struct worker_question *, uint64_t asker);
/* May call on_result before it returns. */
void worker_poll_begin(struct api *, struct worker_poll *);
/* Asks nobody. If no worker is awaited, calls on_result at `ends_ms`. */
void worker_poll_wait(struct api *, struct worker_poll *, uint64_t ends_ms);
void worker_poll_end(struct worker_poll *);
/* Makes the peer's node remember that the peer has served a key: the hash of a conversation, the
 * id of a stored response, or the name of a model that it has pulled. */
void worker_poll_remember(struct api *, struct span peer_id, uint64_t key);

/* Handles NOTE_POLL, NOTE_STATUS and NOTE_SERVED. */
void worker_polls_hear(struct api *, uint64_t node, struct span text);
/* Handles late answers. Returns when to call it again, or UINT64_MAX. */
uint64_t worker_polls_turn(struct api *);
