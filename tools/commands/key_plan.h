// SPDX-License-Identifier: Apache-2.0
/* key_plan.h - determines the next step of a key rotation from the keys that each node reports
 *
 * The steps are: add the new key as the second line on all nodes; move it to the first line on all
 * nodes; remove the old key on all nodes. Each step must be complete before the next one begins. */
#pragma once

#include <jansson.h>

/* Describes the next step in a few sentences, which the caller frees. `nodes` is [{"name":...,
 * "keys":[{"fingerprint":..., "since":...}, ...]}, ...], with the keys in key file order. Nodes
 * whose keys are unknown have no "keys". "history" has the same form, and includes removed keys. */
char *key_plan_next(const json_t *nodes);
/* Returns the fingerprint of the newest key, or NULL if there is only one key or the newest cannot
 * be determined. */
const char *key_plan_newest(const json_t *nodes);
