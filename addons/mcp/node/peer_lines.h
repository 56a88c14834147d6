// SPDX-License-Identifier: Apache-2.0
/* peer_lines.h - describes peers to a language model, briefly because each word costs tokens */
#pragma once

#include "base/buffer.h"
#include "node/registry/api/api.h"

/* Returns the peer with this name, or NULL if there is none or the word is also an archetype. The
 * archetype wins, because a token that allows any name would otherwise capture its tasks. */
const struct view_peer *peer_lines_named(const struct api *, struct span word);
/* Writes a line for each peer that is online or was online in the last few days, with its skills,
 * its node and its current activity. `own` is the name of the agent that asks. If `can` is not
 * empty, lists only the peers with this skill, or else the peer with this name. */
void peer_lines_put(struct api *, struct buffer *, struct span own, struct span can, bool is_paged);
/* Writes the skills of all peers that are online, separated by commas. */
void peer_lines_put_skills(const struct api *, struct buffer *);
/* Writes the names of the peers that are online, separated by commas. If `can` is not empty, lists
 * only those with this skill. */
void peer_lines_put_names(const struct api *, struct buffer *, struct span own, struct span can);
