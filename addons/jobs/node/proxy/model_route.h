// SPDX-License-Identifier: Apache-2.0
/* model_route.h - finds the workers for a request to /at/ when there is a choice to make
 *
 * Polls the nodes of all peers that the URL reaches (worker_poll.h), and offers the job to those
 * that model_choice.h picks. If they turn out to have stopped since, polls again without them. */
#pragma once

#include "addons/jobs/node/job_request.h"
#include "addons/jobs/node/proxy/url_pool.h"

/* Returns a router for job_request_terms. See there for `is_quick`. */
struct job_router *model_route_new(struct api *, struct model_call *, const struct url_pool *,
                                   bool is_quick);
/* Returns a router for /to/, which only checks that the model is not meant for another server. */
struct job_router *model_route_new_to(struct api *, struct model_call *, bool is_quick);
/* Returns a router for /at/MODEL/, among the model servers that the caller may use, and sets
 * *one to the id of one of them. Returns NULL if there are none. */
struct job_router *model_route_new_named(struct api *, struct model_call *, bool is_quick,
                                         struct span *one);
/* Returns a router for a MODEL_COPY request. It chooses `peer`, or among `kinds` if that is empty.
 * A MODEL_UPLOAD goes where its files went, and is refused if that is not a given `peer`. */
struct job_router *model_route_new_copy(const struct api *, const struct model_request *,
                                        const struct url_kinds *kinds, struct span peer);
