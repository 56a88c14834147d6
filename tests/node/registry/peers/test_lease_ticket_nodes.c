// SPDX-License-Identifier: Apache-2.0
/* test_lease_ticket_nodes.c - a ticket lists addresses that clients can use */
#include <criterion/criterion.h>

#include "base/json_scan.h"
#include "node/registry/peers/lease_ticket.h"
#include "node/system/net.h"
#include "tests/gossip/lone.h"

static struct api api;
static struct view_member members[TICKET_NODES_MAX];
static struct view_member *member_list[TICKET_NODES_MAX];

TestSuite(lease_ticket_nodes, .fini = cast_end);

/* `second` is another advertised address, or NULL. */
static void member_add(const char *observed, const char *advertised, const char *second)
{
    struct view_member *member = &members[api.view.member_count];

    *member = (struct view_member){.state = MEMBER_ALIVE,
                                   .alive = {.address_count = second != NULL ? 2 : 1}};
    cr_assert(net_parse(observed, 0, &member->addr));
    cr_assert(net_parse(advertised, 0, &member->alive.addresses[0]));
    cr_assert(second == NULL || net_parse(second, 0, &member->alive.addresses[1]));
    member_list[api.view.member_count++] = member;
    api.view.members = member_list;
}

static void nodes_expect(const char *expected)
{
    struct seal_keyring ring;
    struct json_writer json;
    struct buffer out;
    char room[1024];

    seal_keyring_init(&ring, "aurora");
    cr_assert_eq(seal_keyring_add(&ring, (uint8_t[SEAL_KEY_BYTES]){1}), SEAL_OK);
    api.options.access = access_new("aurora", ACCESS_OPEN);
    access_set_keys(api.options.access, &ring, 0);
    buffer_init_in(&out, room, sizeof room);
    writer_begin(&json, &out);
    writer_object_open(&json);
    lease_ticket_put(&api, &json, lone_register_id(lone_new(NULL), "p", 60).record,
                     (uint8_t[LEASE_TOKEN_HASH_BYTES]){1}, NULL);
    writer_object_close(&json);
    access_free(api.options.access);
    struct span nodes =
        json_scan_member(json_scan_member(buffer_span(&out), "lease_ticket"), "nodes");
    cr_assert(span_equal(nodes, span_of_text(expected)), "%.*s", (int)nodes.len, nodes.data);
}

Test(lease_ticket_nodes, port_that_a_nat_has_rewritten_is_not_listed)
{
    member_add("10.0.0.2:54040", "10.0.0.2:4747", NULL);
    nodes_expect("[\"10.0.0.2:4747\"]");
}

Test(lease_ticket_nodes, address_of_a_udp_proxy_is_not_listed)
{
    member_add("172.17.0.1:39520", "10.0.0.2:4747", NULL);
    nodes_expect("[\"10.0.0.2:4747\"]");
}

Test(lease_ticket_nodes, local_address_of_a_member_behind_a_nat_is_not_listed)
{
    member_add("10.0.0.2:54040", "10.0.0.2:4747", "172.17.0.2:4747");
    nodes_expect("[\"10.0.0.2:4747\"]");
}

Test(lease_ticket_nodes, family_is_the_one_in_which_the_member_responds)
{
    member_add("[2001:db8::2]:54040", "10.0.0.2:4747", "[2001:db8::2]:4747");
    nodes_expect("[\"[2001:db8::2]:4747\"]");
}

Test(lease_ticket_nodes, published_port_of_a_member_with_a_private_address_is_listed_too)
{
    member_add("10.0.0.2:4747", "172.17.0.2:4747", NULL);
    nodes_expect("[\"172.17.0.2:4747\",\"10.0.0.2:4747\"]");
}

Test(lease_ticket_nodes, second_addresses_count_towards_the_limit)
{
    for (size_t i = 0; i < TICKET_NODES_MAX; i++)
        member_add("10.0.0.2:1", "10.0.0.3:1", NULL);
#define PAIR "\"10.0.0.3:1\",\"10.0.0.2:1\""
    nodes_expect("[" PAIR "," PAIR "," PAIR "," PAIR "]");
}
