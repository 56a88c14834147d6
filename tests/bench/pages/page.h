// SPDX-License-Identifier: Apache-2.0
/* page.h - a simulated page, and the functions of the files that each imitate a part of it */
#pragma once

#include "tests/bench/pages/client_rules.h"
#include "tests/bench/pages/connection.h"

#include <netinet/in.h>
#include <sys/queue.h>

#define ENDPOINTS_MAX    8
#define SLOTS_MAX        262144
#define SAMPLE_SIZE      5
#define PRINTF(position) __attribute__((format(printf, position, (position) + 1)))

/* A peer ID looks like a random UUID, and ends with the page's number. */
#define PEER_ID            "visitor-%08x" PEER_ID_MIDDLE "%012u"
#define PEER_ID_MIDDLE     "-0000-4000-8000-"
#define PEER_ID_OF(number) (number) * 2654435761U, (number)
#define PEER_FIELDS                                                        \
    "\"peer_id\":\"" PEER_ID "\",\"port\":0,\"archetypes\":[\"browser\"]," \
    "\"address\":\"unreachable.invalid\",\"ttl_seconds\":%u,\"metadata\":{}"
#define COMMON_HEADERS                                                                        \
    "Host: %s\r\nOrigin: https://example.net\r\nAccept-Encoding: gzip, deflate, br, zstd\r\n" \
    "User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) "     \
    "Chrome/140.0.0.0 Safari/537.36\r\n"
#define NO_CACHE_HEADERS "Pragma: no-cache\r\nCache-Control: no-cache\r\n"

enum { CLOSE_NORMAL = 1000, CLOSE_GOING_AWAY = 1001, CLOSE_BROKEN = 1006, CLOSE_RESTART = 1012 };

struct settings {
    bool is_peerjs, uses_tls;
    struct sockaddr_in endpoints[ENDPOINTS_MAX];
    int endpoint_count;
    char *host;
    const char *shared_path;
    unsigned max_keepalive_ms, ttl_seconds, slot_count, first_slot, total_slots, seed;
    uint32_t first_source, source_count;
};

/* Counts of this process. The first four are current, and the others cumulative. */
struct totals {
    long up[ENDPOINTS_MAX], down, arriving, calls;
    long heartbeats, signals, requests, connections;
    long handshakes, handshakes_done, handshakes_resumed;
};

extern struct settings settings;
extern struct totals totals;

enum request_kind {
    REQUEST_REGISTER,
    REQUEST_HEARTBEAT,
    REQUEST_BUNDLE,
    REQUEST_SAMPLE,
    REQUEST_ICE
};

struct endpoint_order {
    int shuffled[ENDPOINTS_MAX], current;
    double failed_at_ms[ENDPOINTS_MAX], working_since_ms; /* 0 means never */
    unsigned forgotten;                                   /* one bit for each endpoint */
};

struct requests {
    struct connection connection;
    struct timer timer;
    unsigned queued, tried; /* one bit for each kind, and for each endpoint */
    enum request_kind kind;
    bool is_active;
    double began_at_ms, sent_at_ms;
};

struct attempt {
    struct connection connection; /* first, so that its callbacks find the attempt */
    struct timer timer;
    double began_at_ms, duration_ms;
};

struct opening {
    struct attempt attempts[ENDPOINTS_MAX];
    struct attempt *opened, *awaited;
    struct timer timer;
    unsigned passed, page_count, failures, refusals, timeouts;
    double spread_ms, round_at_ms, tried_at_ms, refused_until_ms;
    bool has_timed_out, has_retried;
};

struct websocket {
    struct connection *connection; /* NULL if the page has none */
    struct timer timer;
    unsigned page_count, last_id;
    double round_trip_ms, heartbeat_at_ms;
    bool is_registered, accepts_reports, uses_cheaper_messages, awaits_ice;
};

struct page {
    unsigned number, slot;
    bool greets, was_registered, has_ice_servers;
    double opened_at_ms, loaded_at_ms, lost_at_ms, expires_at_ms, ice_fetched_at_ms;
    struct endpoint_order order;
    struct requests requests;
    struct opening opening;
    struct websocket websocket;
    LIST_HEAD(, call) calls;
};

/* settings.c */
void settings_parse(int argc, char **argv);

/* page.c */
void pages_init(void);
void page_open(struct page *page, unsigned slot, bool greets);
void page_close(struct page *page);
void page_on_registered(struct page *page);
void page_on_dropped(struct page *page, int endpoint, const char *cause);
/* The status is 0 if no endpoint has answered. Only a sample has a body. */
void page_on_response(struct page *page, enum request_kind kind, int status, const char *body);
bool page_has_left(unsigned number);
/* Calls a random page of any process, unless it finds none. */
void page_call_random(struct page *page);
/* Returns the number of the page whose peer ID starts the text, or 0. */
unsigned page_number_in(const char *text);
void report(const char *event, const char *format, ...) PRINTF(2);
void report_problem(const char *what, int status);
/* Records a step on the way back of a page that has lost its WebSocket. */
void report_step(const struct page *page, int endpoint, const char *format, ...) PRINTF(3);

/* endpoints.c */
void endpoints_shuffle(struct endpoint_order *order);
/* Returns the best endpoint whose bit is not set, or -1. */
int endpoints_next(struct endpoint_order *order, unsigned tried);
/* Returns the header Host for the client's requests. It is valid until the next call. */
const char *endpoints_host(int endpoint);
void endpoints_note_answer(struct endpoint_order *order, int endpoint);
void endpoints_note_failure(struct endpoint_order *order, int endpoint, double waited_ms);
bool is_node_fault(int status);

/* requests.c */
void requests_init(struct page *page);
void requests_add(struct page *page, enum request_kind kind);
void requests_destroy(struct page *page);
/* Returns the status of the response that starts the text. */
int status_of(const char *response);

/* opening.c */
void opening_init(struct page *page);
void opening_start(struct page *page);
/* Counts failures to register, and starts again after a pause. */
void opening_back_off(struct page *page, unsigned failures);
/* Spreads the next attempts as a crowd of this size does, less what the failure has spread. */
void opening_note_crowd(struct page *page, unsigned page_count, double already_spread_ms);
void opening_on_response(struct page *page, enum request_kind kind, int status);
void opening_destroy(struct page *page);

/* websocket.c */
void websocket_request_upgrade(struct connection *connection);
void websocket_start(struct page *page, struct connection *connection, double handshake_ms);
void websocket_send(struct page *page, const char *format, ...) PRINTF(2);
/* Requests the ICE servers over the WebSocket of a crowded node, and otherwise over HTTP. */
void websocket_request_ice(struct page *page);
void websocket_close(struct page *page, int code);
/* Returns what follows the first `prefix` in the text, or "". */
const char *text_after(const char *text, const char *prefix);

/* calls.c */
void calls_start(struct page *page, unsigned callee);
void calls_send_audit(struct page *page, unsigned recipient);
void calls_on_ice_response(struct page *page, int status);
void calls_on_registered(struct page *page);
void calls_on_receipt(struct page *page, unsigned id, int status);
void calls_on_signal(struct page *page, const char *message);
void calls_end_abandoned(struct page *page);
void calls_destroy(struct page *page);

/* signals.c */
enum signal_kind {
    SIGNAL_OFFER,
    SIGNAL_ANSWER,
    SIGNAL_CANDIDATE,
    SIGNAL_AUDIT,
    SIGNAL_CANCEL,
    SIGNAL_END,
    SIGNAL_OTHER
};

struct signal {
    enum signal_kind kind;
    unsigned other_page, session;
};

/* Returns the ID that the node's receipt will have. PeerServer sends none. */
unsigned signal_send(struct page *page, struct signal signal);
struct signal signal_parse(const char *message);
