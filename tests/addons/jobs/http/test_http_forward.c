// SPDX-License-Identifier: Apache-2.0
/* test_http_forward.c - the proxy's rules for requests, responses and lost connections */
#include "addons/jobs/http/http_forward.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "addons/jobs/http/http_header.h"

#define TEXT(text)                                \
    {                                             \
        (const uint8_t *)(text), sizeof(text) - 1 \
    }
#define PREFIX "x-forwarded-prefix:/to/pc\n"

static const struct forward_server whole = {.host = TEXT("host:1")};
static const struct forward_server wiki = {
    .host = TEXT("host"), .path = TEXT("/wiki"), .headers = TEXT("x-key:secret\n")};

static struct forward_request request_of(const char *method, const char *target,
                                         const char *headers)
{
    return (struct forward_request){.method = span_of_text(method),
                                    .target = span_of_text(target),
                                    .headers = span_of_text(headers)};
}

/* Returns the head that the server gets, or the status of the refusal. */
static const char *head_of(const struct forward_server *server, struct forward_request request)
{
    static char room[1000];
    struct buffer out;

    buffer_init_in(&out, room, sizeof room - 1);
    unsigned status = forward_request_write(&out, server, &request).status;
    room[out.len] = '\0';
    if (status != 0)
        snprintf(room, sizeof room, "%u", status);
    return room;
}

Test(http_forward, header_names_are_tokens)
{
    for (unsigned code = 0; code < 256; code++) {
        uint8_t byte = (uint8_t)code;
        bool is_token = code > ' ' && code <= '~' && strchr("\"(),/:;<=>?@[\\]{}", byte) == NULL;

        cr_assert_eq(header_name_is_valid(span_of(&byte, 1)), is_token, "%u", code);
    }
}

Test(http_forward, a_job_cannot_change_the_host_or_framing)
{
    struct forward_request post =
        request_of("POST", "/a?b", "accept:x\nhost:evil\ncontent-length:9\nte:x\nx-a:b\rc\n");

    post.type = span_of_text("text/plain");
    post.length = 5;
    cr_assert_str_eq(head_of(&whole, post),
                     "POST /a?b HTTP/1.1\r\nHost: host:1\r\naccept: x\r\n"
                     "Content-Type: text/plain\r\nContent-Length: 5\r\n\r\n");
    cr_assert_str_eq(head_of(&whole, request_of("GET", "/a b", "")), "400");
    cr_assert_str_eq(head_of(&whole, request_of("GET", "/a\r\nX:1", "")), "400");
    cr_assert_str_eq(head_of(&whole, request_of("GET", "@other/", "")), "400");
    cr_assert_str_eq(head_of(&whole, request_of("GET /x", "/", "")), "400");
    cr_assert_str_eq(head_of(&whole, request_of("", "/", "")), "400");
}

Test(http_forward, the_servers_credentials_replace_the_clients_and_are_never_echoed)
{
    cr_assert_str_eq(head_of(&wiki, request_of("GET", "/", "X-Key:mine\nupgrade:WebSocket\n")),
                     "GET /wiki/ HTTP/1.1\r\nHost: host\r\nx-key: secret\r\n"
                     "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
    cr_assert_str_eq(head_of(&wiki, request_of("TRACE", "/", "")), "403");
}

Test(http_forward, no_path_leaves_the_shared_part)
{
    static const char *const leaving[] = {"/..",        "/../x",     "/%2e%2E/x", "/a%00/../../x",
                                          "/..;/x",     "/a\\..\\x", "/..%2fx",   "/.%2e%5Cx",
                                          "/..%00.png", "/..?x",     "/..#"};
    char headers[100];

    for (size_t i = 0; i < sizeof leaving / sizeof leaving[0]; i++) {
        cr_assert_str_eq(head_of(&wiki, request_of("GET", leaving[i], "")), "400", "%s",
                         leaving[i]);
        snprintf(headers, sizeof headers, PREFIX "destination:/to/pc%s\n", leaving[i]);
        cr_assert_str_eq(head_of(&wiki, request_of("COPY", "/a", headers)), "400", "%s",
                         leaving[i]);
    }
    cr_assert_str_eq(head_of(&wiki, request_of("MOVE", "/a", PREFIX "destination:/x\n")), "400");
    cr_assert_not(forward_path_climbs(span_of_text("/a..b/.../%2e?/../")));
}

Test(http_forward, a_body_cannot_become_a_request_outside_the_shared_part)
{
    struct forward_request post = request_of("POST", "/", "");

    post.length = 5;
    cr_assert_not_null(strstr(head_of(&wiki, post), "Connection: close"));
    cr_assert_null(strstr(head_of(&whole, post), "Connection"));
    post.is_filtered = true;
    cr_assert_not_null(strstr(head_of(&whole, post), "Connection: close"));
}

Test(http_forward, destination_names_the_server)
{
    const char *head =
        head_of(&wiki, request_of("COPY", "/a", PREFIX "destination:https://n:2/to/pc/b\n"));

    cr_assert_not_null(strstr(head, "\r\nDestination: http://host/wiki/b\r\n"), "%s", head);
}

Test(http_forward, v1_is_not_doubled)
{
    const struct forward_server api = {.host = TEXT("h"), .path = TEXT("/v1")};
    static const char sent[] = "GET /v1/models HTTP/1.1\r\nHost: h\r\n\r\n";

    cr_assert_str_eq(head_of(&api, request_of("GET", "/v1/models", "")), sent);
    cr_assert_str_eq(head_of(&api, request_of("GET", "/models", "")), sent);
}

/* Returns the header lines that are passed on, or why the response is not. */
static const char *passed_on(const struct forward_server *server, const char *lines)
{
    static char room[1000];
    const struct forward_request get = request_of("GET", "/", PREFIX);
    struct http_response response = {0};
    struct buffer out;
    char text[300];

    snprintf(text, sizeof text, "HTTP/1.1 200 OK\r\n%s\r\n\r\n", lines);
    forward_response_begin(&response, &get);
    const char *fault = forward_response_feed(&response, text, strlen(text));
    buffer_init_in(&out, room, sizeof room - 1);
    (void)forward_response_headers(&out, server, &get, &response);
    room[out.len] = '\0';
    http_response_free(&response);
    return fault != NULL ? fault : room;
}

Test(http_forward, urls_of_the_server_lead_through_the_node)
{
    static const struct {
        const struct forward_server *server;
        const char *sent, *passed;
    } examples[] = {
        {&whole, "Location: http://host:1/x?y", "location:/to/pc/x?y\n"},
        {&whole, "Location: HTTP://Host:1?y", "location:/to/pc?y\n"},
        {&whole, "Location: //host:1/x", "location:/to/pc/x\n"},
        {&whole, "Location: /to/pcs", "location:/to/pc/to/pcs\n"},
        {&whole, "Location: /to/pc/x", "location:/to/pc/x\n"},
        {&whole, "Location: http://host:1/to/pc/x", "location:/to/pc/x\n"},
        {&whole, "Location: http://host:12/x", "location:http://host:12/x\n"},
        {&whole, "Location: //example.com/x", "location://example.com/x\n"},
        {&whole, "Location: x/", "location:x/\n"},
        {&whole, "Location:", "location:\n"},
        {&wiki, "Location: /wiki/x", "location:/to/pc/x\n"},
        {&wiki, "Location: http://host:80/wiki/x", "location:/to/pc/x\n"},
        {&wiki, "Location: /wikis", "location:/wikis\n"},
        {&wiki, "Content-Location: /wiki/x", "content-location:/to/pc/x\n"},
        {&wiki, "Refresh: 3; URL='/wiki/x'", "refresh:3; URL='/to/pc/x'\n"},
        {&wiki, "Refresh: 3", "refresh:3\n"},
    };

    for (size_t i = 0; i < sizeof examples / sizeof examples[0]; i++)
        cr_assert_str_eq(passed_on(examples[i].server, examples[i].sent), examples[i].passed);
}

Test(http_forward, hop_by_hop_headers_are_removed)
{
    cr_assert_str_eq(passed_on(&whole, "A: 1\r\nConnection: a\r\nKeep-Alive: 1\r\nB: 2\r\n"
                                       "Connection: x, B\r\nC: \xfc\t3\r\nC: 4"),
                     "c:\xfc\t3\nc:4\n");
    cr_assert_not_null(strstr(passed_on(&whole, "Transfer-Encoding: gzip, chunked"), "other than"));
}

Test(http_forward, the_connection_of_an_event_stream_is_replaced)
{
    static const struct {
        const char *headers;
        bool keeps;
        size_t spares;
    } examples[] = {
        {"Content-Type: text/plain", true, 0},
        {"Content-Type: text/event-stream", false, 1},
        {"Content-Type: text/event-stream\r\nKeep-Alive: timeout=5", false, 2},
        {"Content-Type: text/event-stream\r\nConnection: close", false, 0},
    };
    const struct forward_request post = request_of("POST", "/", "");
    struct http_response response = {0};
    char text[200];

    for (size_t i = 0; i < sizeof examples / sizeof examples[0]; i++) {
        snprintf(text, sizeof text, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n%s\r\n\r\n",
                 examples[i].headers);
        forward_response_begin(&response, &post);
        cr_assert_null(forward_response_feed(&response, text, strlen(text)));
        cr_assert_eq(forward_keeps(&whole, &post, &response), examples[i].keeps, "%zu", i);
        cr_assert_eq(forward_spares(&whole, &post, &response), examples[i].spares, "%zu", i);
    }
    http_response_free(&response);
}

Test(http_forward, a_post_is_repeated_only_if_the_server_closed_before_it_arrived)
{
    const struct forward_request post = request_of("POST", "/", ""),
                                 get = request_of("GET", "/", "");
    const struct forward_loss stale = {.was_idle = true, .sent = 50, .unacknowledged = 50};
    struct forward_loss loss = stale;

    cr_assert(forward_may_repeat(&post, &loss, false) &&
              forward_may_fail_over(&post, &loss, false));
    loss.was_reset = true;
    cr_assert(!forward_may_repeat(&post, &loss, false) && forward_may_repeat(&get, &loss, false));
    loss = stale;
    loss.unacknowledged = 49;
    cr_assert(!forward_may_repeat(&post, &loss, false) && forward_may_repeat(&get, &loss, false));
    cr_assert(forward_may_repeat(&post, &loss, true));
    loss.waited_ms = 1000;
    cr_assert_not(forward_may_repeat(&post, &loss, true));
    cr_assert_not(forward_may_repeat(&get, &loss, false));
    loss = stale;
    loss.has_response = true;
    cr_assert_not(forward_may_repeat(&get, &loss, false));
    loss = stale;
    loss.was_idle = false;
    cr_assert_not(forward_may_repeat(&get, &loss, false));
}
