// SPDX-License-Identifier: Apache-2.0
/* test_merkle.c - one signature for several records: each carries its own path to the signed
 * root */
#include "gossip/wire/merkle.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "tests/gossip/samples.h"

static struct key_pair home, other;
static struct sign_scope scope;

static void start(void)
{
    home = sample_pair(1);
    other = sample_pair(2);
    scope = sample_scope();
}

TestSuite(merkle, .init = start);

Test(merkle, the_root_hangs_on_both_leaves_and_their_order)
{
    struct hash leaves[3], root, changed;

    for (uint8_t i = 0; i < 3; i++)
        merkle_leaf(span_of(&i, 1), &leaves[i]);
    merkle_root(&leaves[0], &leaves[1], &root);
    merkle_root(&leaves[0], &leaves[1], &changed);
    cr_assert(hash_equal(&root, &changed));
    merkle_root(&leaves[1], &leaves[0], &changed);
    cr_assert_not(hash_equal(&root, &changed));
    merkle_root(&leaves[0], &leaves[2], &changed);
    cr_assert_not(hash_equal(&root, &changed));
    merkle_root(&leaves[2], &leaves[1], &changed);
    cr_assert_not(hash_equal(&root, &changed));
}

/* --- Statements --- */

static void sign_some(size_t count, bool are_large, struct blob **out)
{
    struct statement_draft drafts[SIGNED_TOGETHER_MAX];
    char wide[PEER_METADATA_SMALL_BYTES], id[32];

    memset(wide, 'x', sizeof wide);
    wide[0] = '{';
    wide[sizeof wide - 1] = '}';
    for (size_t i = 0; i < count; i++) {
        snprintf(id, sizeof id, "peer-%zu", i);
        struct record record = sample_record(&home, id);
        if (are_large) {
            record.peer.metadata = span_of(wide, sizeof wide);
            record.peer.address = span_of(wide, 250);
            record.peer.peer_id = span_of(wide, 100 + i);
        }
        cr_assert(statement_draft_record(&drafts[i], &record, 0));
    }
    statement_sign_records(drafts, count, &home, &scope, out);
}

static struct blob *admit(struct signed_root *last, struct span statement,
                          const struct key_pair *by)
{
    return statement_verify_next(NULL, last, statement, STATEMENT_RECORD, &by->public, &scope);
}

Test(merkle, every_flipped_bit_of_a_record_is_noticed)
{
    struct blob *made[2];
    struct signed_root last = {0};

    sign_some(2, false, made);
    for (size_t i = 0; i < 2; i++) {
        blob_release(admit(&last, blob_span(made[i]), &home));
        for (size_t bit = 0; bit < 8 * (size_t)made[i]->len; bit++) {
            made[i]->bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
            cr_assert_null(admit(&last, blob_span(made[i]), &home), "%zu: bit %zu", i, bit);
            made[i]->bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        }
        blob_release(made[i]);
    }
}

/* The last verified root is cached, but only for its signer and only if its signature was valid. */
Test(merkle, one_verification_does_for_those_that_were_signed_together)
{
    struct blob *made[SIGNED_TOGETHER_MAX], *admitted;
    struct signed_root last = {0}, before;

    sign_some(SIGNED_TOGETHER_MAX, false, made);
    cr_assert_null(admit(&last, blob_span(made[0]), &other));
    cr_assert(memcmp(&last, &(struct signed_root){0}, sizeof last) == 0);
    for (size_t i = 0; i < SIGNED_TOGETHER_MAX; i++) {
        admitted = admit(&last, blob_span(made[i]), &home);
        cr_assert_not_null(admitted);
        blob_release(admitted);
        if (i == 0)
            before = last;
        cr_assert(memcmp(&last, &before, sizeof last) == 0);
        cr_assert_null(admit(&last, blob_span(made[i]), &other));
        blob_release(made[i]);
    }
}

/* Records that are signed together each carry a Merkle path. If that made one of them too large,
 * each gets its own signature instead. */
Test(merkle, large_records_are_signed_one_by_one)
{
    struct blob *made[2];

    sign_some(2, true, made);
    for (size_t i = 0; i < 2; i++) {
        cr_assert_gt(made[i]->len + STATEMENT_PATH_BYTES, STATEMENT_MAX_BYTES);
        cr_assert_eq(statement_front_bytes(made[i]->bytes), STATEMENT_SIGNATURE_BYTES);
        struct blob *admitted = admit(NULL, blob_span(made[i]), &home);
        cr_assert_not_null(admitted);
        blob_release(admitted);
        blob_release(made[i]);
    }
}
