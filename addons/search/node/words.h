// SPDX-License-Identifier: Apache-2.0
/* words.h - splits a text into words and reduces them to their stems, so that "booking hotels"
 * finds "HotelBookings"
 *
 * A stem is a word without its English ending, truncated to six letters. Stop words, such as
 * "please", are skipped. A word that meaning.h does not know may be followed by guesses at what it
 * stands for: "resturant" by "restaurant", and "bikerental" by "bike" and "rental". */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

/* Number of bits in a stem's hash. Collisions are rare: in a search for ten words, one peer in
 * 100,000 matches a word that it does not contain. */
#define WORD_BITS 24

#define WORD_MAX_BYTES 24 /* further letters are ignored */

struct word {
    char text[WORD_MAX_BYTES + 1];
    size_t len;
};

struct words {
    struct span text;
    size_t at;
    uint32_t spelling; /* FNV-1a hash of the last word in lower case, with its ending */
    /* Number of unknown words for which word_next may still guess. The caller sets this limit,
     * because a guess takes hundreds of look-ups. */
    size_t tries_left;
    size_t guess_count;
    struct word guesses[2]; /* word_next returns these before it reads on, the last one first */
};

/* Returns the hash of the next word's stem, or 0 at the end. Start with at = 0. */
uint32_t word_next(struct words *);
