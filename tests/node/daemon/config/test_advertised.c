// SPDX-License-Identifier: Apache-2.0
/* test_advertised.c - choosing the addresses to announce to other nodes, which excludes
 * wildcards */
#include "node/daemon/config/advertised.h"

#include <criterion/criterion.h>

#include "node/system/net.h"

static struct node_config config;

static struct addr address(const char *text)
{
    struct addr addr;

    cr_assert(net_parse(text, 0, &addr), "%s", text);
    return addr;
}

static const char *shown(struct addr addr)
{
    static char text[NET_TEXT_BYTES];

    return net_text(&addr, text);
}

Test(advertised, gossip_has_the_bound_port_unless_another_is_named)
{
    struct addr bound[] = {address("0.0.0.0:4747"), address("[::1]:4747")}, out[2];

    config.advertise[0] = address("192.0.2.1");
    config.advertise_count = 1;
    advertised_gossip(&config, bound, 2, out);
    cr_assert_str_eq(shown(out[0]), "192.0.2.1:4747");
    cr_assert_str_eq(shown(out[1]), "[::1]:4747");
    config.advertise[0].port = 99;
    advertised_gossip(&config, bound, 1, out);
    cr_assert_str_eq(shown(out[0]), "192.0.2.1:99");
}

Test(advertised, a_wildcard_becomes_the_address_of_its_family)
{
    struct addr gossip = address("192.0.2.1:4747"), out[2];
    struct addr stun[] = {address("[::]:3478"), address("0.0.0.0:3478")};
    struct addr http = address("0.0.0.0:4780");
    char url[NODE_URL_MAX_BYTES + 1];

    cr_assert_eq(advertised_stun(stun, 2, &gossip, 1, out), 1, "there is no IPv6 address to tell");
    cr_assert_str_eq(shown(out[0]), "192.0.2.1:3478");
    advertised_http_url(&config, &http, &gossip, 1, url);
    cr_assert_str_eq(url, "http://192.0.2.1:4780");
}

Test(advertised, any_other_address_is_told_as_it_is)
{
    struct addr gossip = address("192.0.2.1:4747"), stun = address("198.51.100.1:3478"), out;

    cr_assert_eq(advertised_stun(&stun, 1, &gossip, 1, &out), 1);
    cr_assert_str_eq(shown(out), "198.51.100.1:3478");
}
