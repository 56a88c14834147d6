// SPDX-License-Identifier: Apache-2.0
/* busy_stage.h - a node without sockets that measures how long its HTTP thread is busy at a time
 *
 * Other clients wait until each call returns, so the longest one counts. Measures this thread's CPU
 * time, so that other programs don't matter. */
#pragma once

#include "base/span.h"
#include "tests/node/http_stage.h"

/* The node and its clients. `asker` and `worker` are connected to GET /v1/connect at first, and
 * `plain` is an HTTP connection. */
extern struct http_stage *stage;
extern struct http_conn *asker, *worker, *plain;
extern double longest_us;  /* duration of the longest call since busy_open */
extern size_t heard_bytes; /* bytes that all clients have received since busy_open */

void fail(const char *what);
void busy_open(void);
void busy_close(void);
/* Sends data from a client. */
void busy_feed(struct http_conn *, const char *data, size_t len);
/* Sends a message that consists of these three parts over a WebSocket. */
void busy_say(struct http_conn *, const char *head, struct span text, const char *tail);
/* Runs the event loop until the clients have received this many bytes. */
void busy_run(size_t bytes);
/* Runs the event loop until the worker has a job, and returns the job's number. */
uint64_t busy_wait_for_job(void);
/* Replaces `asker` and `worker` with WebSocket clients of other protocols. */
void busy_connect_others(const char *asker_target, const char *worker_target);
