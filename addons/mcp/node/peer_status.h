// SPDX-License-Identifier: Apache-2.0
/* peer_status.h - sets the status of a registered peer, which is `doing` in its metadata
 *
 * A new record from another node would move the peer and pause its check. Other nodes therefore
 * send the status to the home node in a note, which is not repeated if it is lost. */
#pragma once

#include "node/cluster/view/view.h"

struct api;

enum { NOTE_PEER_STATUS = 238 }; /* a kind of control message */

/* Changes nothing else in the peer's record. Returns an error message, or NULL. */
const char *peer_status_set(struct api *, const struct view_peer *, struct span status,
                            struct permit);
void peer_status_on_note(struct api *, struct span note);
