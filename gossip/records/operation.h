// SPDX-License-Identifier: Apache-2.0
/* operation.h - decodes and verifies the operations in a log, which are records and deletes */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "gossip/records/log.h"
#include "gossip/wire/statement.h"

struct gossip;

/* Decodes an operation. Returns false if it is malformed. If the peer_id is a public key, the peer
 * itself must have signed the operation, and otherwise it must not. */
bool operation_read(struct span statement, struct operation_key *);

/* Everything needed to verify a log's operations, including caches. */
struct log_signer {
    const struct key_public *home;
    const struct sign_scope *scope;
    struct blob_store *store; /* cache of verified statements; may be NULL */
    struct signed_root *last_root;
    uint64_t *verified; /* counter of verified signatures */
};
/* Returns what is needed to verify this log's operations. Only the gossip thread may call this. */
struct log_signer operation_signer(struct gossip *, const struct log *);
/* These functions verify a statement. They return it as a blob that the caller owns, or NULL if a
 * signature is wrong. operation_verify_home checks only the home node's signature, while
 * operation_verify also checks the peer's. If `is_covered` is true, a manifest replaces the home's
 * signature (manifest.h). */
struct blob *operation_verify_home(const struct log_signer *, struct span statement,
                                   enum statement_kind);
struct blob *operation_verify(const struct log_signer *, struct span statement, enum statement_kind,
                              bool is_covered);

/* Reads the next statement of a batch from `left`, which contains the remaining ones. Returns false
 * if there is none, if it is malformed, or if its version is not in the range (after, v1]. */
bool operation_next(const struct wire_batch *, struct wire_list *left, uint64_t after,
                    struct span *statement, struct operation_key *);

/* The verified statements of a batch, in order. This struct owns them. Set a pointer to NULL to
 * take ownership of its statement. */
struct verified {
    struct blob *statements[WIRE_LIST_MAX];
    uint32_t count;
    enum gossip_drop drop; /* why the remaining statements were rejected, or DROP_NONE */
};
/* In a mask of a batch's statements, bit i stands for statement i, and this bit for all others. */
#define STATEMENT_MASK_REST 63
#define STATEMENT_MASK_ALL  UINT64_MAX

static inline uint64_t operation_mask_bit(uint32_t index)
{
    return UINT64_C(1) << (index < STATEMENT_MASK_REST ? index : STATEMENT_MASK_REST);
}

/* Decodes and verifies all statements with a version above `known`. Skips the home node's signature
 * for those in the mask `covered`. May be called in any thread. */
void operation_verify_all(const struct log_signer *, const struct wire_batch *, uint64_t known,
                          uint64_t covered, struct verified *out);
/* Stores all statements that the log does not contain yet in `out`, and the caller then owns them.
 * Verifies them first, unless `verified` contains them already. Returns false if a statement is
 * invalid. In this case, `out` contains the ones before it. */
bool operation_take_all(struct gossip *, const struct log *, const struct wire_batch *,
                        struct verified *, struct blob *out[WIRE_LIST_MAX], uint32_t *count);
