// SPDX-License-Identifier: Apache-2.0
/* shares.c - limits how much memory the letters of a single peer can use */
#include "gossip/letters/shares.h"

#include <assert.h>

#include "base/mem.h"
#include "crypto/hash.h"
#include "gossip/base/limits.h"
#include "gossip/core/letter.h"

/* Memory used by the letters that a peer sends, or by those that it receives. Freed when there are
 * no more such letters. */
struct share {
    struct hash peer;
    size_t count, bytes;
};

static uint64_t short_of(const struct hash *hash)
{
    uint64_t value;
    memcpy(&value, hash->bytes, sizeof value);
    return value;
}

static struct share *share_find(const struct shares *shares, const struct hash *peer)
{
    struct share *share;
    TABLE_FOREACH(share, &shares->peers, short_of(peer))
        if (hash_equal(&share->peer, peer))
            break;
    return share;
}

static void parts_of(const struct letter *letter, struct hash parts[2])
{
    struct span from = letter_from(letter), to = letter_to(letter);
    hash_of("letters-from", from.data, from.len, &parts[0]);
    hash_of("letters-to", to.data, to.len, &parts[1]);
}

static bool has_room(size_t count, size_t bytes, const struct letter *letter, size_t count_max,
                     size_t bytes_max)
{
    return count < count_max && bytes + letter->text_len <= bytes_max;
}

static void share_add(struct shares *shares, const struct hash *peer, size_t bytes)
{
    struct share *share = share_find(shares, peer);
    if (share == NULL) {
        share = mem_alloc(sizeof *share);
        share->peer = *peer;
        table_add(&shares->peers, short_of(peer), share);
    }
    share->count++;
    share->bytes += bytes;
}

static void share_drop(struct shares *shares, const struct hash *peer, size_t bytes)
{
    struct share *share = share_find(shares, peer);
    assert(share != NULL && share->count > 0 && share->bytes >= bytes);
    share->bytes -= bytes;
    if (--share->count > 0)
        return;
    table_remove(&shares->peers, short_of(peer), share);
    mem_free(share);
}

bool shares_take(struct shares *shares, const struct letter *letter)
{
    struct hash parts[2];
    parts_of(letter, parts);
    if (!has_room(shares->count, shares->bytes, letter, LETTERS_MAX, LETTERS_MAX_BYTES))
        return false;
    for (size_t i = 0; i < 2; i++) {
        const struct share *share = share_find(shares, &parts[i]);
        if (share != NULL && !has_room(share->count, share->bytes, letter, LETTERS_PER_PEER_MAX,
                                       LETTERS_PER_PEER_MAX_BYTES))
            return false;
    }
    for (size_t i = 0; i < 2; i++)
        share_add(shares, &parts[i], letter->text_len);
    shares->count++;
    shares->bytes += letter->text_len;
    return true;
}

void shares_give(struct shares *shares, const struct letter *letter)
{
    struct hash parts[2];
    parts_of(letter, parts);
    for (size_t i = 0; i < 2; i++)
        share_drop(shares, &parts[i], letter->text_len);
    shares->count--;
    shares->bytes -= letter->text_len;
}

void shares_free(struct shares *shares)
{
    assert(shares->count == 0 && shares->bytes == 0);
    table_free(&shares->peers);
}
