// SPDX-License-Identifier: Apache-2.0
/* sign.h - Ed25519 signatures that are valid only for one purpose and in one cluster
 *
 * This is what is signed, with pure Ed25519 (RFC 8032):
 *
 *     +--------------+------------------+------+------------------+----------------+
 *     | "aurora-v1:" | domain, in ASCII | 0x00 | scope (16 bytes) | message        |
 *     +--------------+------------------+------+------------------+----------------+
 *                      "record", ...             absent for "peer"
 *
 * A signature for one domain is not valid in any other. For example, an ALIVE can't be replayed as
 * a record. The scope is derived from the cluster's name, so a signature is not valid in another
 * cluster, even if the same node is a member of both. Peers sign without a scope, because clients
 * do not know the cluster's name. Pure Ed25519 is used because WebCrypto supports no other
 * variant. */
#pragma once

#include "crypto/key.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SIGN_BYTES       64
#define SIGN_SCOPE_BYTES 16
/* Maximum size of a message to be signed: large enough for any record, and small enough for a
 * buffer on the stack. */
#define SIGN_MESSAGE_MAX 9216

enum sign_domain {
    SIGN_ALIVE = 1, /* "alive"   a node's statement about itself */
    SIGN_LEFT,      /* "left"    a node's statement that it is leaving */
    SIGN_ACCUSE,    /* "accuse"  a node's accusation that another is not responding */
    SIGN_RECORD,    /* "record"  a peer's record, signed by its home node */
    SIGN_DELETE,    /* "delete"  the deletion of a record, signed by its home node */
    SIGN_HEAD,      /* "head"    a summary of a home node's log */
    SIGN_FORWARD,   /* "forward" a client's command, forwarded to the peer's home node */
    SIGN_PEER,      /* "peer"    a peer's description of itself; valid in any cluster */
    SIGN_RANGES,    /* "ranges"  hashes of several parts of a home node's log (a MANIFEST) */
    SIGN_RECORDS,   /* "records" several records that are signed together */
    SIGN_LATER,     /* "later"   newer kinds of statements, and a node's PROOF that it is alive */
};

struct sign_scope {
    uint8_t bytes[SIGN_SCOPE_BYTES];
};

/* Maximum sizes of the fields that are signed in front of each message. */
#define SIGN_PREFIX_BYTES 10 /* "aurora-v1:" */
#define SIGN_DOMAIN_MAX   8  /* length of the longest domain name, including the NUL */
#define SIGN_BEFORE_MAX   (SIGN_PREFIX_BYTES + SIGN_DOMAIN_MAX + SIGN_SCOPE_BYTES)
#define SIGN_FRAMED_MAX   (SIGN_BEFORE_MAX + SIGN_MESSAGE_MAX)

/* Writes the data to be signed to `framed`: prefix, domain, scope and message. Returns its length.
 * `length` must not exceed SIGN_MESSAGE_MAX, which is asserted. `scope` may be NULL for
 * SIGN_PEER. */
size_t sign_frame(const struct sign_scope *scope, enum sign_domain domain, const void *message,
                  size_t length, uint8_t framed[SIGN_FRAMED_MAX]);

/* Derives the scope of a cluster, which is the first 16 bytes of hash_of("sign-scope", cluster). */
void sign_scope_of(const char *cluster, struct sign_scope *out);

/* Signs a message. The result is deterministic. `length` must not exceed SIGN_MESSAGE_MAX, which is
 * asserted. `scope` is ignored for SIGN_PEER and may be NULL. */
void sign_make(const struct key_pair *pair, const struct sign_scope *scope, enum sign_domain domain,
               const void *message, size_t length, uint8_t signature[SIGN_BYTES]);

/* Returns true if the signature was made with this key for exactly this message, domain and scope.
 * Returns false for messages longer than SIGN_MESSAGE_MAX, malleable signatures, and keys of small
 * order. This takes about 40 microseconds, so authenticate the packet and drop duplicates first. */
bool sign_verify(const struct key_public *key, const struct sign_scope *scope,
                 enum sign_domain domain, const void *message, size_t length,
                 const uint8_t signature[SIGN_BYTES]);
