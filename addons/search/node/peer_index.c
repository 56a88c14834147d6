// SPDX-License-Identifier: Apache-2.0
/* peer_index.c - a full-text index of the peers' profiles */
#include "addons/search/node/peer_index.h"

#include <math.h>
#include <string.h>

#include "addons/search/node/profile.h"
#include "base/ascii.h"
#include "base/mem.h"
#include "crypto/hash.h"
#include "crypto/key.h"

/* Parameters of the BM25 ranking: a higher K1 rewards repeated words, and a higher B penalises long
 * profiles. `make bench-search` shows the effect. */
#define BM25_K1 1.2f
#define BM25_B  0.5f

/* A profile with the same meaning as the search text scores like one with this many rare words in
 * common. A profile without a common word needs the similarity MEANING_MIN to be found, because any
 * two texts are a little alike. */
#define MEANING_WEIGHT 10
#define MEANING_MIN    0.2f
#define MEANING_GOOD   0.5f /* the similarity of a good match */

#define NAME_WEIGHT 2 /* a word in a name or an archetype counts as two occurrences */

/* Maximum number of unknown words to guess at in one profile or search text. Without a limit,
 * profiles in other languages would take many times as long to index. */
#define GUESSED_MAX 4

/* --- The words of one peer --- */

struct word_list {
    size_t count, length, tries_left;
    uint32_t words[PEER_WORDS_MAX];
    struct meaning_sum meaning;
};

static void word_list_add_word(struct word_list *list, uint32_t word, uint32_t weight)
{
    size_t at = 0;

    while (at < list->count && list->words[at] >> 8 != word)
        at++;
    if (at == PEER_WORDS_MAX)
        return;
    if (at == list->count)
        list->words[list->count++] = word << 8;
    if ((list->words[at] & 0xff) + weight > 0xff)
        return;
    list->words[at] += weight;
    list->length += weight;
}

static void word_list_add(struct word_list *list, struct span text, uint32_t weight)
{
    struct words words = {.text = text, .tries_left = list->tries_left};
    uint32_t word;

    while ((word = word_next(&words)) != 0) {
        word_list_add_word(list, word, weight);
        meaning_add(&list->meaning, words.spelling, (int32_t)weight);
    }
    list->tries_left = words.tries_left;
}

static void word_list_fill(struct word_list *list, const struct profile *profile)
{
    const struct peer_description *peer = &profile->record.peer;

    list->count = list->length = 0;
    list->tries_left = GUESSED_MAX;
    list->meaning = (struct meaning_sum){0};
    word_list_add(list, peer->peer_id, NAME_WEIGHT);
    if (!ascii_equal_nocase(profile->name, peer->peer_id))
        word_list_add(list, profile->name, NAME_WEIGHT);
    for (size_t i = 0; i < peer->archetype_count; i++)
        word_list_add(list, peer->archetypes[i], NAME_WEIGHT);
    word_list_add(list, profile->about, 1);
    word_list_add(list, profile->keywords, 1);
    for (size_t i = 0; i < profile->example_count; i++)
        word_list_add(list, profile->examples[i], 1);
}

/* --- The index --- */

struct peer_index *peer_index_new(void)
{
    struct peer_index *index = mem_alloc(sizeof *index);

    key_random(index->hash_key, sizeof index->hash_key);
    index->peers.item_bytes = sizeof(struct indexed_peer);
    return index;
}

void peer_index_free(struct peer_index *index)
{
    const struct indexed_peer *peer;
    uint32_t at = 0;

    if (index == NULL)
        return;
    while ((peer = peer_index_next(index, &at)) != NULL) {
        blob_release(peer->record);
        mem_free(peer->words);
    }
    cells_free(&index->peers);
    refs_free(&index->by_id);
    mem_free(index);
}

static uint64_t id_hash(const struct peer_index *index, struct span peer_id)
{
    return hash_short(peer_id.data, peer_id.len, index->hash_key);
}

static uint32_t peer_index_find(const struct peer_index *index, struct span peer_id)
{
    uint64_t hash = id_hash(index, peer_id);
    uint32_t reference;
    size_t cursor = 0;

    while ((reference = refs_next(&index->by_id, hash, &cursor)) != 0) {
        const struct indexed_peer *peer = cells_at(&index->peers, reference);

        if (span_equal(statement_peer_id_of(blob_span(peer->record)), peer_id))
            break;
    }
    return reference;
}

static uint32_t *word_count_of(struct peer_index *index, uint32_t word)
{
    return &index->counts[word >> 16];
}

void peer_index_remove(struct peer_index *index, struct span peer_id)
{
    uint32_t reference = peer_index_find(index, peer_id);

    if (reference == 0)
        return;
    struct indexed_peer *peer = cells_at(&index->peers, reference);
    for (size_t i = 0; i < peer->word_count; i++)
        (*word_count_of(index, peer->words[i]))--;
    index->length_sum -= peer->length;
    refs_remove(&index->by_id, id_hash(index, peer_id), reference);
    mem_free(peer->words);
    blob_release(peer->record);
    *peer = (struct indexed_peer){0};
    cells_give(&index->peers, reference);
}

void peer_index_put(struct peer_index *index, struct blob *record)
{
    struct profile profile;
    struct word_list list;
    uint32_t reference;

    bool is_told = profile_read(&profile, record);
    struct span peer_id = profile.record.peer.peer_id;
    peer_index_remove(index, peer_id);
    if (!is_told)
        return;
    word_list_fill(&list, &profile);
    struct indexed_peer *peer = cells_take(&index->peers, &reference);
    peer->record = blob_retain(record);
    peer->word_count = (uint16_t)list.count;
    peer->length = (uint16_t)list.length;
    peer->meaning = meaning_of(&list.meaning);
    peer->words = mem_alloc(list.count * sizeof list.words[0]);
    memcpy(peer->words, list.words, list.count * sizeof list.words[0]);
    for (size_t i = 0; i < list.count; i++)
        (*word_count_of(index, list.words[i]))++;
    index->length_sum += list.length;
    refs_add(&index->by_id, id_hash(index, peer_id), reference);
}

const struct indexed_peer *peer_index_next(const struct peer_index *index, uint32_t *at)
{
    while (*at < index->peers.fresh) {
        const struct indexed_peer *peer = cells_at(&index->peers, ++*at);

        if (peer->record != NULL)
            return peer;
    }
    return NULL;
}

/* --- Questions --- */

static bool question_has(const struct question *question, uint32_t word)
{
    for (size_t i = 0; i < question->count; i++)
        if (question->words[i] == word)
            return true;
    return false;
}

/* Returns the score for word number `at` of the question, which occurs `times` times in a profile
 * of `length` words. */
static float word_points(const struct question *question, size_t at, float times, float length)
{
    float relative = 1 - BM25_B + BM25_B * length / question->length_mean;

    return question->weights[at] * times * (BM25_K1 + 1) / (times + BM25_K1 * relative);
}

/* Returns the weight of a word that occurs in `having` out of `peers` profiles. Rare words weigh
 * more. */
static float word_weight(float peers, float having)
{
    /* words can share a counter, so the count may be too high */
    having = having < peers ? having : peers;
    return logf(1 + (peers - having + 0.5f) / (having + 0.5f));
}

void question_read(struct question *question, const struct peer_index *index, struct span text)
{
    struct words words = {.text = text, .tries_left = GUESSED_MAX};
    struct meaning_sum meaning = {0};
    size_t peers = index->by_id.count;

    *question = (struct question){.length_mean = 1};
    if (index->length_sum > 0)
        question->length_mean = (float)index->length_sum / (float)peers;
    for (size_t read = 0; read < QUESTION_READ_MAX && question->count < QUESTION_WORDS_MAX;
         read++) {
        uint32_t word = word_next(&words);
        size_t at = question->count;

        if (word == 0)
            break;
        float having = (float)index->counts[word >> (WORD_BITS - 16)];
        /* A word that many peers have counts less for the meaning, too. The factor 16 makes the
         * weight precise enough as an integer. */
        meaning_add(&meaning, words.spelling,
                    1 + (int32_t)(16 * word_weight((float)peers, having > 1 ? having : 1)));
        if (question_has(question, word))
            continue;
        question->count++;
        question->mask |= (uint64_t)1 << (word & 63);
        question->words[at] = word;
        question->weights[at] = word_weight((float)peers, having);
        question->words_best += word_points(question, at, 1, question->length_mean);
    }
    question->is_cut = word_next(&words) != 0;
    question->meaning = meaning_of(&meaning);
    question->meaning_weight = MEANING_WEIGHT * word_weight((float)peers, 1);
    question->best = question->words_best + question->meaning_weight * MEANING_GOOD;
}

float question_score(const struct question *question, const struct indexed_peer *peer)
{
    float alike = meaning_similarity(&question->meaning, &peer->meaning);
    float points = 0;

    for (size_t i = 0; i < peer->word_count; i++) {
        uint32_t word = peer->words[i] >> 8;

        if ((question->mask >> (word & 63) & 1) == 0)
            continue;
        for (size_t at = 0; at < question->count; at++)
            if (question->words[at] == word)
                points += word_points(question, at, (float)(peer->words[i] & 0xff), peer->length);
    }
    if (points == 0)
        return alike < MEANING_MIN ? 0 : question->meaning_weight * alike;
    /* Common words guarantee a share of the similarity. Otherwise a peer that has all the words
     * would rank low if its other words, such as its name, mean something else. */
    float least = MEANING_GOOD * points / question->words_best;
    return points + question->meaning_weight * (alike > least ? alike : least);
}
