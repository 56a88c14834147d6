// SPDX-License-Identifier: Apache-2.0
/* checker.h - keeps the health checks in which this node has a part, and decides when each runs
 *
 * The host program opens a connection for each GOSSIP_EVENT_CHECK, and check.c judges the result.
 * A node's own checks, first trials and repeated trials have separate places, so that dead peers
 * delay neither its own checks nor the takeover of running services. */
#pragma once

#include "gossip/core/core.h"

struct peer;

void checker_init(struct gossip *);
void checker_free(struct gossip *);
/* Call this for NOTICE_PEER. */
void checker_on_peer(struct gossip *, const struct blob *record, bool is_new);
void checker_on_timer(struct gossip *);
void checker_on_result(struct gossip *, const struct gossip_check_result *);
/* Returns true if the peer's lease must not end yet, because its check is overdue, or has not been
 * failing for a TTL. */
bool checker_is_overdue(const struct gossip *, const struct peer *);
/* Returns true if this node's last check of the peer got a status of 3xx or 4xx. */
bool checker_is_rejected(const struct gossip *, struct span peer_id);
