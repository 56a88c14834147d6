// SPDX-License-Identifier: Apache-2.0
/* model_paths.h - the paths of the APIs of OpenAI, Anthropic, Ollama, llama.cpp and vLLM
 *
 * Paths have no query, and may begin with "/v1". */
#pragma once

#include <stdbool.h>

#include "base/span.h"

/* Returns the path without "/v1" at its beginning. */
struct span model_path_unversioned(struct span path);
/* Returns true if a POST to this path only runs or describes a model, and manages nothing. */
bool model_path_is_inference(struct span path);
/* Returns true if a GET of this path returns the server's status or a list of its models. */
bool model_path_is_status(struct span path);
/* Returns true for the paths with which Ollama adds, copies, publishes or deletes a model. */
bool model_path_is_management(struct span path);
