// SPDX-License-Identifier: Apache-2.0
/* relay_check.h - sends a TURN request to each URL that /v1/ice lists for a relay
 *
 * An open port proves nothing, because the kernel accepts connections for a process that hangs. */
#pragma once

#include "base/span.h"
#include "gossip/base/addr.h"
#include "node/registry/peers/check_tls.h"
#include "node/system/loop.h"

struct relay_check;

typedef void relay_check_handler(void *context, bool has_passed);

/* Uses TLS if there are settings for it, and otherwise TCP and then UDP. `name` is the relay's host
 * name or address. Returns NULL if the check fails at once. It has no time limit, so the handler
 * may never be called. The handler may free the check. */
struct relay_check *relay_check_start(struct loop *, const struct addr *, struct ssl_ctx_st *tls,
                                      struct span name, relay_check_handler *, void *context);
/* NULL is allowed. */
void relay_check_free(struct relay_check *);
