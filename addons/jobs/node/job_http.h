// SPDX-License-Identifier: Apache-2.0
/* job_http.h - converts jobs and answers to and from HTTP messages */
#pragma once

#include "addons/jobs/node/job_content.h"
#include "node/registry/api/api_answer.h"

/* Reads a job from an HTTP request. Writes its header lines to `room`. */
void job_http_read(struct job_content *, const struct http_request *, struct buffer *room);

/* Responds with the content's status, headers and body. */
void job_http_answer(struct api *, struct http_exchange *, const struct job_content *);
/* Starts a response whose body follows in parts. */
void job_http_begin(struct api *, struct http_exchange *, const struct job_content *);
/* Starts the response to a job for all suitable peers. Its body has one line of JSON for each
 * peer. */
void job_http_begin_lines(struct api *, struct http_exchange *);
