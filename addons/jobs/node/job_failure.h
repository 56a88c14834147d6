// SPDX-License-Identifier: Apache-2.0
/* job_failure.h - tells a client why its job has no result */
#pragma once

#include "addons/jobs/node/job_content.h"
#include "addons/jobs/scheduler/jobs.h"
#include "node/registry/api/api.h"

#define JOB_FAILURE_TEXT_BYTES (160 + NODE_NAME_MAX_BYTES)

/* Where a request's error goes, and what explains it. */
struct job_failure {
    struct http_exchange *exchange;
    /* job_reply_functions.fail, or NULL for an HTTP error */
    void (*send)(struct api *, struct http_exchange *, const struct job_content *);
    const struct job_router *router; /* may be NULL */
    bool has_server;                 /* as in job_request_terms */
    /* A limit has left out workers. has_more_nodes means that it was JOB_PLACES_MAX. */
    bool is_truncated, has_more_nodes;
    struct buffer reports; /* the end of the worker's progress reports; only kept with `send` */
};

/* Describes why a job got no answer. `peer_id` is the peer's name if the request was for all
 * matching peers, otherwise "". */
struct job_content job_failure_content(const struct api *, enum job_end, const char *peer_id,
                                       char room[JOB_FAILURE_TEXT_BYTES]);

/* Adds a worker's progress report to `reports`, which keeps only the latest ones. */
void job_failure_note(struct buffer *reports, struct span report);

/* Answers with an error, or aborts the answer if a part of it has already been sent. */
void job_failure_send(struct api *, const struct job_failure *, unsigned status,
                      const struct job_content *);
void job_failure_send_end(struct api *, const struct job_failure *, enum job_end);
/* Answers with the worker's error message, and the HTTP status that the worker has chosen. */
void job_failure_send_error(struct api *, struct job_failure *, struct job_content *, enum job_end);
void job_failure_send_slow(struct api *, const struct job_failure *);
