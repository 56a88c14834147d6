// SPDX-License-Identifier: Apache-2.0
/* audit.h - logs who changes a peer's maintenance or weight, or clears a service's losses */
#pragma once

#include "node/registry/api/caller.h"

/* Call this before the write is sent, so that a client cannot avoid the log by disconnecting. */
void audit_change(const struct caller *, struct span peer_id, const struct health_change *);
void audit_cleared(const struct caller *, struct span service, size_t count);
