// SPDX-License-Identifier: Apache-2.0
/* listings.h - applies the engine's list of containers and the node's list of peers, without any
 * I/O
 *
 * Both lists are read every few seconds, and can be a megabyte long. So they are scanned as text,
 * which takes a fraction of the time and memory that parsing them would. */
#pragma once

#include "base/span.h"
#include "tools/containers/container.h"

/* Applies the response to GET /containers/json, and marks each container that has changed for an
 * inspection. Returns false and changes nothing if the text is not such a list. */
bool listing_apply_containers(struct container_list *, struct span text);
/* Applies the response to GET /discover, which has this host's peers with their health. Returns
 * false and changes nothing if the text is not such a list. */
bool listing_apply_peers(struct container_list *, struct span text, bool is_heartbeat_due);
