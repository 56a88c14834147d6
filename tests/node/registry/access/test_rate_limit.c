// SPDX-License-Identifier: Apache-2.0
/* test_rate_limit.c - rate limits per client: one client's requests do not affect others */
#include "node/registry/access/rate_limit.h"

#include <criterion/criterion.h>

#include "crypto/key.h"
#include "node/system/net.h"

static struct limiter *pace;

static void begin(void)
{
    cr_assert(key_library_init());
    pace = limiter_new(&(struct rate_limits){.per_second = {10, 2, 0}, .spares_loopback = true});
}

static void end(void)
{
    limiter_free(pace);
}

TestSuite(rate_limit, .init = begin, .fini = end);

static uint64_t client(const char *text)
{
    struct addr addr;

    cr_assert(net_parse(text, 0, &addr));
    return limiter_address(pace, &addr);
}

static unsigned taken(uint64_t who, enum rate_kind kind, uint64_t now_ms)
{
    unsigned count = 0;

    while (count < 1000 && limiter_take(pace, who, kind, now_ms) == 0)
        count++;
    return count;
}

Test(rate_limit, a_client_may_hurry_and_then_has_its_rate)
{
    uint64_t who = client("192.0.2.1");

    cr_assert_eq(taken(who, RATE_REQUESTS, 1000), 10 * RATE_BURST_S);
    cr_assert_eq(limiter_take(pace, who, RATE_REQUESTS, 1000), 1, "seconds to wait");
    cr_assert_eq(taken(who, RATE_REQUESTS, 2000), 10);
    cr_assert_eq(taken(who, RATE_REQUESTS, 60000), 10 * RATE_BURST_S);
}

Test(rate_limit, kinds_and_clients_do_not_touch_one_another)
{
    uint64_t who = client("192.0.2.1"), other = client("192.0.2.2");

    taken(who, RATE_REQUESTS, 1000);
    cr_assert_eq(taken(who, RATE_REGISTRATIONS, 1000), 2 * RATE_BURST_S);
    cr_assert_eq(taken(who, RATE_MESSAGES, 1000), 1000, "0 is no limit");
    cr_assert_eq(taken(other, RATE_REQUESTS, 1000), 10 * RATE_BURST_S);
    cr_assert_eq(taken(limiter_token(pace, span_of_text("x")), RATE_REQUESTS, 1000), 50);
}

Test(rate_limit, a_household_is_one_client_and_this_machine_is_none)
{
    cr_assert_eq(client("2001:db8::1"), client("2001:db8::2"));
    cr_assert_neq(client("2001:db8::1"), client("2001:db8:0:1::1"));
    cr_assert_eq(client("127.0.0.1"), 0);
    cr_assert_eq(taken(0, RATE_REQUESTS, 1), 1000);
}

Test(rate_limit, a_million_others_make_nobody_wait)
{
    uint64_t busy = client("192.0.2.1");

    taken(busy, RATE_REQUESTS, 1000);
    for (uint64_t who = 1; who < 2000000; who += 2)
        cr_assert_eq(limiter_take(pace, who << 9 | who, RATE_REQUESTS, 1000), 0);
}
