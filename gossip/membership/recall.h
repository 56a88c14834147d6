// SPDX-License-Identifier: Apache-2.0
/* recall.h - lists the members that stay down after a restart of the whole cluster */
#pragma once

struct gossip;

/* Call this regularly. It acts once, soon after this node has met a saved member. */
void recall_on_timer(struct gossip *);
void recall_free(struct gossip *);
