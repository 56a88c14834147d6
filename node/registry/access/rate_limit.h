// SPDX-License-Identifier: Apache-2.0
/* rate_limit.h - rate limits for each client
 *
 * Limits apply to each address (or /64 prefix in IPv6) and to each access token. After an idle
 * period, a client may exceed its rate for RATE_BURST_S. All threads share the counters without a
 * lock, so two simultaneous requests may be counted as one. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "gossip/base/addr.h"

enum rate_kind { RATE_REQUESTS = 0, RATE_REGISTRATIONS, RATE_MESSAGES, RATE_KINDS };

#define RATE_BURST_S 5

/* Requests per second allowed for each client; 0 means unlimited. */
struct rate_limits {
    uint32_t per_second[RATE_KINDS];
    /* True to exempt loopback addresses, because a local proxy may send all its clients' requests
     * from there. */
    bool spares_loopback;
};

struct limiter;

struct limiter *limiter_new(const struct rate_limits *);
void limiter_free(struct limiter *);

/* Returns the key for counting the requests from an address, or 0 if the address has no limit. */
uint64_t limiter_address(const struct limiter *, const struct addr *);
/* Returns the key for counting the requests with an access token. */
uint64_t limiter_token(const struct limiter *, struct span id);
/* Counts a request. Returns 0 if it is allowed, or the number of seconds to wait. */
unsigned limiter_take(struct limiter *, uint64_t who, enum rate_kind, uint64_t now_ms);
/* Like limiter_take, but counts `count` requests towards a rate that the caller chooses. */
unsigned limiter_take_at_rate(struct limiter *, uint64_t who, enum rate_kind, uint64_t per_second,
                              uint64_t count, uint64_t now_ms);

/* An action whose full cost was unknown when it was first counted. */
struct rate_charge {
    uint64_t per_second;
    uint64_t count;         /* the full cost */
    uint64_t counted_count; /* what has already been counted; may be more than the full cost */
};
/* Like limiter_take_at_rate, but allows an action of any cost while the client has any allowance
 * left. The excess is a debt, and all further actions of this kind wait until it is paid. */
unsigned limiter_take_on_credit(struct limiter *, uint64_t who, enum rate_kind, struct rate_charge,
                                uint64_t now_ms);
/* Counts a further cost of an action that has already been allowed. */
void limiter_add_debt(struct limiter *, uint64_t who, enum rate_kind, uint64_t per_second,
                      uint64_t count, uint64_t now_ms);
