// SPDX-License-Identifier: Apache-2.0
/* test_net.c - classifies IP addresses */
#include "node/system/net.h"

#include <criterion/criterion.h>

static bool is_routable(const char *text)
{
    struct addr addr;

    cr_assert(net_parse(text, 80, &addr), "%s", text);
    return addr_is_routable(&addr);
}

Test(net, only_addresses_that_mean_the_same_everywhere_are_routable)
{
    const char *routable[] = {"192.0.2.7", "10.0.0.1", "169.253.0.1", "2001:db8::1", "fd12::1"};
    const char *others[] = {"0.0.0.0",         "127.0.0.1", "127.9.9.9", "169.254.7.7", "224.0.0.1",
                            "255.255.255.255", "::",        "::1",       "fe80::1",     "ff02::1",
                            "64:ff9b::7f00:1"};
    struct addr mapped = {.family = ADDR_IPV6, .ip = {[10] = 0xff, 0xff, 127, 0, 0, 1}};

    for (size_t i = 0; i < sizeof routable / sizeof *routable; i++)
        cr_assert(is_routable(routable[i]), "%s", routable[i]);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        cr_assert_not(is_routable(others[i]), "%s", others[i]);
    cr_assert_not(addr_is_routable(&mapped));
    cr_assert_not(addr_is_routable(&(struct addr){0}));
}
