// SPDX-License-Identifier: Apache-2.0
/* test_http_team.c - limits that apply to all HTTP threads together, and moving connections between
 * threads */
#include "node/http/http_team.h"

#include <criterion/criterion.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "crypto/key.h"
#include "node/http/http_request.h"

static struct http_team *team;
static struct loop *loop;
static size_t woken;

static void on_arrivals(void *context)
{
    (void)context;
    woken++;
    loop_stop(loop);
}

static void begin(void)
{
    cr_assert(key_library_init());
    team = http_team_new(3, 5, 3);
    loop = loop_new();
    for (size_t i = 0; i < 3; i++)
        http_team_attach(team, i, loop, on_arrivals, NULL);
}

static void end(void)
{
    for (size_t i = 0; i < 3; i++)
        http_team_detach(team, i);
    http_team_free(team);
    loop_free(loop);
}

TestSuite(http_team, .init = begin, .fini = end);

static struct addr ipv4(uint8_t last, uint16_t port)
{
    return (struct addr){.family = ADDR_IPV4, .ip = {192, 0, 2, last}, .port = port};
}

static struct http_address *enter(struct addr from, enum http_over expected)
{
    enum http_over over;
    struct http_address *address = http_team_enter(team, &from, &over);

    cr_assert_eq(over, expected);
    return address;
}

/* Passes a connection to this thread, as if the first thread had just accepted it. */
static void send_to(size_t thread)
{
    struct addr from = ipv4((uint8_t)thread, 1);
    struct http_arrival *arrival =
        http_arrival_new(open("/dev/null", O_RDONLY | O_CLOEXEC), &from, enter(from, OVER_NONE));

    cr_assert(arrival->number >= 0);
    arrival->asked = mem_alloc(sizeof *arrival->asked);
    http_message_init(arrival->asked);
    buffer_add_text(&arrival->asked->head, "hello");
    cr_assert(http_team_send(team, thread, arrival));
}

Test(http_team, connections_of_one_address_count_wherever_they_come_from)
{
    struct http_address *a = enter(ipv4(1, 10), OVER_NONE);

    enter(ipv4(1, 11), OVER_NONE);
    enter(ipv4(1, 12), OVER_NONE);
    struct http_address *refused = enter(ipv4(1, 13), OVER_ADDRESS);
    cr_assert_eq(a, refused);
    struct http_address *b = enter(ipv4(2, 10), OVER_NONE);
    for (int i = 0; i < 4; i++)
        http_team_leave(team, a, false);
    http_team_leave(team, b, false);
}

Test(http_team, an_ipv6_address_is_its_64)
{
    struct addr one = {.family = ADDR_IPV6, .ip = {0x20, 1, 0xd, 0xb8, 0, 0, 0, 1, 9}};
    struct addr same = {.family = ADDR_IPV6, .ip = {0x20, 1, 0xd, 0xb8, 0, 0, 0, 1, 7, 7}};
    struct addr other = {.family = ADDR_IPV6, .ip = {0x20, 1, 0xd, 0xb8, 0, 0, 0, 2, 9}};
    struct http_address *a = enter(one, OVER_NONE), *b = enter(same, OVER_NONE),
                        *c = enter(other, OVER_NONE);

    cr_assert(a == b && a != c);
    http_team_leave(team, a, false);
    http_team_leave(team, b, false);
    http_team_leave(team, c, false);
}

Test(http_team, one_that_has_said_its_last_makes_room)
{
    struct http_address *all[6];

    for (uint8_t i = 0; i < 5; i++)
        all[i] = enter(ipv4(i, 1), OVER_NONE);
    all[5] = enter(ipv4(9, 1), OVER_ALL);
    http_team_linger(team);
    http_team_leave(team, all[0], false);
    struct http_address *next = enter(ipv4(8, 1), OVER_NONE);
    http_team_leave(team, all[5], true);
    for (int i = 1; i < 5; i++)
        http_team_leave(team, all[i], false);
    http_team_leave(team, next, false);
}

Test(http_team, the_next_connection_goes_to_who_has_fewest)
{
    cr_assert_eq(http_team_idlest(team), 0);
    /* Pretend that the first thread already has a connection, so the next one goes elsewhere. */
    atomic_fetch_add(&http_team_stats(team, 0)->connections, 1);
    cr_assert_eq(http_team_idlest(team), 1);
    send_to(1);
    cr_assert_eq(http_team_idlest(team), 2, "although it has not taken it yet");
    send_to(2);
    cr_assert_eq(http_team_idlest(team), 0);
    struct http_stats sum;
    http_team_sum(team, &sum);
    cr_assert_eq(stat_read(&sum.connections), 3);
    /* http_team_free closes the remaining connections, and fails if any is left. */
}

Test(http_team, an_arrival_wakes_its_thread_and_brings_what_was_asked)
{
    send_to(2);
    loop_run(loop);
    cr_assert_eq(woken, 1);
    cr_assert_null(http_team_next(team, 1));
    struct http_arrival *arrival = http_team_next(team, 2);
    cr_assert(span_equal(buffer_span(&arrival->asked->head), span_of_text("hello")));
    cr_assert_eq(arrival->from.ip[3], 2);
    close(arrival->number);
    http_team_leave(team, arrival->address, false);
    http_arrival_free(arrival);
}

Test(http_team, a_thread_that_has_ended_takes_none)
{
    struct addr from = ipv4(1, 1);
    struct http_arrival *arrival = http_arrival_new(0, &from, NULL);

    http_team_detach(team, 1);
    cr_assert_not(http_team_send(team, 1, arrival));
    cr_assert_eq(stat_read(&http_team_stats(team, 1)->connections), 0);
    http_arrival_free(arrival);
}

Test(http_team, statistics_are_added_up)
{
    struct http_stats sum;

    stat_add(&http_team_stats(team, 0)->requests, 3);
    stat_add(&http_team_stats(team, 2)->requests, 4);
    stat_add(&http_team_stats(team, 2)->by_status[200 - HTTP_STATUS_FIRST], 4);
    stat_set(&http_team_stats(team, 1)->others[3], 1000);
    http_team_sum(team, &sum);
    cr_assert_eq(stat_read(&sum.requests), 7);
    cr_assert_eq(stat_read(&sum.by_status[200 - HTTP_STATUS_FIRST]), 4);
    cr_assert_eq(stat_read(&sum.others[3]), 1000);
    cr_assert_eq(stat_read(&sum.others[4]), 0);
}
