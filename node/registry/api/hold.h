// SPDX-License-Identifier: Apache-2.0
/* hold.h - ties everything that outlives its request to the access token of that request
 *
 * The router calls hold_exchange for every request that its route has not answered completely, so
 * long polls, jobs and responses in parts need no code of their own. Streams and queued messages
 * outlive the exchange, and therefore embed a struct hold. */
#pragma once

#include <stdbool.h>
#include <sys/queue.h>

#include "node/registry/api/caller.h"

/* Zeroed memory is valid, and is tied to no token. */
struct hold {
    LIST_ENTRY(hold) next;
    struct api *api;
    void (*end)(struct hold *); /* NULL if there is no token */
    struct claims *claims;      /* owned; NULL unless hold_begin has found a token */
    bool keeps_service;         /* a service is removed when the token expires */
    /* Set by hold_until_revoked; "" if there is no token. */
    char token_id[CLAIMS_ID_SIZE];
};
LIST_HEAD(holds, hold);

/* Calls `end` when the caller's token expires, is revoked or loses its key. `end` must close the
 * connection, and may call hold_end. */
void hold_begin(struct api *, struct hold *, const struct caller *, void (*end)(struct hold *));
/* Calls `end` when the token with this ID is revoked, but not when it expires: a message may be
 * queued for days, and `aurora send` uses a token that lasts a minute. An empty ID stands for no
 * token. Returns false, and does nothing, if the token has already been revoked. */
bool hold_until_revoked(struct api *, struct hold *, const char *token_id,
                        void (*end)(struct hold *));
void hold_end(struct hold *);

/* Cancels this request, as if its client had disconnected, if the caller's token becomes invalid
 * before the response is complete. The client gets 401, or a response that is cut off. */
void hold_exchange(struct api *, struct http_exchange *, const struct caller *);

/* Ends all holds whose token has become invalid. Call this regularly. */
void holds_look(struct api *);
/* Like holds_look, but returns at once unless a token was revoked or a key removed since. */
void holds_catch_up(struct api *);
