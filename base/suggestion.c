// SPDX-License-Identifier: Apache-2.0
/* suggestion.c - finds the known word that a mistyped one was meant to be, for "did you mean" */
#include "base/suggestion.h"

#include <stdint.h>
#include <string.h>

#define WORD_MAX_BYTES 40 /* longer than any command or option */
/* Shorter words may have only one mistake: with two, "tag" would be as good as "ttl". */
#define LONG_WORD_BYTES 6
#define MISTAKES_MAX    2
/* A shorter beginning fits too many words. */
#define PREFIX_MIN_BYTES 3
#define PREFIX_COST      3 /* more than any accepted number of mistakes */

static char folded(char c)
{
    if (c >= 'A' && c <= 'Z')
        return (char)(c - 'A' + 'a');
    return (char)(c == '_' ? '-' : c);
}

static size_t smaller_of(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* Counts the characters that are missing, extra, wrong or swapped with their neighbour (optimal
 * string alignment). Returns SIZE_MAX if a word is too long, or as soon as there must be more than
 * MISTAKES_MAX: every registration has its unknown fields compared with the known ones. */
static size_t mistakes_between(const char *a, size_t a_len, const char *b, size_t b_len)
{
    if (a_len > WORD_MAX_BYTES || b_len > WORD_MAX_BYTES || a_len > b_len + MISTAKES_MAX ||
        b_len > a_len + MISTAKES_MAX)
        return SIZE_MAX;
    uint8_t costs[WORD_MAX_BYTES + 1][WORD_MAX_BYTES + 1] = {{0}};
    for (size_t j = 0; j <= b_len; j++)
        costs[0][j] = (uint8_t)j;
    for (size_t i = 1; i <= a_len; i++) {
        size_t least = i;

        costs[i][0] = (uint8_t)i;
        for (size_t j = 1; j <= b_len; j++) {
            size_t cost = costs[i - 1][j - 1] + (folded(a[i - 1]) != folded(b[j - 1]) ? 1U : 0U);

            cost = smaller_of(cost, smaller_of(costs[i - 1][j], costs[i][j - 1]) + 1);
            if (i > 1 && j > 1 && folded(a[i - 1]) == folded(b[j - 2]) &&
                folded(a[i - 2]) == folded(b[j - 1]))
                cost = smaller_of(cost, costs[i - 2][j - 2] + 1U);
            costs[i][j] = (uint8_t)cost;
            least = smaller_of(least, cost);
        }
        if (least > MISTAKES_MAX)
            return SIZE_MAX;
    }
    return costs[a_len][b_len];
}

struct suggestion suggestion_begin(const char *typed)
{
    return (struct suggestion){.typed = typed, .best = NULL, .cost = SIZE_MAX};
}

void suggestion_offer(struct suggestion *suggestion, const char *word)
{
    const char *typed = suggestion->typed;
    size_t typed_len = strlen(typed), word_len = strlen(word);
    size_t cost = mistakes_between(typed, typed_len, word, word_len);

    if (cost > (word_len >= LONG_WORD_BYTES ? MISTAKES_MAX : 1U)) {
        if (typed_len < PREFIX_MIN_BYTES || typed_len > word_len ||
            mistakes_between(typed, typed_len, word, typed_len) != 0)
            return;
        cost = PREFIX_COST;
    }
    if (cost < suggestion->cost) {
        suggestion->best = word;
        suggestion->cost = cost;
    }
}

void suggestion_offer_alias(struct suggestion *suggestion, const char *alias, const char *word)
{
    const char *typed = suggestion->typed;

    if (mistakes_between(typed, strlen(typed), alias, strlen(alias)) == 0) {
        suggestion->best = word;
        suggestion->cost = 0;
    }
}
