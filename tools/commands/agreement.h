// SPDX-License-Identifier: Apache-2.0
/* agreement.h - finds out whether all nodes report the same state */
#pragma once

#include <jansson.h>

/* Compares what survey_ask() has collected from the nodes, and returns {"agree": true or false,
 * "answers": the number of nodes that answered,
 *   "same": [{"what": "release", "value": "1.2.0"}, ...],
 *   "differences": [{"node": .., "id": .., "what": "release", "here": "1.1.0",
 *                    "elsewhere": "1.2.0"}, ...]}
 * Most values are compared with the most common one. A few, such as whether the node has converged,
 * have a fixed correct value, so all nodes can be wrong at once. A node that did not answer also
 * counts as a difference. The peers are compared by the samples in `rounds` (view_samples.h). */
json_t *agreement_of(const json_t *nodes, const json_t *rounds);
