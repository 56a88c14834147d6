// SPDX-License-Identifier: Apache-2.0
/* merkle.h - a Merkle tree with two leaves, to cover two bodies with one signature
 *
 * Only the root is signed. To verify one body, a reader needs the signature and the leaf hash of
 * the other body (Merkle 1987; inclusion proofs: RFC 9162, section 2.1.3). */
#pragma once

#include "base/span.h"
#include "crypto/hash.h"

void merkle_leaf(struct span body, struct hash *out);
void merkle_root(const struct hash *left, const struct hash *right, struct hash *out);
