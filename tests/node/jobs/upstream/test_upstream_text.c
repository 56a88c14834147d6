// SPDX-License-Identifier: Apache-2.0
/* test_upstream_text.c - converting jobs to HTTP requests, and response headers to those of the
 * job's answer */
#include "node/jobs/upstream/upstream_text.h"

#include <criterion/criterion.h>
#include <stdio.h>

static const struct job_content get = {.method = {(const uint8_t *)"GET", 3},
                                       .path = {(const uint8_t *)"/a?b", 4}};

/* Returns the HTTP request that the node sends for this job, or NULL if only the worker can send
 * it. */
static const char *request_of(const struct job_content *job)
{
    static char room[1000];
    struct buffer out;

    buffer_init_in(&out, room, sizeof room - 1);
    if (!upstream_request_write(&out, job, span_of_text("host:1")))
        return NULL;
    room[out.len] = '\0';
    return room;
}

Test(upstream_text, a_job_becomes_a_request)
{
    struct job_content job = get;

    cr_assert_str_eq(request_of(&job), "GET /a?b HTTP/1.1\r\nHost: host:1\r\n\r\n");
    job.method = span_of_text("POST");
    job.type = span_of_text("text/plain");
    job.headers = span_of_text("accept:x\nhost:evil\ncontent-length:9\nx-a:b\rc\n");
    job.body = span_of_text("hello");
    cr_assert_str_eq(request_of(&job),
                     "POST /a?b HTTP/1.1\r\nHost: host:1\r\nContent-Type: text/plain\r\n"
                     "accept: x\r\nContent-Length: 5\r\n\r\n");
}

Test(upstream_text, some_jobs_need_their_worker)
{
    static const char *const paths[] = {
        "",
        "a",
        "/a b",
        "/a\r\nX-A: 1",
        "/.well-known/agent-card.json",
        "/x/.well-known/agent.json?a",
    };
    struct job_content job = get;

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        job.path = span_of_text(paths[i]);
        cr_assert_null(request_of(&job), "%s", paths[i]);
    }
    job = get;
    job.method = span_of("", 0);
    cr_assert_null(request_of(&job), "a job without a method");
    job = get;
    job.headers = span_of_text("upgrade:websocket\n");
    cr_assert_null(request_of(&job));
    job = get;
    job.length = 2000000;
    cr_assert_null(request_of(&job), "a job in pieces");
}

static void moves(const char *location, const char *moved)
{
    const struct job_content job = {.headers = span_of_text("x-forwarded-prefix:/to/pc\n")};
    struct job_content answer = {0};
    char line[100], wanted[100], room[200];
    struct buffer out;

    buffer_init_in(&out, room, sizeof room);
    snprintf(line, sizeof line, "location:%s\ncontent-type:text/html\n", location);
    snprintf(wanted, sizeof wanted, "location:%s\n", moved);
    upstream_headers_write(&out, &answer, span_of_text(line), &job, span_of_text("host:1"));
    cr_assert(span_equal(answer.headers, span_of_text(wanted)), "%s", location);
    cr_assert(span_equal(answer.type, span_of_text("text/html")));
}

Test(upstream_text, a_redirection_leads_back_through_the_node)
{
    moves("http://host:1/x?y", "/to/pc/x?y");
    moves("/x", "/to/pc/x");
    moves("/to/pc", "/to/pc");
}
