// SPDX-License-Identifier: Apache-2.0
/* test_handover.c - a visitor's peer whose heartbeats come from another address */
#include <criterion/criterion.h>
#include <string.h>

#include "sim/checks/checks_impl.h"
#include "tests/scenario/scene.h"

TestSuite(handover, .fini = scene_end);

enum { NODE_COUNT = 3, WITNESS = 2, TTL_S = 60, TTL_MS = 1000 * TTL_S, STEP_MS = 1000 };

/* Hashes of lease tokens: the mark, six bytes for the address, and six for the client's token. */
static const char OLD[] = "addrold...old...", NEW[] = "addrnew...new...";
static const char EVE[] = "addreve...eve...", PROTECTED[] = "a client's token";

static struct cluster *c;

static bool registers(size_t node, const char *hash)
{
    struct gossip_registration registration = cluster_registration("agent", TTL_S);

    registration.permit = (struct permit){.visitor = 1, .visitor_leases_max = 1};
    registration.has_token = registration.has_shown = true;
    memcpy(registration.token_hash, hash, LEASE_TOKEN_HASH_BYTES);
    memcpy(registration.shown_hash, hash, LEASE_TOKEN_HASH_BYTES);
    return cluster_register_as(c, node, &registration) == RESULT_OK;
}

/* Bypasses the registry's model, in which an expired peer never returns. Takes STEP_MS. */
static void renew(size_t node, const char *claim)
{
    struct gossip_command command = {
        .kind = GOSSIP_TELL_HOME,
        .to_home = {.kind = COMMAND_HEARTBEAT,
                    .peer_id = span_of_text("agent"),
                    .has_claim = true,
                    .may_revive = true,
                    .permit = {.visitor = 1, .visitor_leases_max = 1}}};

    memcpy(command.to_home.claim, claim, LEASE_TOKEN_HASH_BYTES);
    check_client_command(cluster_world(c), world_request(cluster_world(c)), CHECK_HEARTBEAT,
                         command.to_home.peer_id, TTL_S);
    gossip_command(cluster_core(c, node), cluster_time(c, node),
                   &(struct gossip_command *){&command}, 1);
    cluster_drain(c, node);
    cluster_run_for(c, STEP_MS);
}

static void boot(const char *owner)
{
    c = scene_of(NODE_COUNT, 1);
    cr_assert(scene_settles(c, 5000));
    cr_assert(registers(0, owner));
    cluster_run_for(c, STEP_MS);
}

Test(handover, new_address_registers_after_a_ttl_of_silence)
{
    for (size_t node = 0; node < 2; node++) {
        boot(OLD);
        for (int second = 1; second < TTL_S + 3; second++) {
            renew(node, second < TTL_S / 2 ? NEW : EVE);
            cr_assert(cluster_sees_peer(c, WITNESS, "agent"));
            if (second == TTL_S - 5)
                cr_assert_not(registers(node, NEW));
        }
        cr_assert_not(registers(WITNESS, EVE));
        cr_assert(registers(WITNESS, NEW));
        scene_end();
    }
}

Test(handover, living_owner_keeps_its_peer)
{
    boot(OLD);
    for (int second = 1; second < 3 * TTL_S; second++)
        renew(1, second % (TTL_S - 5) == 0 ? OLD : EVE);
    cr_assert_not(registers(1, EVE));
    cr_assert(registers(1, OLD));
}

Test(handover, protected_peer_never_passes_on)
{
    boot(PROTECTED);
    for (int second = 1; second < 2 * TTL_S; second++)
        renew(1, EVE);
    cr_assert_not(registers(1, EVE));
}

Test(handover, peer_expires_a_ttl_after_the_last_heartbeat)
{
    boot(OLD);
    cluster_run_for(c, TTL_MS / 2);
    renew(1, NEW);
    cluster_run_for(c, TTL_MS - 5 * STEP_MS);
    cr_assert(cluster_sees_peer(c, WITNESS, "agent"));
    cluster_run_for(c, 10 * STEP_MS);
    cr_assert_not(cluster_sees_peer(c, WITNESS, "agent"));
}

Test(handover, revived_peer_belongs_to_the_new_address)
{
    boot(OLD);
    cluster_run_for(c, 2 * TTL_MS);
    renew(1, NEW);
    cr_assert(cluster_sees_peer(c, WITNESS, "agent"));
    cr_assert(registers(1, NEW));
}

Test(handover, new_address_registers_after_the_home_node_has_died)
{
    boot(OLD);
    cluster_crash(c, 0);
    for (int second = 1; second < 2 * TTL_S; second++)
        renew(1, NEW);
    cr_assert_not(registers(WITNESS, EVE));
    cr_assert(registers(WITNESS, NEW));
}
