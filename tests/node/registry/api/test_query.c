// SPDX-License-Identifier: Apache-2.0
/* test_query.c - parsing the query parameters of searches */
#include "node/registry/api/query.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "node/cluster/view/health.h"
#include "node/registry/api/limits.h"
#include "tests/support/guard.h"

static struct query query;

static bool reads(const char *text, bool is_v1)
{
    uint8_t *copy = guard_copy(text, strlen(text));
    bool is_read =
        query_read(&query, span_of(copy, strlen(text)), is_v1 ? QUERY_V1 : QUERY_DISCOVER);

    guard_free(copy, strlen(text));
    return is_read;
}

static bool says(struct span span, const char *text)
{
    return span_equal(span, span_of_text(text));
}

Test(query, everything_is_decoded)
{
    cr_assert(reads("archetype=a%20b&archetype=c+d&meta.x%3Dy=1%262&exclude=%70&limit=12", true));
    cr_assert(says(query.peers.archetypes[0], "a b") && says(query.peers.archetypes[1], "c d"));
    cr_assert(says(query.peers.meta[0].key, "x=y") && says(query.peers.meta[0].value, "1&2"));
    cr_assert(says(query.peers.excludes[0], "p"));
    cr_assert_eq(query.peers.limit, 12);
}

Test(query, a_metadata_key_may_be_in_brackets)
{
    cr_assert(reads("meta[env]=prod&meta%5Ba.b%5B0%5D%5D=1&meta.[c]=2", true));
    cr_assert(says(query.peers.meta[0].key, "env") && says(query.peers.meta[0].value, "prod"));
    cr_assert(says(query.peers.meta[1].key, "a.b[0]") && says(query.peers.meta[2].key, "[c]"));
    cr_assert_not(reads("meta[]=1", true));
    cr_assert_not(reads("meta[env=1", true));
}

Test(query, a_peer_may_have_any_of_several_healths)
{
    cr_assert(reads("health=healthy&health=&health=unknown", true));
    cr_assert_eq(query.peers.health, 1U << HEALTH_HEALTHY | 1U << HEALTH_UNKNOWN);
    cr_assert_not(reads("health=ill", true));
    cr_assert_not(reads("health=ill", false));
}

Test(query, defaults)
{
    cr_assert(reads("", false));
    cr_assert(query.peers.limit == QUERY_LIMIT_DEFAULT && !query.with_reputation);
    cr_assert(reads("&&", true));
}

Test(query, unknown_parameters_are_named_on_v1_and_ignored_on_the_seed)
{
    cr_assert_not(reads("archetpye=x", true));
    cr_assert_str_eq(query.error, "archetpye: unknown query parameter");
    cr_assert(reads("archetpye=x&cursor=1&sort=2", false));
    cr_assert_not(reads("reputation=true", true));
    cr_assert_not(reads("meta.=1", true));
}

Test(query, reputation_is_true_in_any_case)
{
    static const char *const yes[] = {"reputation=true", "reputation=True", "reputation=1",
                                      "reputation=on"};
    static const char *const no[] = {"reputation=false", "reputation=", "reputation",
                                     "reputation=0", "reputation=trve"};

    for (size_t i = 0; i < 4; i++)
        cr_assert(reads(yes[i], false) && query.with_reputation, "%s", yes[i]);
    for (size_t i = 0; i < 5; i++)
        cr_assert(reads(no[i], false) && !query.with_reputation, "%s", no[i]);
}

Test(query, limits_are_whole_numbers_in_their_range)
{
    static const char *const bad[] = {"limit=0", "limit=1.5", "limit=100001"};

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        cr_assert_not(reads(bad[i], false), "%s", bad[i]);
        cr_assert_eq(strncmp(query.error, "limit:", 6), 0);
    }
    cr_assert(reads("limit=100000", false));
    cr_assert_not(reads("limit=10001", true), "beyond it there is the cursor");
}

Test(query, an_empty_value_is_none)
{
    cr_assert(reads("archetype=&archetype=+&exclude=&limit=&sort=&cursor=", true), "%s",
              query.error);
    cr_assert(query.peers.archetype_count == 0 && query.peers.exclude_count == 0);
    cr_assert(query.peers.limit == QUERY_LIMIT_DEFAULT && query.peers.sort == SORT_PEER_ID);
    cr_assert_not(query.peers.has_cursor);
    cr_assert(reads("archetype=&archetype=pepino+", false));
    cr_assert(query.peers.archetype_count == 1 && says(query.peers.archetypes[0], "pepino"));
    cr_assert(reads("meta.colour=", true) && query.peers.meta_count == 1, "an empty text is one");
    cr_assert_not(reads("archetpye=", true), "unknown ones are unknown");
}

Test(query, what_is_malformed_is_refused)
{
    cr_assert_not(reads("archetype=%", false));
    cr_assert_not(reads("archetype=%g0", false));
    cr_assert_not(reads("archetype=%f", false));
    cr_assert_not(reads("%zz=1", true));
    cr_assert_not(reads("archetype=%ff", false));
    cr_assert_not(reads("sort=age", true));
    cr_assert_not(reads("cursor=!", true));
    cr_assert_not(reads("cursor=AAAA", true));
}

Test(query, repetitions_have_a_limit)
{
    static char text[8192];

    for (size_t count = PEER_ARCHETYPES_MAX; count <= PEER_ARCHETYPES_MAX + 1; count++) {
        text[0] = '\0';
        for (size_t i = 0, at = 0; i < count; i++)
            at += (size_t)snprintf(text + at, sizeof text - at, "archetype=a%zu&", i);
        cr_assert_eq(reads(text, false), count == PEER_ARCHETYPES_MAX);
    }
}

Test(query, a_cursor_holds_for_its_sort_only)
{
    char cursor[PEER_CURSOR_BYTES], text[PEER_CURSOR_BYTES + 64];

    peer_cursor_write(SORT_OLDEST, 1234567890123, span_of_text("p/1"), cursor);
    snprintf(text, sizeof text, "cursor=%s&sort=registered_at", cursor);
    cr_assert(reads(text, true), "%s", query.error);
    cr_assert(query.peers.has_cursor && query.peers.cursor_ms == 1234567890123);
    cr_assert(says(query.peers.cursor_id, "p/1"));
    snprintf(text, sizeof text, "cursor=%s", cursor);
    cr_assert_not(reads(text, true));
}

Test(query, a_reputation_has_two_decimals_at_most)
{
    static const char *const wrong[] = {"min_reputation=1.01",  "min_reputation=80",
                                        "min_reputation=0.801", "min_reputation=-0",
                                        "min_reputation=.",     "min_reputation=0.8.1"};

    cr_assert(reads("min_reputation=0.8", true) && query.peers.min_score == 80);
    cr_assert(reads("min_reputation=.05", false) && query.peers.min_score == 5);
    cr_assert(reads("min_reputation=1", true) && query.peers.min_score == 100);
    cr_assert(reads("min_reputation=", true) && query.peers.min_score == 0);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        cr_assert_not(reads(wrong[i], true), "%s", wrong[i]);
}
