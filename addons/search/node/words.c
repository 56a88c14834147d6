// SPDX-License-Identifier: Apache-2.0
/* words.c - splits a text into words and reduces them to their stems */
#include "addons/search/node/words.h"

#include <assert.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "addons/search/node/meaning.h"
#include "base/ascii.h"
#include "base/fnv.h"

#define STEM_MAX_BYTES 6 /* "financ" stands for finance, financial and financing */
/* Minimum lengths of an unknown word to guess at, and of a known word inside it. Shorter ones
 * resemble too many words by chance. */
#define GUESSED_MIN_BYTES 6
#define PART_MIN_BYTES    4

/* Stop words: frequent words that do not help a search. Sorted for bsearch(). */
static const char *const empty_words[] = {
    "about",  "all",   "also",    "am",     "an",      "and",  "any",       "are",    "as",
    "assist", "at",    "be",      "been",   "but",     "by",   "can",       "could",  "did",
    "do",     "does",  "find",    "for",    "from",    "get",  "give",      "had",    "has",
    "have",   "help",  "how",     "if",     "in",      "into", "is",        "it",     "its",
    "just",   "know",  "let",     "like",   "looking", "make", "may",       "me",     "might",
    "more",   "most",  "my",      "need",   "no",      "not",  "of",        "on",     "one",
    "or",     "our",   "out",     "please", "provide", "re",   "recommend", "should", "show",
    "so",     "some",  "suggest", "tell",   "than",    "that", "the",       "their",  "them",
    "then",   "there", "these",   "they",   "this",    "to",   "tool",      "tools",  "up",
    "us",     "use",   "using",   "ve",     "want",    "was",  "we",        "were",   "what",
    "when",   "where", "which",   "who",    "why",     "will", "with",      "would",  "you",
    "your",
};

/* --- Words --- */

static bool is_upper(uint8_t byte)
{
    return byte >= 'A' && byte <= 'Z';
}

/* Returns true for letters, digits and all non-ASCII bytes. */
static bool is_letter(uint8_t byte)
{
    uint8_t lower = ascii_lower(byte);

    return (lower >= 'a' && lower <= 'z') || (byte >= '0' && byte <= '9') || byte >= 0x80;
}

static bool is_lower_at(struct span text, size_t at)
{
    return at < text.len && text.data[at] >= 'a' && text.data[at] <= 'z';
}

/* Returns true if a new word begins at `at` inside a name such as "WebSearch" or "PDFReader". The
 * plural "PDFs" is one word. */
static bool begins_inside(struct span text, size_t at)
{
    if (!is_upper(text.data[at]))
        return false;
    return !is_upper(text.data[at - 1]) ||
           (is_lower_at(text, at + 1) && (text.data[at + 1] != 's' || is_lower_at(text, at + 2)));
}

/* Reads the next word and converts it to lower case. Returns false at the end. */
static bool word_read(struct words *words, struct word *word)
{
    struct span text = words->text;

    word->len = 0;
    while (words->at < text.len && !is_letter(text.data[words->at]))
        words->at++;
    for (size_t begin = words->at; words->at < text.len && is_letter(text.data[words->at]) &&
                                   (words->at == begin || !begins_inside(text, words->at));
         words->at++)
        if (word->len < WORD_MAX_BYTES)
            word->text[word->len++] = (char)ascii_lower(text.data[words->at]);
    word->text[word->len] = '\0';
    return word->len > 0;
}

static int compare_words(const void *word, const void *other)
{
    return strcmp(word, *(const char *const *)other);
}

static bool is_empty_word(const struct word *word)
{
    if (word->len == 1)
        return word->text[0] < '0' || word->text[0] > '9';
    return bsearch(word->text, empty_words, sizeof empty_words / sizeof empty_words[0],
                   sizeof empty_words[0], compare_words) != NULL;
}

/* --- Stems --- */

static bool word_ends(const struct word *word, const char *end)
{
    size_t len = strlen(end);

    return word->len >= len && memcmp(word->text + word->len - len, end, len) == 0;
}

static void word_strip_plural(struct word *word)
{
    if (word->len > 4 && word_ends(word, "ies")) {
        word->len -= 2;
        word->text[word->len - 1] = 'y';
    } else if (word->len > 3 && word_ends(word, "s") && !word_ends(word, "ss") &&
               !word_ends(word, "us")) {
        word->len--;
    }
}

/* Strips a final "ing", "ed" or "e", and half of a double letter before it: "planning" becomes
 * "plan". Keeps "ll", "ss" and "zz", so that "calling" becomes "call". */
static void word_strip_verb(struct word *word)
{
    if (word->len >= 6 && word_ends(word, "ing"))
        word->len -= 3;
    else if (word->len >= 5 && word_ends(word, "ed"))
        word->len -= 2;
    if (word->len > 3 && word->text[word->len - 1] == word->text[word->len - 2] &&
        strchr("lsz", word->text[word->len - 1]) == NULL)
        word->len--;
    if (word->len > 3 && word_ends(word, "e"))
        word->len--;
}

/* Returns the FNV-1a hash of the word's first letters. */
static uint32_t word_hash(const struct word *word, size_t max)
{
    return fnv32_add(FNV32_START, span_of(word->text, word->len < max ? word->len : max));
}

/* Returns the hash of the stem, folded to WORD_BITS. */
static uint32_t stem_hash(const struct word *word)
{
    uint32_t hash = word_hash(word, STEM_MAX_BYTES);

    hash = (hash >> WORD_BITS) ^ (hash & ((1u << WORD_BITS) - 1));
    return hash == 0 ? 1 : hash;
}

/* --- Guesses at unknown words --- */

static bool word_is_known(const struct word *word)
{
    return meaning_is_known(word_hash(word, WORD_MAX_BYTES));
}

/* Replaces `cut` letters of the word, from position `at`, by the text `put`. If that makes a known
 * word, adds it to the guesses and returns true. */
static bool guess(struct words *words, const struct word *word, size_t at, size_t cut,
                  const char *put)
{
    struct word *other = &words->guesses[words->guess_count];
    size_t put_len = strlen(put);

    other->len = word->len - cut + put_len;
    assert(other->len <= WORD_MAX_BYTES);
    memcpy(other->text, word->text, at);
    memcpy(other->text + at, put, put_len);
    memcpy(other->text + at + put_len, word->text + at + cut, word->len - at - cut + 1);
    if (!word_is_known(other))
        return false;
    words->guess_count++;
    return true;
}

/* Guesses that two letters are swapped, that one is missing, or that one is too many. */
static bool guess_typo(struct words *words, const struct word *word)
{
    for (size_t at = 0; at + 1 < word->len; at++)
        if (guess(words, word, at, 2, (char[]){word->text[at + 1], word->text[at], '\0'}))
            return true;
    for (size_t at = 0; at <= word->len; at++)
        for (char letter[] = "a"; letter[0] <= 'z'; letter[0]++)
            if (guess(words, word, at, 0, letter))
                return true;
    for (size_t at = 0; at < word->len; at++)
        if (guess(words, word, at, 1, ""))
            return true;
    return false;
}

/* Guesses that the word consists of exactly two known words. */
static bool guess_halves(struct words *words, const struct word *word)
{
    for (size_t at = word->len - PART_MIN_BYTES; at >= PART_MIN_BYTES; at--) {
        if (guess(words, word, at, word->len - at, "") && guess(words, word, 0, at, ""))
            return true;
        words->guess_count = 0;
    }
    return false;
}

/* Guesses the longest known word at the start of the word, and the longest at the end of the rest.
 * Either may be missing. */
static void guess_parts(struct words *words, const struct word *word)
{
    size_t at = word->len - 1;

    while (at >= PART_MIN_BYTES && !guess(words, word, at, word->len - at, ""))
        at--;
    if (at < PART_MIN_BYTES)
        at = 1;
    while (at + PART_MIN_BYTES <= word->len && !guess(words, word, 0, at, ""))
        at++;
}

/* Returns true for an unknown word that may be English. Words with digits are usually IDs. */
static bool is_worth_guessing(const struct word *word)
{
    return word->len >= GUESSED_MIN_BYTES && word->len < WORD_MAX_BYTES &&
           strspn(word->text, "abcdefghijklmnopqrstuvwxyz") == word->len && !word_is_known(word);
}

uint32_t word_next(struct words *words)
{
    struct word word;

    do {
        if (words->guess_count > 0)
            word = words->guesses[--words->guess_count];
        else if (!word_read(words, &word))
            return 0;
    } while (is_empty_word(&word));
    if (words->tries_left > 0 && is_worth_guessing(&word)) {
        words->tries_left--;
        if (!guess_typo(words, &word) && !guess_halves(words, &word))
            guess_parts(words, &word);
    }
    words->spelling = word_hash(&word, WORD_MAX_BYTES);
    word_strip_plural(&word);
    word_strip_verb(&word);
    assert(word.len > 0);
    return stem_hash(&word);
}
