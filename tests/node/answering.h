// SPDX-License-Identifier: Apache-2.0
/* answering.h - test fixture: HTTP connections on which the test answers the requests */
#pragma once

#include "base/prng.h"
#include "tests/node/asking.h"

/* Prepares each test. Use it as TestSuite(name, .init = answering_begin, .fini = stage_end). */
void answering_begin(void);

/* Sends a request over the connection. Returns its exchange, which the test must answer, or NULL if
 * the request is incomplete or the server is not reading. */
struct http_exchange *conn_asked(struct http_conn *, const char *request);

/* Returns a random number generator with this seed. */
struct prng dice_of(uint32_t seed);
void dice_fill(struct prng *, void *bytes, size_t len);

/* Reads up to `max` bytes from the connection in random pieces, as a client's socket might deliver
 * them. Appends them to `heard`, unless that is NULL. Returns the number of bytes read. */
size_t conn_read(struct http_conn *, struct prng *, size_t max, struct buffer *heard);
