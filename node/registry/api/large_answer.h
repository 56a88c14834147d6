// SPDX-License-Identifier: Apache-2.0
/* large_answer.h - responses whose body another thread writes
 *
 * Writing a megabyte of text as a JSON string takes milliseconds, during which the HTTP thread can
 * serve other clients. */
#pragma once

#include "node/registry/api/api_answer.h"
#include "node/system/background.h"

/* Embedded in a struct with everything that `write` needs. */
struct large_answer {
    struct background_task task; /* must be first, because task pointers are cast to this struct */
    struct api *api;
    struct http_exchange *exchange; /* NULL once the client has disconnected */
    struct buffer body;
    /* Writes the body. Called on another thread if the answer is large, so it may only use the
     * struct that contains this one. */
    void (*write)(struct large_answer *);
    /* Called last, on the HTTP thread, to free the struct. `is_sent` is false if the client has
     * disconnected, or if there was no room for the body. */
    void (*end)(struct large_answer *, bool is_sent);
};

/* Answers with status 200 and the body. If the response is already being sent in parts, the body is
 * its last part. `bytes` is the approximate length of the body. */
void large_answer_begin(struct large_answer *, struct api *, struct http_exchange *, size_t bytes);
