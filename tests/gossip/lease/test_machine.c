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

/* --- A machine whose node does not return --- */

#define HOST "192.0.2.77"
enum { OLD, NEW, PORT = 4747 };

static void node_announce(struct cast *cast, size_t actor, uint16_t port, bool is_on)
{
    struct alive alive = sample_alive(&cast->actors[actor].pair);

    alive.epoch = CAST_EPOCH + actor;
    alive.incarnation = ++cast->actors[actor].incarnation;
    alive.name = span_of_text(actor == OLD ? "old" : "new");
    alive.addresses[0] = (struct addr){ADDR_IPV4, {192, 0, 2, 77}, port};
    alive.is_in_maintenance = is_on;
    alive.oldest = 1;
    cast_give(cast, statement_of_alive(&alive, &cast->actors[actor].pair, &cast->scope));
}

static bool stays_covered(struct cast *cast)
{
    struct health health;

    cast_run(cast, 10);
    struct record record = lone_record(cast, HOST);
    return health_read(&record, &health) && health.report.is_in_maintenance;
}

static struct cast *machine_abandon(void)
{
    struct cast *cast = cast_new(NULL, 2, 0);

    lone_run_for(cast, 10000);
    cr_assert_not(is_covered(cast, HOST));
    node_announce(cast, OLD, PORT, true);
    cast_set_state(cast, OLD, MEMBER_DEAD);
    cr_assert(stays_covered(cast));
    return cast;
}

static void old_forget(struct cast *cast)
{
    cr_assert(gossip_forget(cast->core, cast->now, cast->actors[OLD].tag, CAST_EPOCH));
}

Test(machine, replacement_ends_maintenance_for_good)
{
    struct cast *cast = machine_abandon();

    node_announce(cast, NEW, PORT, false);
    cr_assert_not(stays_covered(cast));
    cast_set_state(cast, NEW, MEMBER_DEAD);
    cr_assert_not(stays_covered(cast));
}

Test(machine, replacement_in_maintenance_takes_it_over)
{
    struct cast *cast = machine_abandon();

    node_announce(cast, NEW, PORT, true);
    cr_assert(stays_covered(cast));
    cr_assert_eq(lone_record(cast, HOST).machine, cast->actors[NEW].tag);
    node_announce(cast, NEW, PORT, false);
    cr_assert_not(stays_covered(cast));
}

Test(machine, report_ends_maintenance_only_once_the_node_is_forgotten)
{
    struct cast *cast = machine_abandon();
    struct gossip_command off = {.kind = GOSSIP_TELL_HOME,
                                 .to_home = {.kind = COMMAND_REPORT,
                                             .peer_id = span_of_text(HOST),
                                             .change.maintenance = MAINTENANCE_OFF}};

    gossip_command(cast->core, cast->now, &(struct gossip_command *){&off}, 1);
    cr_assert(stays_covered(cast));
    old_forget(cast);
    cr_assert(stays_covered(cast));
    gossip_command(cast->core, cast->now, &(struct gossip_command *){&off}, 1);
    cr_assert_not(stays_covered(cast));
}

Test(machine, node_at_another_port_replaces_only_a_forgotten_one)
{
    struct cast *cast = machine_abandon();

    node_announce(cast, NEW, PORT + 1, false);
    cr_assert(stays_covered(cast));
    old_forget(cast);
    cr_assert_not(stays_covered(cast));
}
