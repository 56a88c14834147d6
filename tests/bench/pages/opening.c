// SPDX-License-Identifier: Apache-2.0
/* opening.c - how a page gets a WebSocket, and falls back to HTTP without one
 *
 * This follows socket_attempts.js, #opened() and #tryNodes() in nodes.js, and #stay() in
 * registration.js. */
#include "tests/bench/pages/page.h"

#include <math.h>
#include <string.h>

static void try_next_endpoint(struct page *page);

static void continue_after(struct page *page, double delay_ms, void (*step)(void *page))
{
    page->opening.timer.run = step;
    timer_set(&page->opening.timer, delay_ms);
}

static void start_again(void *page)
{
    opening_start(page);
}

/* --- Single attempts --- */

static bool is_pending(const struct opening *o, int endpoint)
{
    return o->attempts[endpoint].timer.position && &o->attempts[endpoint] != o->opened;
}

static double timeout_ms(const struct opening *o)
{
    return fmax(SOCKET_TIMEOUT_MS, crowd_queue_ms(o->page_count));
}

static bool is_round_over(const struct opening *o)
{
    return now_ms >= o->round_at_ms + fmax(OPENING_MS, 1.5 * crowd_queue_ms(o->page_count));
}

static void cancel_pending(struct opening *o)
{
    for (int i = 0; i < settings.endpoint_count; i++)
        if (is_pending(o, i)) {
            timer_clear(&o->attempts[i].timer);
            connection_close(&o->attempts[i].connection);
        }
}

/* Stops waiting for the endpoint whose turn it is. A pending attempt continues. */
static void pass_endpoint(void *owner)
{
    struct page *page = owner;
    struct opening *o = &page->opening;
    const struct connection *c = &o->awaited->connection;
    if (c->fd)
        report_step(page, c->endpoint, "timeout of %s",
                    c->is_ready       ? "the upgrade"
                    : c->is_connected ? "TLS"
                                      : "the SYN");
    o->passed |= 1U << (o->awaited - o->attempts);
    o->has_timed_out |= now_ms - o->tried_at_ms > timeout_ms(o) / 2;
    try_next_endpoint(page);
}

static void fail_attempt(struct attempt *attempt, int status)
{
    struct page *page = attempt->connection.page;
    timer_clear(&attempt->timer);
    connection_close(&attempt->connection);
    report_problem("connect", status);
    report_step(page, attempt->connection.endpoint, "failed with status %d", status);
    if (page->opening.opened == attempt)
        page->opening.opened = NULL;
    if (page->opening.awaited == attempt)
        pass_endpoint(page);
}

static void on_attempt_timeout(void *attempt)
{
    fail_attempt(attempt, 0);
}

static void on_attempt_lost(struct connection *c)
{
    fail_attempt((struct attempt *)c, 0);
}

static void on_attempt_input(struct connection *c)
{
    struct attempt *attempt = (struct attempt *)c;
    struct opening *o = &c->page->opening;
    const char *head_end = strstr(c->input.data, "\r\n\r\n");
    if (!head_end || o->opened)
        return;
    if (status_of(c->input.data) != 101) {
        fail_attempt(attempt, status_of(c->input.data));
        return;
    }
    buffer_consume(&c->input, (size_t)(head_end + 4 - c->input.data));
    attempt->duration_ms = now_ms - attempt->began_at_ms;
    timer_set(&attempt->timer, ATTEMPT_MS); /* closes it, unless the page takes it */
    o->opened = attempt;
    cancel_pending(o);
    if (o->awaited)
        try_next_endpoint(c->page);
}

static void start_attempt(struct attempt *attempt, int endpoint)
{
    attempt->connection.on_input = on_attempt_input;
    attempt->connection.on_lost = on_attempt_lost;
    attempt->began_at_ms = now_ms;
    timer_set(&attempt->timer, ATTEMPT_MS);
    connection_open(&attempt->connection, endpoint);
    websocket_request_upgrade(&attempt->connection);
}

/* --- Without a WebSocket --- */

static bool may_open(const struct opening *o)
{
    return o->opened || now_ms >= o->refused_until_ms;
}

static void fall_back(struct page *page)
{
    if (settings.is_peerjs) {
        opening_back_off(page, (unsigned)settings.endpoint_count);
        return;
    }
    report("fallback", "\"page\":%u", page->number);
    requests_add(page, REQUEST_REGISTER);
}

static void send_heartbeat(void *page)
{
    requests_add(page, REQUEST_HEARTBEAT);
}

void opening_on_response(struct page *page, enum request_kind kind, int status)
{
    struct opening *o = &page->opening;
    if (kind == REQUEST_HEARTBEAT && (status == 404 || status == 503)) {
        requests_add(page, REQUEST_REGISTER);
        return;
    }
    if (status / 100 != 2) {
        opening_back_off(page, (unsigned)settings.endpoint_count);
        return;
    }
    page->expires_at_ms = now_ms + 1000.0 * settings.ttl_seconds;
    o->failures = 0;
    if (kind == REQUEST_REGISTER && o->has_timed_out && !o->has_retried) {
        o->has_retried = true;
        cancel_pending(o);
    } else if (kind == REQUEST_REGISTER && may_open(o)) {
        o->refused_until_ms = now_ms + fmin(REFUSED_MIN_MS * pow(2, o->refusals++), REFUSED_MAX_MS);
    }
    if (may_open(o))
        opening_start(page);
    else
        continue_after(page, fmin(settings.ttl_seconds * 1000.0 / 3, o->refused_until_ms - now_ms),
                       send_heartbeat);
}

void opening_back_off(struct page *page, unsigned failures)
{
    page->opening.failures += failures;
    int rounds = (int)page->opening.failures - settings.endpoint_count + 1;
    double whole_ms = fmin(RETRY_MAX_MS, RETRY_MIN_MS * pow(2, rounds - 1));
    double delay_ms = rounds > 0 ? whole_ms * (1 + drand48()) / 2 : JITTER_MS * drand48();
    double left_ms = page->expires_at_ms - now_ms;
    if (left_ms > 0)
        delay_ms = fmin(delay_ms, fmax(URGENT_MS, left_ms - URGENT_PERIOD_MS));
    report_step(page, -1, "backs off for %.0f ms", delay_ms);
    continue_after(page, delay_ms, start_again);
}

/* --- Rounds of attempts --- */

void opening_note_crowd(struct page *page, unsigned page_count, double already_spread_ms)
{
    page->opening.page_count = page_count;
    page->opening.spread_ms =
        crowd_spread_ms(page_count, page->opening.timeouts) - already_spread_ms;
}

static void take_socket(struct page *page)
{
    struct opening *o = &page->opening;
    struct attempt *attempt = o->opened;
    timer_clear(&attempt->timer);
    page->websocket.page_count = o->page_count;
    opening_note_crowd(page, 0, 0);
    o->opened = NULL;
    o->refusals = 0;
    o->refused_until_ms = 0;
    o->has_retried = false;
    report_step(page, attempt->connection.endpoint, "open");
    endpoints_note_answer(&page->order, attempt->connection.endpoint);
    websocket_start(page, &attempt->connection, attempt->duration_ms);
}

static void start_round(void *owner)
{
    struct page *page = owner;
    page->opening.passed = 0;
    page->opening.round_at_ms = now_ms;
    try_next_endpoint(page);
}

static void end_round(struct page *page)
{
    struct opening *o = &page->opening;
    o->awaited = NULL;
    timer_clear(&o->timer);
    if (o->opened || is_round_over(o))
        for (int i = 0; i < settings.endpoint_count; i++)
            if (o->passed & 1U << i && &o->attempts[i] != o->opened)
                endpoints_note_failure(&page->order, i, 0);
    o->timeouts = o->has_timed_out && !o->opened ? o->timeouts + 1 : 0;
    if (o->opened) {
        take_socket(page);
    } else {
        opening_note_crowd(page, o->page_count, 0);
        fall_back(page);
    }
}

static void try_next_endpoint(struct page *page)
{
    struct opening *o = &page->opening;
    int endpoint = endpoints_next(&page->order, o->passed);
    if (o->opened || endpoint < 0 || is_round_over(o)) {
        end_round(page);
        return;
    }
    o->awaited = &o->attempts[endpoint];
    o->tried_at_ms = now_ms;
    report_step(page, endpoint, "tries for %.0f ms", timeout_ms(o));
    if (!is_pending(o, endpoint))
        start_attempt(o->awaited, endpoint);
    continue_after(page, timeout_ms(o), pass_endpoint);
}

void opening_start(struct page *page)
{
    struct opening *o = &page->opening;
    o->has_timed_out = false;
    if (!may_open(o)) {
        fall_back(page);
        return;
    }
    double delay_ms = o->opened ? 0 : fmax(0, o->spread_ms) * drand48();
    continue_after(page, delay_ms, start_round);
}

void opening_init(struct page *page)
{
    page->opening = (struct opening){.timer = {.owner = page}};
    for (int i = 0; i < settings.endpoint_count; i++) {
        struct attempt *attempt = &page->opening.attempts[i];
        attempt->connection.page = page;
        attempt->timer = (struct timer){.run = on_attempt_timeout, .owner = attempt};
    }
}

void opening_destroy(struct page *page)
{
    timer_clear(&page->opening.timer);
    for (int i = 0; i < settings.endpoint_count; i++) {
        timer_clear(&page->opening.attempts[i].timer);
        connection_destroy(&page->opening.attempts[i].connection);
    }
}
