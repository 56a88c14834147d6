// SPDX-License-Identifier: Apache-2.0
/* test_timeline.c - GET /v1/events groups events with the same cause, and omits minor ones */
#include <criterion/criterion.h>
#include <stdio.h>

#include "node/observability/history.h"
#include "node/observability/timeline.h"
#include "node/registry/api/limits.h"

#include "tests/node/restarts.h"

TestSuite(timeline, .init = restarts_begin, .fini = restarts_end);

#define QUIET_MS 61000 /* a pause after which events are no longer grouped with earlier ones */

static void other_dies(void)
{
    struct gossip_event event = {
        .kind = GOSSIP_EVENT_MEMBER,
        .member = {.tag = STAGE_OTHER, .state = MEMBER_DEAD, .epoch = STAGE_EPOCH}};

    api_on_event(&stage->api, &event);
}

Test(timeline, peers_that_go_with_their_node_are_one_event)
{
    stage_peer(stage, STAGE_OTHER, "a", "", "{}");
    stage_peer(stage, STAGE_OTHER, "b", "", "{}");
    stage_peer_gone(stage, "a", PEER_DOWN_ORPHAN_GRACE);
    stage_peer_gone(stage, "b", PEER_DOWN_ORPHAN_GRACE);
    cr_assert(answers("GET", "/v1/events", NULL, 200,
                      "\"event\":\"peer.down\",\"reason\":\"home-dead\",\"node\":\"n2\","
                      "\"count\":2,\"peer_id\":\"b\""));
}

Test(timeline, a_peer_that_moves_is_counted_at_the_node_that_it_leaves)
{
    stage_peer(stage, STAGE_OTHER, "a", "", "{}");
    stage_peer(stage, STAGE_OTHER, "a", "", "{\"changed\":1}");
    cr_assert_not(says(answer_to("GET", "/v1/events", NULL), "peer.moved"));
    stage_peer(stage, STAGE_OWN, "a", "", "{}");
    cr_assert(answers("GET", "/v1/events", NULL, 200,
                      "\"event\":\"peer.moved\",\"node\":\"n2\",\"count\":1"));
}

Test(timeline, a_crash_is_dated_by_the_last_saved_sample)
{
    restarts_run(HISTORY_SAVE_S);
    restarts_after_crash("past", "\n1 1");
    restarts_run(1);
    cr_assert(
        answers("GET", "/v1/events", NULL, 200, "T12:01:00.123000\",\"event\":\"node.stopped\""));
}

Test(timeline, only_a_long_stall_is_an_event)
{
    timeline_keep_pause(&stage->api, STAGE_MONO_MS, STAGE_MONO_MS + 5000);
    cr_assert_not(says(answer_to("GET", "/v1/events", NULL), "node.paused"));
    timeline_keep_pause(&stage->api, STAGE_MONO_MS, STAGE_MONO_MS + 30000);
    cr_assert(answers("GET", "/v1/events", NULL, 200, STAGE_WALL_ISO "\",\"event\":\"node.paused"));
    cr_assert(answers("GET", "/v1/events", NULL, 200, ":30.123000\",\"event\":\"node.resumed"));
}

Test(timeline, a_busy_time_does_not_push_out_the_death_of_a_node)
{
    char id[16];

    other_dies();
    for (unsigned i = 0; i < PAST_EVENTS_MAX + 10; i++) {
        snprintf(id, sizeof id, "p%u", i);
        stage_peer(stage, STAGE_OTHER, id, "", "{}");
        stage_wait(stage, QUIET_MS);
        stage_status(stage, true, true);
    }
    char *answer = answer_to("GET", "/v1/events", NULL);
    cr_assert(says(answer, "\"event\":\"member.dead\""));
    cr_assert_eq(count_of(answer, "\"event\":\"peer.up\""), PAST_EVENTS_MAX);
}

#define HOUR_MS 3600000

/* Makes the other node unreachable and alive again, until these events alone fill the history. */
static void other_flaps(void)
{
    for (unsigned i = 0; i < PAST_EVENTS_MAX + 10; i++)
        stage_event(stage, (struct gossip_event){
                               .kind = GOSSIP_EVENT_MEMBER,
                               .member = {.tag = STAGE_OTHER,
                                          .state = i % 2 ? MEMBER_ALIVE : MEMBER_UNREACHABLE,
                                          .epoch = STAGE_EPOCH + 1}});
}

static size_t events_count(const char *words)
{
    return count_of(answer_to("GET", "/v1/events", NULL), words);
}

Test(timeline, a_flapping_node_pushes_out_no_death_of_yesterday_or_of_the_same_hour)
{
    other_dies();
    stage_wait(stage, 24 * HOUR_MS);
    other_flaps();
    cr_assert_eq(events_count("member.dead"), 1);
    stage_event(
        stage, (struct gossip_event){
                   .kind = GOSSIP_EVENT_MEMBER,
                   .member = {.tag = STAGE_OTHER, .state = MEMBER_DEAD, .epoch = STAGE_EPOCH + 1}});
    other_flaps();
    cr_assert_eq(events_count("member.dead"), 2);
    restarts_cleanly(1000, HTTP_FIRST_THREAD);
    other_flaps();
    cr_assert_eq(events_count("member.dead"), 2);
    cr_assert_eq(events_count("\"event\""), PAST_EVENTS_MAX);
}

Test(timeline, a_death_makes_room_after_two_days)
{
    other_dies();
    stage_wait(stage, (PAST_SPARED_HOURS + 1) * HOUR_MS);
    other_flaps();
    cr_assert_eq(events_count("member.dead"), 0);
}

Test(timeline, busy_peers_do_not_push_out_those_that_went_with_their_node)
{
    stage_peer(stage, STAGE_OTHER, "a", "", "{}");
    stage_peer_gone(stage, "a", PEER_DOWN_ORPHAN_GRACE);
    for (unsigned i = 0; i < PAST_EVENTS_MAX; i++) {
        stage_peer(stage, STAGE_OTHER, "b", "", "{}");
        stage_peer_gone(stage, "b", PEER_DOWN_EXPIRED);
        stage_wait(stage, QUIET_MS);
        stage_status(stage, true, true);
    }
    cr_assert_eq(events_count("home-dead"), 1);
}

Test(timeline, internal_peers_are_no_news)
{
    stage_peer(stage, STAGE_OTHER, "order-1", "aurora-order", "{}");
    cr_assert_not(says(answer_to("GET", "/v1/events", NULL), "peer.up"));
}

Test(timeline, the_steps_towards_an_event_are_left_to_why)
{
    stage_home(stage, STAGE_OTHER, HOME_GONE, STAGE_WALL_MS);
    cr_assert(answers("GET", "/v1/why/n2", NULL, 200, "home.gone"));
    cr_assert_not(says(answer_to("GET", "/v1/events", NULL), "home.gone"));
}

Test(timeline, an_open_group_survives_a_crash_and_is_listed_once)
{
    stage_peer(stage, STAGE_OTHER, "a", "", "{}");
    restarts_run(1);
    stage_peer(stage, STAGE_OTHER, "b", "", "{}");
    restarts_run(10);
    cr_assert_eq(count_of(answer_to("GET", "/v1/events", NULL), "peer.up"), 1);
    restarts_after_crash("past", "\"count\":2");
    char *answer = answer_to("GET", "/v1/events", NULL);
    cr_assert_eq(count_of(answer, "peer.up"), 1);
    cr_assert(says(answer, "\"node\":\"n2\",\"count\":2"));
}

Test(timeline, writes_of_very_many_nodes_are_counted_together)
{
    char id[16];

    for (unsigned i = 0; i < PAST_EVENTS_MAX + 100; i++) {
        snprintf(id, sizeof id, "p%u", i);
        stage_peer(stage, 1000 + i, id, "", "{}");
    }
    stage_peer(stage, STAGE_OTHER, "a", "", "{}");
    stage_peer_gone(stage, "a", PEER_DOWN_ORPHAN_GRACE);
    cr_assert_eq(events_count("\"node\":\"other nodes\",\"count\":101"), 1);
    cr_assert_eq(events_count("\"reason\":\"home-dead\",\"node\":\"n2\""), 1);
}
