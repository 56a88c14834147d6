// SPDX-License-Identifier: Apache-2.0
/* meaning.h - compares texts by what their words mean, so that "I want to cook pasta" finds a peer
 * that has recipes
 *
 * Each of 64,000 English words has a vector, and words that are used in similar contexts have
 * similar vectors. A text's vector is the sum of its words' vectors. Unknown words, such as those
 * of other languages, add nothing. meanings.py makes the vectors. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define MEANING_DIMENSIONS 288

struct meaning_sum {
    int32_t at[MEANING_DIMENSIONS];
};

/* The direction of a text's vector. All zeros if no word of the text is known. */
struct meaning {
    int8_t at[MEANING_DIMENSIONS];
};

/* Returns true if the word, given by struct words.spelling, has a vector. */
bool meaning_is_known(uint32_t spelling);
/* Adds a word, given by struct words.spelling, `weight` times to the sum. */
void meaning_add(struct meaning_sum *, uint32_t spelling, int32_t weight);
struct meaning meaning_of(const struct meaning_sum *);
/* Returns the cosine similarity of two texts: 1 if they mean the same, and around 0 if they have
 * nothing in common. */
float meaning_similarity(const struct meaning *, const struct meaning *);
