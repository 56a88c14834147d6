// SPDX-License-Identifier: Apache-2.0
/* test_api_v1_status.c - GET /v1/status says since when the node has a problem */
#include <criterion/criterion.h>

#include "tests/node/asking.h"

TestSuite(api_v1_status, .init = stage_begin, .fini = stage_end);

static bool status_has(const char *words)
{
    return answers("GET", "/v1/status", NULL, 200, words);
}

Test(api_v1_status, refusals_are_reported_at_once_and_until_five_minutes_after_the_last)
{
    cr_assert(status_has("\"refused_since\":null,\"refused\":0"));
    api_count(&stage->api, refused);
    stage_status(stage, true, true);
    stage_wait(stage, 200000);
    stat_add(&stage->api.http.stats->connections_refused, 1);
    cr_assert(status_has("\"refused_since\":\"" STAGE_WALL_ISO "\",\"refused\":2"));
    stage_wait(stage, 299000);
    cr_assert(status_has("\"refused\":2"));
    stage_wait(stage, 1000);
    cr_assert(status_has("\"refused_since\":null,\"refused\":0"));
}

Test(api_v1_status, catching_up_begins_before_anybody_asks)
{
    stage_status(stage, true, false);
    stage_wait(stage, 5000);
    cr_assert(status_has("\"catching_up_since\":\"" STAGE_WALL_ISO "\""));
    stage_status(stage, true, true);
    cr_assert(status_has("\"catching_up_since\":null"));
}

Test(api_v1_status, a_node_that_is_cut_off_is_not_catching_up)
{
    stage->api.view.status = (struct gossip_status){.synced = true, .cut_off = true};
    cr_assert(status_has("\"trouble_since\":\"" STAGE_WALL_ISO "\",\"catching_up_since\":null"));
    stage_status(stage, true, true);
    cr_assert(status_has("\"trouble_since\":null"));
}

Test(api_v1_status, the_grace_of_a_dead_node_counts_down)
{
    struct gossip_event log = {.kind = GOSSIP_EVENT_LOG,
                               .log = {.tag = STAGE_OTHER, .epoch = STAGE_EPOCH}};
    struct gossip_event death = {
        .kind = GOSSIP_EVENT_MEMBER,
        .member = {.tag = STAGE_OTHER, .state = MEMBER_DEAD, .epoch = STAGE_EPOCH}};

    stage->api.options.orphan_grace_ms = 20000;
    stage_event(stage, log);
    cr_assert_eq(count_of(answer_to("GET", "/v1/status", NULL), "grace_seconds"), 0);
    stage_event(stage, death);
    stage_wait(stage, 3500);
    cr_assert(status_has("\"grace_seconds\":17}"));
    stage_wait(stage, 60000);
    cr_assert(status_has("\"grace_seconds\":0}"));
}
