// SPDX-License-Identifier: Apache-2.0
/* meaning.c - compares texts by what their words mean */
#include "addons/search/node/meaning.h"

#include <math.h>
#include <stddef.h>

/* Euclidean length to which the vectors in struct meaning are scaled. It is large for good
 * precision. Only a component of more than about a quarter of this length exceeds an int8_t, and is
 * clamped to 127. */
#define MEANING_LENGTH 450

#define SPELLING_BYTES 4 /* size of the hash of a word (struct words.spelling) */
#define STEP_BYTES     (MEANING_DIMENSIONS / 4)

/* meanings.bin has the sorted, big-endian hashes of all entries, and then a word_vector for each.
 * The hashes are apart so that they fit the CPU's cache. A frequent word has two entries, whose sum
 * is more precise than one. */
struct word_vector {
    uint8_t length;            /* the vector's scale; small for frequent words */
    uint8_t steps[STEP_BYTES]; /* 2 bits per dimension, meaning -3, -1, 1 or 3 */
};

static const uint8_t meanings[] = {
#embed "meanings.bin"
};

/* WordNet's licence wants the notices of the vectors' sources in every copy, and nodes are copied
 * alone. */
[[gnu::used, gnu::retain]] static const uint8_t notices[] = {
#embed "../../../NOTICE" suffix(, 0)
};

static int64_t entry_count(void)
{
    return sizeof meanings / (SPELLING_BYTES + sizeof(struct word_vector));
}

static int64_t hash_at(int64_t at)
{
    const uint8_t *hash = meanings + at * SPELLING_BYTES;

    return (uint32_t)hash[0] << 24 | (uint32_t)hash[1] << 16 | (uint32_t)hash[2] << 8 | hash[3];
}

/* Returns the position of the word's first entry, or of another word's if it has none. Hashes are
 * spread evenly, so the difference of two says how many entries lie between them. This is quicker
 * than bsearch(), which matters because words.c tries hundreds of spellings for an unknown word. */
static int64_t entry_find(uint32_t spelling)
{
    int64_t last = entry_count() - 1, at = spelling * last >> 32;

    for (int jump = 0; jump < 2; jump++) {
        at += (spelling - hash_at(at)) * last / ((int64_t)1 << 32);
        at = at < 0 ? 0 : at > last ? last : at;
    }
    while (at < last && hash_at(at) < spelling)
        at++;
    while (at > 0 && hash_at(at - 1) >= spelling)
        at--;
    return at;
}

bool meaning_is_known(uint32_t spelling)
{
    return hash_at(entry_find(spelling)) == spelling;
}

/* Takes the vector by value, so that the compiler knows that it does not overlap the sum, and uses
 * vector instructions. */
static void vector_add(struct meaning_sum *sum, struct word_vector vector, int32_t weight)
{
    for (size_t part = 0; part < 4; part++)
        for (size_t i = 0; i < STEP_BYTES; i++)
            sum->at[part * STEP_BYTES + i] +=
                weight * vector.length * (2 * (vector.steps[i] >> part * 2 & 3) - 3);
}

void meaning_add(struct meaning_sum *sum, uint32_t spelling, int32_t weight)
{
    int64_t count = entry_count();
    const struct word_vector *vectors = (const void *)(meanings + count * SPELLING_BYTES);

    for (int64_t at = entry_find(spelling); at < count && hash_at(at) == spelling; at++)
        vector_add(sum, vectors[at], weight);
}

struct meaning meaning_of(const struct meaning_sum *sum)
{
    struct meaning meaning = {0};
    double squares = 0;

    for (size_t i = 0; i < MEANING_DIMENSIONS; i++)
        squares += (double)sum->at[i] * sum->at[i];
    for (size_t i = 0; i < MEANING_DIMENSIONS && squares > 0; i++) {
        double at = round(sum->at[i] * (MEANING_LENGTH / sqrt(squares)));

        meaning.at[i] = (int8_t)(at < -127 ? -127 : at > 127 ? 127 : at);
    }
    return meaning;
}

float meaning_similarity(const struct meaning *a, const struct meaning *b)
{
    int32_t product = 0;

    for (size_t i = 0; i < MEANING_DIMENSIONS; i++)
        product += a->at[i] * b->at[i];
    return (float)product / (MEANING_LENGTH * MEANING_LENGTH);
}
