// SPDX-License-Identifier: Apache-2.0
/* access.h - access tokens: creating, checking, listing and revoking them, and the keys that sign
 * them
 *
 * A token is valid if it was signed with one of the cluster's current keys. Nodes also keep a list
 * of all tokens. A listed token stays valid even after its key has been removed, so it survives a
 * key rotation. Adding a token to the list requires the newest key. So someone who only has an old
 * key cannot add tokens, even while nodes still accept that key.
 *
 * All threads share this object. The gossip thread sets the cluster's keys and the revoked
 * tokens. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/base64.h"
#include "crypto/hidden.h"
#include "crypto/jws.h"
#include "crypto/seal.h"
#include "node/registry/access/claims.h"
#include "node/registry/access/known_keys.h"
#include "node/registry/access/listed.h"
#include "node/registry/access/order.h"
#include "node/registry/access/revoked.h"
#include "node/system/loop.h"

/* Which requests require a token (--access). */
enum access_mode { ACCESS_OPEN = 0, ACCESS_WRITE, ACCESS_ALL };

/* Tokens with a lifetime of up to this many seconds are not added to the token list, because
 * `aurora` requests one for each administrator's command. The exception is a token with the right
 * `admin` that was requested with another token. */
#define ACCESS_BRIEF_S 60

struct access;

struct access *access_new(const char *cluster, enum access_mode);
/* All threads share this object, so free it after they have ended. NULL is allowed. */
void access_free(struct access *);
enum access_mode access_mode(const struct access *);

/* Replaces the keys. The first one signs new tokens, and all are used to check tokens. NULL removes
 * all keys, which makes all tokens invalid. */
void access_set_keys(struct access *, const struct seal_keyring *, uint64_t now_s);
bool access_has_keys(struct access *);
/* Returns a counter that increases whenever a valid token may have become invalid. */
uint64_t access_version(const struct access *);

/* Returns the fingerprints of the cluster's keys, even while there is no key file. */
struct known_keys access_known_keys(struct access *);

/* --- Tokens --- */

#define ACCESS_PUBLIC_REFUSAL                                                                  \
    "a public token needs `access = all` on every node, because its visitors could otherwise " \
    "avoid its restrictions by sending no token"
/* Returns false for a public token, unless every request to this node needs a token. */
static inline bool access_suits(const struct access *access, const struct claims *claims)
{
    return !claims->is_public || access_mode(access) == ACCESS_ALL;
}

/* Creates a token and adds it to the list. `by` is the token that the client used for this request,
 * and the new token cannot outlive it. NULL means an administrator on this machine. Returns false
 * if there is no signing key, if the token is too long, or if it must be listed but the list is
 * full. */
bool access_grant(struct access *, const struct claims *by, const struct claims *,
                  char out[JWS_SIZE]);
/* Returns true for an administrator's token that this node has just issued through its control
 * socket, for a command on its own machine. */
bool access_is_local(struct access *, const struct claims *);
#define ACCESS_EXPIRED "it has expired"
/* If the token is valid, sets `claims` and returns NULL. Otherwise returns the reason. With
 * ACCESS_EXPIRED, `claims` is set too, but anybody may have made it up. */
const char *access_check(struct access *, struct span token, uint64_t now_s, struct claims *);
/* Returns true if the token list contains the hash of exactly this token, including its signature,
 * and the token stays valid whichever key has signed it. */
bool access_is_listed(struct access *, const struct claims *, struct span token);
/* Returns true if one of the cluster's keys has signed the token. This is slow. */
bool access_is_signed(struct access *, struct span token);
/* Returns true if a token that was valid earlier has been revoked, or if its key has been
 * removed. */
bool access_is_void(struct access *, const struct claims *);

/* --- Orders of administrators, and the peers that carry them --- */

bool access_order(struct access *, const struct order *, char out[JWS_SIZE]);
/* Verifies and parses an order: an administrator's command to all nodes (order.h). Returns false if
 * it is not signed with one of the cluster's keys, or has expired and is no revocation. */
bool access_verify_order(struct access *, struct span text, uint64_t now_s, struct order *);

#define ACCESS_PEER_ID_SIZE 104
/* ID and content of a peer that distributes an administrator's order, or an entry of the token
 * list, to all nodes. The end of the ID is derived from a cluster key, so that nobody without the
 * key can register the peer first or end its lease. */
struct access_peer {
    char id[ACCESS_PEER_ID_SIZE];
    uint8_t lease_hash[LEASE_TOKEN_HASH_BYTES]; /* hash of the peer's lease token */
    char hidden[BASE64_SIZE(LISTED_TEXT_SIZE)]; /* encrypted entry of the token list */
};
/* Computes the ID, lease and content of the peer that distributes an administrator's order, or an
 * entry of the token list, using the cluster key at this index. Returns false if there is no such
 * key. */
bool access_peer(struct access *, size_t key, const char *name, const char *text,
                 struct access_peer *);

/* Derives a key for hidden.h from the cluster key at this index. Returns false if there is none. */
bool access_hidden_key(struct access *, size_t key, uint8_t out[HIDDEN_KEY_BYTES]);

/* --- Revoked tokens, by id --- */

/* Revokes a token. Returns false if it has already been revoked, or if the ID is malformed. */
bool access_revoke(struct access *, const char *id, uint64_t now_s);
bool access_is_revoked(struct access *, const char *id);
/* Copies up to `max` IDs of revoked tokens, starting at `index`, in ascending order. Returns the
 * number of IDs copied. */
size_t access_revoked(struct access *, size_t index, char (*ids)[CLAIMS_ID_SIZE], size_t max);

/* --- Listed tokens --- */

/* Nodes share their token lists by registering a peer for each token. The peer's ID starts with
 * this prefix and the token's ID. */
#define ACCESS_LISTED_PREFIX "token-"
struct access_listed {
    struct listed listed;
    bool is_lasting; /* the token stays valid even if its signing key is removed */
    bool is_revoked;
};
/* Copies the listed token at `index`. Returns false if there are no more. */
bool access_listed(struct access *, size_t index, struct access_listed *);
/* Returns what this node knows about the token with this ID: its full list entry, or just its name
 * or ID. */
struct claims access_describe(struct access *, const char *id);
/* Adds a token from another node to the token list. That node has published the token by
 * registering a peer with this ID, whose metadata contains the encrypted entry. Returns false if
 * none of our keys can decrypt it, or if we have already received this entry. */
bool access_hear_listed(struct access *, struct span peer_id, struct span hidden, uint64_t now_s);

/* --- Persistence --- */

/* Sets the event loop to wake after any change to the keys, the token list or the revoked tokens.
 * NULL turns this off. */
void access_set_wake(struct access *, struct loop_wake *);
/* Wakes the event loop as a change does, so that it saves the files of tokens. */
void access_request_save(struct access *);
/* Saves the token list, and when this node first saw each of the cluster's keys. */
void access_save(struct access *, struct buffer *out);
/* Loads what access_save wrote. Call this before access_set_keys. */
void access_load(struct access *, struct span text, uint64_t now_s);
