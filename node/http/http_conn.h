// SPDX-License-Identifier: Apache-2.0
/* http_conn.h - one HTTP/1.1 connection, without any I/O
 *
 * This layer knows nothing about sockets. It takes received bytes in arbitrary pieces, passes the
 * requests to the application one by one, and returns the bytes to send, with responses in request
 * order. Everything is limited: the size of headers and body, the number of pipelined requests, the
 * unsent bytes, and the time for each step. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "gossip/base/addr.h"
#include "node/http/http.h"
#include "node/http/http_budget.h"
#include "node/http/http_parse.h"
#include "node/http/http_receipt.h"

struct http_address;
struct request_reading;

struct http_conn {
    struct http *http;
    struct addr from;
    bool is_named; /* `from` was named by a trusted proxy with the PROXY protocol */
    struct http_client *client;
    struct http_address *address; /* counts the connection; NULL without a socket */
    enum http_over exceeded;      /* the limit that a spare connection exceeds, else OVER_NONE */
    /* The connection's entries in the queues of http_client.h. */
    struct fair_work turns[HTTP_TURNS];
    struct idle_conn idle;
    struct http_parse parse;
    struct http_budget_part large;   /* budget reserved for a large request body */
    struct request_reading *reading; /* set while another thread parses a large body, else NULL */

    struct http_exchange *first, *last;
    size_t exchange_count, unsent_bytes;
    bool has_socket;
    struct http_receipt *receipts;  /* of responses that are written, but may not have arrived */
    struct http_exchange *deferred; /* a response that takes several steps; NULL if there is none */
    /* True if no more requests are read from this connection: the last one has arrived, or a syntax
     * error makes it impossible to find the next one. */
    bool is_closing;
    bool was_refused; /* the client may still be sending, so the socket must be closed gracefully */
    bool is_paused;   /* no input is read until the next call to http_conn_on_time */
    /* True if no more responses can be sent, because one was cut off or the client left before its
     * end. */
    bool is_over;
    bool is_cut_off; /* the last response is incomplete; see http_conn_is_cut_off */

    /* Stream that takes over the connection after the last response, or NULL. */
    struct http_stream *stream;
    bool is_in_reserve; /* the stream exceeds its address's limit (HTTP_RESERVE) */
    bool has_output;    /* the stream had data to send at the last check */
    bool is_blocked;    /* the socket's send buffer is full, and stream data is left */

    uint64_t read_deadline_ms, write_deadline_ms;
    size_t write_step_bytes; /* bytes sent since write_deadline_ms was set */
};

void http_conn_init(struct http_conn *, struct http *, const struct addr *from);
/* Initialises a connection without a socket, for requests that the program itself makes on behalf
 * of a client (http_inner_ask). */
void http_conn_init_inner(struct http_conn *, struct http *, const struct addr *from);
/* Frees the connection. Calls http_application.forget for each unanswered request. */
void http_conn_free(struct http_conn *);
/* Counts a stream or a long poll as opened or closed, for the limits on streams. */
void http_conn_count_stream(struct http_conn *, bool is_opened);

/* Sets the client's address to the one named by a trusted proxy. Call this before the first
 * request. */
void http_conn_name(struct http_conn *, const struct addr *from);

/* Processes input and returns the number of bytes consumed. Consumes less than `len` only if
 * http_conn_may_read is false or the current step is over. Once is_closing is set, ignores all
 * input. */
size_t http_conn_feed(struct http_conn *, const void *data, size_t len);
bool http_conn_may_read(const struct http_conn *);
/* Returns true if the socket should be watched for input. It is watched even while no requests are
 * read, to detect that the client has closed the connection. */
bool http_conn_listens(const struct http_conn *);
/* Call this when the client has closed its side. Ends the stream, and answers an incomplete request
 * with an error. */
void http_conn_end(struct http_conn *);
/* Sends an error and reads no more requests. */
void http_conn_refuse(struct http_conn *, unsigned status, const char *text);

/* Fills `iov` with the next data to send. `max` is the size of `iov`, at least 2. Returns the
 * number of entries used. */
int http_conn_output(struct http_conn *, struct iovec *iov, int max);
/* If the next response is in a memory file (memfd), returns the file's descriptor, and sets *at and
 * *len to the range that remains to be sent. Otherwise returns -1. */
int http_conn_file(const struct http_conn *, size_t *at, size_t *len);
/* Call this after `len` bytes have been sent. */
void http_conn_sent(struct http_conn *, size_t len);
/* Call this once the socket accepts no more data. Returns true if some is left, so that the socket
 * must be watched for writing. */
bool http_conn_settle(struct http_conn *);
/* Runs one step of the unfinished response, if there is one. */
void http_conn_resume(struct http_conn *);
/* Returns true if the client cancels its request by closing its side of the connection. This is the
 * case while the response is being sent in parts, or if the exchange has ends_with_client. */
bool http_conn_may_be_left(const struct http_conn *);
/* Returns true while a response is being sent in parts. */
bool http_conn_in_parts(const struct http_conn *);
/* Returns true if the last response is incomplete and the connection must be closed with a TCP
 * reset. Without a reset, an HTTP/1.0 client would think that the response was complete, since the
 * end of the connection marks the end of the body. */
bool http_conn_is_cut_off(const struct http_conn *);
/* Returns true if the connection has nothing more to send and can be closed. */
bool http_conn_is_done(const struct http_conn *);

enum http_conn_fate {
    CONN_STAYS = 0,
    CONN_SPEAKS, /* the request timed out; send a 408 response before closing */
    CONN_GOES,   /* must be closed: the client is not reading, or was idle for too long */
};
/* Checks all deadlines. Call this regularly. */
enum http_conn_fate http_conn_on_time(struct http_conn *);

/* Returns an idle connection that may be closed to make room for `newcomer`, or NULL. If `is_own`,
 * chooses a connection of the same client, otherwise one of the client with the most idle
 * connections. `newcomer` may be NULL. */
struct http_conn *http_conn_idlest(struct http *, const struct http_conn *newcomer, bool is_own);
/* Marks the connection as in use. Call this if its socket has input that has not been passed to
 * http_conn_feed yet. */
void http_conn_wake(struct http_conn *);

/* --- Moving to another thread --- */

/* Returns true if another thread must answer the next request, and all earlier responses have been
 * sent. */
bool http_conn_is_moving(const struct http_conn *);
/* Removes and returns the request that moves to another thread with the connection. The caller owns
 * it. */
struct http_message *http_conn_leave(struct http_conn *);
/* Call this if the connection cannot move to another thread, because that thread's queue is full.
 * Answers the request with an error. */
void http_conn_stay(struct http_conn *, unsigned status, const char *text);
/* Answers a request after another thread has received or parsed it. Takes ownership of the
 * message. */
void http_conn_arrive(struct http_conn *, struct http_message *);

/* --- Queues (http_client.h) --- */

/* Adds the connection to the given queue, unless it is already there. */
void http_conn_enqueue(struct http_conn *, enum http_turn);
/* Removes the connection from the given queue. */
void http_conn_dequeue(struct http_conn *, enum http_turn);
/* Removes and returns the next connection in the given queue, or NULL if the queue is empty. */
struct http_conn *http_conn_next(struct http *, enum http_turn);

/* --- For files of node/http/ only --- */

struct http_exchange *http_exchange_new(struct http *);
void http_exchange_free(struct http *, struct http_exchange *);
/* Called when a response is ready to be sent. For a response in parts, only the headers are
 * ready. */
void http_conn_answered(struct http_conn *, struct http_exchange *);
/* Adds to the count of unsent bytes. If it is high, no more requests are read. */
void http_conn_owes(struct http_conn *, size_t bytes);
/* Restarts the time limit for the client to read the next HTTP_WRITE_STEP_BYTES. */
void http_conn_begin_step(struct http_conn *);
