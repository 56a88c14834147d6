// SPDX-License-Identifier: Apache-2.0
/* test_machine.c - which peers the maintenance of a machine covers */
#include <criterion/criterion.h>

#include "gossip/wire/peer_health.h"
#include "tests/gossip/lone.h"

TestSuite(machine, .fini = cast_end);

/* Registers a peer at this host, and returns true if it is in maintenance. */
static bool is_covered(struct cast *lone, const char *host)
{
    struct gossip_registration registration = lone_registration(host, 300);
    struct health health;

    registration.peer.address = span_of_text(host);
    cr_assert_eq(lone_register(lone, &registration).result, RESULT_OK);
    struct record record = lone_record(lone, host);
    return health_read(&record, &health) && health.report.is_in_maintenance;
}

Test(machine, maintenance_covers_only_hosts_with_the_whole_node_name)
{
    struct gossip_config config;

    cast_config(&config);
    config.name = "web1";
    struct cast *lone = lone_new(&config);
    gossip_set_maintenance(lone->core, lone->now, &(struct machine_maintenance){.is_on = true});
    cr_expect(is_covered(lone, "web1"));
    cr_expect(is_covered(lone, "web1.example.com"));
    cr_expect_not(is_covered(lone, "web10"));
    cr_expect_not(is_covered(lone, "web10.example.com"));
    cr_expect_not(is_covered(lone, "web1-db"));
    cr_expect_not(is_covered(lone, "web"));
    cr_expect_not(is_covered(lone, "db.web1"));
}

Test(machine, maintenance_covers_any_number_of_addresses)
{
    struct interface_addr all[1000];
    struct gossip_config config;

    for (size_t i = 0; i < 1000; i++)
        all[i] = (struct interface_addr){
            .addr = {ADDR_IPV4, {172, 20, (uint8_t)(i / 250), (uint8_t)(i % 250 + 1)}, 0}};
    all[999] = (struct interface_addr){{ADDR_IPV4, {172, 21, 0, 1}, 0}, .bridge_bits = 16};
    cast_config(&config);
    struct cast *lone = lone_new(&config);
    gossip_set_maintenance(
        lone->core, lone->now,
        &(struct machine_maintenance){.is_on = true, .addresses = all, .address_count = 1000});
    all[998].addr.ip[2] = 9; /* the core has a copy */
    cr_expect(is_covered(lone, "172.20.3.249"));
    cr_expect(is_covered(lone, "172.21.7.7"));
    cr_expect_not(is_covered(lone, "172.20.9.249"));
}
