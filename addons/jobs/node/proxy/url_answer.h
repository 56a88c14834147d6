// SPDX-License-Identifier: Apache-2.0
/* url_answer.h - forwards a worker's answer to the HTTP client */
#pragma once

#include "addons/jobs/node/job_content.h"
#include "node/registry/api/api_answer.h"

/* Sends the last part of an answer, which may be the only one. */
void url_answer(struct api *, struct http_exchange *, const struct job_content *);
/* Sends a part of an answer, except for the last one. The first part also carries the status and
 * headers. Returns false if the client reads too slowly. */
bool url_answer_part(struct api *, struct http_exchange *, const struct job_content *);
