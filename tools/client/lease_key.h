// SPDX-License-Identifier: Apache-2.0
/* lease_key.h - derives lease tokens from a secret that all of the user's programs share
 *
 * After a crash, a restarted program can immediately take over its old peer, because it derives the
 * same lease token. The secret is in ~/.config/aurora-p2p/lease.key, which the Python and
 * JavaScript clients also use. */
#pragma once

#include <stdbool.h>

/* Returns the user's lease token for this peer, or NULL if the secret cannot be read. With
 * `claims`, also reserves the peer for this process until it exits, so that a second program cannot
 * take the first one's messages. Returns NULL if another process has reserved it. The caller frees
 * the token. */
char *lease_key_token(const char *peer_id, bool claims);
/* Returns the id of the other process that has reserved the peer, or 0 if there is none or it is
 * unknown. */
long lease_key_holder(void);
