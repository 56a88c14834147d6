// SPDX-License-Identifier: Apache-2.0
/* http_receipt.h - reports whether a response has reached the client's machine
 *
 * A successful write() proves little: the client may have closed the connection, or its laptop may
 * be asleep. So this waits for the client's TCP acknowledgement. Even that does not prove that the
 * client's program has read the response. */
#pragma once

#include <stdbool.h>

struct http_conn;

/* Embedded in the application's struct. Assign it to http_exchange.receipt before answering. */
struct http_receipt {
    struct http_receipt *next;
    /* Called once. It must not answer requests, because the connection may be closing. */
    void (*done)(struct http_receipt *, bool is_received);
};

/* Call this when the last byte of the receipt's response has been written. */
void http_receipt_await(struct http_conn *, struct http_receipt *);
/* Completes the connection's receipts if the client has received all that was written to `fd`,
 * or never will. */
void http_receipts_check(struct http_conn *, int fd);
void http_receipts_end(struct http_conn *, bool is_received);
