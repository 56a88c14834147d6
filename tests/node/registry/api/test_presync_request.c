// SPDX-License-Identifier: Apache-2.0
/* test_presync_request.c - requests to a node that has just started wait for its first sync */
#include "node/registry/api/presync_request.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "node/registry/api/api_command.h"
#include "tests/node/asking.h"

#define BEAT                                                         \
    "POST /heartbeat HTTP/1.1\r\nHost: n1\r\nContent-Length: 15\r\n" \
    "Content-Type: application/json\r\n\r\n{\"peer_id\":\"p\"}"
#define REGISTER                                                        \
    "POST /register HTTP/1.1\r\nHost: n1\r\nContent-Length: 24\r\n\r\n" \
    "{\"peer_id\":\"q\",\"port\":1}"

static void begin(void)
{
    stage_begin();
    stage_peer(stage, STAGE_OWN, "p", "", "{}");
    stage_status(stage, false, false);
}

TestSuite(presync_request, .init = begin, .fini = stage_end);

/* Completes the first sync, and runs the loop until all postponed commands have been sent. */
static void first_sync_ends(void)
{
    stage_status(stage, true, false);
    while (!api_send_commands(&stage->api))
        stage_obey(stage);
    stage_obey(stage);
}

Test(presync_request, a_heartbeat_waits_for_the_first_sync)
{
    struct http_conn *conn = conn_told(BEAT);

    cr_assert(api_send_commands(&stage->api), "the loop may sleep");
    cr_assert_str_eq(answer_heard(conn), "");
    cr_assert_null(stage_command(stage), "the core would refuse it");
    first_sync_ends();
    cr_assert(hears(conn, 200, "Heartbeat updated"));
}

Test(presync_request, answers_come_in_the_order_of_their_requests)
{
    struct http_conn *conn = conn_told(REGISTER BEAT);

    first_sync_ends();
    const char *heard = answer_heard(conn), *second = strstr(heard, "Heartbeat updated");
    cr_assert_not_null(second);
    cr_assert_lt(strstr(heard, "registered successfully"), second);
}

Test(presync_request, what_is_wrong_is_still_told)
{
    struct http_conn *conn = conn_told("POST /heartbeat HTTP/1.1\r\nHost: n1\r\n"
                                       "Content-Length: 15\r\n\r\n{\"peer_id\":\"x\"}");

    first_sync_ends();
    cr_assert(hears(conn, 404, "unknown peer"));
}

Test(presync_request, nobody_waits_for_ever)
{
    struct http_conn *conn = conn_told(BEAT);

    stage_wait(stage, 3000);
    api_send_commands(&stage->api);
    cr_assert_str_eq(answer_heard(conn), "");
    stage_wait(stage, 1000);
    api_send_commands(&stage->api);
    cr_assert(hears(conn, 503, "first sync"));
}

Test(presync_request, a_thousand_clients_are_all_answered)
{
    struct http_conn *conns[1000];

    for (size_t i = 0; i < 1000; i++) {
        conns[i] = stage_connect_from(stage, (uint8_t)(i % 200));
        http_conn_feed(conns[i], BEAT, strlen(BEAT));
    }
    first_sync_ends();
    for (size_t i = 0; i < 1000; i++)
        cr_assert(hears(conns[i], 200, "Heartbeat updated"));
}

Test(presync_request, a_client_that_has_gone_leaves_nothing)
{
    stage_disconnect(conn_told(BEAT));
    cr_assert_eq(stage->api.waiting.by_number.count, 0);
    cr_assert_eq(stage->api.waiting.presync_bytes, 0);
    first_sync_ends();
}

/* Without a limit, a few clients could fill the memory of a starting node. */
Test(presync_request, what_waits_is_bounded)
{
    static char body[60000];
    char head[100];
    struct http_conn *conn;
    size_t waiting = 0;

    memset(body, ' ', sizeof body);
    snprintf(head, sizeof head,
             "POST /heartbeat HTTP/1.1\r\nHost: n1\r\nContent-Length: %zu\r\n\r\n", sizeof body);
    for (;; waiting++) {
        conn = conn_told(head);
        http_conn_feed(conn, body, sizeof body);
        if (answer_heard(conn)[0] != '\0')
            break;
        cr_assert_leq(stage->api.waiting.presync_bytes, 32u << 20);
    }
    cr_assert_gt(waiting, 400);
    stage_disconnect(conn);
}
