// SPDX-License-Identifier: Apache-2.0
/* verifier.h - verifies signatures for the gossip thread on other threads
 *
 * Verifying a record's signature costs more than all other work on it, so the gossip core hands out
 * these checks (gossip_next_check). There are as many threads as usable CPUs, up to a limit, and
 * they run at a lower priority than those that answer probes and clients. They start with the first
 * check, because most nodes of a small cluster never need them. */
#pragma once

#include "node/system/loop.h"

struct gossip_check;
struct verifier;

/* `on_verdicts` is called on the event loop when checks are complete. */
struct verifier *verifier_new(struct loop *, void (*on_verdicts)(void *context), void *context);
/* Submits a signature to check. At most CHECKS_MAX may be in the verifier at a time. */
void verifier_submit(struct verifier *, struct gossip_check *);
/* Returns the next completed signature check, or NULL. */
struct gossip_check *verifier_next(struct verifier *);
/* Schedules another call of on_verdicts, because some results have not been fetched yet. */
void verifier_wake(struct verifier *);
/* Waits for running signature checks, and drops those that have not started. Call this before
 * gossip_free. */
void verifier_free(struct verifier *);
