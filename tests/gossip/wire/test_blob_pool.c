// SPDX-License-Identifier: Apache-2.0
/* test_blob_pool.c - blobs keep their bytes in a pool, and its slots are reused and freed */
#include "gossip/wire/blob_pool.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "gossip/base/limits.h"

enum { MANY = 20 * BLOB_SLAB_SLOTS, LEN = 300, SEED = 7 };

static struct blob_pool pool;
static struct blob *blobs[MANY];

static void release_all(void)
{
    for (size_t i = 0; i < MANY; i++) {
        blob_release(blobs[i]);
        blobs[i] = NULL;
    }
}

static void end(void)
{
    release_all();
    blob_pool_free(&pool);
}

TestSuite(blob_pool, .fini = end);

/* Returns a blob in which every byte is derived from `number`. */
static struct blob *numbered(size_t number, size_t len)
{
    uint8_t bytes[2 * STATEMENT_MAX_BYTES];
    memset(bytes, (int)(number % 128), len);
    return blob_new(span_of(bytes, len));
}

static bool is_numbered(const struct blob *blob, size_t number)
{
    for (size_t i = 0; i < blob->len; i++)
        if (blob->bytes[i] != number % 128)
            return false;
    return true;
}

static void fill(void)
{
    for (size_t i = 0; i < MANY; i++)
        if (blobs[i] == NULL)
            blobs[i] = blob_pool_pack(&pool, numbered(i, LEN));
}

Test(blob_pool, blobs_of_all_sizes_keep_their_bytes_while_others_come_and_go)
{
    static size_t lens[MANY];
    struct prng prng;
    size_t packed = 0;
    prng_seed(&prng, (uint8_t[32]){SEED});
    printf("seed %d\n", SEED);
    for (size_t step = 0; step < 50000; step++) {
        size_t i = (size_t)prng_below(&prng, MANY);
        if (blobs[i] != NULL)
            cr_assert(blobs[i]->len == lens[i] && is_numbered(blobs[i], i), "step %zu", step);
        blob_release(blobs[i]);
        lens[i] = STATEMENT_MAX_BYTES - (size_t)prng_below(&prng, step % 2 == 0 ? 9 : 900);
        blobs[i] = blob_pool_pack(&pool, numbered(i, lens[i]));
        packed += blobs[i]->slot != 0;
        if (step % 1000 == 0)
            blob_pool_trim(&pool);
    }
    cr_assert_gt(packed, 25000U);
}

Test(blob_pool, a_shared_or_oversized_blob_stays_where_it_is)
{
    struct blob *shared = blob_retain(blobs[0] = numbered(0, LEN));
    struct blob *large = numbered(1, 2 * (size_t)STATEMENT_MAX_BYTES);
    cr_assert_eq(blobs[1] = blob_pool_pack(&pool, shared), shared);
    cr_assert_eq(blobs[2] = blob_pool_pack(&pool, large), large);
    cr_assert_eq(pool.slot_count, 0U);
}

Test(blob_pool, free_slots_are_used_before_the_pool_grows)
{
    fill();
    cr_assert_eq(pool.slot_count, (size_t)MANY);
    for (size_t i = 0; i < MANY; i += 3) {
        blob_release(blobs[i]);
        blobs[i] = NULL;
    }
    fill();
    cr_assert_eq(pool.slot_count, (size_t)MANY);
}

/* Every round uses a new size, and leaves one blob behind in each slab. */
Test(blob_pool, does_not_keep_growing_when_sizes_change)
{
    static struct blob *kept[100 * MANY / BLOB_SLAB_SLOTS];
    size_t count = 0;
    for (size_t round = 0; round < 100; round++) {
        for (size_t i = 0; i < MANY; i++)
            blobs[i] = blob_pool_pack(&pool, numbered(i, 100 + 4 * round));
        for (size_t i = 0; i < MANY; i += BLOB_SLAB_SLOTS)
            kept[count++] = blob_retain(blobs[i]);
        release_all();
    }
    cr_assert_leq(pool.slot_count, 2 * (size_t)MANY);
    while (count > 0)
        blob_release(kept[--count]);
}

Test(blob_pool, empty_slabs_make_room_for_other_sizes)
{
    for (size_t round = 0; round < 100; round++) {
        release_all();
        for (size_t i = 0; i < MANY; i++)
            blobs[i] = blob_pool_pack(&pool, numbered(i, 100 + 4 * round));
        cr_assert_neq(blobs[MANY - 1]->slot, 0);
        cr_assert_leq(pool.slot_count, 2 * (size_t)MANY);
    }
}

Test(blob_pool, trimming_frees_only_empty_slabs)
{
    fill();
    struct blob *kept = blob_retain(blobs[100]);
    release_all();
    blob_pool_trim(&pool);
    cr_assert_eq(pool.slot_count, (size_t)BLOB_SLAB_SLOTS);
    cr_assert(is_numbered(kept, 100));
    blob_release(kept);
    blob_pool_trim(&pool);
    cr_assert_eq(pool.slot_count, 0U);
}

Test(blob_pool, blobs_outlive_their_pool)
{
    fill();
    blob_pool_free(&pool);
    for (size_t i = 0; i < MANY; i++)
        cr_assert(is_numbered(blobs[i], i));
}

static void *check_and_release(void *context)
{
    struct blob **given = context;
    bool is_intact = true;
    for (size_t i = 0; i < MANY; i++) {
        is_intact = is_intact && is_numbered(given[i], i);
        blob_release(given[i]);
    }
    return is_intact ? context : NULL;
}

Test(blob_pool, another_thread_may_release_blobs_while_the_pool_is_in_use)
{
    static struct blob *given[MANY];
    for (int round = 0; round < 100; round++) {
        pthread_t thread;
        void *result;
        fill();
        memcpy(given, blobs, sizeof given);
        memset(blobs, 0, sizeof blobs);
        cr_assert_eq(pthread_create(&thread, NULL, check_and_release, given), 0);
        blob_pool_trim(&pool);
        fill();
        pthread_join(thread, &result);
        cr_assert_not_null(result);
    }
}
