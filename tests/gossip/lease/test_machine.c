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
