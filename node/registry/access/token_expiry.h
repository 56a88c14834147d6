// SPDX-License-Identifier: Apache-2.0
/* token_expiry.h - warns about access tokens that clients use although they expire soon or have
 * expired
 *
 * A token expires soon in the last quarter of its lifetime, but for at most two weeks. It is *in
 * use* while it is valid, and has a connection or a request in the last ten minutes. That is too
 * short for a quiet site, and ends just when the outage begins. So a token with a lifetime of more
 * than a day is also *recently used* for a day after its last use, until LISTED_EXPIRED_S after its
 * expiry. Revoking a token ends both. Any thread may call these functions. */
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
/* Returns the time before which the token neither causes a warning nor expires. */
uint64_t token_expiry_near_s(const struct claims *);
void token_expiry_note(const struct claims *, enum token_use, uint64_t now_s);
/* Notes a token that access_check has refused with ACCESS_EXPIRED, if it is genuine. */
void token_expiry_note_expired(struct access *, const struct claims *, struct span token,
                               uint64_t now_s);
/* Returns the earliest expiry time of the tokens in use, or 0 if there is none. */
uint64_t token_expiry_next_s(uint64_t now_s);

/* Expiry times among the tokens that are in use or recently used; 0 if there is no such token. */
struct token_ends {
    uint64_t expired_s; /* the latest one in the past */
    uint64_t next_s;    /* the earliest one in the future */
};
struct token_ends token_expiry_ends(struct access *, uint64_t now_s);

/* Sends the warnings to all members, because monitoring may reach only some of them, and has them
 * saved. Call this regularly. */
void token_expiry_on_time(const struct view *, struct access *, struct bridge_end *,
                          uint64_t now_s);
/* Write and merge the recently used tokens, for the file `tokens` and for NOTE_TOKENS_USED. Each is
 * a line "used ID SECONDS" with the time of its last use. Other lines are skipped. */
void token_expiry_write(struct buffer *out, uint64_t now_s);
void token_expiry_read(struct span text, uint64_t now_s);
/* Handles NOTE_TOKEN_EXPIRING. */
void token_expiry_on_note(const struct view *, struct access *, struct span note, uint64_t now_s);
