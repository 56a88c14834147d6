// SPDX-License-Identifier: Apache-2.0
/* model_list.h - merges the model lists of several machines (OpenAI's or Ollama's format) */
#pragma once

#include "node/jobs/job_content.h"
#include "node/registry/api/api_answer.h"

/* Returns true if the client requests a list of models that more than one peer may have. */
bool model_list_is_asked(const struct api *, const struct api_call *);
/* Requests the model list of each peer that matches the query, and responds with the merged list.
 * `content` is the request to send to each peer. */
void model_list_begin(struct api *, const struct api_call *, struct span query,
                      const struct job_content *content);
