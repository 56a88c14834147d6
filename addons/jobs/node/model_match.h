// SPDX-License-Identifier: Apache-2.0
/* model_match.h - compares the name of a model with those that a server lists */
#pragma once

#include <stdbool.h>

#include "base/span.h"

/* Longest name that requests are routed by. llama.cpp uses the path of a file as a name. */
#define MODEL_NAME_MAX_BYTES 1024

enum model_match {
    MATCH_NONE = 0,
    /* The name differs only in ways that Ollama ignores, but this is another server. It gets the
     * request only if no server has the name itself. */
    MATCH_SIMILAR,
    MATCH_SAME,
};

/* Removes surrounding spaces, and the suffix ":local", which tells Ollama not to use its cloud. */
struct span model_match_plain(struct span name);
enum model_match model_match_name(struct span wanted, struct span listed, bool is_ollama);
/* Returns the best match in `names`, a JSON array of strings. */
enum model_match model_match_list(struct span wanted, struct span names, bool is_ollama);
