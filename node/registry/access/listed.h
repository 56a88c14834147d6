// SPDX-License-Identifier: Apache-2.0
/* listed.h - the list of all access tokens, without the tokens themselves
 *
 * Each entry is derived from the token alone, so nobody can list a token with a wrong name or with
 * fewer rights than it has:
 *
 *  {"name":"ci","made":S,"hash":"...","can":"read register:a*"} */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/span.h"
#include "gossip/base/limits.h"
#include "node/registry/access/claims.h"
#include "node/registry/access/known_keys.h"
#include "node/registry/access/revoked.h"

/* Maximum number of tokens in the list. Each is published by registering a peer, and GET /v1/tokens
 * returns all of them in one response. */
#define LISTED_MAX 5000
/* Tokens with a lifetime of up to a day can use only half of the list. So a website that creates
 * one for each visitor cannot fill it. */
#define LISTED_SHORT_S   86400
#define LISTED_SHORT_MAX (LISTED_MAX / 2)
/* Tokens with a longer lifetime stay listed for a week after their expiry. For that time, their use
 * causes a warning (token_expiry.h), which the administrator can end by revoking them. */
#define LISTED_EXPIRED_S (UINT64_C(7) * 86400)

/* Maximum size of a token's list entry. Once encrypted and base64-encoded, it must fit into a
 * peer's metadata. It is encrypted because not everybody who may read peers should know who has
 * which token. */
#define LISTED_TEXT_SIZE ((PEER_METADATA_SMALL_BYTES - sizeof "{\"token\":\"\"}") / 4 * 3 + 1)

/* Writes the list entry of a token. If the rights do not fit, replaces the last ones with "...". */
void listed_write(const struct claims *, struct span token, char text[LISTED_TEXT_SIZE]);
/* Extracts the name, rights and creation time from an entry. Returns false if it is malformed. */
bool listed_read(const char *text, struct claims *);

struct listed {
    char id[CLAIMS_ID_SIZE];
    char text[LISTED_TEXT_SIZE];
    /* The cluster keys with which nodes encrypt this entry to publish it, as a set of positions in
     * known_keys. The entry is removed once the cluster has dropped all of them. */
    uint8_t keys;
};

/* Returns true if the cluster's newest key is one of the entry's `keys`. The token then stays valid
 * even if the key that signed it is removed. */
bool listed_is_lasting(const struct listed *, const struct known_keys *);

/* Returns true if the token has expired, and LISTED_EXPIRED_S does not keep it listed. */
bool listed_is_over(const struct listed *, uint64_t now_s);

/* The token list, sorted by ID. Since each ID begins with the expiry time, this also sorts by
 * expiry time. */
struct token_list {
    struct listed **all; /* owned */
    size_t count, room, short_count;
};

void token_list_free(struct token_list *);
/* Returns the index of the first entry with this ID, or where to insert it if there is none. */
size_t token_list_place(const struct token_list *, const char *id);
bool token_list_has(const struct token_list *, const char *id);
/* Returns the entry with this ID and text, or NULL. */
struct listed *token_list_find(const struct token_list *, const char *id, const char *text);
/* Adds an entry, which must not be in the list yet. The caller must then set its `keys`. If the
 * list is full, replaces the entry of a revoked token, or returns NULL if there is none. */
struct listed *token_list_add(struct token_list *, const struct revoked *, const char *id,
                              const char *text);
/* Removes entries that are over, and those whose `keys` have all been dropped by the cluster. If
 * the list is full, an expired token also gives up its slot. */
void token_list_expire(struct token_list *, uint64_t now_s);
/* Updates the entries after the cluster's keys have changed. */
void token_list_follow(struct token_list *, const struct known_keys *was,
                       const struct known_keys *now);

/* Save and load the known keys and the token list. Each key and token is a line of text, and
 * malformed lines are skipped. */
void token_list_write(const struct token_list *, const struct known_keys *, struct buffer *out);
void token_list_read(struct token_list *, struct known_keys *, struct span text);
