// SPDX-License-Identifier: Apache-2.0
/* calls.c - a page's calls, with the rules of negotiation.js for repeating their messages
 *
 * Every call that gets an answer finds a direct path, even if a candidate is still missing. No STUN
 * request is sent, so no call waits for network_probe.js. An audit is a call with only one message.
 */
#include "tests/bench/pages/page.h"

#include <math.h>

/* Roughly Chromium's times on a local network. */
#define GATHERING_MS  40
#define CONNECTING_MS 35

enum call_state { AWAITING_SERVERS, GATHERING, SIGNALLING, CONNECTING, ESTABLISHED };
enum candidate_state { CANDIDATE_NOT_DUE, CANDIDATE_SENT, CANDIDATE_FAILED };

struct call {
    LIST_ENTRY(call) link;
    struct page *page;
    struct signal signal; /* what this side sends */
    enum call_state state;
    struct timer step, deadline;
    double began_at_ms;
    unsigned message_id, candidate_id, deliveries, failures;
    int last_status;
    enum candidate_state candidate;
};

static unsigned last_session;

static bool is_caller(const struct call *call)
{
    return call->signal.kind == SIGNAL_OFFER;
}

static void report_outcome(const struct call *call, const char *outcome)
{
    totals.calls--;
    report("call", "\"began\":%.3f,\"seconds\":%.3f,\"outcome\":\"%s\"", call->began_at_ms / 1000,
           (now_ms - call->began_at_ms) / 1000, outcome);
}

static void destroy(struct call *call)
{
    timer_clear(&call->step);
    timer_clear(&call->deadline);
    LIST_REMOVE(call, link);
    free(call);
}

static void notify(const struct call *call, enum signal_kind kind)
{
    if (call->page->websocket.is_registered)
        signal_send(call->page,
                    (struct signal){kind, call->signal.other_page, call->signal.session});
}

static bool may_report(const struct page *page)
{
    return page->websocket.is_registered && page->websocket.accepts_reports;
}

/* The status is 0 after a timeout. */
static void fail(struct call *call, int status)
{
    char outcome[24] = "timeout";
    if (status)
        snprintf(outcome, sizeof outcome, "status-%d", status);
    if (is_caller(call))
        report_outcome(call, page_has_left(call->signal.other_page) ? "left" : outcome);
    if (is_caller(call) && may_report(call->page))
        websocket_send(call->page, "{\"type\":\"call\",\"outcome\":\"failed\",\"reason\":\"%s\"}",
                       status ? "unavailable" : "timeout");
    if (is_caller(call) && !status)
        notify(call, SIGNAL_CANCEL);
    destroy(call);
}

static void on_deadline(void *call)
{
    fail(call, 0);
}

static void repeat_after(struct call *call, double first_ms, unsigned count)
{
    double delay_ms = fmin(first_ms * pow(BACKOFF_FACTOR, count), BACKOFF_MAX_MS);
    timer_set(&call->step, delay_ms * (0.75 + drand48() / 2));
}

/* Until the call is established, its candidate is repeated with its description instead. */
static void retry_candidate_if_failed(struct call *call)
{
    if (call->state == ESTABLISHED && call->candidate == CANDIDATE_FAILED &&
        !page_has_left(call->signal.other_page))
        repeat_after(call, RETRY_MS, call->failures++);
}

static void establish(struct call *call)
{
    call->state = ESTABLISHED;
    timer_clear(&call->step);
    timer_clear(&call->deadline);
    retry_candidate_if_failed(call);
    if (is_caller(call))
        report_outcome(call, "ok");
    if (is_caller(call) && may_report(call->page))
        websocket_send(call->page, "{\"type\":\"call\",\"outcome\":\"direct\",\"connect_ms\":%.0f}",
                       now_ms - call->began_at_ms);
    /* PeerJS does not report the end of a call. */
    if (settings.is_peerjs || call->signal.kind == SIGNAL_AUDIT)
        destroy(call);
}

static void transmit_candidate(struct call *call)
{
    timer_clear(&call->step);
    if (!call->page->websocket.is_registered)
        return;
    call->candidate = CANDIDATE_SENT;
    call->candidate_id =
        signal_send(call->page, (struct signal){SIGNAL_CANDIDATE, call->signal.other_page,
                                                call->signal.session});
}

/* Without a WebSocket, the messages wait for calls_on_registered(). */
static void transmit(struct call *call)
{
    call->state = SIGNALLING;
    timer_clear(&call->step);
    if (!call->page->websocket.is_registered)
        return;
    call->message_id = signal_send(call->page, call->signal);
    if (!settings.is_peerjs && call->signal.kind != SIGNAL_AUDIT)
        transmit_candidate(call);
    if (settings.is_peerjs && !is_caller(call))
        timer_set(&call->deadline, 0);
}

static void gather(struct call *call)
{
    call->state = GATHERING;
    timer_set(&call->step, GATHERING_MS);
}

static void on_step(void *owner)
{
    struct call *call = owner;
    if (call->state == CONNECTING)
        establish(call);
    else if (call->state == ESTABLISHED)
        transmit_candidate(call);
    else
        transmit(call);
}

static void create(struct page *page, struct signal signal)
{
    struct call *call = resize(NULL, sizeof *call);
    *call = (struct call){
        .page = page,
        .signal = signal,
        .step = {.run = on_step, .owner = call},
        .deadline = {.run = on_deadline, .owner = call},
        .began_at_ms = now_ms,
    };
    LIST_INSERT_HEAD(&page->calls, call, link);
    timer_set(&call->deadline, CALL_TIMEOUT_MS);
    bool needs_servers = !settings.is_peerjs && signal.kind != SIGNAL_AUDIT;
    bool is_fresh = page->has_ice_servers && now_ms - page->ice_fetched_at_ms < FRESH_MS;
    /* A site's list has relays that outlast any benchmark, so a call waits only for the first. */
    if (!needs_servers || page->has_ice_servers)
        gather(call);
    if (needs_servers && !is_fresh)
        websocket_request_ice(page);
}

void calls_start(struct page *page, unsigned callee)
{
    totals.calls++;
    create(page, (struct signal){SIGNAL_OFFER, callee, ++last_session});
}

void calls_send_audit(struct page *page, unsigned recipient)
{
    create(page, (struct signal){SIGNAL_AUDIT, recipient, ++last_session});
}

void calls_on_ice_response(struct page *page, int status)
{
    struct call *call;
    if (status == 200) {
        page->has_ice_servers = true;
        page->ice_fetched_at_ms = now_ms;
    }
    LIST_FOREACH(call, &page->calls, link)
        if (call->state == AWAITING_SERVERS)
            gather(call);
}

void calls_on_registered(struct page *page)
{
    struct call *call;
    LIST_FOREACH(call, &page->calls, link)
        if (call->state == SIGNALLING) {
            call->deliveries = call->failures = 0;
            transmit(call);
        } else if (call->state == ESTABLISHED && call->candidate != CANDIDATE_NOT_DUE) {
            call->failures = 0;
            transmit_candidate(call);
        }
}

/* An offer is repeated until it is answered, and any message until it is delivered. A refusal ends
 * the call, as does a second 503 in a row. */
static void on_receipt(struct call *call, int status)
{
    bool is_fatal = !is_node_fault(status) || (status == 503 && call->last_status == 503);
    call->last_status = status;
    if (status != 200 && !page_has_left(call->signal.other_page))
        report_problem("message", status);
    if (status != 200 && is_fatal)
        fail(call, status);
    else if (status != 200)
        repeat_after(call, RETRY_MS, call->failures++);
    else if (!is_caller(call))
        establish(call);
    else if (call->deliveries + 1 < DELIVERIES_MAX)
        repeat_after(call, REPEAT_MS, call->deliveries++);
}

/* A candidate's failure never ends the call. */
static void on_candidate_receipt(struct call *call, int status)
{
    if (status != 200 && !page_has_left(call->signal.other_page))
        report_problem("message", status);
    call->candidate = status == 200 ? CANDIDATE_NOT_DUE : CANDIDATE_FAILED;
    retry_candidate_if_failed(call);
}

void calls_on_receipt(struct page *page, unsigned id, int status)
{
    struct call *call;
    LIST_FOREACH(call, &page->calls, link)
        if (call->state == SIGNALLING && call->message_id == id) {
            on_receipt(call, status);
            return;
        } else if (call->candidate == CANDIDATE_SENT && call->candidate_id == id) {
            on_candidate_receipt(call, status);
            return;
        }
}

static struct call *find(struct page *page, struct signal received, enum signal_kind own_kind)
{
    struct call *call;
    LIST_FOREACH(call, &page->calls, link)
        if (call->signal.kind == own_kind && call->signal.session == received.session &&
            call->signal.other_page == received.other_page)
            break;
    return call;
}

void calls_on_signal(struct page *page, const char *message)
{
    struct signal signal = signal_parse(message);
    struct call *call =
        find(page, signal, signal.kind == SIGNAL_ANSWER ? SIGNAL_OFFER : SIGNAL_ANSWER);
    if (signal.kind == SIGNAL_AUDIT) {
        report("reached", "\"page\":%u", page->number);
    } else if (signal.kind == SIGNAL_OFFER && !call) {
        create(page, (struct signal){SIGNAL_ANSWER, signal.other_page, signal.session});
    } else if (signal.kind == SIGNAL_OFFER && call->state >= SIGNALLING) {
        transmit(call);
    } else if (signal.kind == SIGNAL_ANSWER && call && call->state == SIGNALLING) {
        call->state = CONNECTING;
        timer_set(&call->step, CONNECTING_MS);
    } else if (signal.kind == SIGNAL_END && call) {
        destroy(call);
    }
}

/* A browser ends a call as soon as the other page closes. The generator looks only when it sends a
 * heartbeat, since that page may belong to another process. */
void calls_end_abandoned(struct page *page)
{
    for (struct call *call = LIST_FIRST(&page->calls), *next; call; call = next) {
        next = LIST_NEXT(call, link);
        if (call->state == ESTABLISHED && page_has_left(call->signal.other_page)) {
            notify(call, SIGNAL_END);
            destroy(call);
        }
    }
}

void calls_destroy(struct page *page)
{
    for (struct call *call = LIST_FIRST(&page->calls), *next; call; call = next) {
        next = LIST_NEXT(call, link);
        if (is_caller(call) && call->state != ESTABLISHED)
            report_outcome(call, "left");
        destroy(call);
    }
}
