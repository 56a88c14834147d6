// SPDX-License-Identifier: Apache-2.0
/* token_expiry.h - warns about access tokens that are in use and expire soon
 *
 * A token expires soon in the last quarter of its lifetime, but for at most two weeks. The warning
 * ends when clients stop using the token. Any thread may call these functions. */
#pragma once

#include "node/cluster/control_message.h"
#include "node/cluster/view/view.h"
#include "node/registry/access/access.h"

enum token_use {
    TOKEN_OF_REQUEST,
    TOKEN_OF_CONNECTION, /* must be noted every few seconds, as must the next */
    TOKEN_OF_SERVICE,    /* a connection whose peer is removed when the token expires */
};

/* Returns true for a token from the local node, which commands replace by themselves. */
bool token_expiry_is_automatic(const struct claims *);
void token_expiry_note(const struct claims *, enum token_use, uint64_t now_s);
/* Returns the earliest expiry time of the tokens with a warning, or 0 if there is none. */
uint64_t token_expiry_next_s(uint64_t now_s);
/* Sends the most urgent warning of this node's own clients to all members, because monitoring may
 * reach only some of them. Call this regularly. */
void token_expiry_announce(const struct view *, struct bridge_end *, uint64_t now_s);
void token_expiry_on_note(const struct view *, struct access *, struct span note, uint64_t now_s);
