// SPDX-License-Identifier: Apache-2.0
/* observe.h - replaces the health data in a peer's record */
#pragma once

#include "gossip/core/request.h"

struct gossip;
struct health;
struct peer;

/* Signs the record with this health. Takes or renews the lease only if `adopts` is set. */
void observe_write(struct gossip *, struct peer *, struct record, struct health, bool adopts);
/* Handles GOSSIP_RELOCATE. Like any registration that a node makes by itself, this cannot override
 * a client's write. */
void observe_relocation(struct gossip *, const struct gossip_relocation *);
/* Handles GOSSIP_OBSERVE on the peer's home node. This does not extend the lease. */
void observe_enter(struct gossip *, const struct gossip_observed *);
/* Carries out a COMMAND_REPORT on the peer's winning record, and adopts the peer if that is another
 * node's. Sets the reply's result and record. */
void observe_report(struct gossip *, struct peer *, const struct command *, struct gossip_reply *);
/* Carries out a client's heartbeat, which shows that a peer with a paused check is alive. */
void observe_heartbeat(struct gossip *, struct peer *, const struct command *,
                       struct gossip_reply *);
/* Copies a failure from the listed record into this node's standby lease, if it has one. That lease
 * may outlast the listed one, and must not bring an older result back. */
void observe_standby_failure(struct gossip *, struct peer *, const struct health *listed);
