// SPDX-License-Identifier: Apache-2.0
/* test_blocking.c - when a blocking query of Consul's catalogue returns */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "addons/consul/node/blocking.h"
#include "tests/node/asking.h"

TestSuite(consul_blocking, .init = stage_begin, .fini = stage_end);

static void checked_peer_add(const char *id)
{
    uint8_t room[OBSERVED_MAX_BYTES];
    const struct health passing = {
        .by = STAGE_OTHER, .sight = 200, .at = {ADDR_IPV4, {192, 0, 2, 7}, 80}};

    stage_peer_as(stage, STAGE_OTHER,
                  &(struct gossip_registration){.peer = {.peer_id = span_of_text(id),
                                                         .archetypes = {span_of_text("web")},
                                                         .archetype_count = 1,
                                                         .address = span_of_text("192.0.2.7"),
                                                         .port = 80,
                                                         .ttl_s = 300},
                                                .seen = health_write(&passing, room)});
}

static struct http_conn *query_send(unsigned long long index)
{
    char request[128];

    snprintf(request, sizeof request,
             "GET /v1/health/service/web?passing&wait=10m&index=%llu HTTP/1.1\r\nHost: n1\r\n\r\n",
             index);
    return conn_told(request);
}

/* Lets a minute pass, and returns the response, or "" if the query still blocks. A shorter time
 * could fail on a busy machine, as a query rests in proportion to the real duration of its scan. */
static const char *query_poll(struct http_conn *conn)
{
    stage_wait(stage, 60000);
    while (blocking_turn(&stage->api) == 0)
        continue;
    return answer_heard(conn);
}

Test(consul_blocking, query_returns_when_an_orphan_stops_counting_as_good)
{
    static const char header[] = "X-Consul-Index: ";

    stage_peer(stage, STAGE_OWN, "survivor", "web", "{}");
    checked_peer_add("stranded");
    stage->api.view.expects_takeover = true;
    stage_home(stage, STAGE_OTHER, HOME_GONE, STAGE_WALL_MS);
    /* Grades use the real clock, so the test moves the start of the wait for a takeover instead. */
    struct view_home *home = view_home_find(&stage->api.view, STAGE_OTHER, STAGE_EPOCH);
    home->noticed_ms = INT64_MAX / 2;
    const char *list = query_poll(query_send(0));
    cr_assert(says(list, header) && says(list, "stranded"), "%s", list);

    struct http_conn *conn = query_send(strtoull(strstr(list, header) + strlen(header), NULL, 10));
    cr_assert_str_empty(query_poll(conn));
    cr_assert_str_empty(query_poll(conn));
    home->noticed_ms = INT64_MIN / 2;
    list = query_poll(conn);
    cr_assert(says(list, "survivor") && !says(list, "stranded"), "response: '%s'", list);
}

Test(consul_blocking, query_returns_when_another_service_gives_up_its_router)
{
    static const char header[] = "X-Consul-Index: ";
    static const char labels[] = "{\"labels\":{\"traefik.http.routers.r.rule\":\"x\"}}";

    stage_peer(stage, STAGE_OWN, "a", "older", labels);
    stage_peer(stage, STAGE_OWN, "b", "web", labels);
    const char *list = query_poll(query_send(0));
    cr_assert(says(list, "traefik.enable=false"), "%s", list);

    struct http_conn *conn = query_send(strtoull(strstr(list, header) + strlen(header), NULL, 10));
    cr_assert_str_empty(query_poll(conn));
    stage_peer(stage, STAGE_OWN, "a", "older", "{}");
    cr_assert(says(query_poll(conn), "r.rule=x"));
}

/* --- Warnings about routes --- */

static void clash_add(void)
{
    static const char labels[] = "{\"labels\":{\"traefik.http.routers.r.rule\":\"x\"}}";

    stage_peer(stage, STAGE_OWN, "a", "older", labels);
    stage_peer(stage, STAGE_OWN, "b", "web", labels);
}

static bool warns_after(unsigned seconds)
{
    stage_wait(stage, seconds * 1000);
    while (blocking_turn(&stage->api) == 0)
        continue;
    return says(answer_to("GET", "/v1/problems", NULL), "routes-refused");
}

Test(consul_blocking, route_warning_lasts_between_polls_and_ends_four_minutes_after_the_last)
{
    clash_add();
    cr_assert_not(warns_after(1));
    for (int poll = 0; poll < 3; poll++) {
        struct http_conn *conn = query_send(0);

        cr_assert(warns_after(0));
        cr_assert(hears(conn, 200, ""));
        cr_assert(warns_after(239));
    }
    cr_assert_not(warns_after(1));
    conn_told("GET /v1/kv/traefik?index=1 HTTP/1.1\r\nHost: n1\r\n\r\n");
    cr_assert_not(warns_after(0), "a key is not in the catalogue");
    cr_assert_not(warns_after(2));
}

Test(consul_blocking, route_warning_lasts_while_a_query_waits)
{
    static const char header[] = "X-Consul-Index: ";

    clash_add();
    const char *list = query_poll(query_send(0));
    struct http_conn *conn = query_send(strtoull(strstr(list, header) + strlen(header), NULL, 10));
    for (int minute = 1; minute < 10; minute++) {
        cr_assert_str_empty(query_poll(conn));
        cr_assert(warns_after(0), "minute %d", minute);
    }
    cr_assert(says(query_poll(conn), header));
    cr_assert(warns_after(239));
    cr_assert_not(warns_after(1));
}
