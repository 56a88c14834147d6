// SPDX-License-Identifier: Apache-2.0
/* resolve.h - writes the operations that the conflict rules (conflict.h) require of this node */
#pragma once

struct blob;
struct gossip;
struct lease;

/* Handles NOTICE_CONFLICT. `operation` is any operation on the peer. */
void resolve_on_conflict(struct gossip *, struct blob *operation);
/* Handles TIMER_MOVED, which runs while a lease's record is not the winner. */
void resolve_on_lease_timer(struct gossip *, struct lease *);
/* Handles TIMER_DELETIONS. */
void resolve_on_deletions_timer(struct gossip *);
/* Call this when a machine's maintenance may have changed. Updates the leases a few at a time. */
void resolve_on_machine(struct gossip *);
void resolve_on_machine_timer(struct gossip *);
