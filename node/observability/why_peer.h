// SPDX-License-Identifier: Apache-2.0
/* why_peer.h - describes a peer's changes and its current state, for GET /v1/why */
#pragma once

#include "base/json_writer.h"
#include "node/cluster/view/view.h"

/* Returns why a peer has a new home node. */
const char *why_peer_move_text(const struct view_peer *before, const struct blob *after);
/* Describes a change of health, maintenance or weight, or returns NULL. The caller owns the text.
 */
struct blob *why_peer_change_text(const struct view_peer *before, const struct blob *after);
/* Writes the fields that explain a removal. */
void why_peer_put_loss(struct peer_loss, struct json_writer *);
/* Writes the peer's weight, reputation and health as events, and returns their number. They are in
 * the peer's record, which every node has. */
size_t why_peer_put_state(const struct view *, struct span peer_id, struct json_writer *);
