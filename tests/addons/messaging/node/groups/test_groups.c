// SPDX-License-Identifier: Apache-2.0
/* test_groups.c - who receives a group's messages, and how its members are counted */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "addons/messaging/node/addons.h"
#include "gossip/core/letter.h"
#include "node/connect/connect.h"
#include "tests/node/asking.h"

TestSuite(groups, .init = stage_begin, .fini = stage_end);

/* Returns the number of members that the API has just reported to the gossip core, and acknowledges
 * the report. */
static uint32_t members_told(void)
{
    struct gossip_command *command = stage_command(stage);

    cr_assert_not_null(command);
    cr_assert_eq(command->kind, GOSSIP_SET_GROUP);
    uint32_t members = command->attendance.members;
    stage_event(stage, (struct gossip_event){.kind = GOSSIP_EVENT_REPLY,
                                             .reply.request = command->request});
    bridge_command_free(command);
    return members;
}

static struct http_conn *member(uint32_t members)
{
    struct http_conn *conn = conn_client();

    frame_say_text(conn, "{\"type\":\"join\",\"group\":\"g\",\"id\":\"1\"}");
    cr_assert_eq(members_told(), members);
    cr_assert_str_eq(frames_now(conn), "text {\"type\":\"joined\",\"id\":\"1\",\"group\":\"g\","
                                       "\"call_reports\":true}\n");
    return conn;
}

/* Delivers a message to the group. `sender` identifies a local client, or is 0 if the message comes
 * from another node. */
static void published(const char *data, uint64_t sender, uint32_t missed)
{
    struct hash hash;

    hash_of("group", "g", 1, &hash);
    struct letter *letter =
        letter_new(span_of_text("ann"), span_of(hash.bytes, GROUP_NAME_BYTES), strlen(data));
    letter_write(letter, 0, span_of_text(data));
    stage_event(stage, (struct gossip_event){
                           .kind = GOSSIP_EVENT_PUBLISHED,
                           .published = {.letter = letter, .sender = sender, .missed = missed}});
}

#define MESSAGE "text {\"type\":\"message\",\"group\":\"g\",\"from\":\"ann\",\"data\":[1]}\n"

Test(groups, all_members_hear_what_is_published_but_the_sender)
{
    struct http_conn *one = member(1), *two = member(2), *nobody = conn_client();

    published("[1]", 0, 0);
    cr_assert_str_eq(frames_now(one), MESSAGE);
    cr_assert_str_eq(frames_now(two), MESSAGE);
    frame_say_text(one, "{\"type\":\"publish\",\"group\":\"g\",\"data\":[1]}");
    struct gossip_command *command = stage_command(stage);
    cr_assert_eq(command->kind, GOSSIP_PUBLISH);
    cr_assert(span_equal(command->publication.text, span_of_text("[1]")));
    published("[1]", command->publication.sender, 0);
    bridge_command_free(command);
    cr_assert_str_eq(frames_now(one), "");
    cr_assert_str_eq(frames_now(two), MESSAGE);
    cr_assert_str_eq(frames_now(nobody), "");
}

Test(groups, members_are_told_how_many_messages_are_missing)
{
    struct http_conn *one = member(1);

    published("[1]", 0, 3);
    cr_assert_str_eq(frames_now(one),
                     "text {\"type\":\"missed\",\"group\":\"g\",\"count\":3}\n" MESSAGE);
}

/* Another node may send text that is not JSON. Members must be told that a message is missing. */
Test(groups, a_message_that_is_not_json_counts_as_missing)
{
    struct http_conn *one = member(1);

    published("[1", 0, 2);
    cr_assert_str_eq(frames_now(one), "");
    published("[1]", 0, 1);
    cr_assert_str_eq(frames_now(one),
                     "text {\"type\":\"missed\",\"group\":\"g\",\"count\":4}\n" MESSAGE);
}

/* If a member reads too slowly, only that member loses messages. */
Test(groups, a_member_that_does_not_read_holds_up_nobody)
{
    struct http_conn *before = member(1), *slow = member(2), *quick = member(3);
    char large[10000];

    memset(large, '7', sizeof large - 1);
    large[sizeof large - 1] = '\0';
    for (size_t i = 0; i < 2 * OUTBOX_MAX_BYTES / sizeof large; i++) {
        published(large, 0, 0);
        cr_assert(says(frames_now(before), "\"data\":777"));
        cr_assert(says(frames_now(quick), "\"data\":777"));
    }
    (void)frames_now(slow);
    published("[1]", 0, 0);
    cr_assert(says(frames_now(slow), "{\"type\":\"missed\",\"group\":\"g\",\"count\":"));
}

static struct http_conn *member_from(uint8_t address, uint32_t members)
{
    static const char request[] = "GET /v1/connect" FRAMES_REQUEST "\r\n";
    struct http_conn *conn = stage_connect_from(stage, address);

    http_conn_feed(conn, request, sizeof request - 1);
    (void)frames_now(conn);
    frame_say_text(conn, "{\"type\":\"join\",\"group\":\"g\"}");
    cr_assert_eq(members_told(), members);
    (void)frames_now(conn);
    return conn;
}

/* Many slow readers fill their queues. Other members must still get messages, and the total memory
 * use must stay limited. */
Test(groups, slow_readers_share_what_there_is)
{
    size_t size = 1u << 20, most = 0;
    char *large = malloc(size + 1);

    memset(large, '7', size);
    large[size] = '\0';
    for (uint8_t address = 1; address <= 24; address++) {
        struct http_conn *slow = member_from(address, 1);

        for (size_t i = 0; i < OUTBOX_MAX_BYTES / size + 2; i++)
            published(large, 0, 0);
        cr_assert_leq(slow->client->unread_bytes, OUTBOX_MAX_BYTES + size + 100);
        most = stage->api.http.unread.bytes > most ? stage->api.http.unread.bytes : most;
        frame_say_text(slow, "{\"type\":\"leave\",\"group\":\"g\"}");
        cr_assert_eq(members_told(), 0);
    }
    cr_assert_leq(most, HTTP_MESSAGES_MAX_BYTES);
    cr_assert_geq(most, HTTP_MESSAGES_MAX_BYTES / 2);
    struct http_conn *quick = member_from(100, 1);
    published("[1]", 0, 0);
    cr_assert_str_eq(frames_now(quick), MESSAGE);
    free(large);
}

/* --- Many members, many groups --- */

static char *data_heard(struct http_conn *conn)
{
    static char heard[64];
    size_t len = 0;

    for (const char *at = frames_now(conn); (at = strstr(at, "\"data\":")) != NULL; at += 7)
        heard[len++] = at[7];
    heard[len] = '\0';
    return heard;
}

/* A message to many members is delivered in steps, starting with the members who joined last. */
Test(groups, many_members_are_told_in_steps_and_in_order)
{
    struct http_conn *members[GROUP_STEP_MEMBERS + 3];
    size_t count = sizeof members / sizeof members[0];

    for (uint32_t i = 0; i < count; i++)
        members[i] = member(i + 1);
    published("1", 0, 0);
    published("2", 0, 0);
    cr_assert_str_eq(data_heard(members[count - 1]), "1");
    cr_assert_str_eq(data_heard(members[0]), "", "others have their turn first");
    stage_disconnect(members[2]);
    cr_assert_eq(members_told(), count - 1);
    struct http_conn *late = member((uint32_t)count);
    published("3", 0, 0);
    while (groups_addon.turn(&stage->api) == 0)
        continue;
    cr_assert_str_eq(data_heard(members[count - 1]), "23");
    cr_assert_str_eq(data_heard(members[1]), "123", "the next after one that has left");
    cr_assert_str_eq(data_heard(members[0]), "123");
    cr_assert_str_eq(data_heard(late), "3", "what was published after it had joined");
    published("4", 0, 0);
    cr_assert_str_eq(data_heard(late), "4");
}

/* Messages to a large group are queued, but only up to a limit. Members must be told how many they
 * have missed. */
Test(groups, members_hear_how_many_messages_a_large_group_had_no_room_for)
{
    size_t most = GROUP_MESSAGES_MAX_BYTES / GROUP_MESSAGE_MORE_BYTES / 2, heard;
    struct http_conn *first = member(1);
    char missed[64];

    for (uint32_t i = 0; i < GROUP_STEP_MEMBERS; i++)
        member(i + 2);
    for (size_t i = 0; i < most + 10; i++)
        published("1", 0, 0);
    while (groups_addon.turn(&stage->api) == 0)
        continue;
    heard = count_of(frames_now(first), "\"data\":1");
    cr_assert_leq(heard, most);
    cr_assert_geq(heard, most / 2);
    published("2", 0, 0);
    while (groups_addon.turn(&stage->api) == 0)
        continue;
    snprintf(missed, sizeof missed, "\"count\":%zu}", most + 10 - heard);
    cr_assert(says(frames_now(first), missed));
}

/* When a client disconnects, it leaves its groups in steps. Leaving all at once would fill the
 * command queue, which it shares with other clients. */
Test(groups, who_is_gone_from_thousands_leaves_them_in_steps)
{
    struct http_conn *conn = conn_client();
    char join[64];

    for (int i = 0; i < CONNECT_GROUPS_MAX; i++) {
        snprintf(join, sizeof join, "{\"type\":\"join\",\"group\":\"%d\"}", i);
        frame_say_text(conn, join);
        cr_assert_eq(members_told(), 1);
        (void)frames_now(conn);
    }
    stage_disconnect(conn);
    for (int left = CONNECT_GROUPS_MAX; left > 0; (void)groups_addon.turn(&stage->api)) {
        size_t count = bridge_command_count(stage->api.options.bridge);

        cr_assert(count > 0 && count < COMMANDS_SENT_MAX);
        for (; count > 0; count--, left--)
            cr_assert_eq(members_told(), 0);
    }
    cr_assert_eq(groups_addon.turn(&stage->api), UINT64_MAX);
}

/* All members share one copy of a message. If each had a copy, a message to everybody in an office
 * would exceed the memory limit for the office's IP address. */
Test(groups, a_message_to_many_at_one_address_is_held_once)
{
    size_t size = 1u << 20;
    char *large = malloc(size + 1);
    struct http_conn *members[80];

    memset(large, '7', size);
    large[size] = '\0';
    for (uint32_t i = 0; i < 80; i++)
        members[i] = member_from(1, i + 1);
    published(large, 0, 0);
    cr_assert_lt(stage->api.http.unread.bytes, 2 * size);
    cr_assert_lt(members[0]->client->unread_bytes, 2 * size);
    for (size_t i = 0; i < 80; i++)
        cr_assert_gt(strlen(frames_now(members[i])), size);
    cr_assert_eq(stage->api.http.unread.bytes, 0);
    free(large);
}

Test(groups, the_core_is_told_when_a_member_leaves_or_is_gone)
{
    struct http_conn *one = member(1), *two = member(2);

    frame_say_text(one, "{\"type\":\"leave\",\"group\":\"g\"}");
    cr_assert_str_eq(frames_now(one), "text {\"type\":\"left\",\"group\":\"g\"}\n");
    cr_assert_eq(members_told(), 1);
    published("[1]", 0, 0);
    cr_assert_str_eq(frames_now(one), "");
    stage_disconnect(two);
    cr_assert_eq(members_told(), 0);
}

Test(groups, a_group_without_a_name_is_refused)
{
    struct http_conn *conn = conn_client();

    frame_say_text(conn, "{\"type\":\"join\",\"group\":\"\"}");
    cr_assert(says(frames_now(conn), "\"status\":400,\"of\":\"join\",\"error\":\"group: "));
    frame_say_text(conn, "{\"type\":\"publish\",\"group\":\"g\"}");
    cr_assert(
        says(frames_now(conn), "\"of\":\"publish\",\"error\":\"data: this field is required"));
    cr_assert_null(stage_command(stage));
}

/* --- Plain HTTP --- */

Test(groups, whoever_asks_for_a_group_hears_it_as_events)
{
    struct http_conn *conn = conn_told("GET /v1/groups/g HTTP/1.1\r\nHost: n1\r\n\r\n");

    cr_assert_eq(members_told(), 1);
    cr_assert(says(answer_heard(conn), "data: {\"type\":\"joined\",\"group\":\"g\"}\n\n"));
    published("[1]", 0, 0);
    cr_assert_str_eq(
        answer_heard(conn),
        "data: {\"type\":\"message\",\"group\":\"g\",\"from\":\"ann\",\"data\":[1]}\n\n");
    stage_disconnect(conn);
    cr_assert_eq(members_told(), 0);
}

/* The request must wait instead of failing, because a browser's EventSource does not retry after a
 * 503. */
Test(groups, who_listens_before_the_first_sync_waits_for_it)
{
    stage_status(stage, false, false);
    struct http_conn *conn = conn_told("GET /v1/groups/g HTTP/1.1\r\nHost: n1\r\n\r\n");

    cr_assert(says(answer_heard(conn), "HTTP/1.1 200 OK"));
    cr_assert_null(stage_command(stage));
    stage_status(stage, true, true);
    cr_assert_eq(groups_addon.turn(&stage->api), UINT64_MAX);
    cr_assert_eq(members_told(), 1);
    cr_assert_str_eq(answer_heard(conn), "data: {\"type\":\"joined\",\"group\":\"g\"}\n\n");
}

Test(groups, who_listens_hears_something_at_least_every_15_s)
{
    struct http_conn *conn = conn_told("GET /v1/groups/g HTTP/1.1\r\nHost: n1\r\n\r\n");

    cr_assert_eq(members_told(), 1);
    (void)answer_heard(conn);
    for (int i = 0; i < 3; i++) {
        stage_wait(stage, 15000 - HTTP_TICK_MS);
        api_on_time(&stage->api, false);
        cr_assert_str_eq(answer_heard(conn), ": keep-alive\n\n");
        api_on_time(&stage->api, false);
        cr_assert_str_eq(answer_heard(conn), "");
    }
}

Test(groups, an_event_is_one_line)
{
    struct http_conn *conn = conn_told("GET /v1/groups/g HTTP/1.1\r\nHost: n1\r\n\r\n");

    cr_assert_eq(members_told(), 1);
    (void)answer_heard(conn);
    published("[1,\r\n2]", 0, 0);
    cr_assert(says(answer_heard(conn), "\"data\":[1,  2]}\n\n"));
}

static bool publishes(const char *type, const char *body, const char *data)
{
    char request[200];

    snprintf(request, sizeof request,
             "POST /v1/groups/g HTTP/1.1\r\nHost: n1\r\nContent-Type: %s\r\n"
             "Content-Length: %zu\r\n\r\n%s",
             type, strlen(body), body);
    (void)conn_told(request);
    struct gossip_command *command = stage_command(stage);
    bool is_it = span_equal(command->publication.text, span_of_text(data));
    bridge_command_free(command);
    return is_it;
}

Test(groups, what_is_posted_is_json_or_a_text)
{
    /* curl sends this Content-Type by default, whatever the body contains. */
    const char *form = "application/x-www-form-urlencoded";

    cr_assert(publishes(form, "{\"a\":1}", "{\"a\":1}"));
    cr_assert(publishes(form, "say \"hi\"", "\"say \\\"hi\\\"\""));
    cr_assert(publishes("application/json", "1.10", "1.10"));
    cr_assert(publishes("text/plain; charset=utf-8", "1.10", "\"1.10\""));
    cr_assert(answers("POST", "/v1/groups/g", "\xff", 400, "body: must be JSON or UTF-8 text"));
}
