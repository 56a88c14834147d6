// SPDX-License-Identifier: Apache-2.0
/* outcome.h - hashes what decides each container's tags, to find the cached lists that are stale */
#pragma once

#include "addons/consul/node/claim.h"

/* Updates `routing.changed`. Call this after each container's definer has been chosen. */
void outcome_note_changes(struct routing *);
