// SPDX-License-Identifier: Apache-2.0
/* test_view.c - the view of all peers gives the same results as a simple model */
#include "node/cluster/view/view.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "node/cluster/view/fragment.h"
#include "node/cluster/view/selection.h"
#include "node/cluster/view/view_members.h"
#include "tests/node/asking.h"

TestSuite(view, .init = stage_begin, .fini = stage_end);

#define PEERS 600

/* A peer in the simple model, which gets the same events as the view, and must give the same
 * results. */
struct naive_peer {
    bool is_there;
    char archetypes[64];
    unsigned group;
};

static struct naive_peer naive[PEERS];

static void peer_id_of(unsigned number, char out[32])
{
    /* Use ids of different lengths, because these sort differently as strings than as numbers. */
    snprintf(out, 32, "p%u", number * 7919 % 10007);
}

static bool naive_has(const struct naive_peer *peer, const char *archetype)
{
    char padded[80], wanted[16];

    snprintf(padded, sizeof padded, " %s ", peer->archetypes);
    snprintf(wanted, sizeof wanted, " %s ", archetype);
    return strstr(padded, wanted) != NULL;
}

static void naive_change(struct prng *prng)
{
    static const char *const sets[] = {"", "a", "b", "a b", "b c", "a b c d", "a a"};
    unsigned number = (unsigned)prng_below(prng, PEERS);
    struct naive_peer *peer = &naive[number];
    char id[32], metadata[64];

    peer_id_of(number, id);
    if (peer->is_there && prng_below(prng, 3) == 0) {
        stage_peer_gone(stage, id, PEER_DOWN_EXPIRED);
        peer->is_there = false;
        return;
    }
    peer->is_there = true;
    peer->group = (unsigned)prng_below(prng, 5);
    snprintf(peer->archetypes, sizeof peer->archetypes, "%s",
             sets[prng_below(prng, sizeof sets / sizeof sets[0])]);
    snprintf(metadata, sizeof metadata, "{\"group\":\"g%u\",\"n\":%u}", peer->group, number);
    stage_peer(stage, STAGE_OTHER, id, peer->archetypes, metadata);
}

static void compare(const char *query, const char *archetypes[2], int group)
{
    static struct query parsed;
    struct selection selection;
    struct view_peer *peer, *last = NULL;
    size_t expected = 0, found = 0;

    cr_assert(query_read(&parsed, span_of_text(query), QUERY_V1), "%s", parsed.error);
    for (unsigned i = 0; i < PEERS; i++) {
        bool matches = naive[i].is_there && (group < 0 || naive[i].group == (unsigned)group);

        for (int j = 0; j < 2; j++)
            matches = matches && (archetypes[j] == NULL || naive_has(&naive[i], archetypes[j]));
        expected += matches;
    }
    selection_begin(&selection, &stage->api.view, &parsed.peers, span_of("", 0));
    while ((peer = selection_next(&selection)) != NULL) {
        cr_assert(last == NULL || span_compare(view_peer_id(last), view_peer_id(peer)) < 0,
                  "in the order of ids");
        last = peer;
        found += selection_takes(&selection, peer);
    }
    cr_assert_eq(found, expected, "%s: %zu, not %zu", query, found, expected);
}

Test(view, answers_as_a_naive_filter_would)
{
    uint8_t seed[32] = {42};
    struct prng prng;

    prng_seed(&prng, seed);
    for (int round = 0; round < 40; round++) {
        for (int i = 0; i < 100; i++)
            naive_change(&prng);
        compare("", (const char *[2]){NULL, NULL}, -1);
        compare("archetype=a", (const char *[2]){"a", NULL}, -1);
        compare("archetype=c&archetype=b", (const char *[2]){"c", "b"}, -1);
        compare("archetype=none", (const char *[2]){"none", NULL}, -1);
        compare("meta.group=g3&archetype=d", (const char *[2]){"d", NULL}, 3);
    }
}

/* Names that differ only in case must have different hashes. Otherwise a client could register
 * thousands of names that all collide. */
Test(view, names_that_differ_in_capitals_have_hashes_of_their_own)
{
    const struct view *view = &stage->api.view;

    cr_assert_neq(view_hash(view, span_of_text("web")), view_hash(view, span_of_text("Web")));
}

static size_t count_in(const char *archetype)
{
    const struct view_archetype *known =
        view_archetype_find(&stage->api.view, span_of_text(archetype));

    return known != NULL ? known->peers.count : 0;
}

/* A cached answer about an archetype must be invalidated when one of its peers changes, but not
 * when other peers do. */
Test(view, a_moment_ends_with_the_next_change_of_its_archetype)
{
    static const char *const all[] = {"a", "b", "c", "d", "none"};
    struct view *view = &stage->api.view;

    /* Use a fixed hash key. With a random one, two of these archetypes might share a hash bucket
     * (VIEW_PARTS), and a change to one would invalidate the other's cached answers. */
    memset(view->hash_key, 1, sizeof view->hash_key);
    stage_peer(stage, STAGE_OTHER, "first", "a b", "");
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        struct view_stamp moment = view_stamp_of(view, span_of_text(all[i]));
        struct view_stamp of_all = view_stamp_of(view, span_of_text(""));
        size_t count = count_in(all[i]);

        cr_assert(view_is_unchanged(view, moment) && view_is_unchanged(view, of_all));
        stage_peer(stage, STAGE_OTHER, "second", "b c", "");
        stage_peer_gone(stage, "second", PEER_DOWN_EXPIRED);
        cr_assert_not(view_is_unchanged(view, of_all));
        cr_assert_eq(view_is_unchanged(view, moment), all[i][0] != 'b' && all[i][0] != 'c', "%s",
                     all[i]);
        cr_assert_eq(count_in(all[i]), count);
        moment = view_stamp_of(view, span_of_text(all[i]));
        stage_home(stage, STAGE_OTHER, i % 2 == 0 ? HOME_GONE : HOME_PRESENT, stage->wall_ms);
        cr_assert_not(view_is_unchanged(view, moment), "it shows in every answer");
    }
}

static uint64_t seen_ms(const char *peer_id)
{
    const struct view_peer *peer = view_peer_find(&stage->api.view, span_of_text(peer_id));

    cr_assert_not_null(peer);
    return view_last_seen_us(&stage->api.view, peer, stage->wall_ms * 1000) / 1000;
}

Test(view, last_seen_at_the_home_is_the_last_heartbeat)
{
    stage_peer(stage, STAGE_OWN, "mine", "", "");
    cr_assert_eq(seen_ms("mine"), STAGE_WALL_MS);
    stage_wait(stage, 5000);
    cr_assert_eq(seen_ms("mine"), STAGE_WALL_MS);
    stage_heartbeat(stage, "mine");
    stage_wait(stage, 7000);
    cr_assert_eq(seen_ms("mine"), STAGE_WALL_MS + 5000);
}

/* If the machine's clock is changed, the time since a peer was last seen must stay the same. */
Test(view, moments_keep_their_distance_when_the_clock_is_set)
{
    stage_peer(stage, STAGE_OWN, "mine", "", "");
    stage_peer(stage, STAGE_OTHER, "theirs", "", "");
    stage_home(stage, STAGE_OTHER, HOME_SUSPECT, stage->wall_ms);
    stage->wall_ms += 3600000;
    stage_wait(stage, 5000);
    cr_assert_eq(seen_ms("mine"), stage->wall_ms - 5000);
    cr_assert_eq(seen_ms("theirs"), stage->wall_ms - 5000);
    stage->wall_ms -= 7200000;
    stage_wait(stage, 5000);
    cr_assert_eq(seen_ms("mine"), stage->wall_ms - 10000);
    cr_assert_eq(seen_ms("theirs"), stage->wall_ms - 10000);
}

Test(view, last_seen_elsewhere_is_now_until_the_home_is_gone)
{
    stage_peer(stage, STAGE_OTHER, "theirs", "", "");
    stage_wait(stage, 400000);
    cr_assert_eq(seen_ms("theirs"), stage->wall_ms, "the home vouches for it");
    stage_home(stage, STAGE_OTHER, HOME_SUSPECT, stage->wall_ms);
    uint64_t doubted_ms = stage->wall_ms;
    stage_wait(stage, 3000);
    cr_assert_eq(seen_ms("theirs"), doubted_ms, "it stands still");
    const struct view_peer *peer = view_peer_find(&stage->api.view, span_of_text("theirs"));
    cr_assert_not(view_peer_is_orphaned(&stage->api.view, peer));
    stage_home(stage, STAGE_OTHER, HOME_GONE, doubted_ms);
    cr_assert(view_peer_is_orphaned(&stage->api.view, peer));
    cr_assert_eq(seen_ms("theirs"), doubted_ms);
    stage_home(stage, STAGE_OTHER, HOME_PRESENT, stage->wall_ms);
    stage_wait(stage, 1);
    cr_assert_eq(seen_ms("theirs"), stage->wall_ms);
}

Test(view, homes_of_which_nothing_is_left_are_forgotten)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_LOG};

    event.log.tag = STAGE_OTHER;
    event.log.epoch = STAGE_EPOCH;
    view_apply(&stage->api.view, &event);
    stage_peer(stage, STAGE_OTHER, "p", "", "");
    stage_home(stage, STAGE_OTHER, HOME_GONE, 5);
    cr_assert_eq(stage->api.view.home_count, 1);
    event.log.is_gone = true;
    view_apply(&stage->api.view, &event);
    cr_assert_eq(stage->api.view.home_count, 1, "a peer still stands on it");
    stage_peer_gone(stage, "p", PEER_DOWN_ORPHAN_GRACE);
    cr_assert_eq(stage->api.view.home_count, 0);
}

Test(view, members_are_found_by_name_tag_and_id)
{
    char id[HEX_SIZE(KEY_PUBLIC_BYTES)];

    hex_encode(stage->identity.public.bytes, KEY_PUBLIC_BYTES, id, sizeof id);
    cr_assert_eq(view_member_named(&stage->api.view, span_of_text("n2"))->tag, STAGE_OTHER);
    cr_assert_eq(view_member_named(&stage->api.view, span_of_text("2222222222222222"))->tag,
                 STAGE_OTHER);
    cr_assert_not_null(view_member_named(&stage->api.view, span_of_text(id)));
    cr_assert_null(view_member_named(&stage->api.view, span_of_text("n3")));
}

Test(view, fragments_stay_within_their_bound_and_are_made_again)
{
    struct view *view = &stage->api.view;
    char metadata[520], id[32];
    unsigned count = FRAGMENTS_MAX_BYTES / 600 + 2000;

    snprintf(metadata, sizeof metadata, "{\"k\":\"%0480d\"}", 0);
    for (unsigned i = 0; i < count; i++) {
        snprintf(id, sizeof id, "peer-%u", i);
        stage_peer(stage, STAGE_OTHER, id, "", metadata);
        fragment_of(view, view_peer_find(view, span_of_text(id)));
        cr_assert(view->fragments.bytes <= FRAGMENTS_MAX_BYTES);
    }
    struct view_peer *first = view_peer_find(view, span_of_text("peer-0"));
    cr_assert(first->fragment == 0);
    cr_assert_not_null(fragment_of(view, first));
}

Test(view, metadata_that_is_no_json_cannot_break_an_answer)
{
    struct view *view = &stage->api.view;

    stage_peer(stage, STAGE_OTHER, "bad", "", "{\"a\":}");
    const struct fragment *fragment = fragment_of(view, view_peer_find(view, span_of_text("bad")));
    cr_assert_not_null(strstr(fragment->text, "\"metadata\":{}"));
}
