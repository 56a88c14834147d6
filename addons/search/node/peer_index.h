// SPDX-License-Identifier: Apache-2.0
/* peer_index.h - a full-text index of the peers' profiles, for searches by word and by meaning
 *
 * Words are ranked with Okapi BM25: rare words weigh more, and a word weighs less in a long
 * profile. Meanings are compared with meaning.h.
 *
 * The index stores a list of words for each peer, not a list of peers for each word, so that a
 * changed peer needs only one update. A search therefore has to check all peers, which takes 0.2 s
 * for a million of them. It can be interrupted at any point. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "addons/search/node/meaning.h"
#include "addons/search/node/words.h"
#include "base/cells.h"
#include "base/refs.h"
#include "gossip/base/limits.h"
#include "gossip/wire/blob.h"

/* Maximum number of distinct words per peer. A record cannot contain more. */
#define PEER_WORDS_MAX     (RECORD_MAX_BYTES / 2)
#define QUESTION_WORDS_MAX 32
/* Maximum number of words to read from a search text, including repeated ones, since each takes
 * time to look up. */
#define QUESTION_READ_MAX 256

/* Size of the table that counts how many peers use each word. Words whose hashes start with the
 * same 16 bits share a counter, and so seem slightly more common than they are. */
#define WORD_COUNTS 65536

struct indexed_peer {
    /* Hashes of the words. The lowest 8 bits of each are the number of times the word occurs. Must
     * be the first field, because a free slot stores the link to the next free slot there. */
    uint32_t *words;
    struct blob *record; /* holds a reference; NULL in a free slot */
    uint16_t word_count, length;
    struct meaning meaning;
};

struct peer_index {
    uint8_t hash_key[16];
    struct cells peers;  /* the peers (struct indexed_peer) */
    struct refs by_id;   /* slots in `peers`, indexed by the hash of the peer's ID */
    uint64_t length_sum; /* total number of words in all profiles */
    uint32_t counts[WORD_COUNTS];
};

/* The words of a search, with their weights. */
struct question {
    size_t count;
    bool is_cut; /* the text has more words than the limits allow */
    /* Bit N is set if the hash of any searched word ends with the 6 bits N. This rules out most of
     * a peer's words quickly. */
    uint64_t mask;
    uint32_t words[QUESTION_WORDS_MAX];
    float weights[QUESTION_WORDS_MAX];
    float length_mean;
    float words_best; /* the part of `best` that is for common words */
    struct meaning meaning;
    float meaning_weight;
    /* Score of a good match: an average-length profile that contains each word once, and has a
     * similarity of a half. */
    float best;
};

struct peer_index *peer_index_new(void);
void peer_index_free(struct peer_index *);
/* Adds or updates a peer. Removes it if profile_read says that it does not belong in the
 * catalogue. */
void peer_index_put(struct peer_index *, struct blob *record);
void peer_index_remove(struct peer_index *, struct span peer_id);

/* Returns the next peer, or NULL at the end. Start with *at = 0. The index may change between
 * calls. */
const struct indexed_peer *peer_index_next(const struct peer_index *, uint32_t *at);

/* Splits the text into words, and weights each by how rare it is in the index. */
void question_read(struct question *, const struct peer_index *, struct span text);
/* Returns the peer's score, or 0 if no word matches and the meaning differs. A good match scores
 * question.best. */
float question_score(const struct question *, const struct indexed_peer *);
