// SPDX-License-Identifier: Apache-2.0
/* survey.h - queries all nodes in parallel about themselves and the other members */
#pragma once

#include <jansson.h>

#include "tools/client/client.h"

/* Adds each member in `answer` to `nodes`, unless it is listed already: {"name": .., "id": ..,
 * "state": as the answering node sees it, "http": its URL, or "", "release": if known,
 * "via": `url`, "gossip": its address, if known}. `answer` comes from GET /v1/members at `url`. The
 * node that sent it is listed with this URL, since the one that it advertises may not work from
 * here, and without "via". */
void survey_add(json_t *nodes, const char *url, const json_t *answer);

/* Queries the nodes from index `first` on, and adds to each: {"status": .., "members": .., "keys":
 * responses from these routes, or null if a node lacks one,
 *   "ahead_s": how far its clock is ahead of this machine's, or null if unknown}
 * Queries each node through the cluster, by way of the node at "via", and if that fails, at its own
 * HTTP port. A node that does not answer gets "problem", an error message, instead, and
 * "denied": true if the access token is the reason. */
void survey_ask(const struct client *, json_t *nodes, size_t first);
