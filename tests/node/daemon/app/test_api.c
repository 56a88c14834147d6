// SPDX-License-Identifier: Apache-2.0
/* test_api.c - behaviour that all routes share */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/node/http_stage.h"

/* A client must never get data older than what it has already seen. Another thread may have shown
 * it an event that is still in this thread's queue, so a request must process the queue first. */
Test(api, a_request_sees_all_that_was_in_the_queue_before_it)
{
    struct http_stage *stage = stage_new_on(2, 1);
    struct gossip_status *status = calloc(1, sizeof *status);

    stage_status(stage, false, false);
    status->synced = true;
    bridge_push_event(stage->bridge,
                      &(struct gossip_event){.kind = GOSSIP_EVENT_STATUS, .status = status});
    char *answer = stage_request(stage, "GET", "/v1/peers", "", NULL);
    cr_assert_eq(answer_status(answer), 200, "it is synced");
    free(answer);
    stage_free(stage);
}

/* Each connection caches the route of its last request. The next request must reuse it only if it
 * is identical. */
Test(api, repeated_requests_are_told_from_new_ones)
{
    static const struct {
        const char *target, *text;
    } asked[] = {{"/health", "healthy"},       {"/health", "healthy"}, {"/health/", "healthy"},
                 {"/v1/why/n1", "\"about\""},  {"/v1/why/n1", "n1"},   {"/v1/why/n2", "n2"},
                 {"/discover?x=1", "\"count"}, {"/nothing", "such"},   {"/nothing", "such"},
                 {"/dev/health", "healthy"},   {"/health", "healthy"}};
    struct http_stage *stage = stage_new();
    struct http_conn *conn = stage_connect(stage);
    char request[128];

    for (size_t i = 0; i < sizeof asked / sizeof asked[0]; i++) {
        int len = snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nHost: n\r\n\r\n",
                           asked[i].target);
        cr_assert_eq(http_conn_feed(conn, request, (size_t)len), (size_t)len);
        char *answer = stage_hear(conn);
        cr_assert(strstr(answer_body_text(answer), asked[i].text), "%s: %s", request, answer);
        free(answer);
    }
    stage_free(stage);
}
