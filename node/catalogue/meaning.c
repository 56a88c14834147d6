// SPDX-License-Identifier: Apache-2.0
/* meaning.c - compares texts by what their words mean */
#include "node/catalogue/meaning.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* Euclidean length to which the vectors in struct meaning are scaled. It is large for good
 * precision. Only a component of more than about a quarter of this length exceeds an int8_t, and is
 * clamped to 127. */
#define MEANING_LENGTH 450

/* A word in meanings.bin, which is sorted by hash. */
struct known_word {
    uint8_t hash[4];                       /* big-endian */
    uint8_t length;                        /* the vector's scale; small for frequent words */
    uint8_t steps[MEANING_DIMENSIONS / 4]; /* 2 bits per dimension, meaning -3, -1, 1 or 3 */
};

/* Embeds meanings.bin with the assembler, because C11 has no #embed. */
__asm__(".pushsection .rodata\n"
        "known_words:\n.incbin \"node/catalogue/meanings.bin\"\n"
        "known_words_end:\n.byte 0\n.popsection");
extern const struct known_word known_words[] __attribute__((visibility("hidden")));
extern const struct known_word known_words_end[] __attribute__((visibility("hidden")));

static int compare_hash(const void *hash, const void *word)
{
    return memcmp(hash, ((const struct known_word *)word)->hash, 4);
}

void meaning_add(struct meaning_sum *sum, uint32_t spelling, int32_t weight)
{
    const uint8_t hash[4] = {(uint8_t)(spelling >> 24), (uint8_t)(spelling >> 16),
                             (uint8_t)(spelling >> 8), (uint8_t)spelling};
    size_t count = (size_t)(known_words_end - known_words);
    const struct known_word *word =
        bsearch(hash, known_words, count, sizeof known_words[0], compare_hash);

    if (word == NULL)
        return;
    for (size_t i = 0; i < MEANING_DIMENSIONS; i++)
        sum->at[i] += weight * word->length * (2 * (word->steps[i / 4] >> i % 4 * 2 & 3) - 3);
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
