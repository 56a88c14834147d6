// SPDX-License-Identifier: Apache-2.0
/* test_control.c - the control socket: JSON lines, and clients that stop reading or writing */
#include "node/daemon/control.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "crypto/hex.h"
#include "gossip/wire/statement.h"
#include "node/daemon/config/limits.h"
#include "tests/support/folder.h"

static struct control_request request;

static void parse(const char *line)
{
    control_parse(&request, line, strlen(line));
}

Test(control, the_four_commands_are_read)
{
    parse("{\"command\":\"join\",\"addresses\":[\"10.0.0.1:5\",\"a.example.net\"]}");
    cr_assert_eq(request.command, CONTROL_JOIN);
    cr_assert_eq(request.endpoint_count, 2);
    cr_assert_str_eq(request.endpoints[1].host, "a.example.net");
    parse("{\"command\":\"leave\"}");
    cr_assert_eq(request.command, CONTROL_LEAVE);
    parse("{\"command\":\"reload\"}");
    cr_assert_eq(request.command, CONTROL_RELOAD);
    parse("{\"command\":\"status\",\"later\":1}");
    cr_assert_eq(request.command, CONTROL_STATUS);
    parse("{\"command\":\"invite\"}");
    cr_assert_eq(request.command, CONTROL_INVITE);
}

Test(control, a_drain_may_say_how_long_load_balancers_and_jobs_have)
{
    parse("{\"command\":\"drain\"}");
    cr_assert(request.command == CONTROL_DRAIN && !request.has_notice);
    cr_assert_eq(request.jobs_s, DRAIN_JOBS_S);
    parse("{\"command\":\"drain\",\"wait_seconds\":3600}");
    cr_assert(request.command == CONTROL_DRAIN && request.jobs_s == 3600);
    parse("{\"command\":\"drain\",\"wait_seconds\":86401}");
    cr_assert(request.command == CONTROL_WRONG && strstr(request.error, "wait_seconds") != NULL);
    parse("{\"command\":\"drain\",\"notice_seconds\":0}");
    cr_assert(request.command == CONTROL_DRAIN && request.has_notice && request.notice_s == 0);
}

Test(control, a_member_to_be_forgotten_is_named_as_the_api_shows_it)
{
    static const char key[] = "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff";
    struct key_public id;
    char line[200];

    cr_assert(hex_decode(key, sizeof key - 1, id.bytes, sizeof id.bytes));
    snprintf(line, sizeof line, "{\"command\":\"forget\",\"node\":\"%s\",\"epoch\":7}", key);
    parse(line);
    cr_assert_eq(request.command, CONTROL_FORGET, "%s", request.error);
    cr_assert(request.tag == node_tag(&id) && request.epoch == 7);
    parse("{\"command\":\"forget\",\"node\":\"00000000000000ff\",\"epoch\":7}");
    cr_assert(request.command == CONTROL_FORGET && request.tag == 255, "its key is not known yet");
}

Test(control, everything_else_is_an_error_with_a_reason)
{
    static const char *const wrong[] = {
        "{\"command\":\"drain\",\"notice_seconds\":-1}",
        "{\"command\":\"drain\",\"notice_seconds\":3601}",
        "{\"command\":\"drain\",\"notice_seconds\":\"1\"}",
        "",
        "leave",
        "[]",
        "{}",
        "{\"command\":1}",
        "{\"command\":\"forget\"}",
        "{\"command\":\"forget\",\"node\":\"\",\"epoch\":7}",
        "{\"command\":\"forget\",\"node\":\"n2\",\"epoch\":7}",
        "{\"command\":\"forget\",\"node\":123456789012345678,\"epoch\":7}",
        "{\"command\":\"forget\",\"node\":\"00000000000000ff\"}",
        "{\"command\":\"forget\",\"node\":\"00000000000000ff\",\"epoch\":-1}",
        "{\"command\":\"stop\"}",
        "{\"command\":\"join\",\"command\":\"leave\"}",
        "{\"command\":\"join\"}",
        "{\"command\":\"join\",\"addresses\":[]}",
        "{\"command\":\"join\",\"addresses\":[1]}",
        "{\"command\":\"join\",\"addresses\":\"a\"}",
        "{\"command\":\"join\",\"addresses\":[\"a b\"]}",
        "\xff",
        "{\"command\":\"leave\"",
    };

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        parse(wrong[i]);
        cr_assert_eq(request.command, CONTROL_WRONG, "%s", wrong[i]);
        cr_assert_neq(request.error[0], '\0');
    }
}

Test(control, errors_name_what_is_wrong_and_what_is_expected)
{
    parse("{\"command\":\"stop\"}");
    cr_assert_str_eq(request.error, "command: \"stop\" is not valid; expected join, leave, drain, "
                                    "reload, status, token, ports, maintenance, forget or invite");
    parse("{\"command\":\"join\",\"addresses\":[\"10.0.0.1\",\"a b\"]}");
    cr_assert(strstr(request.error, "addresses: \"a b\" is not valid") != NULL, "%s",
              request.error);
}

Test(control, errors_are_answered_as_json_whatever_is_in_them)
{
    char text[CONTROL_ANSWER_MAX_BYTES], long_text[2 * CONTROL_ANSWER_MAX_BYTES];
    struct buffer answer;

    buffer_init_in(&answer, text, sizeof text);
    control_refuse(&answer, "a \"quoted\"\nline");
    cr_assert(span_equal(buffer_span(&answer),
                         span_of_text("{\"ok\":false,\"error\":\"a \\\"quoted\\\"\\nline\"}")));
    memset(long_text, 1, sizeof long_text - 1);
    long_text[sizeof long_text - 1] = '\0';
    control_refuse(&answer, long_text);
    cr_assert_not(answer.is_full);
    cr_assert_eq(answer.data[answer.len - 1], '}');
}

/* --- On a real socket --- */

static struct loop *loop;
static struct control *control;
static int leaves;

static void on_request(void *context, const struct control_request *got, struct buffer *answer)
{
    (void)context;
    (void)answer;
    leaves += got->command == CONTROL_LEAVE;
}

static void begin(void)
{
    folder_begin();
    loop = loop_new();
    control = control_new(loop, folder_at, on_request, NULL);
    cr_assert_not_null(control);
}

static void end(void)
{
    control_free(control);
    loop_free(loop);
    cr_assert_eq(access(folder_path(CONTROL_SOCKET_NAME), F_OK), -1, "it was removed");
    folder_end();
}

TestSuite(control_socket, .init = begin, .fini = end, .timeout = 30);

static int dial(void)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);

    snprintf(name.sun_path, sizeof name.sun_path, "%s", folder_path(CONTROL_SOCKET_NAME));
    cr_assert_eq(connect(fd, (struct sockaddr *)&name, sizeof name), 0);
    return fd;
}

static void stop(void *context)
{
    (void)context;
    loop_stop(loop);
}

/* Runs the loop for a moment. */
static void turn(void)
{
    struct loop_timer timer;

    memset(&timer, 0, sizeof timer);
    loop_timer_init(&timer, loop, stop, NULL);
    loop_timer_start(&timer, 20);
    loop_run(loop);
}

static const char *answer_of(int fd)
{
    static char text[CONTROL_ANSWER_MAX_BYTES + 1];
    ssize_t len;

    turn();
    len = recv(fd, text, sizeof text - 1, MSG_DONTWAIT);
    text[len > 0 ? len : 0] = '\0';
    close(fd);
    return text;
}

static void say(int fd, const char *text)
{
    cr_assert_eq(send(fd, text, strlen(text), 0), (ssize_t)strlen(text));
}

Test(control_socket, a_command_may_come_in_pieces)
{
    int fd = dial();

    say(fd, "{\"command\":");
    turn();
    say(fd, "\"leave\"}\n");
    cr_assert_str_eq(answer_of(fd), "{\"ok\":true}\n");
    cr_assert_eq(leaves, 1);
}

Test(control_socket, it_is_for_its_owner_only)
{
    struct stat status;

    cr_assert_eq(stat(folder_path(CONTROL_SOCKET_NAME), &status), 0);
    cr_assert_eq(status.st_mode & 0777, 0600);
}

Test(control_socket, a_line_without_end_is_hung_up_on)
{
    char bytes[CONTROL_LINE_MAX_BYTES + 1];
    int fd = dial();

    memset(bytes, 'x', sizeof bytes - 1);
    bytes[sizeof bytes - 1] = '\0';
    say(fd, bytes);
    cr_assert_str_eq(answer_of(fd), "");
}

Test(control_socket, more_connections_than_places_are_closed_and_the_others_served)
{
    int fds[CONTROL_CONNECTIONS_MAX + 3];

    for (size_t i = 0; i < CONTROL_CONNECTIONS_MAX + 3; i++) {
        fds[i] = dial();
        turn();
    }
    say(fds[0], "{\"command\":\"status\"}\n");
    cr_assert_str_eq(answer_of(fds[0]), "{\"ok\":true}\n");
    for (size_t i = 1; i < CONTROL_CONNECTIONS_MAX + 3; i++)
        close(fds[i]);
    turn();
    int again = dial();
    say(again, "{\"command\":\"status\"}\n");
    cr_assert_str_eq(answer_of(again), "{\"ok\":true}\n");
}

Test(control_socket, what_a_crash_left_behind_is_replaced)
{
    struct control *second = control_new(loop, folder_at, on_request, NULL);

    cr_assert_not_null(second, "the socket's file was there already");
    int fd = dial();
    say(fd, "{\"command\":\"status\"}\n");
    cr_assert_str_eq(answer_of(fd), "{\"ok\":true}\n");
    control_free(second);
}
