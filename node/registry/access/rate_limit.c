// SPDX-License-Identifier: Apache-2.0
/* rate_limit.c - rate limits for each client */
#include "node/registry/access/rate_limit.h"

#include <stdatomic.h>

#include "base/mem.h"
#include "crypto/hash.h"
#include "crypto/key.h"
#include "node/system/net.h"

/* Size of the table of recent clients. It works like a set-associative cache: each client can only
 * be in one set of WAYS entries. If that set is full, the client that has used the least of its
 * allowance is dropped, because forgetting it makes the smallest difference. */
#define SETS 8192
#define WAYS 4

#define SECOND_NS UINT64_C(1000000000)
#define BURST_NS  (RATE_BURST_S * SECOND_NS)

/* A client's use of its rate limit, stored as a time (`paid_ns`) that each request moves further
 * into the future. A request is refused if this time is too far ahead. */
struct account {
    atomic_uint_fast64_t who, paid_ns;
};

struct limiter {
    struct rate_limits limits;
    uint8_t hash_key[HASH_SHORT_KEY_BYTES];
    struct account accounts[SETS][WAYS];
};

struct limiter *limiter_new(const struct rate_limits *limits)
{
    struct limiter *pace = mem_alloc(sizeof *pace);

    pace->limits = *limits;
    key_random(pace->hash_key, sizeof pace->hash_key);
    return pace;
}

void limiter_free(struct limiter *pace)
{
    mem_free(pace);
}

uint64_t limiter_address(const struct limiter *pace, const struct addr *addr)
{
    if (pace->limits.spares_loopback && net_is_loopback(addr))
        return 0;
    struct addr key = net_client_of(addr);
    return hash_short(key.ip, sizeof key.ip, pace->hash_key) | 1;
}

uint64_t limiter_token(const struct limiter *pace, struct span id)
{
    return hash_short(id.data, id.len, pace->hash_key) | 1;
}

static struct account *account_of(struct limiter *pace, uint64_t who)
{
    struct account *set = pace->accounts[(who >> 8) % SETS], *found = &set[0];

    for (size_t i = 0; i < WAYS; i++) {
        if (atomic_load_explicit(&set[i].who, memory_order_relaxed) == who)
            return &set[i];
        if (atomic_load_explicit(&set[i].paid_ns, memory_order_relaxed) <
            atomic_load_explicit(&found->paid_ns, memory_order_relaxed))
            found = &set[i];
    }
    atomic_store_explicit(&found->who, who, memory_order_relaxed);
    atomic_store_explicit(&found->paid_ns, 0, memory_order_relaxed);
    return found;
}

unsigned limiter_take(struct limiter *pace, uint64_t who, enum rate_kind kind, uint64_t now_ms)
{
    return limiter_take_at_rate(pace, who, kind, pace->limits.per_second[kind], 1, now_ms);
}

/* Returns the seconds until an account that is paid until `paid_ns` is within its burst, or 0. */
static unsigned account_wait_s(uint64_t paid_ns, uint64_t now_ns)
{
    return paid_ns - now_ns > BURST_NS ? (unsigned)((paid_ns - now_ns - BURST_NS) / SECOND_NS) + 1
                                       : 0;
}

unsigned limiter_take_at_rate(struct limiter *pace, uint64_t who, enum rate_kind kind,
                              uint64_t per_second, uint64_t count, uint64_t now_ms)
{
    uint64_t now_ns = now_ms * 1000000;

    if (who == 0 || per_second == 0)
        return 0;
    struct account *account = account_of(pace, who + 2 * (uint64_t)kind);
    uint64_t paid_ns = atomic_load_explicit(&account->paid_ns, memory_order_relaxed);
    if (paid_ns < now_ns)
        paid_ns = now_ns;
    paid_ns += count * (SECOND_NS / per_second);
    unsigned wait_s = account_wait_s(paid_ns, now_ns);
    if (wait_s == 0)
        atomic_store_explicit(&account->paid_ns, paid_ns, memory_order_relaxed);
    return wait_s;
}

unsigned limiter_take_on_credit(struct limiter *pace, uint64_t who, enum rate_kind kind,
                                struct rate_charge charge, uint64_t now_ms)
{
    struct account *account = account_of(pace, who + 2 * (uint64_t)kind);
    uint64_t paid_ns = atomic_load_explicit(&account->paid_ns, memory_order_relaxed);
    uint64_t now_ns = now_ms * 1000000, each_ns = SECOND_NS / charge.per_second;
    uint64_t refund_ns = charge.counted_count * each_ns;

    paid_ns = paid_ns > now_ns + refund_ns ? paid_ns - refund_ns : now_ns;
    unsigned wait_s = account_wait_s(paid_ns, now_ns);
    if (wait_s == 0)
        atomic_store_explicit(&account->paid_ns, paid_ns + charge.count * each_ns,
                              memory_order_relaxed);
    return wait_s;
}

void limiter_add_debt(struct limiter *pace, uint64_t who, enum rate_kind kind, uint64_t per_second,
                      uint64_t count, uint64_t now_ms)
{
    struct account *account = account_of(pace, who + 2 * (uint64_t)kind);
    uint64_t paid_ns = atomic_load_explicit(&account->paid_ns, memory_order_relaxed);
    uint64_t now_ns = now_ms * 1000000;

    paid_ns = (paid_ns > now_ns ? paid_ns : now_ns) + count * (SECOND_NS / per_second);
    atomic_store_explicit(&account->paid_ns, paid_ns, memory_order_relaxed);
}
