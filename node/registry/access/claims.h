// SPDX-License-Identifier: Apache-2.0
/* claims.h - the content of an access token: its owner, rights and expiry time
 *
 *  {"iss":"aurora","aud":CLUSTER,"sub":NAME,"jti":ID,"iat":S,"exp":S,"nonce":"...",
 *   "automatic":false,"scope":"read send"}
 *
 * All fields except the nonce may become public. Without the nonce, not even someone with the
 * cluster's key can recreate the token.
 *
 * The scope is a list of rights, separated by spaces (RFC 8693, section 4.2):
 *
 *  read                      everything that GET returns
 *  register                  register, renew and remove peers
 *  register:PATTERN          only peers whose archetypes all match; "*" matches any characters
 *  register:PATTERN/PATTERN  and whose id matches the second pattern
 *  send                      send messages and jobs to peers, and publish to groups
 *  send:PATTERN              only to peers with an archetype that matches, and to no group
 *  send:PATTERN/PATTERN      and whose id matches the second pattern
 *  rooms                     join and publish to the groups aurora-room-*, over a WebSocket
 *  admin                     all of the above, and everything reserved for administrators
 *  public                    restricts the other rights, so that the token can be published
 *
 * A public token has its scope in the claim "public_scope", and no "scope". Nodes that would not
 * enforce its restrictions (node/registry/api/visitor.h) therefore reject it.
 *
 * /v1/ice returns the registered STUN and TURN servers to all browsers. Registering one therefore
 * requires a right that names its archetype, such as `register:turn`. `register` and `register:*`
 * are not enough.
 *
 * Nodes ignore rights that they do not know, so a node of 1.3.0 lets `send:PATTERN` send nothing.
 *
 * A token's ID begins with its expiry time, so that nodes know how long to remember the ID if the
 * token is revoked. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/span.h"
#include "crypto/hex.h"
#include "crypto/seal.h"
#include "gossip/base/limits.h"

#define CLAIMS_NAME_MAX_BYTES  64
#define CLAIMS_SCOPE_MAX_BYTES 400
#define CLAIMS_ID_SIZE         25 /* 24 hexadecimal digits and a NUL */
#define CLAIMS_RIGHTS_SIZE     (CLAIMS_SCOPE_MAX_BYTES + sizeof " ...")
#define CLAIMS_WHO_SIZE        (CLAIMS_NAME_MAX_BYTES + CLAIMS_ID_SIZE + 3)
#define CLAIMS_USER_SIZE       33 /* useradd(8) allows up to 32 characters */
#define CLAIMS_NONCE_SIZE      23 /* 16 bytes in base64, and a NUL */

/* The claim "automatic": whether commands replace the token by themselves before it expires. */
enum claims_renewal {
    RENEWAL_UNSTATED, /* a token from before release 1.7.0 */
    RENEWAL_MANUAL,
    RENEWAL_AUTOMATIC,
};

struct claims {
    char id[CLAIMS_ID_SIZE];
    char cluster[CLUSTER_NAME_MAX_BYTES + 1];
    char name[CLAIMS_NAME_MAX_BYTES + 1];
    char scope[CLAIMS_SCOPE_MAX_BYTES + 1];
    char nonce[CLAIMS_NONCE_SIZE];
    uint64_t made_s, ends_s; /* creation and expiry time, in seconds since 1970 */
    enum claims_renewal renewal;
    bool is_public; /* the scope contains `public` */

    /* The next two members are set by access_check. They are not part of the token. */
    char signer[HEX_SIZE(SEAL_TAG_BYTES)]; /* name of the key that signed the token, or "" */
    bool is_lasting;                       /* token stays valid if its signing key is removed */
    /* The local user who requested this token, or "". */
    char user[CLAIMS_USER_SIZE];
};

/* Creates an ID for a token that expires at `ends_s`. */
void claims_new_id(uint64_t ends_s, char id[CLAIMS_ID_SIZE]);
/* Extracts the token's expiry time from its ID. Returns false if the ID is malformed. */
bool claims_id_read(struct span id, uint64_t *ends_s);

/* Writes the token's name and ID for the log, such as "ci (6b4f817caa07a64056f1655c)". */
char *claims_who(const struct claims *, char out[CLAIMS_WHO_SIZE]);
/* Returns a number that identifies the token on all nodes. It is derived from the token's ID, and
 * is never 0. */
uint64_t claims_number(const struct claims *);
/* Like claims_number, for the token with this id. Returns 0 if the id is empty. */
uint64_t claims_id_number(struct span id);

void claims_new_nonce(char nonce[CLAIMS_NONCE_SIZE]);

void claims_write(const struct claims *, struct buffer *out);
/* Parses the content of an access token. Returns false if it is malformed. */
bool claims_read(struct span payload, struct claims *);
/* Decodes a JSON string into `out`, which must have room for max + 1 bytes. An empty span yields an
 * empty string. Returns false if the value is not a string, is too long, or contains a NUL. */
bool claims_take_text(struct span value, char *out, size_t max);

/* Returns the first word in the scope that is not a valid right, or NULL if all are valid. */
const char *claims_wrong_right(const char *scope, size_t *len);
/* Writes up to `most` rights, followed by "..." if there are more. Rights with a pattern, such as
 * `register:agent*`, come last. Returns the number of rights written. */
size_t claims_rights(const char *scope, size_t most, char out[CLAIMS_RIGHTS_SIZE]);
/* Returns true if the token has this right: "read", "register" (for at least some peers), "send",
 * "rooms", "signalling" or "admin". */
bool claims_can(const struct claims *, const char *right);
/* Returns true if the token is an administrator's, or has a right to register that names exactly
 * this peer ID. */
bool claims_name_peer(const struct claims *, struct span peer_id);
/* Returns true if a permission names the archetype of STUN or TURN servers. */
bool claims_name_ice_server(const struct claims *);

/* Returns true if the token may send to at least some peers. */
bool claims_can_send_some(const struct claims *);
/* Returns true if the token may send to a peer that has these archetypes, among others. If the ID's
 * data is NULL, this must hold whatever the peer's ID is. */
bool claims_can_send(const struct claims *, const struct span *archetypes, size_t count,
                     struct span peer_id);
/* Returns true if the token may send to a peer that is not registered, and whose archetypes are
 * therefore unknown: a right must name exactly this ID, or match it and allow all archetypes. */
bool claims_can_send_to_absent(const struct claims *, struct span peer_id);
