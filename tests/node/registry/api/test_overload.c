// SPDX-License-Identifier: Apache-2.0
/* test_overload.c - a node renews its own peers while the gossip core replies to nothing else */
#include "node/registry/api/overload.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "node/registry/api/api_command.h"
#include "tests/node/asking.h"

#define STAGE_SPARES HTTP_SPARE(1000)

static void begin(void)
{
    stage_begin();
    stage_peer(stage, STAGE_OWN, "own", "", "{}");
    stage_peer(stage, STAGE_OTHER, "far", "", "{}");
}

TestSuite(overload, .init = begin, .fini = stage_end);

static struct http_conn *send_request(struct http_conn *conn, const char *method, const char *path)
{
    char text[128];

    snprintf(text, sizeof text, "%s %s HTTP/1.1\r\nHost: n1\r\n\r\n", method, path);
    cr_assert_eq(http_conn_feed(conn, text, strlen(text)), strlen(text));
    return conn;
}

static struct http_conn *renew(struct http_conn *conn)
{
    return send_request(conn, "POST", "/v1/peers/own/heartbeat");
}

/* Sends heartbeats that must be forwarded. All come from one address, as with a load balancer. */
static void send_forwarded(size_t count)
{
    struct http_conn *conn = NULL;

    for (size_t i = 0; i < count; i++) {
        conn = i % HTTP_EXCHANGES_MAX == 0 ? stage_connect(stage) : conn;
        send_request(conn, "POST", "/v1/peers/far/heartbeat");
    }
}

/* Takes all commands that reach the core now, without replying. Returns those for the peer "own",
 * in order, as "H" for a heartbeat and "D" for a deregistration. */
static const char *own_commands(void)
{
    static char kinds[16];
    struct gossip_command *command;
    size_t count = 0;

    while (api_send_commands(&stage->api), (command = stage_command(stage)) != NULL) {
        if (span_equal(command->to_home.peer_id, span_of_text("own")) && count < sizeof kinds - 1)
            kinds[count++] = command->to_home.kind == COMMAND_HEARTBEAT ? 'H' : 'D';
        bridge_command_free(command);
    }
    kinds[count] = '\0';
    return kinds;
}

Test(overload, renewals_overtake_a_full_queue)
{
    send_forwarded(WAITING_MAX / 2);
    cr_assert(hears(send_request(stage_connect(stage), "POST", "/v1/peers/far/heartbeat"), 503,
                    "Retry-After"));
    for (int i = 0; i < 4; i++)
        renew(stage_connect(stage));
    cr_assert_str_eq(own_commands(), "HHHH");
}

Test(overload, a_renewal_does_not_overtake_an_earlier_request_of_its_connection)
{
    send_forwarded(COMMANDS_WINDOW + 2 * COMMANDS_EXCESS_PER_MS);
    renew(send_request(stage_connect(stage), "DELETE", "/v1/peers/own"));
    cr_assert_str_eq(own_commands(), "");
    stage_wait(stage, 1);
    cr_assert_str_eq(own_commands(), "");
    stage_wait(stage, 1);
    cr_assert_str_eq(own_commands(), "DH");
}

Test(overload, a_renewal_is_not_overtaken_by_a_later_request_of_its_connection)
{
    send_forwarded(COMMANDS_SENT_MAX);
    renew(stage_connect(stage));
    send_request(renew(stage_connect(stage)), "DELETE", "/v1/peers/own");
    cr_assert_str_eq(own_commands(), "HHD");
}

/* Returns a spare connection. Its address is counted until spare_close. */
static struct http_conn *spare_open(uint8_t client)
{
    struct http_conn *conn = stage_connect_from(stage, client);
    enum http_over over;

    conn->address = http_team_enter(stage->team, &conn->from, &over);
    cr_assert(http_team_take_spare(stage->team, conn->address));
    conn->exceeded = OVER_ALL;
    return conn;
}

static void spare_close(struct http_conn *conn)
{
    http_team_return_spare(stage->team, conn->address);
    http_team_leave(stage->team, conn->address, false);
    conn->address = NULL;
}

Test(overload, waiting_renewals_leave_spare_connections_for_readiness)
{
    struct http_conn *conns[STAGE_SPARES];
    size_t count = 0;

    if (http_team_is_short(stage->team))
        cr_skip_test("the open file limit is too low");
    do
        conns[count] = renew(spare_open((uint8_t)count));
    while (answer_heard(conns[count++])[0] == '\0');
    cr_assert_eq(count, (size_t)STAGE_SPARES * 3 / 4 + 1);
    conns[count] = spare_open(0);
    cr_assert(hears(send_request(conns[count++], "GET", "/ready"), 200, "Connection: close"));
    while (count > 0)
        spare_close(conns[--count]);
}

Test(overload, a_heartbeat_does_not_wait_for_the_first_sync_on_a_spare_connection)
{
    struct http_conn *conn = spare_open(1);

    stage_status(stage, false, false);
    cr_assert(hears(renew(conn), 503, "Retry-After"));
    spare_close(conn);
}
