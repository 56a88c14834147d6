// SPDX-License-Identifier: Apache-2.0
/* test_meaning.c - compares texts by their meaning */
#include "addons/search/node/meaning.h"

#include <criterion/criterion.h>
#include <string.h>

#include "addons/search/node/words.h"

static struct meaning meaning_in(const char *text)
{
    struct words words = {.text = span_of_text(text)};
    struct meaning_sum sum = {0};

    while (word_next(&words) != 0)
        meaning_add(&sum, words.spelling, 1);
    return meaning_of(&sum);
}

static float alike(const char *text, const char *other)
{
    struct meaning ours = meaning_in(text), theirs = meaning_in(other);

    return meaning_similarity(&ours, &theirs);
}

Test(meaning, texts_without_a_common_word_can_be_alike)
{
    static const char *const pairs[][2] = {
        {"Will I need an umbrella tomorrow?", "Weather forecast"},
        {"How do I fry an egg?", "Recipes and meal plans"},
        {"Which shares should I buy?", "Stock market investments"},
        {"What does this French sentence say?", "Translates languages"},
    };

    for (size_t i = 0; i < 4; i++)
        for (size_t j = 0; j < 4; j++)
            if (j != i)
                cr_expect_gt(alike(pairs[i][0], pairs[i][1]),
                             alike(pairs[i][0], pairs[j][1]) + 0.1f, "%s / %s", pairs[i][0],
                             pairs[j][1]);
}

Test(meaning, names_of_places_have_a_meaning)
{
    cr_expect_gt(alike("Tokyo", "Japan"), alike("Tokyo", "Portugal") + 0.1f);
}

Test(meaning, a_noun_counts_more_than_a_verb)
{
    cr_expect_gt(alike("explain the invoice", "invoice"),
                 alike("explain the invoice", "explain") + 0.3f);
}

/* The first and the last entry of meanings.bin are where a look-up could leave the table. */
Test(meaning, hashes_at_both_ends_are_unknown)
{
    cr_expect_not(meaning_is_known(0));
    cr_expect_not(meaning_is_known(UINT32_MAX));
}

Test(meaning, the_same_text_is_most_alike)
{
    cr_expect_float_eq(alike("Weather forecast", "FORECAST, weather!"), 1, 0.03);
    cr_expect_float_eq(alike("weather", "weather"), 1, 0.03);
}

Test(meaning, unknown_words_change_nothing)
{
    struct meaning plain = meaning_in("weather"), more = meaning_in("weather xqzzk Übermorgen");

    cr_expect_eq(memcmp(&plain, &more, sizeof plain), 0);
    cr_expect_eq(alike("Übermorgen", "Übermorgen"), 0);
}
