// SPDX-License-Identifier: Apache-2.0
/* model_names.h - the short form of a model's name, and a Bloom filter of such names
 *
 * A record has room for only a few names. The filter stands for the others, so that every node
 * still recognizes them when the server's own node cannot be asked. See
 * gossip/spec/messages.md. */
#pragma once

#include <stdbool.h>

#include "base/span.h"

#define MODEL_FILTER_FIELD "model_filter" /* in a record's metadata, as base64 */
/* With 3 bytes for each name, 1 in 1,800 other names matches by accident. */
#define MODEL_FILTER_NAME_BYTES 3
#define MODEL_FILTER_MIN_BYTES  12
#define MODEL_FILTER_MAX_BYTES  96

struct model_filter {
    uint8_t bits[MODEL_FILTER_MAX_BYTES];
    size_t len; /* bytes in use; 0 matches nothing */
};

/* Removes the defaults from a name of Ollama's form: [[SCHEME://]HOST/][NAMESPACE/]MODEL[:TAG]. */
struct span model_name_shortened(struct span name);

/* These functions shorten the name, and ignore its case. */
void model_filter_add(struct model_filter *, struct span name);
bool model_filter_may_have(const struct model_filter *, struct span name);
