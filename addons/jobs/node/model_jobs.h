// SPDX-License-Identifier: Apache-2.0
/* model_jobs.h - keeps a model server from taking the jobs of a worker with its model's name
 *
 * Both the client's node and the model server's node check this, because either one may have missed
 * the worker's departure. */
#pragma once

#include "base/buffer.h"

/* Ends the query of a job that may match names of models. It distinguishes the job from a request
 * to a URL, which may reach a model despite a worker. */
#define JOB_QUERY_MODELS "&"

struct api;
struct connected_worker;
struct peer_query;
struct view_peer;

/* Returns true if a worker has this archetype, or had it when it went away. */
bool model_jobs_have_worker(const struct api *, struct span archetype);
/* Returns true if `peer` matches only through a model's name that is also a worker's archetype. */
bool model_jobs_is_shadowed(const struct api *, const struct peer_query *,
                            const struct view_peer *);
/* Writes a query for `peer` alone (job_peers.h) that also lists the models through which it matches
 * `query`. Returns false if there are none, or if the peer's node could not read such a query. */
bool model_jobs_put_query(struct buffer *out, const struct api *, const struct peer_query *query,
                          const struct view_peer *peer);
/* Returns true if such a query lists a model whose name is also a worker's archetype. */
bool model_jobs_query_is_shadowed(const struct api *, struct span query);
/* Returns true if other models of this server are shadowed than at the last call. jobs/ caches
 * which queries a worker matches, so the caller must then have it match the worker again. */
bool model_jobs_refresh(const struct api *, struct connected_worker *);
