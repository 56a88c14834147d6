// SPDX-License-Identifier: Apache-2.0
/* test_words.c - which words are treated as equal, and which are ignored */
#include "addons/search/node/words.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/node/answering.h"
#include "tests/support/guard.h"

/* Reads up to `max` words from the text, and returns their number. */
static size_t words_of(struct span text, uint32_t *out, size_t max)
{
    struct words words = {.text = text};
    size_t count = 0;
    uint32_t word;

    while ((word = word_next(&words)) != 0) {
        cr_assert_lt(word, 1u << WORD_BITS);
        cr_assert_lt(count, max);
        out[count++] = word;
    }
    return count;
}

static bool are_alike(const char *a, const char *b)
{
    uint32_t ours[16], theirs[16];
    size_t count = words_of(span_of_text(a), ours, 16);

    return count == words_of(span_of_text(b), theirs, 16) &&
           memcmp(ours, theirs, count * sizeof ours[0]) == 0;
}

Test(words, endings_and_cases_do_not_matter)
{
    cr_assert(are_alike("hotel bookings", "HotelBooking"));
    cr_assert(are_alike("Planning a trip", "plan trips"));
    cr_assert(are_alike("cities", "city"));
    cr_assert(are_alike("financial", "finance"));
    cr_assert(are_alike("PDFReader v2", "pdf_reader-V2"));
    cr_assert_not(are_alike("business", "bus"));
    cr_assert_not(are_alike("call", "cal"));
    cr_assert_not(are_alike("caf\xc3\xa9", "caf"));
}

Test(words, words_of_any_question_are_left_out)
{
    uint32_t words[4];

    cr_assert_eq(
        words_of(span_of_text("About all: can you please find your tools, a b?"), words, 4), 0);
    cr_assert_eq(words_of(span_of_text("7 zip"), words, 4), 2);
    cr_assert_eq(words_of(span_of("", 0), words, 4), 0);
}

Test(words, the_plural_of_an_abbreviation_is_one_word)
{
    cr_assert(are_alike("PDFs and GPUs", "pdfs gpus"));
    cr_assert(are_alike("AIAssistant", "ai assistant"));
}

/* Returns true if the text, with guesses for `tries` unknown words, has the words of `expected`. */
static bool is_read_as(const char *text, size_t tries, const char *expected)
{
    struct words ours = {.text = span_of_text(text), .tries_left = tries};
    struct words theirs = {.text = span_of_text(expected)};
    uint32_t word;

    do {
        word = word_next(&ours);
        if (word != word_next(&theirs) || ours.spelling != theirs.spelling)
            return false;
    } while (word != 0);
    return true;
}

Test(words, a_typo_is_followed_by_the_word_that_was_meant)
{
    cr_expect(is_read_as("transalte", 1, "transalte translate"));
    cr_expect(is_read_as("umbrela", 1, "umbrela umbrella"));
    cr_expect(is_read_as("forecastt", 1, "forecastt forecast"));
}

Test(words, an_unknown_compound_is_followed_by_its_parts)
{
    cr_expect(is_read_as("bikerental hotel", 1, "bikerental rental bike hotel"));
    cr_expect(is_read_as("invoicexq", 1, "invoicexq invoice"));
    cr_expect(is_read_as("xqinvoice", 1, "xqinvoice invoice"));
    cr_expect(is_read_as("notebook invoice7f3a", 1, "notebook invoice7f3a"));
}

Test(words, guesses_are_limited)
{
    cr_expect(is_read_as("weather umbrela transalte", 1, "weather umbrela umbrella transalte"));
    for (size_t len = 1; len <= WORD_MAX_BYTES + 1; len++) {
        char text[WORD_MAX_BYTES + 2] = "";

        memset(text, 'q', len);
        cr_expect(is_read_as(text, 1, text), "%s", text);
    }
}

/* Cuts random texts between two words. Both parts together must have the same words as the whole
 * text. SEED=N runs only this seed. */
Test(words, a_text_has_the_words_of_its_parts)
{
    static const char pieces[][8] = {"Web", "search", "PDF",      "ies", "s", "ing",
                                     " ",   "-",      "\xc3\xa9", "7",   "ss"};
    const char *only = getenv("SEED");

    for (unsigned seed = 1; seed <= 20000; seed++) {
        struct prng dice = dice_of(seed);
        uint32_t all[80], parts[80];
        char text[200];
        size_t len = 0;

        if (only != NULL && strtoul(only, NULL, 10) != seed)
            continue;
        for (uint32_t left = prng_below(&dice, 20); left > 0; left--)
            len += (size_t)snprintf(text + len, sizeof text - len, "%s",
                                    pieces[prng_below(&dice, sizeof pieces / sizeof pieces[0])]);
        text[len] = '\0';
        size_t cut = strcspn(text, " ");
        uint8_t *copy = guard_copy(text, len);
        size_t count = words_of(span_of(copy, len), all, 80);
        size_t first = words_of(span_of(copy, cut), parts, 80);
        size_t rest = words_of(span_of(copy + cut, len - cut), parts + first, 80 - first);
        cr_assert(count == first + rest && memcmp(all, parts, count * sizeof all[0]) == 0,
                  "seed %u: %s", seed, text);
        guard_free(copy, len);
    }
}
