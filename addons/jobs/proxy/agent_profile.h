// SPDX-License-Identifier: Apache-2.0
/* agent_profile.h - condenses an A2A agent card into metadata, by which searches find the peer */
#pragma once

#include <jansson.h>
#include <stddef.h>

/* Adds "name", "about" and "keywords" to `metadata`, except those that the user has set in `own`.
 * Shortens them so that `metadata` has at most `max_bytes` as JSON. */
void agent_profile_add(json_t *metadata, const json_t *own, const json_t *card, size_t max_bytes);
