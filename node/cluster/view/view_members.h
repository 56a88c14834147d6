// SPDX-License-Identifier: Apache-2.0
/* view_members.h - the view's lists of members, and of the nodes that hold peers' leases */
#pragma once

#include "node/cluster/view/view.h"

/* Returns the entry for the home node (a node that holds leases) with this tag and epoch, and
 * creates it if necessary. A new entry counts as alive until an event says otherwise. */
struct view_home *view_home_open(struct view *, uint64_t tag, uint64_t epoch);
/* Removes a home node's entry if no peer refers to it, and nothing else is known about the node. */
void view_home_tidy(struct view *, struct view_home *);
/* Adds the home node to view.absent_digest if it is absent. A second call removes it again. */
void view_home_toggle_absence(struct view *, const struct view_home *);

void view_on_member(struct view *, const struct gossip_event *);
void view_on_home(struct view *, const struct gossip_event *);
void view_on_log(struct view *, const struct gossip_event *);
void view_members_free(struct view *);
