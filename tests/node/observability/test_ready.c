// SPDX-License-Identifier: Apache-2.0
/* test_ready.c - GET /ready tells load balancers whether the node is ready, and if not, why */
#include "node/observability/ready.h"

#include <criterion/criterion.h>

#include "node/registry/api/api_answer.h"
#include "node/system/clock.h"
#include "tests/node/asking.h"

static struct ready_sign sign;

static void begin(void)
{
    stage_begin();
    sign = (struct ready_sign){0};
    stage->api.options.ready = &sign;
}

TestSuite(ready, .init = begin, .fini = stage_end);

Test(ready, it_is_200_when_clients_may_come)
{
    cr_assert(answers("GET", "/ready", NULL, 200, "\r\n\r\n{\"ready\":true}"));
    cr_assert(answers("HEAD", "/ready", NULL, 200, "Content-Length: 14\r\n"));
}

Test(ready, it_is_503_with_the_reason_when_they_may_not)
{
    static const char *const reasons[] = {
        [UNREADY_STARTING] = "starting", [UNREADY_CUT_OFF] = "cut-off",
        [UNREADY_UNHEARD] = "unheard",   [UNREADY_BEHIND] = "behind",
        [UNREADY_LEAVING] = "leaving",   [UNREADY_INCOMPATIBLE] = "incompatible",
    };

    for (int why = UNREADY_STARTING; why <= UNREADY_INCOMPATIBLE; why++) {
        sign.why = (enum unready)why;
        json_t *answer = json_in(answer_to("GET", "/ready", NULL));
        cr_assert_str_eq(json_string_value(json_object_get(answer, "reason")), reasons[why]);
        cr_assert(json_is_false(json_object_get(answer, "ready")));
        cr_assert(answers("GET", "/ready", NULL, 503, "\"error\":\""));
        cr_assert(json_has(ask_json("GET", "/v1/status", NULL), "{\"ready\": false}"));
    }
}

Test(ready, allow_isolated_accepts_only_a_node_that_is_cut_off_or_behind)
{
    for (int why = READY; why <= UNREADY_LEAVING; why++) {
        bool is_accepted = why == READY || why == UNREADY_CUT_OFF || why == UNREADY_BEHIND;

        sign.why = (enum unready)why;
        cr_assert(answers("GET", "/ready?allow_isolated=true", NULL, is_accepted ? 200 : 503, ""));
        cr_assert(
            answers("GET", "/ready?allow_isolated=false", NULL, why == READY ? 200 : 503, ""));
    }
    cr_assert_eq(sign.asked_ms, STAGE_MONO_MS, "a shutdown waits for this probe too");
}

Test(ready, a_balancer_that_asks_for_options_is_told_the_same)
{
    cr_assert(answers("OPTIONS", "/ready", NULL, 200, "{\"ready\":true}"));
    sign.why = UNREADY_CUT_OFF;
    cr_assert(answers("OPTIONS", "/ready", NULL, 503, "cut-off"));
    cr_assert(answers_to("Origin: https://a.example\r\nAccess-Control-Request-Method: GET\r\n",
                         "OPTIONS", "/ready", NULL, 200, "Access-Control-Allow-Methods: "));
}

/* The gossip thread has completed the first sync, but this HTTP thread has not processed all events
 * yet. */
Test(ready, a_thread_whose_view_is_not_whole_yet_is_starting)
{
    stage_status(stage, false, false);
    cr_assert(answers("GET", "/ready", NULL, 503, "\"reason\":\"starting\""));
    cr_assert(answers("GET", "/health", NULL, 200, "healthy"));
}

Test(ready, nobody_needs_a_token_for_it)
{
    access_free(stage->access);
    stage->access = stage->api.options.access = access_new("aurora", ACCESS_ALL);
    cr_assert(answers("GET", "/v1/status", NULL, 401, "token"));
    cr_assert(answers("GET", "/ready", NULL, 200, "true"));
}

Test(ready, who_asks_is_remembered_for_when_the_node_leaves)
{
    cr_assert(answers("GET", "/ready?once", NULL, 200, "true"));
    cr_assert_eq(sign.asked_ms, 0);
    cr_assert(answers("GET", "/ready", NULL, 200, "true"));
    cr_assert_eq(sign.asked_ms, STAGE_MONO_MS);
}

static void assert_caught_up(bool has_caught_up)
{
    stage->api.view.status.members = 2;
    cr_assert(answers("GET", "/ready", NULL, has_caught_up ? 200 : 503, ""));
    cr_assert(answers("GET", "/discover", NULL, 200,
                      has_caught_up ? "X-Aurora-Converged: true" : "X-Aurora-Converged: false"));
}

Test(ready, thawed_node_is_neither_ready_nor_converged_at_first)
{
    stage_wait(stage, clock_mono_ms() - stage->mono_ms); /* stalls are measured in real time */
    stage->api.running_ms = stage->mono_ms - API_FROZEN_MS - 1;
    assert_caught_up(false);
    stage_status(stage, true, true);
    assert_caught_up(false);
    stage_wait(stage, stage->api.thawing_until_ms - stage->mono_ms);
    assert_caught_up(true);
}
